#include "server/config/file_owner.h"

#include <linux/capability.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>

#include "absl/strings/str_cat.h"
#include "base/errno_status.h"

namespace holdfast {
namespace {

// Leaving user 0 clears the effective capabilities, but not the permitted ones.
bool RegainFileAccess() {
  __user_cap_header_struct header = {.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
  std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3> sets = {};
  if (syscall(SYS_capget, &header, sets.data()) != 0) return false;
  sets[0].effective = sets[0].permitted & (1u << CAP_DAC_OVERRIDE);
  return syscall(SYS_capset, &header, sets.data()) == 0;
}

}  // namespace

absl::StatusOr<std::vector<std::string>> ActAsOwnerOf(const std::string& path) {
  struct stat owner = {};
  if (geteuid() != 0 || stat(path.c_str(), &owner) != 0 || owner.st_uid == 0) {
    return std::vector<std::string>();
  }
  if (setegid(owner.st_gid) != 0 || seteuid(owner.st_uid) != 0 || !RegainFileAccess()) {
    return ErrnoStatus(errno, absl::StrCat("act as user ", owner.st_uid, ", who owns ", path));
  }
  umask(077);
  return std::vector<std::string>{"setpriv", absl::StrCat("--reuid=", owner.st_uid),
                                  absl::StrCat("--regid=", owner.st_gid), "--clear-groups"};
}

}  // namespace holdfast
