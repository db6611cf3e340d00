#include "cli/work/child_process.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "cli/output/output_pipe.h"
#include "cli/work/process_group.h"
#include "client/job_result.h"

extern char** environ;

namespace holdfast {
namespace {

constexpr int kLookEveryMs = 100;
constexpr absl::Duration kKillAfter = absl::Seconds(5);

std::vector<std::string> Environment(
    const std::vector<std::pair<std::string, std::string>>& added) {
  std::vector<std::string> all;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string_view text = *entry;
    const std::string_view name = text.substr(0, text.find('='));
    const bool replaced = std::any_of(added.begin(), added.end(),
                                      [name](const auto& other) { return other.first == name; });
    if (!replaced && text != kChosenGrpcResolver) all.emplace_back(text);
  }
  for (const auto& [name, value] : added) all.push_back(name + "=" + value);
  return all;
}

std::vector<char*> Pointers(const std::vector<std::string>& texts) {
  std::vector<char*> pointers;
  for (const std::string& text : texts) pointers.push_back(const_cast<char*>(text.c_str()));
  pointers.push_back(nullptr);
  return pointers;
}

// A command's standard input, output and error. -1: this process's.
using ChildStreams = std::array<int, 3>;

absl::StatusOr<pid_t> Spawn(const std::vector<std::string>& command,
                            const std::vector<std::string>& environment,
                            const ChildStreams& streams) {
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  for (size_t fd = 0; fd < streams.size(); ++fd) {
    if (streams[fd] >= 0)
      posix_spawn_file_actions_adddup2(&actions, streams[fd], static_cast<int>(fd));
  }
  posix_spawnattr_t attributes;
  posix_spawnattr_init(&attributes);
  sigset_t signals;
  sigemptyset(&signals);
  posix_spawnattr_setsigmask(&attributes, &signals);
  sigaddset(&signals, SIGPIPE);
  sigaddset(&signals, SIGINT);
  sigaddset(&signals, SIGTERM);
  posix_spawnattr_setsigdefault(&attributes, &signals);
  posix_spawnattr_setpgroup(&attributes, 0);
  posix_spawnattr_setflags(&attributes,
                           POSIX_SPAWN_SETPGROUP | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  pid_t pid = 0;
  const int error = posix_spawnp(&pid, command[0].c_str(), &actions, &attributes,
                                 Pointers(command).data(), Pointers(environment).data());
  posix_spawn_file_actions_destroy(&actions);
  posix_spawnattr_destroy(&attributes);
  if (error != 0) {
    const std::string what = absl::StrCat("cannot run '", command[0], "': ", std::strerror(error));
    return error == EAGAIN || error == ENOMEM || error == E2BIG ? absl::ResourceExhaustedError(what)
                                                                : absl::NotFoundError(what);
  }
  return pid;
}

// The command's children would get SIGPIPE if the pipe were closed. A separate process copies
// what they write to `target`, because they may also outlive this one.
void LeavePipeToCat(const OutputPipe& pipe, int target) {
  if (!pipe.IsInUse()) return;
  fcntl(pipe.read_end(), F_SETFL, 0);
  const absl::StatusOr<pid_t> shell = Spawn({"/bin/sh", "-c", "exec 3<&0; cat <&3 2>/dev/null &"},
                                            Environment({}), {pipe.read_end(), target, -1});
  while (shell.ok() && waitpid(*shell, nullptr, 0) < 0 && errno == EINTR) {
  }
}

// Takes what an ended command has left in its pipes.
void FinishPipes(const std::function<bool()>& should_end, OutputPipe* output, OutputPipe* errors,
                 ChildResult* result) {
  if (output->Finish(should_end)) {
    LeavePipeToCat(*output, STDOUT_FILENO);
  } else {
    result->killed = true;
  }
  if (errors->Finish(should_end)) LeavePipeToCat(*errors, STDERR_FILENO);
  result->output = output->MarkedTail();
  result->output_error = output->write_error();
  result->errors = errors->Tail();
}

// Writes what the pipe takes; closes it, and sets *fd to -1, when all is written or nobody reads.
void Feed(int* fd, std::string_view* input) {
  while (*fd >= 0) {
    const ssize_t n = input->empty() ? 0 : write(*fd, input->data(), input->size());
    if (n < 0 && errno == EINTR) continue;
    if (n < 0 && errno == EAGAIN) return;
    if (n > 0) input->remove_prefix(static_cast<size_t>(n));
    if (n < 0 || input->empty()) {
      close(*fd);
      *fd = -1;
    }
  }
}

// Ends a group once `should_end` says so: with SIGTERM, and after kKillAfter with SIGKILL.
class GroupEnder {
 public:
  GroupEnder(const ProcessGroup* group, const std::function<bool()>* should_end)
      : group_(group), should_end_(should_end) {}

  void Poll() {
    if (!has_begun() && (*should_end_)()) {
      group_->Signal(SIGTERM);
      kill_at_ = MonotonicTime::Now() + kKillAfter;
    } else if (MonotonicTime::Now() >= kill_at_) {
      group_->Signal(SIGKILL);
      has_killed_ = true;
    }
  }
  bool has_begun() const { return kill_at_ != MonotonicTime::InfiniteFuture(); }
  bool has_killed() const { return has_killed_; }

 private:
  const ProcessGroup* const group_;
  const std::function<bool()>* const should_end_;
  MonotonicTime kill_at_ = MonotonicTime::InfiniteFuture();
  bool has_killed_ = false;
};

// Leaves an ended child as a zombie, whose entry in /proc can still be read.
bool ChildStillRuns(pid_t pid) {
  siginfo_t info = {};
  return waitid(P_PID, static_cast<id_t>(pid), &info, WEXITED | WNOHANG | WNOWAIT) == 0 &&
         info.si_pid == 0;
}

}  // namespace

absl::StatusOr<pid_t> SpawnIdleChild(int socket) {
  constexpr char kScript[] = R"(groups=' '
while read -r sign id; do
  case $sign in
    +) groups="$groups$id " ;;
    -) groups="${groups%% $id *} ${groups#* $id }" ;;
  esac
done
for id in $groups; do kill -s KILL -- "-$id" 2>/dev/null; done)";
  // A copy of this program would also get the signal of `pkill holdfast`, which commands do not.
  return Spawn({"/bin/sh", "-c", kScript}, {}, {socket, socket, socket});
}

absl::StatusOr<ChildResult> RunChild(
    const std::vector<std::string>& command, std::string_view input,
    const std::vector<std::pair<std::string, std::string>>& environment,
    const std::function<bool()>& should_end, ChildErrors errors, ChildOutput output,
    Background background, const std::function<void(std::string_view)>& on_errors,
    const std::function<void(pid_t)>& on_start) {
  OutputPipe output_pipe;
  OutputPipe error_pipe;
  int input_ends[2];
  if ((output == ChildOutput::kCopy && !output_pipe.Open(STDOUT_FILENO, kWorkResultBytesMax)) ||
      (errors == ChildErrors::kCopy && !error_pipe.Open(STDERR_FILENO, kChildErrorBytesMax)) ||
      pipe2(input_ends, O_CLOEXEC) != 0) {
    return absl::ResourceExhaustedError("pipe: " + std::generic_category().message(errno));
  }
  const absl::StatusOr<pid_t> pid =
      Spawn(command, Environment(environment),
            {input_ends[0], output_pipe.write_end(), error_pipe.write_end()});
  close(input_ends[0]);
  int input_fd = input_ends[1];
  if (!pid.ok()) {
    close(input_fd);
    return pid.status();
  }
  if (on_start) on_start(*pid);
  fcntl(input_fd, F_SETFL, O_NONBLOCK);
  // A look every so often stands in for the descriptor where there is none.
  const int ended_fd = static_cast<int>(syscall(SYS_pidfd_open, *pid, 0));
  ProcessGroup group(*pid);
  GroupEnder ender(&group, &should_end);
  const auto look = [&](int wake_fd) {
    ender.Poll();
    Feed(&input_fd, &input);
    pollfd fds[] = {{wake_fd, POLLIN, 0},
                    {input_fd, POLLOUT, 0},
                    {output_pipe.read_end(), POLLIN, 0},
                    {error_pipe.read_end(), POLLIN, 0}};
    poll(fds, 4, kLookEveryMs);
    output_pipe.Copy();
    error_pipe.Copy();
    if (errors == ChildErrors::kCopy && on_errors) on_errors(error_pipe.Tail());
  };
  while (ChildStillRuns(*pid)) look(ended_fd);
  const bool traps_sigterm = HasSigtermIn(*pid, "SigCgt");
  int status = 0;
  const pid_t ended = waitpid(*pid, &status, 0);
  const int wait_error = errno;
  // The children of an ended command would go on with a job that is handed out again.
  const bool awaits = background == Background::kAwait || ender.has_begun();
  while (awaits && !ender.has_killed() && group.IsRunning()) look(-1);
  if (input_fd >= 0) close(input_fd);
  if (ended_fd >= 0) close(ended_fd);
  if (ended < 0) {
    return absl::InternalError(
        absl::StrCat("could not tell how '", command[0], "' ended: ", std::strerror(wait_error)));
  }
  ChildResult result = {.killed = ender.has_begun(), .traps_sigterm = traps_sigterm};
  FinishPipes(should_end, &output_pipe, &error_pipe, &result);
  result.left_running = !awaits && group.IsRunning();
  if (WIFSIGNALED(status)) {
    result.signal = WTERMSIG(status);
  } else {
    result.exit_code = WEXITSTATUS(status);
  }
  return result;
}

}  // namespace holdfast
