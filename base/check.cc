#include "base/check.h"

#include <poll.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>

namespace holdfast::check_internal {

void Fail(const char* file, int line, const std::string& what) {
  // A stalled reader must not keep the process half alive.
  if (pollfd room = {STDERR_FILENO, POLLOUT, 0}; poll(&room, 1, 1000) != 0) {
    std::fprintf(stderr, "%s:%d: CHECK failed: %s\n", file, line, what.c_str());
    std::fflush(stderr);
  }
  std::abort();
}

}  // namespace holdfast::check_internal
