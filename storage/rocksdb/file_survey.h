// Lists the table files with their numbers of rows, and finds the ranges that are mostly deleted.
//
// It needs only what the files themselves record. So it also finds the deletions from before a
// restart, and those that came a few at a time.
//
// Bounds: one entry for each file. A look counts the rows of at most kReadsMax new files.
// Thread-safety: used only by the flushing thread. Ownership: the database outlives it.

#ifndef HOLDFAST_STORAGE_ROCKSDB_FILE_SURVEY_H_
#define HOLDFAST_STORAGE_ROCKSDB_FILE_SURVEY_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "storage/rocksdb/database.h"
#include "storage/rocksdb/dead_rows.h"

namespace holdfast {

struct SurveyedFile {
  std::string name;
  std::string first;
  std::string last;  // Included.
  uint64_t bytes = 0;
  uint64_t oldest_sequence = 0;
  uint64_t newest_sequence = 0;
  bool is_in_last_level = false;
  // Both are 0 while they are unknown.
  uint64_t puts = 0;
  uint64_t deletes = 0;

  // True if the file holds many rows together with their deletions. A compaction into the last
  // level keeps a deletion only if a snapshot still sees its row.
  bool KeepsDeletedRows() const;
};

class FileSurvey {
 public:
  static constexpr size_t kReadsMax = 256;
  // For each table, ascending by their first keys.
  using Files = std::array<std::vector<SurveyedFile>, kTableCount>;

  // `opened_at`: the sequence number at which the store was opened.
  FileSurvey(Database* database, uint64_t opened_at) : database_(database), opened_at_(opened_at) {}

  Files Look();
  // False if the last look left some files unread.
  bool is_complete() const { return is_complete_; }
  // The ranges in which at least half of the rows are deleted. A deletion is reported only once.
  // REQUIRES: `files` are from the last look.
  std::vector<DeadRows::Span> TakeMostlyDeleted(const Files& files);

 private:
  struct Known {
    uint64_t puts = 0;
    uint64_t deletes = 0;
    bool was_taken = false;
  };

  std::optional<Known> Read(Table table, const SurveyedFile& file) const;
  bool IsMostlyDeleted(std::span<const SurveyedFile> group) const;

  Database* const database_;
  const uint64_t opened_at_;
  std::map<std::string, Known> known_;  // By name.
  bool is_complete_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_ROCKSDB_FILE_SURVEY_H_
