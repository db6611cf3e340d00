#include "server/services/backup/shard_recovery.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <vector>

#include "base/status_macros.h"
#include "queue/model/feature_level.h"
#include "queue/tables/catalog.h"
#include "replication/node/group.h"
#include "replication/raft/configuration.h"
#include "server/cluster/members/members_codec.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/engine/testing/sample_shard.h"
#include "server/services/backup/state_restorer.h"
#include "storage/memory_log/memory_log_store.h"
#include "storage/memory_state/memory_state_store.h"

namespace holdfast {
namespace {

// The node has shard 0 of two, whose other voter is lost.
class OneShardRecovery : public testing::Test {
 protected:
  OneShardRecovery() {
    recovery_.engine.node = NodeId(1);
    recovery_.engine.disk = DiskId(7);
    recovery_.engine.shards = 2;
    recovery_.on_fatal = [](const absl::Status& status) { ADD_FAILURE() << status; };
    recovery_.members = ViewOf({{.node = NodeId(1), .disk = DiskId(7), .address = "a:1"}});
    recovery_.members.version = 5;
    recovery_.table.rows.resize(2);

    raft::Configuration two;
    two.voters = {ReplicaId(7), ReplicaId(8)};
    SampleShard shard(&state_, ShardId(0), 2);
    shard.set_configuration(raft::EncodeConfiguration(two));
    shard.Apply(RaiseLevelCommand{kLevelOfPlacement});
    shard.Apply(PutCatalogCommand{{{.key = "placement/0", .value = "old"}}});
    shard.Apply(PutCatalogCommand{{{.key = "token/a", .value = "stays"}}});
    job_ = shard.Enqueue("q", {"kept"}).items[0].job;
    EXPECT_TRUE(shard.Flush().ok());
    LogBatch batch;
    batch.Reset(ShardId(0), shard.applied().index, shard.applied().term);
    EXPECT_TRUE(log_.Write(batch, SyncMode::kNow).ok());
  }

  absl::Status Recover() {
    MemoryLogStore log;
    MemoryStateStore state;
    const std::optional<AppliedRow> before = Applied(recovery_.shard.value());
    RETURN_IF_ERROR(PrepareShard(recovery_, {&log_, &state_}, {&log, &state}));
    EXPECT_EQ(Applied(recovery_.shard.value()), before);
    return InstallShard({.shard = recovery_.shard,
                         .generation = GenerationToBegin(recovery_).value(),
                         .self = ReplicaOf(recovery_.engine.node, recovery_.engine.disk)},
                        state, {&log_, &state_});
  }
  std::optional<AppliedRow> Applied(uint32_t shard) {
    return ReadApplied(*state_.Snapshot(), ShardId(shard)).value();
  }

  MemoryLogStore log_;
  MemoryStateStore state_;
  ShardRecovery recovery_;
  JobId job_;
};

TEST_F(OneShardRecovery, ReplicaContinuesAloneInTheNextGeneration) {
  recovery_.table.rows[0].generation = 1;
  ASSERT_EQ(Recover(), absl::OkStatus());
  const AppliedRow applied = Applied(0).value();
  EXPECT_EQ(GenerationOf(applied.term), 2u);
  EXPECT_EQ(raft::DecodeConfiguration(applied.configuration).value().voters,
            std::vector{ReplicaId(7)});
  EXPECT_EQ(log_.FirstIndex(ShardId(0)), Next(applied.index));
  EXPECT_FALSE(Applied(1).has_value());

  SampleShard shard(&state_, ShardId(0), 2);
  EXPECT_EQ(shard.StoredBodies("q", JobState::kReady), std::vector<std::string>{"kept"});
  EXPECT_EQ(shard.machine().catalog().Find("placement/0"), nullptr);
  EXPECT_NE(shard.machine().catalog().Find("token/a"), nullptr);
  EXPECT_EQ(shard.machine().cluster_record().record, EncodeMembers(recovery_.members));
  // The copy was of generation 0, so it skips the ids of generation 1 too.
  EXPECT_EQ(shard.Enqueue("q", {"new"}).items[0].job.value(),
            job_.value() + 2 * (2 * kRestoreStep + 1));
}

TEST_F(OneShardRecovery, MissingShardBeginsEmptyOnlyIfAsked) {
  recovery_.shard = ShardId(1);
  EXPECT_TRUE(absl::IsFailedPrecondition(Recover()));
  EXPECT_FALSE(Applied(1).has_value());
  recovery_.source = ShardRecovery::Source::kNothing;
  ASSERT_EQ(Recover(), absl::OkStatus());
  SampleShard shard(&state_, ShardId(1), 2);
  EXPECT_EQ(shard.machine().level(), kLevelOfPlacement);
  EXPECT_GT(shard.Enqueue("q", {"new"}).items[0].job.value(), job_.value() + 2 * kRestoreStep);
  shard.machine().CheckInvariants();
}

// It once began a step further, among the ids that its generation 2 would take from a backup.
TEST_F(OneShardRecovery, EmptyShardDoesNotInheritTheStepsOfAnotherShardsRecovery) {
  ASSERT_EQ(Recover(), absl::OkStatus());
  recovery_.shard = ShardId(1);
  recovery_.source = ShardRecovery::Source::kNothing;
  ASSERT_EQ(Recover(), absl::OkStatus());
  SampleShard shard(&state_, ShardId(1), 2);
  EXPECT_EQ(shard.Enqueue("q", {"new"}).items[0].job.value() / 2 / kRestoreStep, 1u);
}

TEST_F(OneShardRecovery, TargetOfAMoveMustHaveAllThatCameBeforeTheMove) {
  const std::optional<AppliedRow> before = Applied(0);
  PlacementRow& row = recovery_.table.rows[0];
  row = {.voters = {NodeId(1)}, .cause = MoveCause::kRepair, .incoming = {NodeId(1)}};
  const auto use_disk = [this](DiskId disk) {
    recovery_.engine.disk = recovery_.members.members[NodeId(1)].disk = disk;
  };
  use_disk(DiskId(9));  // which the copy does not name yet
  EXPECT_TRUE(absl::IsFailedPrecondition(Recover()));
  use_disk(DiskId(7));
  row.closed_at = Next(log_.LastIndex(ShardId(0)));
  EXPECT_TRUE(absl::IsFailedPrecondition(Recover()));
  EXPECT_EQ(Applied(0), before);
  row.closed_at = log_.LastIndex(ShardId(0));
  EXPECT_EQ(Recover(), absl::OkStatus());
}

TEST_F(OneShardRecovery, NeedsAPlacedClusterAVoterAndANewGeneration) {
  const ShardRecovery good = recovery_;
  recovery_.table.rows.clear();
  EXPECT_TRUE(absl::IsFailedPrecondition(Recover()));
  recovery_ = good;
  recovery_.members.members[NodeId(1)].state = MemberState::kLearner;
  EXPECT_TRUE(absl::IsFailedPrecondition(Recover()));
  recovery_ = good;
  recovery_.generation = recovery_.table.rows[0].generation = 3;
  EXPECT_TRUE(absl::IsFailedPrecondition(Recover()));
  EXPECT_EQ(GenerationOf(Applied(0).value().term), 0u);
}

}  // namespace
}  // namespace holdfast
