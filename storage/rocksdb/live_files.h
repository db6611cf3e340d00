// The tables and the MANIFEST of an open database, read apart from it and its cache.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_STORAGE_ROCKSDB_LIVE_FILES_H_
#define HOLDFAST_STORAGE_ROCKSDB_LIVE_FILES_H_

#include <string>
#include <utility>
#include <vector>

#include "storage/rocksdb/database.h"
#include "storage/stored_files.h"

namespace holdfast {

class LiveFiles final : public StoredFiles {
 public:
  // `database` must outlive this.
  LiveFiles(const Database* database, std::string directory)
      : database_(database), directory_(std::move(directory)) {}

  std::vector<std::string> ListFiles() const override;
  absl::Status VerifyFile(const std::string& path, ReadPace pace) const override;

 private:
  const Database* const database_;
  const std::string directory_;
};

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_ROCKSDB_LIVE_FILES_H_
