// Large commands that are logged in parts.

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/routing/testing/test_node.h"
#include "server/engine/shard/pacing/large_pace.h"

namespace holdfast {
namespace {

constexpr size_t kParts = 8;

std::string SplitBody() {
  std::string body;
  for (int i = 0; body.size() < kParts * LargePace::kEntryBytesMin; ++i) body += std::to_string(i);
  return body;
}

class PartsTest : public testing::Test {
 protected:
  void Start() {
    node_.Start();
    node_.Enqueued(node_.Enqueue("mail", "a small job"));
    node_.log().SetCommits(ScriptedLog::Commits::kByHand);
  }
  // Commits one entry after the other, each `micros` after it could be proposed.
  void Commit(size_t entries, int64_t micros = 0) {
    for (size_t i = 0; i < entries; ++i) {
      node_.events().RunUntilIdle();
      node_.events().RunFor(micros);
      node_.Commit(1);
    }
    node_.events().RunUntilIdle();
  }
  void CommitTheRest() {
    node_.log().SetCommits(ScriptedLog::Commits::kAtOnce);
    node_.Commit();
    node_.events().RunFor(500'000);
  }
  size_t LastEntryBytes() { return node_.log().entry(node_.log().last()).data->size(); }
  void ExpectExactlyOneVideo() {
    CommitTheRest();
    const auto first = node_.Reserve("video", absl::ZeroDuration());
    ASSERT_EQ(node_.Await(first).payloads.size(), 1u);
    EXPECT_TRUE(DecodePayload(first->payloads[0].bytes)->body == body_);
    EXPECT_TRUE(node_.Await(node_.Reserve("video", absl::ZeroDuration())).payloads.empty());
    EXPECT_TRUE(node_.fatal().empty());
  }

  TestNode node_{{.overlay_bytes_max = 8 << 20, .level = kNewestLevel}};
  const std::string body_ = SplitBody();
};

TEST_F(PartsTest, OtherQueuesGoBetweenThePartsAndTheSameQueueWaits) {
  Start();
  const auto video = node_.Enqueue("video", body_);
  Commit(1);
  const auto later = node_.Enqueue("video", "x");
  const auto mail = node_.Enqueue("mail", "x");
  Commit(2);
  EXPECT_TRUE(mail.has_value());
  EXPECT_FALSE(video.has_value() || later.has_value());
  CommitTheRest();
  EXPECT_LT(node_.Enqueued(video), node_.Enqueued(later));
}

TEST_F(PartsTest, WaitingReserveGetsTheWholeBody) {
  Start();
  const auto reserve = node_.Reserve("video", absl::Seconds(10));
  node_.Enqueue("video", body_);
  CommitTheRest();
  ASSERT_EQ(reserve->payloads.size(), 1u);
  EXPECT_TRUE(DecodePayload(reserve->payloads[0].bytes)->body == body_);
}

TEST_F(PartsTest, CommandStaysWholeWithoutSmallJobs) {
  Start();
  node_.events().RunFor(LargePace::kQuietMicros);
  const auto video = node_.Enqueue("video", body_);
  Commit(1);
  EXPECT_TRUE(video.has_value());
}

TEST_F(PartsTest, NewTermStartsTheCommandAgain) {
  Start();
  const auto video = node_.Enqueue("video", body_);
  Commit(3);
  node_.OnLoop([&] { node_.log().StopLeading(absl::UnavailableError("cut off")); });
  node_.OnLoop([&] { node_.log().Lead(); });
  ExpectExactlyOneVideo();
  EXPECT_TRUE(video->status.ok());
}

TEST_F(PartsTest, CommandIsRepeatedIfItsLastPartIsReplaced) {
  Start();
  const auto video = node_.Enqueue("video", body_);
  Commit(kParts - 1);
  node_.OnLoop([&] {
    node_.log().StopLeading(absl::UnavailableError("cut off"));
    node_.log().Replace(raft::EntryType::kNoOp, "");
    node_.log().Lead();
  });
  ExpectExactlyOneVideo();
  EXPECT_TRUE(video->status.ok());
}

TEST_F(PartsTest, RefusedPartIsProposedAgain) {
  Start();
  const auto video = node_.Enqueue("video", body_);
  Commit(2);
  node_.log().RefuseProposals(absl::UnavailableError("leadership is changing"));
  Commit(1);
  node_.log().RefuseProposals(absl::OkStatus());
  ExpectExactlyOneVideo();
  EXPECT_TRUE(video->status.ok());
}

TEST_F(PartsTest, FlushWaitsForTheLastPartEvenWhenNothingElseHasRoom) {
  Start();
  const auto video = node_.Enqueue("video", body_);
  Commit(1);
  for (int i = 0; i < 120; ++i) node_.Enqueue("mail", std::string(100'000, 'x'));
  EXPECT_EQ(node_.BeginFlush(), TestNode::Freezing::kWaits);
  CommitTheRest();
  EXPECT_TRUE(video.has_value());
  ASSERT_TRUE(node_.frozen());
  ASSERT_TRUE(node_.EndFlush().ok());
  node_.Crash();
  node_.Start();
  node_.Flush();
  ExpectExactlyOneVideo();
}

// Without that, a node that lost its quorum could not be backed up.
TEST_F(PartsTest, FlushStoresTheFirstPartsIfTheLastDoesNotCome) {
  Start();
  node_.Enqueue("video", body_);
  Commit(2);
  EXPECT_EQ(node_.BeginFlush(), TestNode::Freezing::kWaits);
  node_.OnLoop([&] { node_.Enqueue("mail", "x"); });
  node_.events().RunFor(Shard::Options().parts_wait_micros);
  ASSERT_TRUE(node_.frozen());
  ASSERT_TRUE(node_.EndFlush().ok());
  CommitTheRest();
  node_.Crash();
  node_.Start();
  ExpectExactlyOneVideo();
  node_.Flush();
  node_.Crash();
  EXPECT_EQ(*node_.disk().Open()->Snapshot()->Get(Table::kMeta, FirstPartsKey(ShardId(0))),
            std::nullopt);
}

TEST_F(PartsTest, RestartReplaysThePartsAndDropsAnIncompleteCommand) {
  Start();
  const auto first = node_.Enqueue("video", body_);
  node_.Enqueue("video", body_);
  Commit(kParts + 2);
  ASSERT_TRUE(first->status.ok());
  node_.Crash();
  node_.Start();
  ExpectExactlyOneVideo();
}

TEST_F(PartsTest, NextPartWaitsForARest) {
  Start();
  node_.Enqueue("video", body_);
  Commit(1, 1000);
  EXPECT_EQ(node_.log().last(), node_.log().committed());
  node_.events().RunFor(LargePace::kRestsPerCommit * 1000);
  EXPECT_EQ(node_.log().last(), Next(node_.log().committed()));
}

TEST_F(PartsTest, BatchOfSmallJobsDoesNotRest) {
  Start();
  EnqueueEncoder batch(RequestIdentity(), "mail", 0);
  const std::string body(1000, 'x');
  for (int i = 0; i < 1000; ++i) batch.Add({}, {.attributes = {}, .dedup_key = {}, .body = body});
  node_.router().Enqueue(
      "mail", std::move(batch), [](const ExecuteResult&) {}, kNoClient);
  Commit(1, 1000);
  EXPECT_EQ(node_.log().last(), Next(node_.log().committed()));
}

TEST_F(PartsTest, CommandThatHasWaitedLongDoesNotRest) {
  Start();
  node_.Enqueue("video", body_);
  node_.events().RunFor(LargePace::kPatienceMicros);
  node_.Enqueue("mail", "x");
  node_.events().RunUntilIdle();
  node_.Commit();
  node_.events().RunUntilIdle();
  const LogIndex before = node_.log().last();
  Commit(1, 1000);
  EXPECT_GT(node_.log().last(), before);
}

TEST(LargePace, EntriesGrowWhileCommitsAreSlow) {
  LargePace::Node node;
  LargePace pace(&node);
  int64_t now = 0;
  std::vector<size_t> kibibytes;
  for (const int64_t took : {128'000, 128'000, 128'000, 128'000, 1000}) {
    const LogPosition position = {Term(1), LogIndex(kibibytes.size() + 1)};
    pace.SawSmallJob(now);
    pace.Proposed(position, now);
    pace.Applied(position, now += took);
    EXPECT_LE(pace.rests_until_micros(), now + LargePace::kRestMicrosMax);
    kibibytes.push_back(pace.EntryBytes(now) >> 10);
  }
  EXPECT_EQ(kibibytes, (std::vector<size_t>{512, 1024, 2000, 2000, 256}));
}

}  // namespace
}  // namespace holdfast
