#include "server/services/backup/state_restorer.h"

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "base/status_macros.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/snapshot/snapshot_pins.h"
#include "server/engine/testing/sample_shard.h"
#include "server/services/backup/shard_decoder.h"
#include "storage/memory_state/memory_state_store.h"

namespace holdfast {
namespace {

constexpr ShardId kShard(2);
constexpr uint32_t kShards = 4;

absl::StatusOr<backup::v1::ShardSummary> Visit(const StateStore& store, BackupVisitor* visitor) {
  SnapshotPins pins({});
  ASSIGN_OR_RETURN(const auto pin, pins.Pin(store, kShard, 0));
  ShardDecoder decoder(pin->descriptor().id, kShard, visitor);
  for (std::string cursor; !decoder.complete();) {
    ASSIGN_OR_RETURN(const ExportedChunk chunk, pin->Read(cursor, kChunkBytesMin));
    RETURN_IF_ERROR(decoder.Add(chunk.data));
    cursor = chunk.next;
  }
  return decoder.summary();
}

absl::StatusOr<backup::v1::ShardSummary> Audit(const StateStore& store) {
  BackupVisitor nobody;
  return Visit(store, &nobody);
}

Outcome Reserve(SampleShard* shard, std::string_view queue) {
  return shard->Apply(
      ReserveCommand{.queues = {queue}, .max = 1000, .holder = {NodeId(1), 2, 1}, .lease = {}});
}

class Restore : public testing::Test {
 protected:
  absl::Status Copy(uint64_t advance = kRestoreStep) {
    RETURN_IF_ERROR(old_.Flush());
    StateRestorer restorer({.shards = kShards, .advance = advance}, &new_store_);
    RETURN_IF_ERROR(Visit(old_store_, &restorer).status());
    return restorer.Finish();
  }

  MemoryStateStore old_store_;
  MemoryStateStore new_store_;
  SampleShard old_{&old_store_, kShard, kShards};
};

TEST_F(Restore, KeepsTheDigestAndTheMachinesInvariants) {
  old_.DoAllKindsOfThings(10);
  old_.Enqueue("large", {std::string(5 * kChunkBytesMin, 'x')});
  old_.Enqueue("purged", {"while it was held"});
  Reserve(&old_, "purged");
  old_.Apply(PurgeQueueCommand{.queue = "purged"});
  ASSERT_EQ(Copy(), absl::OkStatus());
  const auto before = Audit(old_store_).value();
  const auto after = Audit(new_store_).value();
  EXPECT_GT(before.reserved(), 0u);
  EXPECT_EQ(after.ready(), before.ready() + before.reserved());
  EXPECT_EQ(after.digest(), before.digest());

  SampleShard restored(&new_store_, kShard, kShards);
  EXPECT_EQ(restored.machine().totals().holders, 0u);
  restored.Apply(ExpireCommand());
  EXPECT_FALSE(restored.machine().HasGarbage());
  Reserve(&restored, "mail");
  restored.machine().CheckInvariants();
  restored.DoAllKindsOfThings(2);
  ASSERT_TRUE(restored.Flush().ok());
  EXPECT_NE(Audit(new_store_).value().digest(), before.digest());
}

TEST_F(Restore, EndsLeasesAndAdvancesIdsAndTokens) {
  JobSpec spec;
  spec.ttl = LogDuration::Seconds(5);
  old_.Enqueue("q", {"held"}, spec);
  const Job held = Reserve(&old_, "q").grants[0].job;
  const JobId last = old_.Enqueue("q", {"waiting"}).items[0].job;
  ASSERT_EQ(Copy(), absl::OkStatus());

  SampleShard restored(&new_store_, kShard, kShards);
  EXPECT_LE(restored.machine().NextDeadline(), held.expires);
  const Outcome again = Reserve(&restored, "q");
  ASSERT_EQ(again.grants.size(), 2u);
  EXPECT_EQ(again.grants[0].job.id, held.id);
  EXPECT_EQ(again.grants[0].job.failures, 0u);
  EXPECT_EQ(again.grants[0].job.token.value(), kRestoreStep + 2);
  EXPECT_EQ(again.grants[1].job.token.value(), kRestoreStep + 1);
  EXPECT_EQ(restored.Enqueue("q", {"new"}).items[0].job.value(),
            last.value() + (kRestoreStep + 1) * kShards);
  restored.machine().CheckInvariants();
}

TEST_F(Restore, EndsTheWaitingKeysOfReservedJobs) {
  old_.Apply(RaiseLevelCommand{kLevelOfExactReturns});
  QueueOptions options;
  options.max_rate = {.jobs = 1, .burst = 5, .period = kRatePeriodMax};
  old_.Apply(PutQueueOptionsCommand{"q", options, kFieldMaxRate});
  const auto put = [](SampleShard* shard, std::string_view key) {
    JobSpec spec;
    spec.dedup_key = key;
    spec.dedup_scope = DedupScope::kWaiting;
    return shard->Enqueue("q", {"job"}, spec).items[0];
  };
  put(&old_, "running");
  Reserve(&old_, "q");
  put(&old_, "waiting");
  ASSERT_EQ(Copy(), absl::OkStatus());
  EXPECT_EQ(Audit(new_store_).value().digest(), Audit(old_store_).value().digest());

  SampleShard restored(&new_store_, kShard, kShards);
  EXPECT_EQ(restored.machine().FindQueue("q")->dedup_count, 1u);
  EXPECT_FALSE(put(&restored, "running").deduplicated);
  EXPECT_TRUE(put(&restored, "waiting").deduplicated);
  EXPECT_EQ(Reserve(&restored, "q").grants.size(), 3u);
  restored.machine().CheckInvariants();
}

TEST_F(Restore, CopiesUnknownRowsUnchanged) {
  old_.Enqueue("q", {"job"});
  const std::string key = ShardRange(kShard).begin + "\x7f of a later feature";
  const std::vector<Table> tables = {Table::kMeta, Table::kPayload, Table::kIndex};
  StateBatch batch;
  for (const Table table : tables) batch.Put(table, key, TableName(table));
  ASSERT_TRUE(old_store_.Flush(batch).ok());
  ASSERT_EQ(Copy(), absl::OkStatus());
  for (const Table table : tables) {
    EXPECT_EQ(new_store_.Snapshot()->Get(table, key).value(), TableName(table));
  }
}

TEST_F(Restore, RefusesToRunOutOfIds) {
  old_.Enqueue("q", {"job"});
  EXPECT_TRUE(absl::IsOutOfRange(Copy(kJobIdEnd / kShards)));
}

TEST(ShardAudit, NoticesAMissingRowOfAJob) {
  for (const Table table : {Table::kJob, Table::kPayload, Table::kIndex}) {
    MemoryStateStore store;
    SampleShard shard(&store, kShard, kShards);
    shard.Enqueue("q", {"job"});
    const Job job = Reserve(&shard, "q").grants[0].job;
    ASSERT_TRUE(shard.Flush().ok());
    ASSERT_TRUE(Audit(store).ok());
    const IndexPlace place = IndexPlacesOf(job.id, PlacesOf(job)).places[0];
    StateBatch batch;
    batch.Delete(table, table == Table::kIndex ? IndexKey(kShard, place.set, place.key)
                                               : JobRowKey(kShard, job.id));
    ASSERT_TRUE(store.Flush(batch).ok());
    EXPECT_TRUE(absl::IsDataLoss(Audit(store).status())) << TableName(table);
  }
}

}  // namespace
}  // namespace holdfast
