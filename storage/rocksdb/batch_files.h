// Turns a StateBatch into sorted table files that RocksDB can take in as they are, one for each run
// of its rows (batch_runs.h).

#ifndef HOLDFAST_STORAGE_ROCKSDB_BATCH_FILES_H_
#define HOLDFAST_STORAGE_ROCKSDB_BATCH_FILES_H_

#include <array>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rocksdb/options.h"
#include "storage/rocksdb/batch_runs.h"
#include "storage/state_batch.h"
#include "storage/state_store.h"

namespace holdfast {

// One written file; [first, last] are its keys.
struct BatchFile {
  std::string path;
  std::string first;
  std::string last;
  uint64_t size = 0;
  uint64_t puts = 0;
  uint64_t deletes = 0;
  std::vector<std::string> deleted_payloads = {};  // Their keys, ascending.
};

// The files of a flush, by table.
using TableFiles = std::array<std::vector<BatchFile>, kTableCount>;

// Where the files of one table go.
struct TableTarget {
  const rocksdb::Options* options = nullptr;
  FileEdges there;                         // The files that the table has.
  std::string path_prefix;                 // Files are named `path_prefix`N.sst.
  const StateBatch::Row* extra = nullptr;  // Follows the batch's rows, unless it is null.
};

// Writes the rows of `batch` into synced files, which do not depend on the threads behind
// `parallel`. After an error, the caller removes what was written. kResourceExhausted means that no
// file failed for another reason.
// REQUIRES: the key of an `extra` row is beyond all keys of its table in the batch.
absl::StatusOr<TableFiles> WriteBatchFiles(const StateBatch& batch,
                                           const std::array<TableTarget, kTableCount>& targets,
                                           ParallelFor parallel);

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_ROCKSDB_BATCH_FILES_H_
