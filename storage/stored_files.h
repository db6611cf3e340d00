// The files of a store, for checking them while the store is in use.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_STORAGE_STORED_FILES_H_
#define HOLDFAST_STORAGE_STORED_FILES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"

namespace holdfast {

// Is told the size of each read, and may sleep. False: stop reading.
using ReadPace = absl::FunctionRef<bool(uint64_t bytes)>;

class StoredFiles {
 public:
  virtual ~StoredFiles() = default;

  // The paths of the files that the next open needs. A path that has left the list never returns.
  virtual std::vector<std::string> ListFiles() const = 0;

  // Reads a file and checks its checksums. DATA_LOSS names the damage. The store may free the file
  // at any time, so the result counts only if it is still listed, and `pace` did not stop the read.
  virtual absl::Status VerifyFile(const std::string& path, ReadPace pace) const = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_STORAGE_STORED_FILES_H_
