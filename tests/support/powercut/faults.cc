// A preloaded library that makes a disk or a link fail while a file exists in $HOLDFAST_FAULTS.
//
//   hang        no sync returns
//   hang-loop   no sync of a thread named loop/N returns. Such a sync creates the file `held`
//   crawl       each sync takes 1.5 s longer
//   fail        each sync fails with EIO
//   kill-N      the process gets SIGKILL at its Nth sync
//   full        the disk seems to have only 30 MiB free
//   full-loop   a write of a thread named loop/N creates `held`. Then all fail with ENOSPC
//   bad-INODE   reads of that file fail with EIO
//   cut-PORT    new connections to that port fail. With $HOLDFAST_CUTS, open ones also break

#include <dlfcn.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <pthread.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <cstring>

namespace {

constexpr int kWatchedDescriptors = 256;

bool HasFault(const char* name, unsigned long long number = 0) {
  static const char* const kFolder = secure_getenv("HOLDFAST_FAULTS");
  if (kFolder == nullptr) return false;
  char path[1024];
  std::snprintf(path, sizeof(path), "%s/%s%.0llu", kFolder, name, number);
  const int error = errno;
  const bool exists = access(path, F_OK) == 0;
  errno = error;
  return exists;
}

// This is the fault itself, and no wait for something to happen.
void TakeTime(int milliseconds) { poll(nullptr, 0, milliseconds); }

int FailWith(int error) {
  errno = error;
  return -1;
}

// Creates the file `held` if the calling thread is a loop.
bool NoteIfOnLoop() {
  char thread[16] = {};
  if (prctl(PR_GET_NAME, thread) != 0 || std::strncmp(thread, "loop/", 5) != 0) return false;
  char path[1024];
  std::snprintf(path, sizeof(path), "%s/held", secure_getenv("HOLDFAST_FAULTS"));
  close(creat(path, 0600));
  return true;
}

int SyncWithFaults(long call, int fd) {
  static std::atomic<unsigned long long> syncs;
  if (HasFault("kill-", ++syncs)) kill(getpid(), SIGKILL);
  if (HasFault("hang-loop") && NoteIfOnLoop()) {
    while (HasFault("hang-loop")) TakeTime(50);
  }
  while (HasFault("hang")) TakeTime(50);
  if (HasFault("crawl")) TakeTime(1500);
  return HasFault("fail") ? FailWith(EIO) : static_cast<int>(syscall(call, fd));
}

bool IsCut(const sockaddr* address) {
  if (address->sa_family != AF_INET && address->sa_family != AF_INET6) return false;
  return HasFault("cut-", ntohs(reinterpret_cast<const sockaddr_in*>(address)->sin_port));
}

void* BreakConnections(void*) {
  for (;; TakeTime(200)) {
    for (int fd = 0; fd < kWatchedDescriptors; ++fd) {
      sockaddr_storage peer = {};
      socklen_t size = sizeof(peer);
      auto* const address = reinterpret_cast<sockaddr*>(&peer);
      if (getpeername(fd, address, &size) == 0 && IsCut(address)) shutdown(fd, SHUT_RDWR);
    }
  }
}

}  // namespace

// NOLINTBEGIN(readability-identifier-naming, readability-inconsistent-declaration-parameter-name)
extern "C" {

int fsync(int fd) { return SyncWithFaults(SYS_fsync, fd); }
int fdatasync(int fd) { return SyncWithFaults(SYS_fdatasync, fd); }

ssize_t pread(int fd, void* to, size_t size, off_t offset) {
  struct stat file = {};
  if (fstat(fd, &file) == 0 && HasFault("bad-", file.st_ino)) return FailWith(EIO);
  return syscall(SYS_pread64, fd, to, size, offset);
}
ssize_t pread64(int fd, void* to, size_t size, off64_t offset) {
  return pread(fd, to, size, offset);
}

ssize_t pwritev(int fd, const iovec* parts, int count, off_t offset) {
  if (HasFault("full-loop") && (HasFault("held") || NoteIfOnLoop())) return FailWith(ENOSPC);
  return syscall(SYS_pwritev, fd, parts, count, offset, 0);
}
ssize_t pwritev64(int fd, const iovec* parts, int count, off64_t offset) {
  return pwritev(fd, parts, count, offset);
}

int statvfs(const char* path, struct statvfs* space) noexcept {
  static const auto kReal = reinterpret_cast<decltype(&statvfs)>(dlsym(RTLD_NEXT, "statvfs"));
  const int result = kReal(path, space);
  if (result == 0 && HasFault("full")) space->f_bavail = (30 << 20) / space->f_frsize;
  return result;
}

int connect(int fd, const sockaddr* address, socklen_t size) {
  // Not in a constructor: the thread must inherit the server's blocked signals.
  static pthread_t thread;
  [[maybe_unused]] static const bool kWatches =
      secure_getenv("HOLDFAST_CUTS") != nullptr &&
      pthread_create(&thread, nullptr, BreakConnections, nullptr) == 0;
  if (IsCut(address)) return FailWith(EHOSTUNREACH);
  return static_cast<int>(syscall(SYS_connect, fd, address, size));
}

}  // extern "C"
// NOLINTEND(readability-identifier-naming, readability-inconsistent-declaration-parameter-name)
