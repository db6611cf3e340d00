#include "storage/rocksdb/file_survey.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "rocksdb/db.h"
#include "rocksdb/metadata.h"
#include "rocksdb/table_properties.h"

namespace holdfast {
namespace {

// Fewer bytes do not justify a separate compaction.
constexpr uint64_t kSurveyedBytesMin = 256 << 10;
// With more, small deleted rows may lie among large live ones. DeadPayloads can tell them apart.
constexpr uint64_t kSurveyedBytesPerDeleteMax = 32 << 10;

// Cuts files that ascend by their first keys into groups, so that no two groups overlap. A
// compaction of one group then rewrites no other.
std::vector<std::span<const SurveyedFile>> OverlapGroups(std::span<const SurveyedFile> files) {
  std::vector<std::span<const SurveyedFile>> groups;
  for (size_t begin = 0, end = 0; begin < files.size(); begin = end) {
    std::string_view last = files[begin].last;
    for (; end < files.size() && files[end].first <= last; ++end) {
      last = std::max<std::string_view>(last, files[end].last);
    }
    groups.push_back(files.subspan(begin, end - begin));
  }
  return groups;
}

}  // namespace

bool SurveyedFile::KeepsDeletedRows() const {
  return is_in_last_level && bytes >= kSurveyedBytesMin && puts > 0 && 4 * deletes >= puts;
}

// Reports no damage. That is left to the readers of the rows.
std::optional<FileSurvey::Known> FileSurvey::Read(Table table, const SurveyedFile& file) const {
  const std::string end = file.first + '\0';
  const rocksdb::Range range(file.first, end);
  rocksdb::TablePropertiesCollection found;
  rocksdb::ColumnFamilyHandle* const family = database_->family(table);
  if (!database_->db()->GetPropertiesOfTablesInRange(family, &range, 1, &found).ok())
    return std::nullopt;
  for (const auto& [path, properties] : found) {
    if (!path.ends_with(file.name)) continue;
    return Known{.puts = properties->num_entries - properties->num_deletions,
                 .deletes = properties->num_deletions};
  }
  return std::nullopt;
}

FileSurvey::Files FileSurvey::Look() {
  Files files;
  std::map<std::string, Known> known;
  size_t unread = 0;
  for (const Table table : kAllTables) {
    rocksdb::ColumnFamilyMetaData metadata;
    database_->db()->GetColumnFamilyMetaData(database_->family(table), &metadata);
    for (const rocksdb::LevelMetaData& level : metadata.levels) {
      for (const rocksdb::SstFileMetaData& listed : level.files) {
        SurveyedFile& file = files[static_cast<size_t>(table)].emplace_back(
            SurveyedFile{.name = listed.name,
                         .first = listed.smallestkey,
                         .last = listed.largestkey,
                         .bytes = listed.size,
                         .oldest_sequence = listed.smallest_seqno,
                         .newest_sequence = listed.largest_seqno,
                         .is_in_last_level = &level == &metadata.levels.back()});
        const auto earlier = known_.find(file.name);
        if (earlier == known_.end() && ++unread > kReadsMax) continue;
        const std::optional<Known> counts =
            earlier == known_.end() ? Read(table, file) : earlier->second;
        if (!counts.has_value()) continue;
        known.emplace(file.name, *counts);
        file.puts = counts->puts;
        file.deletes = counts->deletes;
      }
    }
    std::ranges::sort(files[static_cast<size_t>(table)], {}, &SurveyedFile::first);
  }
  known_ = std::move(known);
  is_complete_ = unread <= kReadsMax;
  return files;
}

bool FileSurvey::IsMostlyDeleted(std::span<const SurveyedFile> group) const {
  uint64_t bytes = 0;
  uint64_t puts = 0;
  uint64_t deletes = 0;
  uint64_t deletes_before_open = 0;
  bool has_news = false;
  for (const SurveyedFile& file : group) {
    const auto known = known_.find(file.name);
    if (known == known_.end()) return false;
    bytes += file.bytes;
    puts += file.puts;
    if (file.is_in_last_level || file.deletes == 0) continue;
    deletes += file.deletes;
    if (file.oldest_sequence <= opened_at_) deletes_before_open += file.deletes;
    has_news = has_news || !known->second.was_taken;
  }
  if (bytes > deletes * kSurveyedBytesPerDeleteMax) deletes = deletes_before_open;
  return has_news && 2 * deletes >= puts;
}

std::vector<DeadRows::Span> FileSurvey::TakeMostlyDeleted(const Files& files) {
  std::vector<DeadRows::Span> spans;
  for (const Table table : kAllTables) {
    // A slow producer leaves many small groups, so neighbours count together.
    std::vector<std::span<const SurveyedFile>> runs;
    for (const auto group : OverlapGroups(files[static_cast<size_t>(table)])) {
      if (!IsMostlyDeleted(group)) continue;
      if (!runs.empty() && runs.back().data() + runs.back().size() == group.data()) {
        runs.back() = {runs.back().data(), runs.back().size() + group.size()};
      } else {
        runs.push_back(group);
      }
    }
    for (const auto run : runs) {
      uint64_t bytes = 0;
      for (const SurveyedFile& file : run) bytes += file.bytes;
      if (bytes < kSurveyedBytesMin) continue;
      for (const SurveyedFile& file : run) known_[file.name].was_taken = true;
      spans.push_back({.table = table,
                       .first = run.front().first,
                       .last = std::ranges::max_element(run, {}, &SurveyedFile::last)->last});
    }
  }
  return spans;
}

}  // namespace holdfast
