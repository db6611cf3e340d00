#include "server/cluster/recovery/recovery_verdict.h"

#include <gtest/gtest.h>

#include <optional>

#include "replication/raft/generation.h"

namespace holdfast {
namespace {

class RecoveryVerdictTest : public testing::Test {
 protected:
  using Kind = RecoveryObjection::Kind;
  using Scope = RecoveryEvidence::Scope;

  std::optional<Kind> Refusal(Scope scope) {
    evidence_.scope = scope;
    const RecoveryVerdict verdict = WeighRecovery(evidence_);
    return verdict.refusal() == nullptr ? std::nullopt : std::optional(verdict.refusal()->kind);
  }
  void ExpectInEachScope(std::optional<Kind> kind) {
    for (const Scope scope : {Scope::kShard, Scope::kNode, Scope::kNodeWithFence}) {
      EXPECT_EQ(Refusal(scope), kind) << static_cast<int>(scope);
    }
  }
  void Report(NodeId node, ShardId shard, const RecoveryEvidence::Kept& log) {
    evidence_.responding[node].replicas[shard] = {
        .term = log.term, .last = log.last, .committed = log.committed};
  }
  void Revive(ShardId shard) {
    evidence_.living[shard] = {.life = ShardLife::kHasMajority, .nodes = {NodeId(1)}};
  }

  const RecoveryEvidence::Kept own_ = {Term(5), LogIndex(100), LogIndex(90)};
  const RecoveryEvidence::Kept ahead_ = {Term(5), LogIndex(101), LogIndex(90)};
  RecoveryEvidence evidence_ = {.kept = {{ShardId(0), own_}, {ShardId(1), own_}}};
};

TEST_F(RecoveryVerdictTest, EachKindOfEvidenceRefusesUntilItIsForced) {
  ExpectInEachScope(std::nullopt);
  Report(NodeId(1), ShardId(1), ahead_);
  ExpectInEachScope(Kind::kNewerData);
  evidence_.rejecting = {NodeId(2)};
  ExpectInEachScope(Kind::kHandshake);
  evidence_.recovered = {NodeId(3)};
  ExpectInEachScope(Kind::kRecovered);
  evidence_.is_forced = true;
  ExpectInEachScope(std::nullopt);
  EXPECT_EQ(WeighRecovery(evidence_).objections.size(), 3u) << "each remains as a warning";
}

TEST_F(RecoveryVerdictTest, OnlyEntriesThatThisNodeMayLackAreNewer) {
  const auto is_newer = [this](uint64_t term, uint64_t last, uint64_t committed) {
    Report(NodeId(1), ShardId(0), {Term(term), LogIndex(last), LogIndex(committed)});
    return Refusal(Scope::kNode).has_value();
  };
  Report(NodeId(1), ShardId(7), ahead_);  // not to be recovered
  EXPECT_FALSE(is_newer(5, 100, 100));
  EXPECT_FALSE(is_newer(4, 200, 80));  // a deposed leader
  EXPECT_FALSE(is_newer(6, 100, 90));
  EXPECT_TRUE(is_newer(6, 95, 95));
  // Any copy of the present generation beats a backup.
  const uint64_t generation = uint64_t{1} << kGenerationShift;
  evidence_.kept[ShardId(0)] = {.term = Term(generation)};
  EXPECT_FALSE(is_newer(9, 500, 500));
  EXPECT_FALSE(is_newer(generation + 1, 0, 0));
  EXPECT_TRUE(is_newer(generation + 1, 1, 0));
}

TEST_F(RecoveryVerdictTest, NodeThatIsAheadInTheMostShardsIsNamed) {
  for (const uint64_t node : {1u, 2u, 3u}) Report(NodeId(node), ShardId(0), ahead_);
  Report(NodeId(2), ShardId(1), ahead_);
  EXPECT_EQ(WeighRecovery(evidence_).objections.at(0).node, NodeId(2));
}

TEST_F(RecoveryVerdictTest, OnlyAFenceMayEndAClusterThatPartlyServes) {
  Revive(ShardId(0));
  EXPECT_EQ(Refusal(Scope::kNode), Kind::kMajority);
  EXPECT_EQ(Refusal(Scope::kNodeWithFence), std::nullopt);
  Revive(ShardId(1));
  EXPECT_EQ(Refusal(Scope::kNodeWithFence), Kind::kMajority);
}

TEST_F(RecoveryVerdictTest, LivingShardCannotBeForced) {
  Revive(ShardId(0));
  evidence_.is_forced = true;
  EXPECT_EQ(Refusal(Scope::kShard), Kind::kShardLives);
}

TEST_F(RecoveryVerdictTest, OnlyAnUnfencedCopyIsADrill) {
  evidence_.rejecting = {NodeId(1)};
  evidence_.was_copied = true;
  EXPECT_EQ(Refusal(Scope::kNode), std::nullopt);
  EXPECT_EQ(Refusal(Scope::kShard), Kind::kHandshake);
  EXPECT_EQ(Refusal(Scope::kNodeWithFence), Kind::kHandshake);
  evidence_.was_copied = false;
  evidence_.original_runs = true;
  EXPECT_EQ(Refusal(Scope::kNode), std::nullopt);
  EXPECT_EQ(Refusal(Scope::kNodeWithFence), Kind::kOriginalRuns);
}

TEST_F(RecoveryVerdictTest, FencedNodeCanBeRescuedButCannotTakeOver) {
  evidence_.is_fenced = true;
  EXPECT_EQ(Refusal(Scope::kNode), std::nullopt);
  EXPECT_EQ(Refusal(Scope::kNodeWithFence), Kind::kFenced);
}

}  // namespace
}  // namespace holdfast
