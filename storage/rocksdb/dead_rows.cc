#include "storage/rocksdb/dead_rows.h"

#include "rocksdb/convenience.h"
#include "storage/rocksdb/table_options.h"

namespace holdfast {
namespace {

// Rows that one flush deletes at most.
constexpr size_t kLeftOverMax = 50'000;

}  // namespace

DeadRows::DeadRows(std::shared_ptr<Database> database, const std::set<uint32_t>& dead)
    : database_(std::move(database)) {
  Published(dead, 0);
}

void DeadRows::Published(const std::set<uint32_t>& dead, uint64_t sequence) {
  for (const uint32_t physical : dead) {
    if (!gone_.contains(physical)) dead_since_.emplace(physical, sequence);
  }
  std::erase_if(gone_, [&](uint32_t physical) { return !dead.contains(physical); });
  left_over_.clear();
  spans_.clear();
}

void DeadRows::Drop(uint64_t oldest_in_use) {
  const bool awaits_flush = has_left_over();
  std::erase_if(dead_since_, [&](const auto& entry) {
    const auto& [physical, sequence] = entry;
    if (sequence > oldest_in_use) return false;
    if (unlinked_.insert(physical).second) Unlink(physical);
    if (awaits_flush || left_over_.size() >= kLeftOverMax || !NoteRows(physical)) return false;
    gone_.insert(physical);
    return true;
  });
}

void DeadRows::Unlink(uint32_t physical) {
  const std::string begin = PrefixBytes(physical);
  const std::string end = PrefixBytes(physical + 1);
  const rocksdb::Slice first(begin);
  const rocksdb::Slice after(end);
  for (const Table table : kAllTables) {
    // What stays, because it is just being merged or for an error, is left over.
    rocksdb::DeleteFilesInRange(database_->db(), database_->family(table), &first, &after,
                                /*include_end=*/false)
        .PermitUncheckedError();
  }
}

bool DeadRows::NoteRows(uint32_t physical) {
  const size_t before = left_over_.size();
  for (const Table table : kAllTables) {
    if (!NoteRowsOf(table, PrefixBytes(physical), PrefixBytes(physical + 1))) return false;
  }
  return left_over_.size() == before;
}

bool DeadRows::NoteRowsOf(Table table, const std::string& begin, const std::string& end) {
  const rocksdb::Slice lower(begin);
  const rocksdb::Slice upper(end);
  rocksdb::ReadOptions read = ReadOptions();
  read.fill_cache = false;
  read.iterate_lower_bound = &lower;
  read.iterate_upper_bound = &upper;
  const std::unique_ptr<rocksdb::Iterator> it(
      database_->db()->NewIterator(read, database_->family(table)));
  const size_t before = left_over_.size();
  for (it->Seek(lower); it->Valid() && left_over_.size() < kLeftOverMax; it->Next()) {
    left_over_.emplace_back(table, it->key().ToString());
  }
  if (left_over_.size() > before) {
    spans_.push_back(
        {.table = table, .first = left_over_[before].second, .last = left_over_.back().second});
  }
  return it->status().ok();
}

void DeadRows::AddDeletes(StateBatch* stored) {
  for (const auto& [table, key] : left_over_) stored->Delete(table, key);
}

void DeadRows::ForgetGone(PrefixMap* map) const {
  for (const uint32_t physical : gone_) map->Forget(physical);
}

}  // namespace holdfast
