// Filters, the order of copies and changes of subscribers, on a whole engine under simulated time.

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "gtest/gtest.h"
#include "queue/model/option_table.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/unmatched_label.h"
#include "server/engine/routing/testing/test_node.h"
#include "server/services/push/push_calls.h"
#include "server/services/push/pusher.h"

namespace holdfast {
namespace {

class TopicsTest : public ::testing::Test, private PushSender {
 protected:
  static constexpr int64_t kSecond = 1'000'000;

  TopicsTest() : node_({.overlay_bytes_max = 1 << 30}) {
    options_.retry = {.backoff_min = LogDuration::Seconds(7200),
                      .backoff_max = LogDuration::Seconds(7200)};
    options_.keep_finished = LogDuration::Seconds(100'000);
    node_.Start();
    pusher_ = std::make_unique<Pusher>(node_.shard().works(), &node_.router(),
                                       static_cast<PushSender*>(this));
    pusher_->Start();
    Run(0);
  }
  ~TopicsTest() override { node_.Crash(); }

  // `type`: empty for no filter.
  static PushSubscriber ToQueue(const std::string& name, const std::string& type = "") {
    PushSubscriber subscriber = {.name = name, .queue = name};
    if (!type.empty()) subscriber.match = {{.attribute = "type", .values = {type}}};
    return subscriber;
  }
  static PushSubscriber ToHook(const std::string& type = "") {
    return {.name = "hook", .url = "hook", .match = ToQueue("", type).match};
  }
  void Subscribe(std::vector<PushSubscriber> subscribers) {
    settings_.subscribers = std::move(subscribers);
    const std::string bytes = EncodePushSettings(settings_);
    Do(ConfigureQueueCommand{
        .queue = "q", .options = options_, .fields = kAllQueueOptionFields, .push = bytes});
    Run(5 * kSecond);
  }
  void Do(CommandBody command) {
    const Answer<ExecuteResult> answer = node_.Execute(std::move(command));
    EXPECT_EQ(node_.Await(answer).status, absl::OkStatus());
    EXPECT_EQ(answer->outcome.code, OutcomeCode::kOk);
  }
  JobId Publish(std::string_view body, const Attribute& type, std::string_view group = "") {
    JobSpec spec;
    spec.group = group;
    EnqueueEncoder command(RequestIdentity(), "q", 0);
    command.Add(spec, {.attributes = {type}, .dedup_key = {}, .body = body, .group = group});
    const Answer<ExecuteResult> answer;
    node_.router().Enqueue("q", std::move(command), answer.Done(), kNoClient);
    return node_.Enqueued(answer);
  }
  void Run(int64_t micros) { node_.events().RunFor(micros); }

  // Of the ready jobs, by id.
  std::string Bodies(const std::string& queue) {
    const Answer<QueryResult> answer = node_.Ask(
        JobListQuery{.queue = queue, .after = {}, .limit = 100, .payload_bytes_max = 1 << 20});
    std::string bodies;
    for (const JobView& view : node_.Await(answer).jobs) {
      bodies += DecodePayload(view.payload.bytes)->body;
    }
    return bodies;
  }
  PushReport Report(JobId job) {
    const Answer<PushReport> answer;
    ReadPushReport(&node_.router(), job, "", answer.Done());
    return node_.Await(answer);
  }
  bool IsDone(JobId job) { return Report(job).found.jobs.at(0).job.ending == Ending::kDone; }

  static constexpr Attribute kPaid = {.name = "type", .value = "paid"};
  static constexpr Attribute kOther = {.name = "type", .value = "other"};

  PushSettings settings_;
  QueueOptions options_;
  PushAnswer answer_ = {.status_code = 500};
  std::string pushed_;  // the bodies of all requests
  std::unique_ptr<Pusher> pusher_;
  TestNode node_;

 private:
  void Send(PushAttempt attempt, PushAnswered done) override {
    pushed_ += DecodePayload(attempt.payload.bytes)->body;
    std::move(done)(answer_);
  }
};

TEST_F(TopicsTest, UnicastChoosesAmongTheSubscribersThatMatch) {
  settings_.mode = PushMode::kUnicast;
  Subscribe({ToHook("never"), ToQueue("a", "paid"), ToQueue("b", "17")});
  for (const char* const body : {"1", "2", "3"}) Publish(body, kPaid);
  Publish("4", {.name = "type", .value = "17", .type = "Number"});
  const JobId unwanted = Publish("5", kOther);
  Run(kSecond);
  EXPECT_EQ(Bodies("a") + "|" + Bodies("b") + "|" + pushed_, "123|4|");
  EXPECT_TRUE(IsDone(unwanted));
  EXPECT_EQ(Report(unwanted).statuses.at(1).state, SubscriberState::kSkipped);
}

TEST_F(TopicsTest, FormerWorkQueueBuriesEarlierAndLaterJobsThatMatchNoFilter) {
  const JobId earlier = Publish("1", kOther, "g");
  options_.labels = QueueLabels(QueueLabels::Map{{kUnmatchedLabel, kKeepUnmatched}});
  settings_.error_queue = "errors";
  Subscribe({ToQueue("a", "paid")});
  const JobId later = Publish("2", kOther);
  const JobId wanted = Publish("3", kPaid, "g");
  Run(kSecond);
  EXPECT_TRUE(IsDone(wanted));
  Subscribe({ToQueue("a")});
  EXPECT_EQ(Bodies("a"), "3");
  for (const JobId job : {earlier, later}) {
    Do(KickJobsCommand{.jobs = {job}});
    Run(kSecond);
  }
  EXPECT_EQ(Bodies("a") + "|" + Bodies("errors"), "312|");
}

TEST_F(TopicsTest, HeldSubscriberHoldsUpNoJobThatItDoesNotMatch) {
  answer_ = {.status_code = 429, .retry_after = LogDuration::Seconds(600)};
  Subscribe({ToHook("paid")});
  Publish("1", kPaid);
  Run(kSecond);
  const JobId wanted = Publish("2", kPaid);
  const JobId unwanted = Publish("3", kOther);
  Run(2 * kSecond);
  EXPECT_FALSE(IsDone(wanted));
  EXPECT_TRUE(IsDone(unwanted));
  EXPECT_EQ(pushed_, "1");
}

// A job that was put aside before its first request did not count as a retry.
TEST_F(TopicsTest, JobThatWaitsForAHeldSubscriberKeepsItsPlaceInAStrictGroup) {
  options_.group_max_reserved = 1;
  options_.group_failure = GroupFailure::kWait;
  answer_ = {.status_code = 429, .retry_after = LogDuration::Seconds(20)};
  Subscribe({ToHook("paid"), ToQueue("a", "other")});
  Publish("0", kPaid);
  Run(kSecond);
  answer_ = {.status_code = 200};
  Publish("1", kPaid, "g");
  Publish("2", kOther, "g");
  Run(5 * kSecond);
  EXPECT_EQ(Bodies("a"), "");
  Run(20 * kSecond);
  EXPECT_EQ(pushed_ + "|" + Bodies("a"), "01|2");
}

TEST_F(TopicsTest, JobOfAStrictGroupIsPutAsideAndWokenWithoutAnAttempt) {
  options_.group_max_reserved = 1;
  options_.group_failure = GroupFailure::kWait;
  answer_ = {.status_code = 429, .retry_after = LogDuration::Seconds(600)};
  Subscribe({ToHook("paid"), ToQueue("a", "other")});
  Publish("0", kPaid);
  Run(kSecond);
  answer_ = {.status_code = 200};
  const JobId job = Publish("1", kPaid, "g");
  Publish("2", kOther, "g");
  Run(5 * kSecond);
  EXPECT_EQ(Report(job).found.jobs.at(0).job.attempts, 0u);
  EXPECT_EQ(Bodies("a"), "");
  Do(PauseQueueCommand{.queue = "q", .duration = {}});
  Run(5 * kSecond);
  EXPECT_EQ(Bodies("a"), "2");
  EXPECT_EQ(Report(job).found.jobs.at(0).job.token, LeaseToken(2));  // waking took no lease
}

// Jobs that found no room were put aside for different times, and later ones overtook them.
TEST_F(TopicsTest, FullSubscriberGetsItsGroupInOrderAndHoldsUpNoOtherGroup) {
  Subscribe({ToQueue("full", "paid"), ToQueue("all")});
  QueueOptions small;
  small.max_jobs = 1;
  Do(PutQueueOptionsCommand{.queue = "full", .options = small});
  Do(PutOutboxCommand{.jobs_max = 8});
  for (int i = 1; i <= 8; ++i) {
    Publish(absl::StrCat(i), kPaid, "g");
    Run(3 * kSecond);
  }
  Publish("x", kOther, "h");
  Publish("y", kPaid);
  Run(3 * kSecond);
  // One copy is in the queue, and two are in the outbox.
  EXPECT_EQ(Bodies("all"), "123xy");
  Do(PutOutboxCommand{.jobs_max = 1000});
  Publish("9", kPaid, "g");
  Run(10 * kSecond);
  EXPECT_EQ(Bodies("all"), "123xy456789");
}

TEST_F(TopicsTest, CopiesWaitForAnEarlierJobThatAnotherHolderHas) {
  Subscribe({});
  const JobId first = Publish("1", kPaid, "g");
  Publish("2", kPaid, "g");
  Publish("x", kPaid, "h");
  Do(ReserveJobCommand{.job = first, .holder = {}, .lease = LogDuration::Seconds(20)});
  Subscribe({ToQueue("a")});
  EXPECT_EQ(Bodies("a"), "x");
  // The lease expires, and the job waits for its retry.
  Run(60 * kSecond);
  EXPECT_EQ(Bodies("a"), "x");
  Do(KickJobsCommand{.jobs = {first}});
  Run(5 * kSecond);
  EXPECT_EQ(Bodies("a"), "x12");
}

TEST_F(TopicsTest, RemovalFreesTheJobsThatWaitForARetryOrAnAcknowledgement) {
  settings_.ack_later = true;
  settings_.ack_time = LogDuration::Seconds(86'400);
  Subscribe({ToHook(), ToQueue("a")});
  const JobId retried = Publish("1", kPaid);
  Run(kSecond);
  answer_ = {.status_code = 202};
  const JobId accepted = Publish("2", kPaid);
  Run(10 * kSecond);
  EXPECT_FALSE(IsDone(retried) || IsDone(accepted));
  Subscribe({ToQueue("a")});
  EXPECT_TRUE(IsDone(retried));
  EXPECT_TRUE(IsDone(accepted));
  EXPECT_EQ(Bodies("a"), "12");
}

TEST_F(TopicsTest, SubscriberThatReturnsGetsNoJobTwice) {
  Subscribe({ToHook(), ToQueue("a")});
  const JobId job = Publish("1", kPaid);
  Run(kSecond);
  Subscribe({ToHook()});
  Do(KickJobsCommand{.jobs = {job}});
  Run(kSecond);
  answer_ = {.status_code = 200};
  Subscribe({ToQueue("a", "paid"), ToHook()});
  Do(KickJobsCommand{.jobs = {job}});
  Run(kSecond);
  EXPECT_TRUE(IsDone(job));
  EXPECT_EQ(pushed_ + "|" + Bodies("a"), "111|1");
}

}  // namespace
}  // namespace holdfast
