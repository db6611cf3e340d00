#include "server/services/backup/shard_advance.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/prng.h"
#include "queue/model/feature_level.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/testing/sample_shard.h"
#include "server/services/backup/state_restorer.h"
#include "server/services/backup/stored_row.h"
#include "storage/faulty/faulty_state_store.h"
#include "storage/memory_log/memory_log_store.h"
#include "storage/memory_state/memory_state_store.h"

namespace holdfast {
namespace {

class AdvanceTest : public testing::Test {
 protected:
  using Rows = std::map<std::string, std::string>;
  using Store = std::unique_ptr<MemoryStateStore>;
  static constexpr ShardId kOwn{1};
  static constexpr uint32_t kAll = 2;
  static constexpr FeatureLevel kBeforeFloors{7};

  static Rows RowsOf(const StateStore& store, Table table) {
    Rows rows;
    const KeyRange range = ShardRange(kOwn);
    const auto add = [&](std::string_view key, std::string_view value) {
      return rows.emplace(key, value).second;
    };
    CHECK(
        store.Snapshot()->Scan(table, {range.begin, range.end, UINT64_MAX, UINT64_MAX}, add).ok());
    return rows;
  }
  static void CopyRows(const StateStore& from, StateStore* to) {
    StateBatch batch;
    for (const Table table : kAllTables) {
      for (const auto& [key, value] : RowsOf(from, table)) batch.Put(table, key, value);
    }
    CHECK(to->Flush(batch).ok());
  }
  static void PutJobRow(JobId job, std::string_view row, StateStore* store) {
    StateBatch batch;
    batch.Put(Table::kJob, JobRowKey(kOwn, job), row);
    CHECK(store->Flush(batch).ok());
  }

  static absl::StatusOr<AdvanceResult> Advance(StateStore* store, uint64_t steps = 1) {
    MemoryLogStore log;
    return AdvanceShard({kOwn, kAll, ReplicaId(7), steps, 40}, {&log, store});
  }
  static Store Recovered(const StateStore& from, uint64_t steps) {
    auto store = std::make_unique<MemoryStateStore>();
    CopyRows(from, store.get());
    EXPECT_EQ(Advance(store.get(), steps).value().damage, absl::OkStatus());
    return store;
  }
  // It also audits `from`, as a backup does.
  static Store Restored(const StateStore& from, uint64_t steps) {
    auto store = std::make_unique<MemoryStateStore>();
    StateRestorer restorer({.shards = kAll, .advance = steps * kRestoreStep}, store.get());
    EXPECT_EQ(VisitShard(kOwn, from, &restorer), absl::OkStatus());
    EXPECT_EQ(restorer.Finish(), absl::OkStatus());
    return store;
  }

  static LeaseRefs Take(SampleShard* shard, std::string_view queue, uint32_t max) {
    LeaseRefs leases;
    const Outcome outcome = shard->Apply(
        ReserveCommand{.queues = {queue}, .max = max, .holder = {NodeId(1), 9, 1}, .lease = {}});
    for (const Grant& grant : outcome.grants) leases.push_back({grant.job.id, grant.job.token});
    return leases;
  }
  static bool CanTouch(SampleShard* shard, LeaseRef lease) {
    const TouchCommand touch = {.leases = {lease}, .lease = {}, .rule = LeaseRule::kLatest};
    return shard->Apply(touch).items.at(0).code == OutcomeCode::kOk;
  }

  static Store WithAllKindsOfJobs(FeatureLevel level) {
    auto store = std::make_unique<MemoryStateStore>();
    SampleShard shard(store.get(), kOwn, kAll);
    shard.Apply(RaiseLevelCommand{level});
    shard.DoAllKindsOfThings(3);
    shard.DoThingsWithGroups(2);
    JobSpec spec;
    spec.dedup_key = "key";
    spec.dedup_scope = DedupScope::kWaiting;
    spec.group = "group";
    for (const char* const queue : {"keyed", "purged", "deleted"}) {
      shard.Enqueue(queue, {"job"}, spec);
      Take(&shard, queue, 1);
    }
    shard.Apply(PurgeQueueCommand{.queue = "purged"});
    shard.Apply(DeleteQueueCommand{"deleted"});
    shard.Apply(PutOutboxCommand{.pause = kOutboxPauseMax});
    CHECK(shard.Flush().ok());
    return store;
  }

  // Random work on the queue "q". Each token must be above all that any cluster gave its job.
  void Work(Prng* prng, SampleShard* shard) {
    shard->Enqueue("q", {"a", "b", "c"});
    for (uint64_t round = prng->Below(4); round > 0; --round) {
      for (const LeaseRef& lease : Take(shard, "q", static_cast<uint32_t>(1 + prng->Below(30)))) {
        std::vector<LeaseToken>& tokens = issued_[lease.job];
        EXPECT_GT(lease.token.value(), tokens.empty() ? 0 : tokens.back().value());
        tokens.push_back(lease.token);
        EXPECT_TRUE(CanTouch(shard, lease));
        ReleaseCommand release;
        release.leases = {lease};
        const uint64_t end = prng->Below(4);
        if (end < 2) shard->Apply(release);
        if (end == 2) shard->Apply(ReturnUndeliveredCommand{{lease}});
      }
    }
    CHECK(shard->Flush().ok());
  }
  void ExpectNoLease(SampleShard* shard) {
    EXPECT_EQ(shard->machine().FindQueue("q")->counts[static_cast<int>(JobState::kReserved)], 0u);
    for (const auto& [job, tokens] : issued_) {
      for (const LeaseToken token : tokens) EXPECT_FALSE(CanTouch(shard, {job, token}));
    }
    shard->machine().CheckInvariants();
  }

  std::map<JobId, std::vector<LeaseToken>> issued_;
};

// Each disaster continues from any earlier copy, with the --generation that the manual asks for.
TEST_F(AdvanceTest, TokensRiseThroughAnyOrderOfRecoveriesRestoresAndUpgrades) {
  for (uint64_t seed = 1; seed <= 40 && !HasFailure(); ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Prng prng(seed);
    issued_.clear();
    Store live = std::make_unique<MemoryStateStore>();
    std::vector<std::pair<Store, uint64_t>> copies;  // with the number of disasters before it
    for (uint64_t disasters = 0; disasters < 6; ++disasters) {
      SampleShard shard(live.get(), kOwn, kAll);
      if (disasters > 0) ExpectNoLease(&shard);
      if (disasters == 0 && seed % 2 == 0) {
        // An old cluster, whose ids soon pass a multiple of 2^32.
        JobSpec spec;
        spec.past.emplace().id = JobId((kRestoreStep - 6) * kAll + kOwn.value());
        ASSERT_EQ(shard.Enqueue("q", {"imported"}, spec).items.at(0).job, spec.past->id);
      }
      for (int copy = 0; copy < 2; ++copy) {
        shard.Apply(RaiseLevelCommand{prng.Chance(1, 4) ? kLevelOfTokenFloors : kBeforeFloors});
        Work(&prng, &shard);
        copies.emplace_back(std::make_unique<MemoryStateStore>(), disasters);
        CopyRows(*live, copies.back().first.get());
      }
      Work(&prng, &shard);
      const auto& [copy, before] =
          prng.Chance(1, 2) ? copies.back() : copies[prng.Below(copies.size())];
      live = (prng.Chance(2, 3) ? Recovered : Restored)(*copy, disasters + 1 - before);
    }
  }
}

TEST_F(AdvanceTest, LeavesTheSameRowsAsARestoreButForTokens) {
  for (const FeatureLevel level : {kBeforeFloors, kLevelOfTokenFloors}) {
    const Store before = WithAllKindsOfJobs(level);
    const Store recovered = Recovered(*before, 1);
    const Store restored = Restored(*before, 1);
    EXPECT_EQ(RowsOf(*recovered, Table::kIndex), RowsOf(*restored, Table::kIndex));
    const auto without_hashes = [](const StateStore& store) {
      Rows rows = RowsOf(store, Table::kMeta);
      rows.erase(rows.begin(), rows.lower_bound(MetaRange(kOwn, MetaKind::kQueue).end));
      return rows;
    };
    EXPECT_EQ(without_hashes(*recovered), without_hashes(*restored));
    Restored(*recovered, 1);
    SampleShard shard(recovered.get(), kOwn, kAll);
    shard.Apply(ExpireCommand());
    shard.machine().CheckInvariants();
    EXPECT_EQ(shard.machine().totals().holders, 0u);
    EXPECT_EQ(StoredRow<GlobalsRow>(*recovered->Snapshot(), kOwn, GlobalsKey())->token_floor,
              LeaseToken(level == kBeforeFloors ? 0 : kRestoreStep));
  }
}

TEST_F(AdvanceTest, RepeatAfterACrashInAnyFlushHasTheSameResult) {
  for (const FeatureLevel level : {kBeforeFloors, kLevelOfTokenFloors}) {
    const Store before = WithAllKindsOfJobs(level);
    const Store expected = Recovered(*before, 1);
    uint64_t crashes = 0;
    for (;; ++crashes) {
      FaultyStateDisk disk;
      std::unique_ptr<StateStore> store = disk.Open();
      CopyRows(*before, store.get());
      disk.CrashAtFlush(disk.flushes() + 1 + crashes, CutFlush::kNothing);
      if (Advance(store.get()).ok()) break;
      store = disk.Open();
      SampleShard(store.get(), kOwn, kAll).machine().CheckInvariants();
      ASSERT_EQ(Advance(store.get()).status(), absl::OkStatus());
      for (const Table table : kAllTables)
        EXPECT_EQ(RowsOf(*store, table), RowsOf(*expected, table));
    }
    EXPECT_EQ(std::min<uint64_t>(crashes, 3), level == kBeforeFloors ? 3u : 1u);
  }
}

TEST_F(AdvanceTest, WaitingJobsAreReadOnlyBelowTheFloorsLevel) {
  for (const FeatureLevel level : {kBeforeFloors, kLevelOfTokenFloors}) {
    MemoryStateStore store;
    SampleShard shard(&store, kOwn, kAll);
    shard.Apply(RaiseLevelCommand{level});
    const JobId damaged = shard.Enqueue("other", {"waits"}).items[0].job;
    shard.Enqueue("q", {"runs"});
    Take(&shard, "q", 1);
    ASSERT_TRUE(shard.Flush().ok());
    PutJobRow(damaged, "", &store);
    const AdvanceResult result = Advance(&store).value();
    EXPECT_EQ(absl::IsDataLoss(result.damage), level == kBeforeFloors);
    EXPECT_EQ(result.may_repeat_tokens, level == kBeforeFloors);
    SampleShard recovered(&store, kOwn, kAll);
    EXPECT_EQ(Take(&recovered, "q", 1).at(0).token, LeaseToken(kRestoreStep + 1));
  }
}

TEST_F(AdvanceTest, FloorEndsTheLeasesThatDamageHides) {
  MemoryStateStore store;
  SampleShard shard(&store, kOwn, kAll);
  shard.Apply(RaiseLevelCommand{kLevelOfTokenFloors});
  shard.Enqueue("q", {"intact", "damaged"});
  const LeaseRefs leases = Take(&shard, "q", 2);
  ASSERT_TRUE(shard.Flush().ok());
  const std::string row = RowsOf(store, Table::kJob).at(JobRowKey(kOwn, leases[1].job));
  PutJobRow(leases[1].job, "", &store);
  const AdvanceResult result = Advance(&store).value();
  EXPECT_TRUE(absl::IsDataLoss(result.damage));
  EXPECT_FALSE(result.may_repeat_tokens);

  PutJobRow(leases[1].job, row, &store);
  Restored(store, 1);
  SampleShard recovered(&store, kOwn, kAll);
  for (const LeaseRef& lease : leases) EXPECT_FALSE(CanTouch(&recovered, lease));
  recovered.machine().CheckInvariants();
}

// An SQS receipt handle from the lost seconds still deletes its message.
TEST_F(AdvanceTest, TokensUpToTheFloorCountAsIssued) {
  MemoryStateStore store;
  SampleShard shard(&store, kOwn, kAll);
  shard.Apply(RaiseLevelCommand{kLevelOfTokenFloors});
  const JobId job = shard.Enqueue("q", {"job"}).items[0].job;
  ReleaseCommand release;
  release.leases = Take(&shard, "q", 1);
  shard.Apply(release);
  ASSERT_TRUE(shard.Flush().ok() && Advance(&store).ok());
  SampleShard recovered(&store, kOwn, kAll);
  const auto remove = [&](uint64_t token) {
    const DeleteCommand command = {.leases = {{job, LeaseToken(token)}},
                                   .rule = LeaseRule::kIssued};
    return recovered.Apply(command).items.at(0).code;
  };
  EXPECT_EQ(remove(kRestoreStep + 1), OutcomeCode::kLeaseInvalid);
  EXPECT_EQ(remove(2), OutcomeCode::kOk);
}

}  // namespace
}  // namespace holdfast
