#include "server/daemon/test_clock_input.h"

#include <poll.h>
#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdint>
#include <iostream>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/check.h"
#include "base/printable.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

constexpr size_t kTestClockLineBytesMax = 64 << 10;

// False if the input has ended or `stop` is readable.
bool AppendStandardInput(int stop, std::string* input) {
  pollfd watched[] = {{.fd = STDIN_FILENO, .events = POLLIN, .revents = 0},
                      {.fd = stop, .events = POLLIN, .revents = 0}};
  if (poll(watched, 2, -1) < 0) return errno == EINTR;
  if (watched[1].revents != 0) return false;
  char bytes[4096];
  const ssize_t count = read(STDIN_FILENO, bytes, sizeof bytes);
  if (count < 0) return errno == EINTR || errno == EAGAIN;
  input->append(bytes, static_cast<size_t>(count));
  return count > 0;
}

}  // namespace

TestClockInput::TestClockInput(NodeEngine* engine, RecurringJobs* schedules)
    : clock_(engine, schedules), stop_(eventfd(0, EFD_CLOEXEC)), thread_([this] { Run(); }) {
  CHECK_GE(stop_, 0);
  pthread_setname_np(thread_.native_handle(), "test_clock");
}

TestClockInput::~TestClockInput() {
  clock_.Stop();
  CHECK_EQ(eventfd_write(stop_, 1), 0);
  thread_.join();
  close(stop_);
}

void TestClockInput::Run() {
  std::string input;
  while (input.size() <= kTestClockLineBytesMax) {
    const size_t end = input.find('\n');
    if (end == std::string::npos) {
      if (!AppendStandardInput(stop_, &input)) return;
      continue;
    }
    const absl::StatusOr<std::string> result = Execute(input.substr(0, end));
    input.erase(0, end + 1);
    if (result.ok()) {
      std::cout << "ok " << SkippingClocks()->WallMicros() << *result << '\n' << std::flush;
    } else {
      std::cout << "error " << result.status().message() << '\n' << std::flush;
    }
  }
  std::cout << "error the command has more than 64 KiB\n" << std::flush;
}

absl::StatusOr<std::string> TestClockInput::Execute(const std::string& line) {
  const std::vector<std::string> words = absl::StrSplit(line, ' ', absl::SkipEmpty());
  int64_t micros = 0;
  if (words.size() == 2 && words[0] == "advance" && absl::SimpleAtoi(words[1], &micros)) {
    RETURN_IF_ERROR(clock_.Advance(LogDuration::Micros(micros)));
    return std::string();
  }
  if (words.size() > 2 && words[0] == "step" && (words[1] == "skip" || words[1] == "keep")) {
    const auto waits = words[1] == "skip" ? TestClock::Waits::kSkip : TestClock::Waits::kKeep;
    std::vector<std::string> queues(words.begin() + 2, words.end());
    ASSIGN_OR_RETURN(const TestClock::Progress progress, clock_.Step(std::move(queues), waits));
    return absl::StrCat(progress.has_work ? " 1 " : " 0 ", progress.left, " ", progress.buried);
  }
  return absl::InvalidArgumentError(
      absl::StrCat("the test clock does not understand '", Printable(line), "'"));
}

}  // namespace holdfast
