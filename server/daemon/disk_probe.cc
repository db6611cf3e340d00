#include "server/daemon/disk_probe.h"

#include <fcntl.h>
#include <unistd.h>

#include <utility>

namespace holdfast {

void DiskProbe::Sync(Task done) {
  loop_.Post([this, done = std::move(done)]() mutable {
    if (const int fd = open(path_.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, 0600); fd >= 0) {
      if (pwrite(fd, "\n", 1, 0) == 1) fdatasync(fd);
      close(fd);
    }
    std::move(done)();
  });
}

}  // namespace holdfast
