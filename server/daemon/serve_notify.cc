#include "server/daemon/serve_notify.h"

#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <string>
#include <string_view>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "base/logging.h"

namespace holdfast {
namespace {

// Returns 0 or an errno.
int SendNotification(const std::string& path, std::string_view state) {
  sockaddr_un to = {};
  to.sun_family = AF_UNIX;
  if (path.size() >= sizeof(to.sun_path)) return ENAMETOOLONG;
  path.copy(to.sun_path, path.size());
  if (path.starts_with('@')) to.sun_path[0] = '\0';  // an abstract name
  const int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (fd < 0) return errno;
  const timeval timeout = {.tv_sec = 1, .tv_usec = 0};
  setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof(timeout));
  const auto size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + path.size());
  const ssize_t sent = sendto(fd, state.data(), state.size(), MSG_NOSIGNAL,
                              reinterpret_cast<const sockaddr*>(&to), size);
  const int error = sent < 0 ? errno : 0;
  close(fd);
  return error;
}

}  // namespace

void NotifyServiceManager(std::string_view state) {
  const char* const path = secure_getenv("NOTIFY_SOCKET");
  if (path == nullptr || *path == '\0') return;
  if (const int error = SendNotification(path, state); error != 0) {
    LogEvent(Severity::kWarning, "notify_failed",
             absl::StrCat("could not notify the service manager at ", path, ": ",
                          std::generic_category().message(error)));
  }
}

}  // namespace holdfast
