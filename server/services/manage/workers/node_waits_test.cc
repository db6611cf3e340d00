#include "server/services/manage/workers/node_waits.h"

#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "gtest/gtest.h"

namespace holdfast {
namespace {

manage::v1::NodeWaits MessageOfCompletes(const std::vector<CompleteWait>& waits) {
  manage::v1::NodeWaits message;
  FillCompleteWaits(waits, &message);
  return message;
}

TEST(NodeWaitsTest, EachLimitTravelsAsItsErrorReason) {
  const manage::v1::NodeWaits message = MessageOfCompletes(
      {{.queue = "a", .limit = CompleteLimit::kOutbox},
       {.queue = "a", .limit = CompleteLimit::kDisk},
       {.queue = "a", .limit = CompleteLimit::kQuota, .quota = "50 stored jobs"}});
  ASSERT_EQ(message.completes_size(), 3);
  EXPECT_EQ(message.completes(0).error_reason(), "OUTBOX_FULL");
  EXPECT_EQ(message.completes(1).error_reason(), "DISK_FULL");
  EXPECT_EQ(message.completes(2).error_reason(), "IDENTITY_LIMIT");

  WorkerFacts facts;
  MergeNodeWaits(message, &facts);
  ASSERT_EQ(facts.completes.size(), 3u);
  EXPECT_EQ(facts.completes[1].limit, CompleteLimit::kDisk);
  EXPECT_EQ(facts.completes[2].limit, CompleteLimit::kQuota);
  EXPECT_EQ(facts.completes[2].quota, "50 stored jobs");
}

TEST(NodeWaitsTest, NodesAddUpAndTheLongestWaitNamesTheJob) {
  const auto of_node = [](uint32_t jobs, uint64_t job, int64_t micros, const char* target) {
    return MessageOfCompletes({{.queue = "a",
                                .jobs = jobs,
                                .job = JobId(job),
                                .waited = LogDuration::Micros(micros),
                                .targets = {target}}});
  };
  WorkerFacts facts;
  MergeNodeWaits(of_node(1, 11, 2'000'000, "x"), &facts);
  MergeNodeWaits(of_node(2, 12, 2'500'000, "y"), &facts);
  MergeNodeWaits(of_node(4, 13, 1'000'000, "z"), &facts);
  MergeNodeWaits(MessageOfCompletes({{.queue = "b", .jobs = 8}}), &facts);
  ASSERT_EQ(facts.completes.size(), 2u);
  EXPECT_EQ(facts.completes[0].jobs, 7u);
  EXPECT_EQ(facts.completes[0].job, JobId(12));
  EXPECT_EQ(facts.completes[0].waited, LogDuration::Micros(2'500'000));
  EXPECT_EQ(facts.completes[0].targets, std::vector<std::string>{"y"});
  EXPECT_EQ(facts.completes[1].jobs, 8u);
}

TEST(NodeWaitsTest, UnknownLimitIsSkippedAndDurationsAreClamped) {
  manage::v1::NodeWaits message =
      MessageOfCompletes({{.queue = "newer"}, {.queue = "huge"}, {.queue = "negative"}});
  message.mutable_completes(0)->set_error_reason("LIMIT_OF_A_NEWER_NODE");
  message.mutable_completes(1)->mutable_waited()->set_seconds(std::numeric_limits<int64_t>::max());
  message.mutable_completes(2)->mutable_waited()->set_seconds(-5);
  WorkerFacts facts;
  MergeNodeWaits(message, &facts);
  ASSERT_EQ(facts.completes.size(), 2u);
  EXPECT_EQ(facts.completes[0].waited, LogDuration::Seconds(int64_t{3650} * 86'400));
  EXPECT_EQ(facts.completes[1].waited, LogDuration());
}

TEST(NodeWaitsTest, OnlyTheQueuesSubscribersThatGetNoJobsAreReported) {
  std::vector<PushSnapshot> shards(2);
  shards[0].subscribers = {
      {.queue = "other", .name = "down", .condition = SubscriberCondition::kDown}};
  shards[1].subscribers = {
      {.queue = "q", .name = "up", .in_flight = 2, .limit = 3, .is_slowed = true},
      {.queue = "q", .name = "just-down", .condition = SubscriberCondition::kDown, .reason = "503"},
      {.queue = "q",
       .name = "held",
       .condition = SubscriberCondition::kOnHold,
       .hold_left = LogDuration::Seconds(30)}};
  manage::v1::NodeWaits message;
  FillSubscriberWaits(shards, "q", &message);
  WorkerFacts facts;
  MergeNodeWaits(message, &facts);
  ASSERT_EQ(facts.subscribers.size(), 2u);
  EXPECT_EQ(facts.subscribers[0].name, "just-down");
  EXPECT_EQ(facts.subscribers[0].down_for, std::optional(LogDuration()));
  EXPECT_EQ(facts.subscribers[0].reason, "503");
  EXPECT_EQ(facts.subscribers[1].name, "held");
  EXPECT_FALSE(facts.subscribers[1].down_for.has_value());
  EXPECT_EQ(facts.subscribers[1].hold_left, LogDuration::Seconds(30));
  ASSERT_EQ(facts.paces.size(), 3u);
  EXPECT_EQ(facts.paces[0].limit, 3u);
  EXPECT_EQ(facts.paces[0].in_flight, 2u);
  EXPECT_TRUE(facts.paces[0].is_slowed);
}

}  // namespace
}  // namespace holdfast
