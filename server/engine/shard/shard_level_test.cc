// A shard's feature level: nothing of a higher level gets into its log before it is raised.

#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/routing/testing/test_node.h"

namespace holdfast {
namespace {

constexpr RetryPolicy kRetry = {.max_attempts = 25,
                                .backoff_min = LogDuration::Seconds(1),
                                .backoff_max = LogDuration::Seconds(3600),
                                .multiplier_percent = 200};

constexpr PauseQueueCommand kNewestCommand = {
    .queue = "mail", .duration = {}, .ends_only_holds = true};

class ShardLevel : public ::testing::Test {
 protected:
  explicit ShardLevel(const TestNode::Options& options = {}) : node_(options) { node_.Start(); }

  Answer<ExecuteResult> Submit(const CommandBody& body) {
    Answer<ExecuteResult> answer;
    node_.OnLoop([&] {
      Submission submission;
      submission.command = EncodeCommand({.request = {}, .body = body});
      submission.done = answer.Done();
      node_.shard().Submit(std::move(submission));
    });
    return answer;
  }
  void RaiseTo(FeatureLevel level) {
    node_.OnLoop([&] { node_.shard().RaiseTo(level); });
    node_.events().RunUntilIdle();
  }
  FeatureLevel level() { return node_.shard().machine().level(); }
  const RetryPolicy& default_retry() { return node_.shard().machine().default_retry(); }

  TestNode node_;
};

TEST_F(ShardLevel, RefusesNewCommandsBeforeItIsRaised) {
  EXPECT_EQ(level(), kOldestServedLevel);
  const LogIndex before = node_.log().last();
  const auto refused = Submit(kNewestCommand);
  const absl::Status& status = node_.Await(refused).status;
  EXPECT_EQ(status.code(), absl::StatusCode::kUnimplemented);
  EXPECT_NE(status.message().find("needs feature level 10"), std::string::npos) << status;
  EXPECT_NE(status.message().find("holdfast cluster upgrade"), std::string::npos) << status;
  EXPECT_EQ(node_.log().last(), before) << "nothing of it reaches the log";
}

TEST_F(ShardLevel, TakesNewCommandsOnceItIsRaised) {
  RaiseTo(kNewestLevel);
  EXPECT_EQ(level(), kNewestLevel);
  EXPECT_TRUE(node_.Await(Submit(kNewestCommand)).status.ok());
}

TEST_F(ShardLevel, WaitingReserveWithAnOldRevisionLeavesTheJobToTheNext) {
  ASSERT_TRUE(node_.Await(Submit(ConfigureQueueCommand{.queue = "mail"})).status.ok());
  ReserveRequest request;
  request.queues = {"mail"};
  request.wait = absl::Seconds(20);
  request.revision = RevisionOf(*node_.shard().machine().FindQueue("mail"));
  const auto first = node_.Reserve(request);
  const auto second = node_.Reserve("mail", request.wait);
  node_.events().RunUntilIdle();
  EXPECT_FALSE(first.has_value());
  ASSERT_TRUE(node_.Await(Submit(DeleteQueueCommand{"mail"})).status.ok());
  EXPECT_EQ(node_.Await(node_.Reserve(request)).outcome.code, OutcomeCode::kQueueChanged);
  node_.Enqueued(node_.Enqueue("mail", "x"));
  EXPECT_EQ(node_.Await(first).outcome.code, OutcomeCode::kQueueChanged);
  EXPECT_EQ(node_.Await(second).outcome.grants.size(), 1u);
}

TEST_F(ShardLevel, SlotKeepsItsLastNumberThroughFlushesAndRestarts) {
  const auto send = [this](uint64_t number) {
    const RequestIdentity request = {.session = {}, .digest_low = number, .slot = {1, 2, number}};
    return node_.Await(node_.Execute(DeleteCommand{.leases = {{JobId(1), LeaseToken(1)}}}, request))
        .outcome;
  };
  uint64_t number = 0;
  // Without a pause, the row is overwritten in place. After a long one, it gets a new key.
  for (const int64_t pause_micros : {0, 0, 5'000'000, 1000}) {
    for (int i = 0; i < 2; ++i) {
      node_.events().RunFor(pause_micros);
      EXPECT_FALSE(send(++number).replayed);
    }
    node_.Flush();
    node_.Crash();
    node_.Start();
    EXPECT_TRUE(send(number).replayed);
    EXPECT_EQ(send(number - 1).code, OutcomeCode::kOutcomeForgotten);
  }
}

TEST_F(ShardLevel, KeepsItsLevelThroughARestart) {
  RaiseTo(kNewestLevel);
  node_.Flush();
  node_.Crash();
  node_.Start();
  EXPECT_EQ(level(), kNewestLevel);
}

TEST_F(ShardLevel, MarksItsStateBesideOtherCommandsOnly) {
  node_.Enqueued(node_.Enqueue("mail", "x"));
  const Applier::StateMark first = node_.shard().applier().mark();
  EXPECT_EQ(first.index, node_.shard().applied().index);
  EXPECT_EQ(first.state_hash, node_.shard().machine().StateHash());
  node_.events().RunFor(120'000'000);
  EXPECT_EQ(node_.shard().applier().mark().index, first.index) << "an idle shard logs nothing";
  node_.Enqueued(node_.Enqueue("mail", "y"));
  EXPECT_GT(node_.shard().applier().mark().index, first.index);
}

class OldData : public ShardLevel {
 protected:
  OldData() : ShardLevel({.level = kFirstLevel}) {}
};

TEST_F(OldData, ServesNoClientUntilItIsRaised) {
  RaiseTo(FeatureLevel(8));
  const LogIndex before = node_.log().last();
  EXPECT_TRUE(absl::IsUnavailable(node_.Await(node_.Enqueue("mail", "x")).status));
  EXPECT_TRUE(absl::IsUnavailable(node_.Await(node_.Reserve("mail", absl::Seconds(1))).status));
  EXPECT_TRUE(absl::IsUnavailable(node_.Await(node_.Ask(QueueQuery{"mail"})).status));
  EXPECT_EQ(node_.log().last(), before);
  RaiseTo(kOldestServedLevel);
  EXPECT_TRUE(node_.Await(node_.Enqueue("mail", "x")).status.ok());
}

TEST_F(OldData, TakesHousekeepingWithoutAMark) {
  RaiseTo(FeatureLevel(8));
  EXPECT_TRUE(node_.Await(Submit(PutCatalogCommand{{{"token/a", "1"}}})).status.ok());
  EXPECT_EQ(node_.shard().applier().mark().index, LogIndex());
}

TEST_F(OldData, GetsNoDefaultRetryPolicy) {
  RaiseTo(kOldestServedLevel);
  EXPECT_EQ(default_retry(), RetryPolicy());
}

class NewCluster : public ShardLevel {
 protected:
  NewCluster() : ShardLevel({.new_default_retry = kRetry, .level = kFirstLevel}) {}
};

TEST_F(NewCluster, BeginsWithADefaultRetryPolicy) {
  EXPECT_EQ(default_retry(), RetryPolicy());
  RaiseTo(kOldestServedLevel);
  EXPECT_EQ(default_retry(), kRetry);
}

TEST_F(NewCluster, KeepsAChangedDefaultThroughRestartsAndUpgrades) {
  RaiseTo(kOldestServedLevel);
  RetryPolicy other;
  other.max_attempts = 3;
  ASSERT_TRUE(node_.Await(Submit(PutDefaultRetryCommand{other})).status.ok());
  node_.Flush();
  node_.Crash();
  node_.Start();
  RaiseTo(kOldestServedLevel);
  EXPECT_EQ(default_retry(), other);
}

// It was made by a version without defaults, and is upgraded.
TEST_F(NewCluster, GivesNoDefaultToAShardThatHadALevel) {
  RaiseTo(FeatureLevel(2));
  RaiseTo(kOldestServedLevel);
  EXPECT_EQ(level(), kOldestServedLevel);
  EXPECT_EQ(default_retry(), RetryPolicy());
}

}  // namespace
}  // namespace holdfast
