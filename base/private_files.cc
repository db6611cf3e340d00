#include "base/private_files.h"

#include <sys/stat.h>

#include <cerrno>
#include <filesystem>
#include <optional>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/errno_status.h"

namespace holdfast {
namespace {

constexpr mode_t kOthers = 077;

std::optional<mode_t> umask_at_start;

absl::Status CloseToOthers(const std::string& path, mode_t mode) {
  if ((mode & kOthers) == 0 || chmod(path.c_str(), mode & 07700) == 0) return absl::OkStatus();
  return ErrnoStatus(errno, absl::StrCat("restrict the permissions of ", path));
}

// The folder and all in it that `user` owns, without following links. The first error, after all
// else is done.
absl::Status CloseFolder(const std::string& folder, uid_t user) {
  struct stat info;
  if (stat(folder.c_str(), &info) != 0) return ErrnoStatus(errno, absl::StrCat("stat ", folder));
  absl::Status status = CloseToOthers(folder, info.st_mode);
  std::error_code error;
  std::filesystem::directory_iterator entry(folder, error);
  for (; !error && entry != std::filesystem::directory_iterator(); entry.increment(error)) {
    const std::string path = entry->path().string();
    if (lstat(path.c_str(), &info) != 0 || info.st_uid != user) continue;
    if (S_ISDIR(info.st_mode)) status.Update(CloseFolder(path, user));
    if (S_ISREG(info.st_mode)) status.Update(CloseToOthers(path, info.st_mode));
  }
  if (error) status.Update(ErrnoStatus(error.value(), absl::StrCat("read the directory ", folder)));
  return status;
}

bool IsLinkToFolder(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_symlink(path, error) && std::filesystem::is_directory(path, error);
}

}  // namespace

void CreatePrivateFiles() {
  const mode_t before = umask(kOthers);
  if (!umask_at_start.has_value()) umask_at_start = before;
}

mode_t ModeForOthers(mode_t mode) {
  if (umask_at_start.has_value()) return mode & ~*umask_at_start;
  const mode_t now = umask(0);
  umask(now);
  return mode & ~now;
}

absl::Status MakePrivate(const std::string& directory, uid_t user) {
  struct stat info;
  if (stat(directory.c_str(), &info) != 0) {
    return ErrnoStatus(errno, absl::StrCat("stat ", directory));
  }
  if (info.st_uid != user) {
    return absl::FailedPreconditionError(absl::StrFormat(
        "%s belongs to user %d, and this process runs as user %d, so its permissions stay %04o",
        directory, info.st_uid, user, info.st_mode & 07777));
  }
  absl::Status status = CloseFolder(directory, user);
  // These two may be on a disk of their own.
  for (const char* const folder : {"/log", "/state"}) {
    const std::string path = directory + folder;
    if (IsLinkToFolder(path)) status.Update(CloseFolder(path, user));
  }
  return status;
}

}  // namespace holdfast
