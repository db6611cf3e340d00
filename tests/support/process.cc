#include "tests/support/process.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/check.h"

extern char** environ;

namespace holdfast::testing {
namespace {

namespace fs = std::filesystem;

std::vector<std::string> MergedEnvironment(const std::map<std::string, std::string>& added) {
  std::vector<std::string> merged;
  for (char** entry = environ; *entry != nullptr; ++entry) {
    const std::string line = *entry;
    if (added.count(line.substr(0, line.find('='))) == 0) merged.push_back(line);
  }
  for (const auto& [name, value] : added) merged.push_back(absl::StrCat(name, "=", value));
  return merged;
}

std::vector<char*> Pointers(std::vector<std::string>& strings) {
  std::vector<char*> pointers;
  for (std::string& string : strings) pointers.push_back(string.data());
  pointers.push_back(nullptr);
  return pointers;
}

std::string ReadFrom(const std::string& path, int64_t begin) {
  std::ifstream file(path, std::ios::binary);
  file.seekg(begin);
  std::stringstream bytes;
  bytes << file.rdbuf();
  return bytes.str();
}

int MillisLeft(absl::Time deadline) {
  const int64_t millis = absl::ToInt64Milliseconds(deadline - absl::Now());
  return static_cast<int>(std::clamp<int64_t>(millis, 0, 60'000));
}

}  // namespace

std::string Exit::ToString() const {
  return absl::StrCat(signalled ? "signal " : "exit code ", code);
}

Process::Process(pid_t pid, int pid_fd, std::string log_path, int64_t log_begin)
    : pid_(pid), pid_fd_(pid_fd), log_path_(std::move(log_path)), log_begin_(log_begin) {}

absl::StatusOr<std::unique_ptr<Process>> Process::Start(const ProcessOptions& options) {
  CHECK(!options.command.empty());
  std::vector<std::string> arguments = options.command;
  std::vector<std::string> environment = MergedEnvironment(options.environment);
  struct stat status;
  const int64_t log_begin = stat(options.log_path.c_str(), &status) == 0 ? status.st_size : 0;
  posix_spawn_file_actions_t actions;
  posix_spawn_file_actions_init(&actions);
  posix_spawn_file_actions_addopen(&actions, 0, "/dev/null", O_RDONLY, 0);
  posix_spawn_file_actions_addopen(&actions, 1, options.log_path.c_str(),
                                   O_WRONLY | O_CREAT | O_APPEND, 0644);
  posix_spawn_file_actions_adddup2(&actions, 1, 2);
  pid_t pid = 0;
  const int error = posix_spawn(&pid, arguments[0].c_str(), &actions, nullptr,
                                Pointers(arguments).data(), Pointers(environment).data());
  posix_spawn_file_actions_destroy(&actions);
  if (error != 0) return absl::ErrnoToStatus(error, absl::StrCat("start ", arguments[0]));
  const auto pid_fd = static_cast<int>(syscall(SYS_pidfd_open, pid, 0));
  CHECK_GE(pid_fd, 0);
  return std::unique_ptr<Process>(new Process(pid, pid_fd, options.log_path, log_begin));
}

Process::~Process() {
  Kill();
  close(pid_fd_);
}

void Process::Signal(int number) {
  if (!ended_) syscall(SYS_pidfd_send_signal, pid_fd_, number, nullptr, 0);
}

absl::StatusOr<Exit> Process::Wait(absl::Duration timeout) {
  const absl::Time deadline = absl::Now() + timeout;
  while (!ended_) {
    pollfd poll_fd = {.fd = pid_fd_, .events = POLLIN, .revents = 0};
    const int ready = poll(&poll_fd, 1, MillisLeft(deadline));
    if (ready == 0 && absl::Now() >= deadline) {
      return absl::DeadlineExceededError(
          absl::StrCat("process ", pid_, " still runs after ", absl::FormatDuration(timeout)));
    }
    if (ready != 1) continue;
    int status = 0;
    CHECK_EQ(waitpid(pid_, &status, 0), pid_);
    ended_ = true;
    exit_.signalled = WIFSIGNALED(status);
    exit_.code = exit_.signalled ? WTERMSIG(status) : WEXITSTATUS(status);
  }
  return exit_;
}

void Process::Kill() {
  if (ended_) return;
  Signal(SIGKILL);
  const absl::StatusOr<Exit> gone = Wait(absl::InfiniteDuration());
  CHECK(gone.ok());
}

bool Process::Running() { return !Wait(absl::ZeroDuration()).ok(); }

uint64_t Process::ResidentBytes() const {
  std::ifstream file(absl::StrCat("/proc/", pid_, "/statm"));
  uint64_t total_pages = 0;
  uint64_t resident_pages = 0;
  file >> total_pages >> resident_pages;
  return resident_pages * static_cast<uint64_t>(sysconf(_SC_PAGESIZE));
}

std::string Process::Log() const { return ReadFrom(log_path_, log_begin_); }

std::string BuiltFile(const std::string& path) {
  const char* const folder = std::getenv("TEST_SRCDIR");
  const char* const workspace = std::getenv("TEST_WORKSPACE");
  const std::string base = folder == nullptr || workspace == nullptr
                               ? "bazel-bin"
                               : absl::StrCat(folder, "/", workspace);
  return fs::absolute(absl::StrCat(base, "/", path)).string();
}

TemporaryDirectory::TemporaryDirectory() {
  const char* const folder = std::getenv("TEST_TMPDIR");
  path_ = absl::StrCat(folder == nullptr ? fs::temp_directory_path().string() : folder,
                       "/holdfast.XXXXXX");
  CHECK(mkdtemp(path_.data()) != nullptr);
}

TemporaryDirectory::~TemporaryDirectory() {
  std::error_code ignored;
  if (!keep_) fs::remove_all(path_, ignored);
}

}  // namespace holdfast::testing
