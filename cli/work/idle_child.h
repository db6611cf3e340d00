// A child that only waits, and so shows whether a supervisor has signalled all processes of the
// service, as systemd does by default. A command's exit code cannot show that.
//
// If this process is killed, the child kills its commands. They would otherwise still run when
// their jobs are handed out again.
//
// Invariant: the child waits on a socket that only this process holds, so it ends with this
// process, even after SIGKILL. If it cannot be started, it never counts as signalled.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_CLI_WORK_IDLE_CHILD_H_
#define HOLDFAST_CLI_WORK_IDLE_CHILD_H_

#include <sys/types.h>

#include <memory>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"

namespace holdfast {

class IdleChild {
 public:
  IdleChild();
  IdleChild(const IdleChild&) = delete;
  IdleChild& operator=(const IdleChild&) = delete;
  // Kills and reaps the child.
  ~IdleChild();

  // Whether the child has been signalled, or is within `wait`.
  bool AwaitSignal(absl::Duration wait) const;
  // Whether the child has ended, or does within `wait`.
  bool AwaitEnd(absl::Duration wait) const;

  // From Watch to Forget, the process group is killed if this process ends.
  void Watch(pid_t group) const { Send('+', group); }
  void Forget(pid_t group) const { Send('-', group); }

 private:
  void Send(char sign, pid_t group) const;

  int socket_ = -1;
  pid_t pid_ = 0;  // 0: none
};

// One IdleChild for all commands. It is replaced when it has ended, so that a signal affects only
// the commands that were running.
class SharedIdleChild {
 public:
  std::shared_ptr<const IdleChild> Get();

 private:
  absl::Mutex mutex_;
  std::shared_ptr<const IdleChild> child_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_WORK_IDLE_CHILD_H_
