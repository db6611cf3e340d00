// Runs a command with some bytes on its standard input.

#ifndef HOLDFAST_CLI_WORK_CHILD_PROCESS_H_
#define HOLDFAST_CLI_WORK_CHILD_PROCESS_H_

#include <sys/types.h>

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"

namespace holdfast {

// The entry that grpc_resolver.h adds to the environment. Children do not inherit it. gRPC ignores
// the capital, which distinguishes it from a user's own setting.
inline constexpr std::string_view kChosenGrpcResolver = "GRPC_DNS_RESOLVER=Native";

struct ChildResult {
  int exit_code = 0;    // of a process that ended by itself
  int signal = 0;       // that ended it; 0: none
  bool killed = false;  // `should_end` said so. The command may still exit with 0
  // With Background::kLeave: processes of its group were still running at the end.
  bool left_running = false;
  // With ChildErrors::kCopy: the last kChildErrorBytesMax bytes of its standard error.
  std::string errors = {};
  // With ChildOutput::kCopy: the end of its standard output, at most the size of a job's result.
  // If there was more, its first line says so.
  std::string output = {};
  int output_error = 0;        // the errno if that could not be copied to this process's
  bool traps_sigterm = false;  // it had a handler for SIGTERM when it ended
};

// kCopy: the stream is a pipe, which is copied to this process's. If the command leaves children
// that hold the pipe, a `cat` in the background takes the copying over.
enum class ChildErrors : uint8_t { kInherit, kCopy };
enum class ChildOutput : uint8_t { kInherit, kCopy };
// What happens to processes that are still in the command's group when it exits. kAwait: they
// count as part of the command, except that their exit codes are unknown.
enum class Background : uint8_t { kLeave, kAwait };
inline constexpr size_t kChildErrorBytesMax = 8000;

// Runs `command` (looked up in PATH) with `input` on its standard input, `environment` added to
// this process's (and replacing what has the same name there), and standard output and error
// inherited, until it ends. It runs in a process group of its own, so that a Ctrl-C at a terminal
// does not reach it. SIGINT, SIGTERM and SIGPIPE have their default actions; other signals that are
// ignored, as by nohup, stay ignored. Asks `should_end` some ten times a second; when it says yes
// the group gets SIGTERM, and what is left of it gets SIGKILL five seconds later.
// With ChildErrors::kCopy, it passes the current ChildResult::errors to `on_errors` just as often,
// changed or not. `on_start` gets the id of the process group. Both may be empty.
//
// A command that does not read its input is fine. REQUIRES: SIGPIPE is ignored and SIGCHLD is not.
// Errors: NOT_FOUND if there is no such command or it is not executable; RESOURCE_EXHAUSTED if
// this machine has no room for it; INTERNAL if how it ended cannot be learnt.
absl::StatusOr<ChildResult> RunChild(
    const std::vector<std::string>& command, std::string_view input,
    const std::vector<std::pair<std::string, std::string>>& environment,
    const std::function<bool()>& should_end, ChildErrors errors = ChildErrors::kInherit,
    ChildOutput output = ChildOutput::kInherit, Background background = Background::kLeave,
    const std::function<void(std::string_view)>& on_errors = nullptr,
    const std::function<void(pid_t)>& on_start = nullptr);

// Starts a shell that reads the lines "+ GROUP" and "- GROUP" from `socket`. When its peer closes
// that, it kills the process groups that were added and not removed, and exits. Its own group and
// signals are set up like a command's. The caller must reap it. Errors: as RunChild.
absl::StatusOr<pid_t> SpawnIdleChild(int socket);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_WORK_CHILD_PROCESS_H_
