#include "server/services/manage/tasks/task_batch.h"

#include <google/protobuf/text_format.h>

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "gtest/gtest.h"
#include "queue/model/workflow.h"
#include "server/api/message_filter.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

manage::v1::TaskSpec SpecOf(const std::string& text) {
  manage::v1::TaskSpec spec;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &spec)) << text;
  return spec;
}

std::string WrongFieldOf(const manage::v1::TaskSpec& spec) {
  const Violation violation = CheckTaskSpec(spec);
  return violation == nullptr ? "" : violation->field;
}

TEST(TaskSpecTest, UnsafeOrMeaninglessTaskIsRefusedByField) {
  const std::string retry = "action: TASK_ACTION_RETRY queue: 'a' ";
  const std::string move = "action: TASK_ACTION_MOVE queue: 'a' state: JOB_STATE_READY ";
  const struct {
    std::string spec;
    const char* field;
  } cases[] = {
      {retry + "state: JOB_STATE_BURIED jobs_per_second: 100000", ""},
      {retry + "state: JOB_STATE_BURIED jobs_per_second: 100001", "spec.jobs_per_second"},
      {retry + "state: JOB_STATE_BURIED target_queue: 'b'", "spec.target_queue"},
      {retry + "state: JOB_STATE_BURIED filter {bound: 'made up'}", "spec.filter.bound"},
      {retry + "state: JOB_STATE_DELAYED filter {suspended: true}", ""},
      {retry + "state: JOB_STATE_BURIED filter {suspended: true}", "spec.filter.suspended"},
      {retry + "state: JOB_STATE_READY", "spec.state"},
      {retry, "spec.state"},
      {move + "target_queue: 'b'", ""},
      {move + "target_queue: 'a'", "spec.target_queue"},
      {move, "spec.target_queue"},
      {move + "to_origin: true", ""},
      {move + "to_origin: true target_queue: 'b'", "spec.target_queue"},
      {retry + "state: JOB_STATE_BURIED to_origin: true", "spec.to_origin"},
      {retry + "state: JOB_STATE_BURIED as_new: true", "spec.as_new"},
      {retry + "state: JOB_STATE_BURIED exclusive: true", "spec.exclusive"},
      {retry + "state: JOB_STATE_BURIED strict: true", "spec.strict"},
      {"action: TASK_ACTION_DELETE queue: 'a' state: JOB_STATE_RESERVED", "spec.state"},
      {"action: TASK_ACTION_DELETE state: JOB_STATE_BURIED", "spec.queue"},
      {"queue: 'a' state: JOB_STATE_BURIED", "spec.action"},
  };
  for (const auto& each : cases)
    EXPECT_EQ(WrongFieldOf(SpecOf(each.spec)), each.field) << each.spec;
}

TEST(TaskSpecTest, RestrictionOfANewerClientIsNotIgnored) {
  manage::v1::TaskSpec spec = SpecOf("action: TASK_ACTION_DELETE queue: 'a' state: 1");
  manage::v1::TaskSpec newer_filter = spec;
  manage::v1::TaskSpec::GetReflection()->MutableUnknownFields(&spec)->AddVarint(999, 1);
  v1::JobFilter::GetReflection()
      ->MutableUnknownFields(newer_filter.mutable_filter())
      ->AddVarint(999, 1);
  EXPECT_EQ(WrongFieldOf(spec), "spec");
  EXPECT_EQ(WrongFieldOf(newer_filter), "spec.filter");
}

// The jobs 1 and 2 are buried in queue "a". Job 3 is in another queue, and a worker holds job 4.
// The target of a move has room for the first job only.
class FourJobs final : public Engine {
 public:
  FourJobs() { AppendPayload(&payload_, PayloadView()); }

  TaskBatch RunOnAllIds(const std::string& action) {
    manage::v1::Task task;
    *task.mutable_spec() = SpecOf(
        action + " queue: 'a' state: JOB_STATE_BURIED job_ids: [1, 2, 3, 4] jobs_per_second: 100");
    task.set_cursor("AAAAAAA");  // five zeros: the start
    BlockingEngine blocking(this);
    return RunTaskBatch(&blocking, task);
  }

  JobId child;  // this job has a parent
  std::vector<uint64_t> deleted;
  std::vector<std::string> dedup_keys;

 private:
  void Ask(Query query, QueryDone done) override {
    QueryResult result;
    JobView& view = result.jobs.emplace_back();
    view.job.id = std::get<JobQuery>(query).job;
    view.job.state = view.job.id == JobId(4) ? JobState::kReserved : JobState::kBuried;
    view.queue = view.job.id == JobId(3) ? "other" : "a";
    view.payload.bytes = payload_;
    if (view.job.id == child) view.job.kin.depth = 1;
    std::move(done)(std::move(result));
  }
  void Enqueue(std::string_view, EnqueueEncoder command, ExecuteDone done, ClientKey) override {
    const std::string bytes = std::move(command).Finish();
    DecodedCommand decoded;
    EXPECT_TRUE(DecodeCommand(bytes, &decoded).ok());
    ExecuteResult result;
    for (const JobSpec& job : std::get<EnqueueCommand>(decoded.command.body).jobs) {
      dedup_keys.emplace_back(job.dedup_key);
      result.outcome.items.emplace_back().code = OutcomeCode::kQueueFullJobs;
    }
    result.outcome.items.at(0).code = OutcomeCode::kOk;
    std::move(done)(std::move(result));
  }
  void Execute(const Command& command, ExecuteDone done, ClientKey) override {
    ExecuteResult result;
    for (const JobId id : std::get<DeleteJobCommand>(command.body).jobs) {
      deleted.push_back(id.value());
      result.outcome.items.emplace_back();
    }
    std::move(done)(std::move(result));
  }
  ReserveId Reserve(ReserveRequest, ExecuteDone) override { return {}; }
  void CancelReserve(ReserveId) override {}
  WaitId WaitForJob(JobWait, QueryDone) override { return {}; }
  void CancelWait(WaitId) override {}
  Holder OpenHolder(LeasesAtClose, LeaseEndedFn, EndsHeard, StreamDigest) override { return {}; }
  void CloseHolder(Holder, LeasesAtClose) override {}
  EngineInfo Info() const override { return {}; }

  std::string payload_;
};

TEST(TaskBatchTest, IdsOfOtherQueuesAndStatesAreLeftAlone) {
  FourJobs engine;
  const TaskBatch batch = engine.RunOnAllIds("action: TASK_ACTION_DELETE");
  EXPECT_FALSE(batch.failure.has_value());
  EXPECT_TRUE(batch.is_last);
  EXPECT_EQ(batch.scanned, 4u);
  EXPECT_EQ(engine.deleted, (std::vector<uint64_t>{1, 2}));
}

TEST(TaskBatchTest, CopyingMoveSkipsAJobOfAWorkflowAndSaysWhy) {
  FourJobs engine;
  engine.child = JobId(1);
  const TaskBatch batch = engine.RunOnAllIds("action: TASK_ACTION_MOVE target_queue: 'b'");
  EXPECT_EQ(engine.deleted, std::vector<uint64_t>{2});
  EXPECT_EQ(batch.ineligible, 1u);
  EXPECT_TRUE(batch.left_behind.value_or(Failure()).message.starts_with(
      "Job 1 stays, because it has a parent or steps"));
}

TEST(TaskBatchTest, BoundKeepsOutAJobThatWasSuspendedAgain) {
  const LogTime drawn = LogTime() + LogDuration::Seconds(100);
  JobMatcher matcher;
  matcher.set_bound({.last_job = JobId(1), .time = drawn});
  JobView view;
  view.job.id = JobId(1);
  view.job.state = JobState::kDelayed;
  view.job.kin.open_children = 1;
  view.job.due = drawn + kSuspensionSpan;
  EXPECT_TRUE(matcher.Matches(view));
  view.job.due = view.job.due + LogDuration::Micros(1);
  EXPECT_FALSE(matcher.Matches(view));
}

TEST(TaskBatchTest, MoveDeletesOnlyWhatTheTargetTookAndIsSafeToRepeat) {
  FourJobs engine;
  for (int i = 0; i < 2; ++i) {
    EXPECT_TRUE(
        engine.RunOnAllIds("action: TASK_ACTION_MOVE target_queue: 'b'").failure.has_value());
  }
  EXPECT_EQ(engine.deleted, (std::vector<uint64_t>{1, 1}));
  ASSERT_EQ(engine.dedup_keys.size(), 4u);
  EXPECT_NE(engine.dedup_keys[0], engine.dedup_keys[1]);
  EXPECT_EQ(engine.dedup_keys[0], engine.dedup_keys[2]);
}

}  // namespace
}  // namespace holdfast
