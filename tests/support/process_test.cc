#include "tests/support/process.h"

#include <signal.h>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace holdfast::testing {
namespace {

class ProcessTest : public ::testing::Test {
 protected:
  std::unique_ptr<Process> Shell(const std::string& script) {
    auto process = Process::Start({.command = {"/bin/sh", "-c", script},
                                   .environment = {{"HOLDFAST_TEST_WORD", "kelp"}},
                                   .log_path = directory_.path() + "/log"});
    EXPECT_TRUE(process.ok()) << process.status();
    return *std::move(process);
  }
  TemporaryDirectory directory_;
};

TEST_F(ProcessTest, TellsExitCodeAndLog) {
  const auto process = Shell("echo out $HOLDFAST_TEST_WORD; echo err >&2; exit 7");
  const auto exit = process->Wait(absl::Seconds(30));
  ASSERT_TRUE(exit.ok()) << exit.status();
  EXPECT_EQ(exit->ToString(), "exit code 7");
  EXPECT_EQ(process->Log(), "out kelp\nerr\n");
  EXPECT_FALSE(process->Running());
}

TEST_F(ProcessTest, TheLogIsOfThisStartOnly) {
  ASSERT_TRUE(Shell("echo first")->Wait(absl::Seconds(30)).ok());
  const auto process = Shell("echo second");
  ASSERT_TRUE(process->Wait(absl::Seconds(30)).ok());
  EXPECT_EQ(process->Log(), "second\n");
}

TEST_F(ProcessTest, KillEndsItAtOnce) {
  const auto process = Shell("trap '' TERM; while :; do read x; done < /dev/zero");
  EXPECT_TRUE(process->Running());
  EXPECT_GT(process->ResidentBytes(), 0u);
  process->Kill();
  EXPECT_EQ(process->Wait(absl::ZeroDuration())->ToString(), absl::StrCat("signal ", SIGKILL));
  EXPECT_EQ(process->ResidentBytes(), 0u);
}

TEST_F(ProcessTest, WaitGivesUpAtItsDeadline) {
  const auto process = Shell("while :; do read x; done < /dev/zero");
  EXPECT_EQ(process->Wait(absl::Milliseconds(1)).status().code(),
            absl::StatusCode::kDeadlineExceeded);
  process->Signal(SIGTERM);
  EXPECT_EQ(process->Wait(absl::Seconds(30))->ToString(), absl::StrCat("signal ", SIGTERM));
}

TEST_F(ProcessTest, AMissingProgramIsAnError) {
  EXPECT_FALSE(Process::Start({.command = {"/nonexistent/program"},
                               .environment = {},
                               .log_path = directory_.path() + "/log"})
                   .ok());
}

}  // namespace
}  // namespace holdfast::testing
