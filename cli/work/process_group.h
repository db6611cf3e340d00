// The processes that a command has started, including those that outlive it.
//
// A process leaves the group with setsid(), as a daemon does.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_WORK_PROCESS_GROUP_H_
#define HOLDFAST_CLI_WORK_PROCESS_GROUP_H_

#include <sys/types.h>

#include <cstdint>
#include <string>

namespace holdfast {

// Whether SIGTERM is in a signal set of /proc/PID/status, such as "SigCgt". False without /proc.
bool HasSigtermIn(pid_t pid, const std::string& set);

class ProcessGroup {
 public:
  // `id` is the pid of the group's first process.
  explicit ProcessGroup(pid_t id) : id_(id) {}

  void Signal(int number) const;

  // Whether a process of the group still runs. Zombies do not count, because the first process of
  // a container may never reap them. Without /proc, they do.
  bool IsRunning();

 private:
  enum class Found : uint8_t { kNothing, kZombies, kRunning };

  // `folder` is a process's folder in /proc.
  Found MemberAt(const std::string& folder) const;
  Found Scan();

  const pid_t id_;
  std::string last_member_;  // Checking it first saves a scan of all processes.
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_WORK_PROCESS_GROUP_H_
