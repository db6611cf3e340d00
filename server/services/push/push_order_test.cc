// A queue's rules for jobs that the pusher already holds, on a whole engine under simulated time.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "queue/model/feature_level.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/routing/testing/test_node.h"
#include "server/services/push/pusher.h"

namespace holdfast {
namespace {

class PushOrderTest : public ::testing::Test, private PushSender {
 protected:
  static constexpr int64_t kSecond = 1'000'000;
  using Bodies = std::vector<std::string>;

  PushOrderTest() : node_({.overlay_bytes_max = 1 << 30, .level = kNewestLevel}) { node_.Start(); }
  ~PushOrderTest() override { node_.Crash(); }

  // The URL "slow" needs a second for a job, and "quick" no time. Other names are queues.
  void Subscribe(const std::vector<std::string>& names) {
    PushSettings settings;
    settings.concurrency = 1;
    for (const std::string& name : names) {
      PushSubscriber& subscriber = settings.subscribers.emplace_back();
      subscriber.name = name;
      (name == "slow" || name == "quick" ? subscriber.url : subscriber.queue) = name;
    }
    pusher_ = std::make_unique<Pusher>(node_.shard().works(), &node_.router(),
                                       static_cast<PushSender*>(this));
    pusher_->Start();
    Run(0);
    const std::string bytes = EncodePushSettings(settings);
    Do(ConfigureQueueCommand{.queue = "q", .push = bytes});
  }
  void Do(CommandBody command) {
    const Answer<ExecuteResult> answer = node_.Execute(std::move(command));
    EXPECT_EQ(node_.Await(answer).status, absl::OkStatus());
    EXPECT_EQ(answer->outcome.code, OutcomeCode::kOk);
  }
  static JobSpec Spec(std::string_view group, uint32_t priority = 9) {
    JobSpec spec;
    spec.group = group;
    spec.priority = priority;
    return spec;
  }
  static Bodies Numbers(size_t count) {
    Bodies bodies(count);
    for (size_t i = 0; i < count; ++i) bodies[i] = absl::StrCat(i);
    return bodies;
  }
  void Put(const Bodies& bodies, const JobSpec& spec) {
    for (const std::string& body : bodies) {
      EnqueueEncoder command(RequestIdentity(), "q", 0);
      command.Add(spec, {.attributes = {}, .dedup_key = {}, .body = body, .group = spec.group});
      const Answer<ExecuteResult> answer;
      node_.router().Enqueue("q", std::move(command), answer.Done(), kNoClient);
    }
    Run(0);
  }
  void Run(int64_t micros) { node_.events().RunFor(micros); }
  uint64_t Count(JobState state, const std::string& queue = "q") {
    const QueueRecord* const record = node_.shard().machine().FindQueue(queue);
    return record == nullptr ? 0 : record->counts[static_cast<int>(state)];
  }
  Bodies Copies(const std::string& queue) {
    const Answer<QueryResult> answer = node_.Ask(
        JobListQuery{.queue = queue, .after = {}, .limit = 1000, .payload_bytes_max = 8 << 20});
    Bodies bodies;
    for (const JobView& view : node_.Await(answer).jobs) {
      bodies.emplace_back(DecodePayload(view.payload.bytes)->body);
    }
    return bodies;
  }
  void Commit(int times) {
    for (int i = 0; i < times; ++i) {
      node_.Commit();
      Run(1000);
    }
  }

  Bodies sent_;  // to "slow"
  PushAnswer quick_answer_ = {.status_code = 200};
  std::unique_ptr<Pusher> pusher_;
  TestNode node_;

 private:
  void Send(PushAttempt attempt, PushAnswered done) override {
    if (attempt.settings->subscribers[attempt.subscriber].name == "quick") {
      return std::move(done)(quick_answer_);
    }
    sent_.emplace_back(DecodePayload(attempt.payload.bytes)->body);
    node_.loop().RunAt(
        node_.loop().MonotonicMicros() + kSecond,
        [done = std::move(done)]() mutable { std::move(done)(PushAnswer{.status_code = 200}); });
  }
};

TEST_F(PushOrderTest, PausesStopJobsThatAnotherSubscriberAlreadyHas) {
  Subscribe({"slow", "audit"});
  Put(Numbers(9), Spec("g"));
  Run(kSecond / 2);
  Do(PauseQueueCommand{.queue = "q", .duration = LogDuration::Max()});
  Run(20 * kSecond);
  EXPECT_EQ(Count(JobState::kReady), 8u);
  Do(PauseQueueCommand{.queue = "q", .duration = {}});
  Run(kSecond / 2);
  Do(UpdateGroupCommand{"q", "g", kOverridePaused, {.paused = true}});
  Run(20 * kSecond);
  EXPECT_EQ(sent_, Numbers(2));
  Do(UpdateGroupCommand{"q", "g", kOverridePaused, {}});
  Run(20 * kSecond);
  EXPECT_EQ(sent_, Numbers(9));
  EXPECT_EQ(Copies("audit"), Numbers(9));
}

TEST_F(PushOrderTest, JobExpiresWhileItWaitsForASlot) {
  Subscribe({"slow", "quick"});
  JobSpec spec;
  spec.ttl = LogDuration::Millis(2500);
  Put(Numbers(9), spec);
  Run(20 * kSecond);
  EXPECT_EQ(sent_, Numbers(3));
  EXPECT_EQ(Count(JobState::kBuried), 6u);
}

TEST_F(PushOrderTest, UrgentJobsAndOtherGroupsPassAFullLine) {
  Subscribe({"slow", "audit"});
  Put(Numbers(300), Spec("flood"));
  Run(kSecond / 4);
  const uint64_t held = Count(JobState::kReserved);
  Put({"a", "b"}, Spec("other"));
  Put({"!"}, Spec("flood", 1));
  EXPECT_EQ(Count(JobState::kReserved), held);
  Run(6 * kSecond);
  EXPECT_EQ(sent_, (Bodies{"0", "!", "1", "2", "a", "3", "b"}));
  Run(400 * kSecond);
  EXPECT_EQ(sent_.size(), 303u);
}

TEST_F(PushOrderTest, NewGroupsDoNotStarveAnOldOne) {
  Subscribe({"slow", "audit"});
  Put(Numbers(3), Spec("old"));
  Run(kSecond / 2);
  for (const std::string& group : Numbers(2)) {
    Put({"new"}, Spec(group));
    Run(kSecond);
  }
  EXPECT_EQ(sent_, Numbers(3));
}

TEST_F(PushOrderTest, UrgentJobPassesWhileTheQuickSubscriberIsOnHold) {
  Subscribe({"slow", "quick"});
  Put(Numbers(50), Spec(""));
  Run(kSecond / 4);
  quick_answer_ = {.status_code = 429, .retry_after = LogDuration::Seconds(600)};
  Put({"hold"}, Spec(""));
  Put({"plain"}, Spec(""));
  Run(2 * kSecond);
  EXPECT_EQ(Count(JobState::kReady), 1u);
  Put({"!"}, Spec("", 1));
  Run(2 * kSecond);
  EXPECT_EQ(sent_, (Bodies{"0", "1", "2", "!", "3"}));
}

TEST_F(PushOrderTest, JobsOfOneGroupShareCommits) {
  Subscribe({"a", "b"});
  node_.log().SetCommits(ScriptedLog::Commits::kByHand);
  Put(Numbers(600), Spec("g"));
  Commit(12);
  EXPECT_EQ(Count(JobState::kReady, "b"), 600u);
}

TEST_F(PushOrderTest, ChainThatBreaksKeepsTheOrderAndCopiesOnce) {
  Subscribe({"full", "all"});
  QueueOptions small;
  small.max_jobs = 1;
  Do(PutQueueOptionsCommand{.queue = "full", .options = small});
  Do(PutOutboxCommand{.jobs_max = 8});
  Put(Numbers(50), Spec("g"));
  Run(5 * kSecond);
  EXPECT_EQ(Copies("all"), Numbers(3));
  Do(PutOutboxCommand{.jobs_max = 1000});
  Run(5 * kSecond);
  EXPECT_EQ(Copies("all"), Numbers(50));
}

TEST_F(PushOrderTest, JobThatNeedsSeveralEntriesIsNotOvertaken) {
  Subscribe({"a", "b", "c"});
  const Bodies bodies = {"0", "1", std::string(600 << 10, 'x'), "3", "4"};
  Do(PauseQueueCommand{.queue = "q", .duration = LogDuration::Seconds(1)});
  Put(bodies, Spec("g"));
  Run(5 * kSecond);
  EXPECT_TRUE(Copies("c") == bodies);
}

}  // namespace
}  // namespace holdfast
