#include "server/services/jobs/key_delete.h"

#include <future>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "base/types.h"
#include "gtest/gtest.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "queue/key_queries.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "queue/model/outcome.h"
#include "server/api/message_queue.h"
#include "server/engine/testing/fake_engine.h"

namespace holdfast {
namespace {

// A real machine, in which the key's job can change right after each lookup.
class KeyDeleteTest : public testing::Test {
 protected:
  KeyDeleteTest() {
    Apply({.request = {}, .body = RaiseLevelCommand{.level = kNewestLevel}});
    Put();
    engine_.on_command = [this](const DecodedCommand& decoded) {
      ExecuteResult result;
      result.outcome = Apply(decoded.command);
      return result;
    };
    engine_.on_query = [this](const Query& /*query*/) {
      QueryResult result;
      const JobId job = JobOfKey();
      if (job != JobId()) result.jobs.emplace_back().job.id = job;
      if (replacements_-- > 0) Put();
      if (std::exchange(finishes_, false)) {
        Apply({.request = {}, .body = DeleteJobCommand{.jobs = {job}}});
      }
      return result;
    };
  }

  Outcome Apply(const Command& command) { return machine_.Apply(command, LogTime::FromMicros(1)); }
  JobId Put() {
    JobSpec spec;
    spec.dedup_key = "k";
    spec.dedup_scope = DedupScope::kDone;
    spec.on_repeat = OnRepeat::kReplace;
    EnqueueCommand enqueue;
    enqueue.queue = "q";
    enqueue.jobs.push_back(spec);
    return last_job_ = Apply({.request = {}, .body = enqueue}).items.front().job;
  }
  JobId JobOfKey() const {
    const auto entry = KeyQueries(machine_).FindHotEntry(machine_.FindQueue("q")->id, "k");
    return entry.value_or(DedupRecord()).job;
  }

  ExecuteResult Delete(const std::string& request_id) {
    v1::DeleteJobsRequest request;
    request.mutable_key()->set_queue("q");
    request.mutable_key()->set_dedup_key("k");
    request.set_request_id(request_id);
    Command command;
    EXPECT_TRUE(ToCommand(request, &command) == nullptr);
    std::promise<ExecuteResult> promise;
    std::future<ExecuteResult> result = promise.get_future();
    DeleteByKey(
        &engine_, {"DeleteJobs", &request.key(), request.request_id()}, std::move(command),
        [promise = std::move(promise)](ExecuteResult answer) mutable {
          promise.set_value(std::move(answer));
        },
        kNoClient);
    return result.get();
  }

  // Gives the key to a new job, which a repeat of the request must spare.
  void ExpectReplayOf(const ExecuteResult& first) {
    const JobId later = Put();
    const Outcome again = Delete("id").outcome;
    EXPECT_TRUE(again.replayed);
    EXPECT_EQ(again.items.at(0).code, first.outcome.items.at(0).code);
    EXPECT_EQ(again.items.at(0).job, first.outcome.items.at(0).job);
    EXPECT_EQ(JobOfKey(), later);
  }

  static constexpr uint32_t kShardsOfFake = 16;
  Machine machine_{{.shard = ShardOfQueue("q", kShardsOfFake), .shards = kShardsOfFake}};
  JobId last_job_;
  int replacements_ = 0;
  bool finishes_ = false;
  FakeEngine engine_;
};

TEST_F(KeyDeleteTest, AJobThatIsReplacedAfterTheLookupIsDeleted) {
  for (const char* const request_id : {"", "id"}) {
    Put();
    replacements_ = 3;
    const ExecuteResult result = Delete(request_id);
    EXPECT_EQ(result.outcome.code, OutcomeCode::kOk);
    EXPECT_EQ(result.outcome.items.at(0).job, last_job_);
    EXPECT_EQ(JobOfKey(), JobId());
    if (*request_id != '\0') ExpectReplayOf(result);
  }
}

TEST_F(KeyDeleteTest, AJobThatFinishesAfterTheLookupStaysNotFound) {
  finishes_ = true;
  const ExecuteResult result = Delete("id");
  EXPECT_EQ(result.outcome.code, OutcomeCode::kJobNotFound);
  ExpectReplayOf(result);
}

TEST_F(KeyDeleteTest, EndlessReplacementsAreAnErrorAfterWhichARepeatGoesOn) {
  replacements_ = 1000;
  EXPECT_TRUE(absl::IsResourceExhausted(Delete("id").status));
  EXPECT_EQ(replacements_, 1000 - kKeyDeleteRoundsMax);
  EXPECT_EQ(JobOfKey(), last_job_);
  replacements_ = 0;
  const ExecuteResult result = Delete("id");
  EXPECT_FALSE(result.outcome.replayed);
  EXPECT_EQ(JobOfKey(), JobId());
  ExpectReplayOf(result);
}

}  // namespace
}  // namespace holdfast
