#include "server/services/calls/complete_waits.h"

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/disk_full.h"
#include "base/monotonic_time.h"
#include "gtest/gtest.h"
#include "server/api/outcome_table.h"
#include "server/engine/testing/fake_engine.h"

namespace holdfast {
namespace {

MonotonicTime AtSecond(int64_t second) { return MonotonicTime() + absl::Seconds(1000 + second); }

// For each wait: its queue, its number of jobs, its oldest job and that job's seconds.
std::string TextOfWaits(const std::vector<CompleteWait>& waits) {
  return absl::StrJoin(waits, ", ", [](std::string* out, const CompleteWait& wait) {
    absl::StrAppend(out, wait.queue, " ", wait.jobs, " #", wait.job.value(), " ",
                    wait.waited.micros() / 1'000'000, "s");
  });
}

TEST(CompleteWaitsTest, JobsOfOneQueueAndLimitAreSummedUnderTheOldest) {
  CompleteWaits waits;
  waits.Note({.queue = "a", .job = JobId(7)}, AtSecond(0));
  waits.Note({.queue = "a", .job = JobId(3)}, AtSecond(2));
  waits.Note({.queue = "a", .limit = CompleteLimit::kDisk, .job = JobId(4)}, AtSecond(3));
  waits.Note({.queue = "b", .job = JobId(5)}, AtSecond(4));
  for (const uint64_t job : {3, 4, 5, 7}) {
    const CompleteLimit limit = job == 4 ? CompleteLimit::kDisk : CompleteLimit::kOutbox;
    waits.Note({.limit = limit, .job = JobId(job), .targets = {absl::StrCat("of ", job)}},
               AtSecond(5));
  }
  const std::vector<CompleteWait> all = waits.List("", JobId(), AtSecond(5));
  ASSERT_EQ(TextOfWaits(all), "a 2 #7 5s, a 1 #4 2s, b 1 #5 1s");
  EXPECT_EQ(all[0].targets, std::vector<std::string>{"of 7"});
  EXPECT_EQ(TextOfWaits(waits.List("b", JobId(), AtSecond(5))), "b 1 #5 1s");
  EXPECT_EQ(TextOfWaits(waits.List("a", JobId(3), AtSecond(5))), "a 1 #3 3s");
  EXPECT_EQ(TextOfWaits(waits.List("b", JobId(3), AtSecond(5))), "");
}

TEST(CompleteWaitsTest, WaitLastsOnlyWhileTheRejectionsRepeat) {
  CompleteWaits waits;
  EXPECT_FALSE(waits.Note({.job = JobId(1)}, AtSecond(0)));
  EXPECT_TRUE(waits.Note({.queue = "a", .job = JobId(1)}, AtSecond(0)));
  EXPECT_TRUE(waits.Note({.job = JobId(1)}, AtSecond(10)));
  EXPECT_EQ(TextOfWaits(waits.List("", JobId(), AtSecond(25))), "a 1 #1 10s");
  EXPECT_EQ(TextOfWaits(waits.List("", JobId(), AtSecond(26))), "");

  waits.Note({.queue = "a", .job = JobId(1)}, AtSecond(40));
  EXPECT_EQ(TextOfWaits(waits.List("", JobId(), AtSecond(41))), "a 1 #1 0s");
}

TEST(CompleteWaitsTest, JobsAndListsAreBounded) {
  CompleteWaits waits;
  for (uint64_t job = 1; job <= 10'001; ++job) {
    waits.Note({.queue = absl::StrCat("q", job), .job = JobId(job)}, AtSecond(0));
  }
  EXPECT_EQ(waits.List("", JobId(), AtSecond(0)).size(), 1000u);
  EXPECT_EQ(waits.List("", JobId(10'000), AtSecond(0)).size(), 1u);
  EXPECT_EQ(waits.List("", JobId(10'001), AtSecond(0)).size(), 0u);

  waits.Note({.queue = "late", .job = JobId(10'001)}, AtSecond(16));
  EXPECT_EQ(TextOfWaits(waits.List("", JobId(), AtSecond(16))), "late 1 #10001 0s");
}

// Every job is reserved in the queue "resize", with the token 5.
class WatchedCompletesTest : public testing::Test {
 protected:
  WatchedCompletesTest() {
    engine_.on_query = [this](const Query& query) {
      ++reads_;
      QueryResult result;
      JobView& view = result.jobs.emplace_back();
      view.queue = "resize";
      view.job.id = std::get<JobQuery>(query).job;
      view.job.state = JobState::kReserved;
      view.job.token = LeaseToken(5);
      return result;
    };
  }

  // Passes one result through the watch, and returns the job's waits after it.
  std::vector<CompleteWait> Answer(LeaseRef lease, const absl::Status& status,
                                   OutcomeCode code = OutcomeCode::kOk) {
    CompleteCommand complete = {.held = lease};
    for (const char* const queue : {"a", "b", "a", "c", "d", "e"}) {
      complete.follow_ups.push_back({.queue = queue});
    }
    ExecuteResult result;
    result.status = status;
    result.outcome.code = code;
    absl::Notification answered;
    waits_.Watch(&engine_, {.request = {}, .body = complete}, [&](const ExecuteResult& passed) {
      EXPECT_EQ(passed.status, status);
      EXPECT_EQ(passed.outcome.code, code);
      answered.Notify();
    })(std::move(result));
    answered.WaitForNotification();
    return waits_.List("", lease.job, MonotonicTime::Now());
  }

  static LeaseRef Valid(uint64_t job) { return {JobId(job), LeaseToken(5)}; }

  static absl::Status AtIdentityLimit(const char* limit) {
    absl::Status status = absl::ResourceExhaustedError("The identity is at its limit.");
    status.SetPayload(kIdentityLimitPayload, absl::Cord(limit));
    return status;
  }

  std::atomic<int> reads_ = 0;
  CompleteWaits waits_;
  FakeEngine engine_;
};

TEST_F(WatchedCompletesTest, RejectionIsNotedUntilTheCompleteSucceeds) {
  Answer(Valid(1), absl::OkStatus(), OutcomeCode::kOutboxFull);
  const std::vector<CompleteWait> waits =
      Answer(Valid(1), absl::OkStatus(), OutcomeCode::kOutboxFull);
  ASSERT_EQ(waits.size(), 1u);
  EXPECT_EQ(waits[0].queue, "resize");
  EXPECT_EQ(waits[0].limit, CompleteLimit::kOutbox);
  EXPECT_EQ(waits[0].jobs, 1u);
  EXPECT_EQ(waits[0].targets, (std::vector<std::string>{"a", "b", "c", "d"}));
  EXPECT_EQ(Answer(Valid(1), absl::UnavailableError("no leader")).size(), 1u);
  EXPECT_TRUE(Answer(Valid(1), absl::OkStatus()).empty());
  EXPECT_EQ(reads_.load(), 1);
}

TEST_F(WatchedCompletesTest, OnlyALackOfRoomIsAWait) {
  const std::vector<CompleteWait> disk = Answer(Valid(1), DiskFullError("node 1"));
  ASSERT_EQ(disk.size(), 1u);
  EXPECT_EQ(disk[0].limit, CompleteLimit::kDisk);

  const std::vector<CompleteWait> quota = Answer(Valid(2), AtIdentityLimit("50 stored jobs"));
  ASSERT_EQ(quota.size(), 1u);
  EXPECT_EQ(quota[0].limit, CompleteLimit::kQuota);
  EXPECT_EQ(quota[0].quota, "50 stored jobs");

  EXPECT_TRUE(Answer(Valid(3), AtIdentityLimit("10 calls per second")).empty());
  EXPECT_TRUE(Answer(Valid(4), absl::ResourceExhaustedError("too many commands")).empty());
  EXPECT_EQ(reads_.load(), 2);
}

TEST_F(WatchedCompletesTest, CallerWithoutTheLeaseCannotReportAWait) {
  EXPECT_TRUE(Answer({JobId(1), LeaseToken(4)}, DiskFullError("node 1")).empty());
}

}  // namespace
}  // namespace holdfast
