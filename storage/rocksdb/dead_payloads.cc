#include "storage/rocksdb/dead_payloads.h"

#include <algorithm>
#include <utility>

#include "rocksdb/db.h"
#include "rocksdb/metadata.h"
#include "rocksdb/table_properties.h"

namespace holdfast {
namespace {

// Smaller files, and files of smaller rows, are not worth the keys.
constexpr uint64_t kPayloadFileBytesMin = 256 << 10;
constexpr uint64_t kLargePayloadBytes = 2 << 10;

}  // namespace

void DeadPayloads::Deleted(const std::vector<std::string>& keys) {
  const auto count = static_cast<ptrdiff_t>(std::min(keys.size(), kKeysMax - keys_.size()));
  const auto added = keys_.insert(keys_.end(), keys.begin(), keys.begin() + count);
  if (count == 0) return;
  std::inplace_merge(std::upper_bound(keys_.begin(), added, *added), added, keys_.end());
}

uint64_t DeadPayloads::RowsOf(const std::string& name, const Span& span) const {
  if (const auto known = rows_.find(name); known != rows_.end() && known->second > 0)
    return known->second;
  const std::string end = span.first + '\0';
  const rocksdb::Range range(span.first, end);
  rocksdb::TablePropertiesCollection files;
  rocksdb::ColumnFamilyHandle* const family = database_->family(Table::kPayload);
  if (!database_->db()->GetPropertiesOfTablesInRange(family, &range, 1, &files).ok()) return 0;
  for (const auto& [path, file] : files) {
    if (path.ends_with(name)) return file->num_entries - file->num_deletions;
  }
  return 0;
}

std::vector<DeadPayloads::Span> DeadPayloads::TakeWorthCompacting() {
  if (keys_.empty()) return {};
  rocksdb::ColumnFamilyMetaData metadata;
  database_->db()->GetColumnFamilyMetaData(database_->family(Table::kPayload), &metadata);
  std::vector<Span> spans;
  std::map<std::string, uint64_t> rows_by_file;
  std::vector<bool> keep(keys_.size());
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      const auto begin = std::lower_bound(keys_.begin(), keys_.end(), file.smallestkey);
      const auto end = std::upper_bound(begin, keys_.end(), file.largestkey);
      if (begin == end || file.size < kPayloadFileBytesMin) continue;
      Span span = {.first = file.smallestkey, .last = file.largestkey};
      const uint64_t rows = rows_by_file[file.name] = RowsOf(file.name, span);
      if (file.size < rows * kLargePayloadBytes) continue;
      if (rows > 0 && !file.being_compacted && 2 * static_cast<uint64_t>(end - begin) >= rows) {
        spans.push_back(std::move(span));
      } else {
        std::fill_n(keep.begin() + (begin - keys_.begin()), end - begin, true);
      }
    }
  }
  // Files of different levels overlap, so a key may also have been kept for another one.
  for (const Span& span : spans) {
    const auto begin = std::lower_bound(keys_.begin(), keys_.end(), span.first);
    const auto end = std::upper_bound(begin, keys_.end(), span.last);
    std::fill_n(keep.begin() + (begin - keys_.begin()), end - begin, false);
  }
  std::vector<std::string> kept;
  for (size_t i = 0; i < keys_.size(); ++i) {
    if (keep[i]) kept.push_back(std::move(keys_[i]));
  }
  keys_ = std::move(kept);
  rows_ = std::move(rows_by_file);
  return spans;
}

}  // namespace holdfast
