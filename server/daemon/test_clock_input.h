// Takes commands for the test clock from standard input, which only the parent process can write.
//
// Each command is a line, and gets a line on standard output when it has finished:
//
//   advance MICROS            ok NOW                    TestClock::Advance
//   step skip|keep QUEUE...   ok NOW WORK LEFT BURIED   TestClock::Step; WORK is 0 or 1
//   (any failure)             error MESSAGE
//
// NOW is the node's time in microseconds since 1970. Released libraries depend on these lines: only
// add commands, and numbers at the end of a response.
//
// Bounds: it stops reading at a line of more than 64 KiB, and at the end of the input.
// Thread-safety: owns the thread `test_clock`. Ownership: destroy it before the node stops.

#ifndef HOLDFAST_SERVER_DAEMON_TEST_CLOCK_INPUT_H_
#define HOLDFAST_SERVER_DAEMON_TEST_CLOCK_INPUT_H_

#include <string>
#include <thread>

#include "absl/status/statusor.h"
#include "server/daemon/test_clock.h"

namespace holdfast {

class TestClockInput {
 public:
  TestClockInput(NodeEngine* engine, RecurringJobs* schedules);
  ~TestClockInput();
  TestClockInput(const TestClockInput&) = delete;
  TestClockInput& operator=(const TestClockInput&) = delete;

 private:
  void Run();
  // Returns what follows NOW in the response.
  absl::StatusOr<std::string> Execute(const std::string& line);

  TestClock clock_;
  const int stop_;      // an eventfd
  std::thread thread_;  // last: starts when the rest is made
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_DAEMON_TEST_CLOCK_INPUT_H_
