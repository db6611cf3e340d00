#include "server/daemon/removed_directory.h"

#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "storage/posix_file_system.h"

namespace holdfast {
namespace {

std::filesystem::path RealDirectory(const std::string& data_dir) {
  std::error_code error;
  const std::filesystem::path path = std::filesystem::canonical(data_dir, error);
  return error ? std::filesystem::path(data_dir) : path;
}

}  // namespace

std::string RemovedDirectoryOf(const std::string& data_dir) {
  return RealDirectory(data_dir).string() + ".removed";
}

absl::Status SetDirectoryAside(const std::string& data_dir) {
  const std::filesystem::path path = RealDirectory(data_dir);
  const std::string removed = RemovedDirectoryOf(data_dir);
  std::error_code error;
  std::filesystem::remove_all(removed, error);
  if (!error) std::filesystem::rename(path, removed, error);
  if (!error) std::filesystem::create_directory(path, removed, error);
  if (!error) return PosixFileSystem().SyncDirectory(path.parent_path().string());
  return absl::FailedPreconditionError(absl::StrCat(
      "the cluster no longer uses ", data_dir, ", and --rejoin could not rename it to ", removed,
      ": ", error.message(), ". Empty it, or use a --data-dir below the disk's mount point"));
}

}  // namespace holdfast
