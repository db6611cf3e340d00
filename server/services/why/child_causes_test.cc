#include "server/services/why/child_causes.h"

#include <cstdint>
#include <future>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/testing/fake_engine.h"

namespace holdfast {
namespace {

// Job N is in the queue "qN". If it is suspended, it has called job N + 1 as the step "next".
// With two steps, it has also made a call whose child is in no queue.
class ChildCausesTest : public testing::Test {
 protected:
  ChildCausesTest() {
    engine_.on_query = [this](const Query& query) { return Respond(query); };
    for (const uint64_t id : {1, 2}) {
      Job& job = Add(id, JobState::kDelayed);
      job.due = now_ + kSuspensionSpan;
      job.kin.steps = job.kin.open_children = 1;
    }
  }

  Job& Add(uint64_t id, JobState state) {
    Job& job = jobs_[id];
    job.id = JobId(id);
    job.state = state;
    return job;
  }

  QueryResult Respond(const Query& query) const {
    QueryResult result;
    result.now = now_;
    result.lanes = lanes_;
    uint64_t id = 0;
    if (const auto* const job = std::get_if<JobQuery>(&query)) {
      id = job->job.value();
    } else if (const auto* const key = std::get_if<JobKeyQuery>(&query)) {
      const JobId parent = ParentInKey(key->dedup_key);
      if (key->dedup_key == ChildKey(parent, "next")) id = parent.value() + 1;
    } else if (const auto* const steps = std::get_if<StepListQuery>(&query)) {
      id = steps->job.value();
      const std::string queue = absl::StrCat("q", id + 1);
      for (const char* const name : {"next", "lost"}) {
        if (result.step_rows.size() == jobs_.at(id).kin.steps) break;
        result.step_rows.push_back(EncodeStepRow(
            {now_, EncodeStep({.kind = StepKind::kCall, .name = name, .queue = queue})}));
      }
    } else if (const auto* const queue = std::get_if<QueueQuery>(&query)) {
      result.queues.emplace_back().name = queue->queue;
    }
    if (jobs_.contains(id)) {
      result.jobs.push_back({.job = jobs_.at(id), .queue = absl::StrCat("q", id), .payload = {}});
    }
    return result;
  }

  // The kind, the job and the other queue of each cause of job 1.
  std::string Why(std::string_view hidden = "none") {
    const auto may_inspect = [hidden](std::string_view queue) { return queue != hidden; };
    const auto ask_workers = [](const std::string&, JobId, const auto& done) { done({}); };
    std::promise<WaitFacts> promise;
    std::future<WaitFacts> facts = promise.get_future();
    ReadWaitFacts({.engine = &engine_, .ask_workers = ask_workers, .may_inspect = may_inspect},
                  {.job = JobId(1)}, [promise = std::move(promise)](WaitFacts read) mutable {
                    promise.set_value(std::move(read));
                  });
    causes_ = CausesOf(facts.get(), may_inspect);
    std::string text;
    for (const WaitCause& cause : causes_) {
      absl::StrAppend(&text, std::string(NameOf(cause.kind)), " ", cause.job.value(), " ",
                      cause.other_queue, ";");
    }
    return text;
  }

  const LogTime now_ = LogTime() + LogDuration::Seconds(1000);
  std::map<uint64_t, Job> jobs_;
  std::vector<LaneView> lanes_;
  std::vector<WaitCause> causes_;
  FakeEngine engine_;
};

TEST(CommandOfCause, HasNoControlCharacters) {
  BatchRow batch;
  batch.queue = "a$b";
  batch.name = "c\nd";
  EXPECT_EQ(CloseBatchCommand(batch), R"(holdfast batch close 'a$b' $'c\x0ad')");
}

TEST_F(ChildCausesTest, EndsWithTheCauseOfTheDeepestChild) {
  Add(3, JobState::kReady);
  ASSERT_EQ(Why(), "children 2 q2;children 3 q3;no_worker 3 q3;");
  EXPECT_EQ(causes_[2].message,
            "job 3 in q3 is ready, but no worker is taking jobs from the queue. If it is an "
            "approval, this ends it as done without running it: holdfast jobs finish 3");
  Add(3, JobState::kBuried);
  EXPECT_EQ(Why(), "children 2 q2;children 3 q3;buried 3 q3;");
}

TEST_F(ChildCausesTest, StopsAtAQueueThatTheReaderMayNotInspect) {
  Add(3, JobState::kReady);
  ASSERT_EQ(Why("q3"), "children 2 q2;children 0 ;");
  EXPECT_EQ(causes_[1].step, "");
  EXPECT_EQ(causes_[1].message.find("q3"), std::string::npos);
}

TEST_F(ChildCausesTest, ChildIsMissingOnlyIfNoLaneCanHoldIt) {
  const std::string shard = ShardEnd(ShardOfLaneEnd("q2", engine_.Info().shards));
  lanes_ = {{.target = "*q3", .source = shard}};
  EXPECT_EQ(Why(), "children 2 q2;children 0 q3;in_transit 0 q3;");
  lanes_ = {{.target = shard, .source = "q3"}};
  EXPECT_EQ(Why(), "children 2 q2;children 0 q3;in_transit 0 ;");
  lanes_ = {{.target = "*other", .source = shard}, {.target = "q3", .source = "q2"}};
  ASSERT_EQ(Why(), "children 2 q2;child_missing 0 q3;");
  EXPECT_EQ(causes_[1].remedy.command, "holdfast jobs retry --queue q2 --state suspended --id 2");
}

TEST_F(ChildCausesTest, LiveChildDoesNotHideALaterOneThatIsMissing) {
  Add(2, JobState::kBuried);
  jobs_[1].kin.steps = jobs_[1].kin.open_children = 2;
  ASSERT_EQ(Why(), "child_missing 0 q2;");
  EXPECT_EQ(causes_[0].step, "lost");
  lanes_ = {{.target = "*q2", .source = ShardEnd(ShardOfLaneEnd("q1", engine_.Info().shards))}};
  EXPECT_EQ(Why(), "children 2 q2;buried 2 q2;");
  lanes_ = {};
  jobs_[1].kin.open_children = 1;
  EXPECT_EQ(Why(), "children 2 q2;buried 2 q2;");
}

}  // namespace
}  // namespace holdfast
