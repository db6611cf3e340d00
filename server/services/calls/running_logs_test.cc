#include "server/services/calls/running_logs.h"

#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "server/engine/testing/fake_engine.h"

namespace holdfast {
namespace {

class RunningLogsTest : public testing::Test {
 protected:
  // More full logs than there is room for.
  static constexpr uint64_t kFlood = RunningLogs::kTotalBytesMax / RunningLogs::kLogBytesMax;

  RunningLogsTest() {
    engine_.on_query = [this](const Query&) {
      ++reads_;
      if (queue_.empty()) return FailedQuery(absl::UnavailableError("no replica"));
      QueryResult result;
      result.jobs.emplace_back().queue = queue_;
      return result;
    };
  }

  // Returns the callback that takes the result of the touch.
  ExecuteDone Touch(uint64_t job, const std::string& text, absl::Notification* answered) {
    v1::TouchRequest request;
    request.add_leases()->set_job_id(job);
    request.mutable_leases(0)->set_token(1);
    request.set_log(text);
    now_ = now_ + absl::Milliseconds(1);
    return logs_.Watch(&engine_, request, now_,
                       [answered](const ExecuteResult&) { answered->Notify(); });
  }
  static ExecuteResult Touched(OutcomeCode code) {
    ExecuteResult result;
    result.outcome.items.emplace_back().code = code;
    return result;
  }
  void SendLog(uint64_t job, const std::string& text, OutcomeCode code = OutcomeCode::kOk) {
    absl::Notification answered;
    Touch(job, text, &answered)(Touched(code));
    answered.WaitForNotification();
  }
  void SendFullLogs(const std::string& queue, uint64_t first_job) {
    queue_ = queue;
    for (uint64_t job = first_job; job < first_job + kFlood; ++job) SendLog(job, full_);
  }
  std::string LogText(uint64_t job, uint64_t token = 1) const {
    return logs_.Find(JobId(job), LeaseToken(token)).value_or(RunningLogs::Log()).text;
  }

  const std::string full_ = std::string(RunningLogs::kLogBytesMax, 'x');
  std::string queue_ = "mail";  // of each job that is read; empty: the read fails
  int reads_ = 0;
  MonotonicTime now_ = MonotonicTime::Now();
  RunningLogs logs_;
  FakeEngine engine_;
};

TEST_F(RunningLogsTest, OnlyAValidLeaseReplacesTheLog) {
  SendLog(7, "first");
  SendLog(7, "second");
  SendLog(7, "forged", OutcomeCode::kLeaseInvalid);
  EXPECT_EQ(LogText(7), "second");
  EXPECT_EQ(LogText(7, 2), "");
}

TEST_F(RunningLogsTest, KeepsTheEndFromAWholeCharacterOn) {
  const std::string rest(RunningLogs::kLogBytesMax - 1, 'x');
  SendLog(7, "start \xc3\xa9" + rest);
  EXPECT_EQ(LogText(7), rest);
}

TEST_F(RunningLogsTest, TheLogsThatWereSentLongestAgoMakeRoom) {
  const std::string text(RunningLogs::kLogBytesMax, 'x');
  const uint64_t jobs = RunningLogs::kTotalBytesMax / text.size();
  for (uint64_t job = 2; job < 2 + jobs; ++job) {
    SendLog(job, text);
    SendLog(1, "still running");
  }
  EXPECT_EQ(LogText(1), "still running");
  EXPECT_EQ(LogText(2), "");
  EXPECT_EQ(LogText(1 + jobs), text);
}

// One queue used to evict the logs of all others.
TEST_F(RunningLogsTest, TheQueueThatHoldsTheMostMakesRoom) {
  SendLog(1, "quiet");
  SendFullLogs("chatty", 10'000);
  EXPECT_EQ(LogText(1), "quiet");
  EXPECT_EQ(LogText(10'000), "");
  // Two queues that both want everything get half each.
  SendFullLogs("loud", 20'000);
  EXPECT_EQ(LogText(1), "quiet");
  for (const uint64_t end : {10'000 + kFlood, 20'000 + kFlood}) {
    EXPECT_EQ(LogText(end - kFlood * 2 / 5), full_);
    EXPECT_EQ(LogText(end - kFlood / 2), "");
  }
}

TEST_F(RunningLogsTest, AnIdleQueueLosesItsShare) {
  SendLog(1, "long ago");
  now_ = now_ + RunningLogs::kProtectedFor;
  SendLog(2, "recent");
  EXPECT_EQ(LogText(1), "long ago") << "there is room";
  SendFullLogs("chatty", 10'000);
  EXPECT_EQ(LogText(1), "");
  EXPECT_EQ(LogText(2), "recent");
}

TEST_F(RunningLogsTest, ReadsTheQueueOnlyUntilItIsKnown) {
  queue_ = "";
  SendLog(7, "first");
  EXPECT_EQ(LogText(7), "first");
  queue_ = "mail";
  SendLog(7, "second");
  SendLog(7, "third");
  EXPECT_EQ(LogText(7), "third");
  EXPECT_EQ(reads_, 2);
}

TEST_F(RunningLogsTest, AnOvertakenLogDoesNotReplaceALaterOne) {
  absl::Notification answered;
  ExecuteDone slow = Touch(7, "first", &answered);
  SendLog(7, "second");
  std::move(slow)(Touched(OutcomeCode::kOk));
  answered.WaitForNotification();
  EXPECT_EQ(LogText(7), "second");
}

}  // namespace
}  // namespace holdfast
