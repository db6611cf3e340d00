// Finds the files of large payloads in which most rows have been deleted.
//
// Elsewhere, the number of deletions tells when a compaction pays. But a few dozen deletions can
// empty a file of large payloads, and they may come over many flushes. So their keys are kept.
//
// Bounds: kKeysMax keys, in memory only. FileSurvey finds the rows that were deleted before a
// restart. So rows beyond the bound may stay until then.
// Thread-safety: used only by the flushing thread.
// Ownership: the database outlives it.

#ifndef HOLDFAST_STORAGE_ROCKSDB_DEAD_PAYLOADS_H_
#define HOLDFAST_STORAGE_ROCKSDB_DEAD_PAYLOADS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "storage/rocksdb/database.h"

namespace holdfast {

class DeadPayloads {
 public:
  static constexpr size_t kKeysMax = 1 << 18;

  struct Span {
    std::string first;
    std::string last;  // Included.
  };

  explicit DeadPayloads(Database* database) : database_(database) {}

  // A flush has deleted these rows of Table::kPayload. REQUIRES: they ascend.
  void Deleted(const std::vector<std::string>& keys);
  // The key ranges of the files that are worth compacting now. A deletion counts only once.
  std::vector<Span> TakeWorthCompacting();

 private:
  // How many payloads a file has; 0 if that cannot be read.
  uint64_t RowsOf(const std::string& name, const Span& span) const;

  Database* const database_;
  std::vector<std::string> keys_;         // Ascending.
  std::map<std::string, uint64_t> rows_;  // By name, of the files that were looked at last.
};

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_ROCKSDB_DEAD_PAYLOADS_H_
