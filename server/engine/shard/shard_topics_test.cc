// A topic's jobs go only to its pusher.

#include <string>
#include <utility>
#include <vector>

#include "gtest/gtest.h"
#include "queue/model/feature_level.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

class ClosedTopics : public ::testing::Test {
 protected:
  void Start(FeatureLevel level = kLevelOfClosedTopics) {
    node_.Start();
    node_.OnLoop([&] { node_.shard().RaiseTo(level); });
    node_.events().RunUntilIdle();
    SetSubscribers({{.name = "copy", .queue = "copy"}});
  }
  void SetSubscribers(std::vector<PushSubscriber> subscribers) {
    const std::string push = EncodePushSettings({.subscribers = std::move(subscribers)});
    const auto done = node_.Execute(ConfigureQueueCommand{.queue = "topic", .push = push});
    ASSERT_EQ(node_.Await(done).outcome.code, OutcomeCode::kOk);
  }
  Answer<ExecuteResult> Wait(ReserveRequest request) {
    request.max = 9;
    request.wait = absl::Hours(1);
    Answer<ExecuteResult> answer = node_.Reserve(std::move(request));
    node_.events().RunUntilIdle();
    return answer;
  }
  static ReserveRequest RequestOf(std::vector<std::string> queues) {
    ReserveRequest request;
    request.queues = std::move(queues);
    return request;
  }
  std::vector<JobId> JobsOf(const Answer<ExecuteResult>& answer) {
    std::vector<JobId> jobs;
    for (const Grant& grant : node_.Await(answer).outcome.grants) jobs.push_back(grant.job.id);
    return jobs;
  }
  JobId Add(const std::string& queue) { return node_.Enqueued(node_.Enqueue(queue, "x")); }

  TestNode node_{{}};
};

TEST_F(ClosedTopics, WorkerGetsOnlyItsOtherQueuesAndLogsNothingMeanwhile) {
  Start();
  Add("topic");
  const LogIndex before = node_.log().last();
  const auto worker = Wait(RequestOf({"topic", "mail"}));
  EXPECT_TRUE(JobsOf(node_.Reserve("topic", absl::ZeroDuration())).empty());
  EXPECT_EQ(node_.log().last(), before);
  Add("topic");
  EXPECT_FALSE(worker.has_value());
  const JobId mail = Add("mail");
  EXPECT_EQ(JobsOf(worker), std::vector{mail});
}

TEST_F(ClosedTopics, PusherPassesAWorkerThatHasWaitedLonger) {
  Start();
  const auto worker = Wait(RequestOf({"topic"}));
  ReserveRequest request = RequestOf({"topic"});
  request.for_push = true;
  const auto pusher = Wait(request);
  const JobId job = Add("topic");
  EXPECT_EQ(JobsOf(pusher), std::vector{job});
  EXPECT_FALSE(worker.has_value());
}

TEST_F(ClosedTopics, WaitingWorkerGetsTheBacklogWhenTheLastSubscriberGoes) {
  Start();
  const JobId job = Add("topic");
  const auto worker = Wait(RequestOf({"topic"}));
  EXPECT_FALSE(worker.has_value());
  SetSubscribers({});
  EXPECT_EQ(JobsOf(worker), std::vector{job});
}

TEST_F(ClosedTopics, ForwardedReserveLeavesTheTopicOut) {
  Start();
  Add("topic");
  const JobId mail = Add("mail");
  for (const std::vector<JobId>& expected : {std::vector{mail}, std::vector<JobId>()}) {
    ReserveRequest request = RequestOf({"topic", expected.empty() ? "topic" : "mail"});
    request.max = 9;
    Answer<ExecuteResult> answer;
    node_.OnLoop([&] {
      Submission submission;
      submission.command =
          EncodeCommand({.request = {}, .body = ReserveCommandOf(request, kLevelOfClosedTopics)});
      submission.done = answer.Done();
      submission.from_peer = true;
      node_.shard().Submit(std::move(submission));
    });
    EXPECT_EQ(JobsOf(answer), expected);
    EXPECT_TRUE(answer->status.ok());
  }
}

TEST_F(ClosedTopics, StayOpenWhileOlderNodesMayFollow) {
  Start(kLevelOfSlots);
  const JobId job = Add("topic");
  EXPECT_EQ(JobsOf(Wait(RequestOf({"topic"}))), std::vector{job});
}

}  // namespace
}  // namespace holdfast
