#include "cli/work/idle_child.h"

#include <poll.h>
#include <signal.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <string>

#include "absl/strings/str_format.h"
#include "base/monotonic_time.h"
#include "cli/work/child_process.h"
#include "cli/work/process_group.h"

namespace holdfast {

IdleChild::IdleChild() {
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0) return;
  socket_ = ends[0];
  pid_ = SpawnIdleChild(ends[1]).value_or(0);
  close(ends[1]);
}

IdleChild::~IdleChild() {
  if (socket_ >= 0) close(socket_);
  if (pid_ == 0) return;
  kill(pid_, SIGKILL);
  while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
}

void IdleChild::Send(char sign, pid_t group) const {
  if (pid_ == 0) return;
  // One short message is never split, so the lines of several threads do not mix.
  const std::string line = absl::StrFormat("%c %d\n", sign, group);
  while (send(socket_, line.data(), line.size(), MSG_NOSIGNAL) < 0 && errno == EINTR) {
  }
}

bool IdleChild::AwaitEnd(absl::Duration wait) const {
  if (pid_ == 0) return true;
  const MonotonicTime deadline = MonotonicTime::Now() + wait;
  for (;;) {
    pollfd hangup = {socket_, 0, 0};
    const absl::Duration left = std::max(deadline - MonotonicTime::Now(), absl::ZeroDuration());
    const int ready = poll(&hangup, 1, static_cast<int>(absl::ToInt64Milliseconds(left)));
    if (ready >= 0 || errno != EINTR) return ready > 0;
  }
}

bool IdleChild::AwaitSignal(absl::Duration wait) const {
  if (pid_ == 0) return false;
  // On a busy machine, the child may not have run since its signal.
  if (!AwaitEnd(wait)) return HasSigtermIn(pid_, "ShdPnd");
  siginfo_t info = {};
  while (waitid(P_PID, static_cast<id_t>(pid_), &info, WEXITED | WNOWAIT) < 0 && errno == EINTR) {
  }
  return info.si_code == CLD_KILLED || info.si_code == CLD_DUMPED;
}

std::shared_ptr<const IdleChild> SharedIdleChild::Get() {
  const absl::MutexLock lock(&mutex_);
  if (child_ == nullptr || child_->AwaitEnd(absl::ZeroDuration()))
    child_ = std::make_shared<IdleChild>();
  return child_;
}

}  // namespace holdfast
