// Admin access for somebody who can write to a node's data directory, and so controls its data
// anyway. The command line makes up a secret and creates an empty file that is named after its
// digest. The node accepts the secret while that file exists.
//
// Thread-safety: thread-compatible. Ownership: removes its file.

#ifndef HOLDFAST_SERVER_AUTH_DISK_PROOF_H_
#define HOLDFAST_SERVER_AUTH_DISK_PROOF_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"

namespace holdfast::auth {

class DiskProof {
 public:
  static constexpr char kPrefix[] = "hf_disk_";

  DiskProof();
  ~DiskProof();
  DiskProof(const DiskProof&) = delete;
  DiskProof& operator=(const DiskProof&) = delete;

  // Creates the file. Call it once. INVALID_ARGUMENT names the cause.
  absl::Status PlaceIn(const std::string& data_dir);
  const std::string& secret() const { return secret_; }

  // Whether this process's user or root has placed the secret's file in the directory.
  static bool IsIn(const std::string& data_dir, std::string_view secret);

 private:
  const std::string secret_;
  std::string path_;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_DISK_PROOF_H_
