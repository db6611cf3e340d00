#include "server/services/manage/tasks/outbox_move.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

// Runs a move of the jobs 3, 1 and 2 of one group from "a" to "b". Nothing arrives by itself.
class OutboxMoveTest : public testing::Test, public Engine {
 protected:
  OutboxMoveTest() {
    manage::v1::TaskSpec& spec = *task_.mutable_spec();
    spec.set_action(manage::v1::TASK_ACTION_MOVE);
    spec.set_queue("a");
    spec.set_target_queue("b");
    spec.set_state(v1::JOB_STATE_READY);
    spec.set_jobs_per_second(100);
    for (const uint64_t id : {3, 1, 2}) spec.add_job_ids(id);
    task_.set_cursor(TaskCursor{.stage = MoveStage::kSending}.Text());
  }

  TaskBatch RunBatch() {
    BlockingEngine blocking(this);
    TaskBatch batch = RunTaskBatch(&blocking, task_);
    if (!batch.failure.has_value()) task_.set_cursor(batch.cursor);
    return batch;
  }

  void Ask(Query query, QueryDone done) override {
    QueryResult result;
    result.lanes = lanes_;
    result.last_departure = last_departure_;
    const auto* const job = std::get_if<JobQuery>(&query);
    if (job != nullptr && !absl::StrContains(left_, absl::StrCat(job->job.value()))) {
      JobView& view = result.jobs.emplace_back();
      view.job.id = job->job;
      view.job.state = JobState::kReady;
      view.job.group = GroupId(1);
      view.queue = "a";
      if (job->with_note && job->job == JobId(2) && revision_ > 0) {
        view.job.releases = revision_;
        view.note.emplace().statuses = absl::StrCat("push ", revision_);
      }
    }
    std::move(done)(std::move(result));
  }
  void Execute(const Command& command, ExecuteDone done, ClientKey) override {
    ExecuteResult result;
    if (revision_ < pushes_) ++revision_;
    bool is_stale = false;
    for (const MoveCommand::Move& move : std::get<MoveCommand>(command.body).moves) {
      is_stale |= move.job == JobId(2) && move.revision != revision_;
      if (is_stale) {
        result.outcome.items.emplace_back().code = OutcomeCode::kRecordChanged;
        continue;
      }
      statuses_ += move.statuses;
      const bool fits = left_.size() < room_;
      if (fits) absl::StrAppend(&left_, move.job.value());
      result.outcome.items.emplace_back().code = fits ? OutcomeCode::kOk : OutcomeCode::kOutboxFull;
    }
    std::move(done)(std::move(result));
  }
  void Enqueue(std::string_view, EnqueueEncoder, ExecuteDone, ClientKey) override {}
  ReserveId Reserve(ReserveRequest, ExecuteDone) override { return {}; }
  void CancelReserve(ReserveId) override {}
  WaitId WaitForJob(JobWait, QueryDone) override { return {}; }
  void CancelWait(WaitId) override {}
  Holder OpenHolder(LeasesAtClose, LeaseEndedFn, EndsHeard, StreamDigest) override { return {}; }
  void CloseHolder(Holder, LeasesAtClose) override {}
  EngineInfo Info() const override { return {}; }

  manage::v1::Task task_;
  std::string left_;  // the ids, in the order of their departure
  size_t room_ = 3;
  uint32_t pushes_ = 0;  // job 2 gets new statuses just before this many commands
  uint32_t revision_ = 0;
  std::string statuses_;  // that have left
  std::vector<LaneView> lanes_ = {{.target = "other"}, {.target = "b"}};
  LogTime last_departure_ = LogTime::FromMicros(100);
};

TEST_F(OutboxMoveTest, FullOutboxDelaysJobsWithoutSkippingOrReorderingThem) {
  room_ = 1;
  lanes_[1].state.refusal = OutcomeCode::kQueueFullJobs;
  RunBatch();
  const TaskBatch blocked = RunBatch();
  EXPECT_EQ(blocked.changed, 1u);
  EXPECT_TRUE(absl::StrContains(blocked.failure.value_or(Failure()).message, "'b', which is full"));
  room_ = 3;
  const TaskBatch rest = RunBatch();
  EXPECT_EQ(rest.changed, 2u);
  EXPECT_EQ(rest.skipped, 0u);
  EXPECT_EQ(left_, "123");
}

TEST_F(OutboxMoveTest, JobThatIsPushedAfterTheReadMovesInOrderWithItsLatestStatuses) {
  pushes_ = 2;
  RunBatch();
  const TaskBatch batch = RunBatch();
  EXPECT_FALSE(batch.failure.has_value());
  EXPECT_EQ(batch.changed, 3u);
  EXPECT_EQ(batch.skipped, 0u);
  EXPECT_EQ(left_, "123");
  EXPECT_EQ(statuses_, "push 2");
}

TEST_F(OutboxMoveTest, BatchIsRepeatedIfPushesKeepChangingAJob) {
  pushes_ = 20;
  RunBatch();
  EXPECT_TRUE(RunBatch().failure.has_value());
  EXPECT_EQ(RunBatch().changed, 2u);
  EXPECT_EQ(left_, "123");
}

TEST_F(OutboxMoveTest, WaitsForTheJobsOfABatchWhoseProgressWasLost) {
  EXPECT_EQ(RunBatch().changed, 0u);
  const std::string stored = task_.cursor();
  EXPECT_EQ(RunBatch().changed, 3u);
  task_.set_cursor(stored);
  EXPECT_FALSE(RunBatch().is_last);
  EXPECT_TRUE(RunBatch().awaits_arrivals);
  lanes_.pop_back();
  EXPECT_TRUE(RunBatch().is_last);
  EXPECT_EQ(left_, "123");
}

TEST_F(OutboxMoveTest, DoesNotWaitForJobsThatLeftLaterOrGoElsewhere) {
  lanes_[0].state.refusal = OutcomeCode::kQueueFullJobs;
  RunBatch();
  RunBatch();
  last_departure_ = LogTime::FromMicros(200);
  lanes_[1].state.arrived = LogTime::FromMicros(99);
  const TaskBatch waiting = RunBatch();
  EXPECT_FALSE(waiting.is_last);
  EXPECT_FALSE(waiting.failure.has_value());
  lanes_[1].state.arrived = LogTime::FromMicros(100);
  EXPECT_TRUE(RunBatch().is_last);
}

TEST(TaskCursorTest, KeepsTheOldFormAndBoundsItsTargets) {
  TaskCursor cursor;
  EXPECT_EQ(cursor.Text(), "AAAAAAA");
  cursor.stage = MoveStage::kSending;
  for (int i = 0; i < 5000; ++i) cursor.targets.Add(absl::StrCat("q", i));
  EXPECT_LT(cursor.Text().size(), 2000u);
  TaskCursor parsed;
  ASSERT_TRUE(parsed.Parse(cursor.Text()));
  EXPECT_TRUE(parsed.targets.Contains("q4999"));
  for (const char* const text : {"", "AAAA", "AAAAAAAA", "AAAAAAAJAA", "!"})
    EXPECT_FALSE(TaskCursor().Parse(text)) << text;
}

}  // namespace
}  // namespace holdfast
