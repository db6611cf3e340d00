#include "client/program_watch.h"

#include <fcntl.h>
#include <poll.h>
#include <spawn.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <set>
#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/warnings/warning_table.h"

namespace holdfast {
namespace {

// The line of this process's control group. Empty: it is not a systemd service.
std::string ServiceCgroup() {
  if (std::getenv("INVOCATION_ID") == nullptr) return "";
  std::ifstream file("/proc/self/cgroup");
  for (std::string line; std::getline(file, line);) {
    const bool is_systemds = line.starts_with("0::") || absl::StrContains(line, ":name=systemd:");
    if (is_systemds && line.ends_with(".service")) return line;
  }
  return "";
}

// It changes whenever the process has waited for a child.
int64_t FaultsOfEndedChildren() {
  rusage usage = {};
  getrusage(RUSAGE_CHILDREN, &usage);
  return usage.ru_minflt;
}

std::set<pid_t> RunningChildPids() {
  std::set<pid_t> children;
  std::error_code error;
  for (std::filesystem::directory_iterator thread("/proc/self/task", error), end; thread != end;
       thread.increment(error)) {
    std::ifstream file(thread->path() / "children");
    for (pid_t child = 0; file >> child;) children.insert(child);
  }
  return children;
}

// What systemctl prints. Empty: it failed, or took too long.
std::string AskForKillMode(const char* manager, const std::string& unit) {
  constexpr int kTimeoutMs = 2000;
  std::array<int, 2> ends = {};
  if (pipe2(ends.data(), O_CLOEXEC) != 0) return "";
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_adddup2(&actions, ends[1], STDOUT_FILENO);
  posix_spawn_file_actions_addopen(&actions, STDERR_FILENO, "/dev/null", O_WRONLY, 0);
  std::array<const char*, 7> command = {"systemctl", manager,      "show", "--property=KillMode",
                                        "--",        unit.c_str(), nullptr};
  pid_t child = 0;
  const int error = posix_spawnp(&child, command[0], &actions, nullptr,
                                 const_cast<char**>(command.data()), environ);
  posix_spawn_file_actions_destroy(&actions);
  close(ends[1]);
  std::array<char, 64> output = {};
  ssize_t size = 0;
  if (error == 0) {
    pollfd hangup = {.fd = ends[0], .events = 0, .revents = 0};
    if (TEMP_FAILURE_RETRY(poll(&hangup, 1, kTimeoutMs)) == 1) {
      size = read(ends[0], output.data(), output.size() - 1);
    } else {
      kill(child, SIGKILL);
    }
    TEMP_FAILURE_RETRY(waitpid(child, nullptr, 0));
  }
  close(ends[0]);
  return size > 0 ? output.data() : "";
}

void WarnOfKillMode(const std::string& cgroup, ClientWarnings* warnings) {
  const std::string unit = cgroup.substr(cgroup.rfind('/') + 1);
  const std::string mode =
      AskForKillMode(absl::StrContains(cgroup, "/user@") ? "--user" : "--system", unit);
  if (mode.starts_with("KillMode=") && !absl::StrContains(mode, "control-group")) return;
  warnings->Log(kWarnStopSignalsPrograms, "", absl::StrCat("The service is ", unit, "."));
}

}  // namespace

ProgramWatch::ProgramWatch(ClientWarnings* warnings, const std::function<bool()>& is_busy) {
  const std::string cgroup = ServiceCgroup();
  if (cgroup.empty()) return;
  auto watch = [warnings, is_busy, cgroup, stop = stop_.get_future(),
                faults = FaultsOfEndedChildren(), children = RunningChildPids()] {
    for (bool is_last = false; !is_last;) {
      is_last = stop.wait_for(std::chrono::seconds(1)) == std::future_status::ready;
      if (FaultsOfEndedChildren() != faults || (is_busy() && RunningChildPids() != children))
        return WarnOfKillMode(cgroup, warnings);
    }
  };
  try {
    thread_ = std::async(std::launch::async, std::move(watch));
  } catch (const std::system_error&) {
    return;  // The worker reports a lack of threads itself.
  }
}

ProgramWatch::~ProgramWatch() {
  if (thread_.valid()) stop_.set_value();
}

}  // namespace holdfast
