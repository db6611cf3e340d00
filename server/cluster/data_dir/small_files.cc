#include "server/cluster/data_dir/small_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <fstream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "base/errno_status.h"
#include "base/status_macros.h"

namespace holdfast {

absl::Status SyncDirectory(const std::string& path) {
  const int fd = open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return ErrnoStatus(errno, absl::StrCat("open directory ", path));
  const int result = fsync(fd);
  const absl::Status status =
      result == 0 ? absl::OkStatus() : ErrnoStatus(errno, absl::StrCat("fsync directory ", path));
  close(fd);
  return status;
}

absl::Status ReplaceFile(const std::string& directory, const std::string& name,
                         const std::string& content, Durability durability) {
  const std::string path = directory + "/" + name;
  const std::string temporary = path + ".new";
  const int fd = open(temporary.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
  if (fd < 0) return ErrnoStatus(errno, absl::StrCat("create ", temporary));
  absl::Status status;
  for (size_t done = 0; done < content.size() && status.ok();) {
    const ssize_t n = write(fd, content.data() + done, content.size() - done);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) status = ErrnoStatus(errno, absl::StrCat("write ", temporary));
    done += n > 0 ? static_cast<size_t>(n) : 0;
  }
  if (status.ok() && durability == Durability::kSynced && fsync(fd) != 0) {
    status = ErrnoStatus(errno, absl::StrCat("fsync ", temporary));
  }
  close(fd);
  RETURN_IF_ERROR(status);
  if (rename(temporary.c_str(), path.c_str()) != 0) {
    return ErrnoStatus(errno, absl::StrCat("rename ", temporary, " to ", path));
  }
  return durability == Durability::kSynced ? SyncDirectory(directory) : absl::OkStatus();
}

absl::StatusOr<std::string> ReadIfThere(const std::string& path) {
  std::ifstream in(path, std::ios::binary);
  if (!in.is_open()) {
    if (errno == ENOENT) return std::string();
    return ErrnoStatus(errno, absl::StrCat("open ", path));
  }
  std::ostringstream text;
  text << in.rdbuf();
  if (in.bad() || text.bad()) return ErrnoStatus(errno, absl::StrCat("read ", path));
  return text.str();
}

}  // namespace holdfast
