#include "server/auth/disk_proof.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>

#include "absl/strings/escaping.h"
#include "base/errno_status.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

std::string PathOfDiskProof(const std::string& data_dir, std::string_view secret) {
  return data_dir + "/access-" + absl::BytesToHexString(DigestOf(secret));
}

}  // namespace

DiskProof::DiskProof() : secret_(kPrefix + NewSecret()) {}

DiskProof::~DiskProof() {
  if (!path_.empty()) unlink(path_.c_str());
}

absl::Status DiskProof::PlaceIn(const std::string& data_dir) {
  if (access((data_dir + "/identity.json").c_str(), F_OK) != 0 && errno != EACCES) {
    return absl::InvalidArgumentError("'" + data_dir +
                                      "' is not the data directory of a running node");
  }
  path_ = PathOfDiskProof(data_dir, secret_);
  const int fd = open(path_.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
  if (fd < 0) {
    const int error = errno;
    return absl::InvalidArgumentError(
        ErrnoStatus(error, "could not write to '" + data_dir + "' (run this as the node's user)")
            .message());
  }
  close(fd);
  return absl::OkStatus();
}

bool DiskProof::IsIn(const std::string& data_dir, std::string_view secret) {
  struct stat file = {};
  return !data_dir.empty() && lstat(PathOfDiskProof(data_dir, secret).c_str(), &file) == 0 &&
         S_ISREG(file.st_mode) && (file.st_uid == geteuid() || file.st_uid == 0);
}

}  // namespace holdfast::auth
