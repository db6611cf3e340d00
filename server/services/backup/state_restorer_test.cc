#include "server/services/backup/state_restorer.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "base/status_macros.h"
#include "queue/model/option_table.h"
#include "queue/model/workflow.h"
#include "queue/travel_queries.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/shard/snapshot/snapshot_pins.h"
#include "server/engine/testing/sample_shard.h"
#include "server/services/backup/outbox_census.h"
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

TEST_F(Restore, GroupsGetTheirReservedJobsBackAndKeepTheirWaits) {
  constexpr size_t kRounds = 8;
  old_.DoThingsWithGroups(kRounds);
  ASSERT_EQ(Copy(), absl::OkStatus());
  const auto after = Audit(new_store_);
  ASSERT_EQ(after.status(), absl::OkStatus());
  EXPECT_EQ(after->reserved(), 0u);
  EXPECT_EQ(after->digest(), Audit(old_store_).value().digest());

  SampleShard restored(&new_store_, kShard, kShards);
  const auto waiting = [&](GroupWait wait) {
    return restored.machine().FindQueue("tenants")->groups->waiting[static_cast<size_t>(wait)];
  };
  EXPECT_EQ(waiting(GroupWait::kLimit), 0u);
  for (const GroupWait wait : {GroupWait::kBuried, GroupWait::kRetry, GroupWait::kHold}) {
    EXPECT_EQ(waiting(wait), kRounds);
  }
  const Outcome granted = Reserve(&restored, "tenants");
  // No group: 3 jobs. Free: 2, its limit. Busy and spent: 1 each, their last token.
  ASSERT_EQ(granted.grants.size(), kRounds * 7);
  // The jobs without a group had none ready, so they join the turns behind the first free group.
  EXPECT_TRUE(HasGroup(granted.grants[0].job));
  EXPECT_EQ(Reserve(&restored, "runs").grants.size(), kRounds * 3);
  restored.machine().CheckInvariants();
  restored.Apply(ExpireCommand());
  restored.machine().CheckInvariants();
  ASSERT_TRUE(restored.Flush().ok());
  EXPECT_EQ(Audit(new_store_).status(), absl::OkStatus());
}

constexpr uint64_t kOverriddenSampleGroups = 10;

// One random command for the queue "q".
void ChangeGroupsAtRandom(Prng* prng, SampleShard* shard) {
  const LogDuration span = LogDuration::Micros(static_cast<int64_t>(1 + prng->Below(100'000)));
  const uint64_t kind = prng->Below(100);
  if (kind < 6) {
    const std::string group = std::to_string(prng->Below(kOverriddenSampleGroups));
    GroupOverrides own = {.paused = prng->Chance(1, 2)};
    if (prng->Chance(1, 2)) own.max_reserved = prng->Below(3);
    if (prng->Chance(1, 3)) own.max_rate = RateLimit{1, 3, LogDuration::Seconds(1)};
    shard->Apply(UpdateGroupCommand{"q", group, kAllOverrideFields, own});
  } else if (kind < 45) {
    const std::string group = prng->Chance(1, 5) ? "" : std::to_string(prng->Below(40));
    JobSpec spec;
    spec.group = group;
    spec.priority = static_cast<uint32_t>(prng->Below(2));
    shard->Enqueue("q", {"a", "b"}, spec);
  } else if (kind < 85) {
    const ReserveCommand reserve = {.queues = {"q"}, .max = 4, .holder = {}, .lease = {}};
    for (const Grant& grant : shard->Apply(reserve).grants) {
      ReleaseCommand release;
      release.leases = {{grant.job.id, grant.job.token}};
      if (prng->Chance(1, 2)) release.delay = span;
      if (prng->Chance(1, 2)) release.hold_group = span;
      const uint64_t end = prng->Below(10);
      if (end < 4) shard->Apply(DeleteCommand{.leases = release.leases});
      if (end == 4 || end == 5) shard->Apply(release);
      if (end == 6) shard->Apply(BuryCommand{.leases = release.leases, .priority = {}});
    }
  } else if (kind < 91) {
    shard->Apply(ExpireCommand{.max = 5});
  } else if (kind < 96) {
    QueueOptions options;
    options.group_max_reserved = prng->Below(3);
    options.group_failure = static_cast<GroupFailure>(prng->Below(3));
    if (prng->Chance(1, 2)) options.group_max_rate = {2, 2, LogDuration::Seconds(1)};
    options.group_runs = prng->Chance(1, 3);
    shard->Apply(PutQueueOptionsCommand{"q", options, kGroupOptionFields});
  } else if (kind < 99) {
    shard->Apply(PurgeQueueCommand{"q", static_cast<uint8_t>(1 << prng->Below(kJobStates))});
  } else if (prng->Chance(1, 2)) {
    shard->Apply(DeleteQueueCommand{"q"});
  }
}

// Lifts the limits, and expects every ready job, each group's in their order.
void ExpectReadyJobsInGroupOrder(SampleShard* shard) {
  shard->Apply(PutQueueOptionsCommand{"q", QueueOptions(), kGroupOptionFields});
  for (uint64_t group = 0; group < kOverriddenSampleGroups; ++group) {
    shard->Apply(UpdateGroupCommand{"q", std::to_string(group), kAllOverrideFields});
  }
  shard->Apply(PurgeQueueCommand{"q", 1 << static_cast<int>(JobState::kDelayed)});
  shard->Apply(PauseQueueCommand{.queue = "q", .duration = LogDuration()});
  shard->Apply(ExpireCommand());
  const uint64_t ready = shard->machine().FindQueue("q")->counts[0];
  const Outcome granted = Reserve(shard, "q");
  EXPECT_EQ(granted.grants.size(), ready);
  std::map<GroupId, SetKey> last;
  for (const Grant& grant : granted.grants) {
    const SetKey key = ReadyKeyOf(grant.job);
    EXPECT_LT(std::exchange(last[grant.job.group], key), key);
  }
  shard->machine().CheckInvariants();
}

TEST_F(Restore, AnyStateOfGroupsPassesTheAuditAndRestores) {
  constexpr uint64_t kSeed = 41;
  Prng prng(kSeed);
  old_.Apply(RaiseLevelCommand{kLevelOfGroupOverrides});
  for (int round = 0; round < 60 && !HasFailure(); ++round) {
    SCOPED_TRACE(testing::Message() << "seed " << kSeed << ", round " << round);
    for (int i = 0; i < 25; ++i) ChangeGroupsAtRandom(&prng, &old_);
    ASSERT_EQ(Copy(), absl::OkStatus());
    const auto after = Audit(new_store_);
    ASSERT_EQ(after.status(), absl::OkStatus());
    EXPECT_EQ(after->digest(), Audit(old_store_).value().digest());
    SampleShard restored(&new_store_, kShard, kShards);
    restored.machine().CheckInvariants();
    ExpectReadyJobsInGroupOrder(&restored);
    ASSERT_TRUE(restored.Flush().ok());
    EXPECT_EQ(Audit(new_store_).status(), absl::OkStatus());
  }
}

TEST_F(Restore, AuditNoticesAnyMissingOrChangedRowOfAGroup) {
  old_.DoThingsWithGroups(1);
  ASSERT_TRUE(old_.Flush().ok());
  const std::string shard = ShardRange(kShard).begin;
  const std::string end = ShardRange(kShard).end;
  std::map<std::pair<Table, std::string>, std::string> rows;
  for (const auto& from :
       {std::pair(Table::kMeta, MetaKeyPrefix(kShard, MetaKind::kGroup)),
        std::pair(Table::kIndex, shard + static_cast<char>(SetKind::kGroupReady))}) {
    const ScanRange range = {
        .begin = from.second, .end = end, .rows_max = 1000, .bytes_max = UINT64_MAX};
    const auto keep = [&](std::string_view key, std::string_view value) {
      rows[{from.first, std::string(key)}] = value;
      return true;
    };
    ASSERT_TRUE(old_store_.Snapshot()->Scan(from.first, range, keep).ok());
  }
  ASSERT_GT(rows.size(), 80u);
  const auto audit_with = [&](const auto& row, const std::string* value) {
    StateBatch batch;
    value == nullptr ? batch.Delete(row.first, row.second)
                     : batch.Put(row.first, row.second, *value);
    EXPECT_TRUE(old_store_.Flush(batch).ok());
    return Audit(old_store_).status();
  };
  for (const auto& [row, value] : rows) {
    SCOPED_TRACE(testing::PrintToString(row.second));
    EXPECT_TRUE(absl::IsDataLoss(audit_with(row, nullptr)));
    const std::string other = EncodeGroupIdRow(GroupId(1));
    EXPECT_TRUE(value.empty() || absl::IsDataLoss(audit_with(row, &other)));
    ASSERT_EQ(audit_with(row, &value), absl::OkStatus());
  }
}

// One shard sends to itself. The sample shard cannot store the payload of a job that arrives, so
// the target already has the job's dedup key, and the arrival succeeds without adding one.
class RestoreOutbox : public Restore {
 protected:
  RestoreOutbox() {
    old_.Apply(RaiseLevelCommand{kLevelOfOutbox});
    while (ShardOfQueue(target_, kShards) != kShard) target_ += "x";
    JobSpec spec;
    spec.dedup_key = "key";
    old_.Enqueue(target_, {"own"}, spec);
    arriving_ =
        EncodeAddressedJob(target_, spec, {.attributes = {}, .dedup_key = "key", .body = ""});
  }

  OutboxEntryRef Depart(SampleShard* shard) {
    const JobId job = shard->Enqueue("source", {"moves"}).items[0].job;
    shard->Apply(MoveCommand{.queue = "source", .moves = {{.job = job, .target = target_}}});
    return {.job = job, .departure = OutboxOf(shard).row().last_departure};
  }
  Outcome Deliver(SampleShard* shard, uint64_t transfer, OutboxEntryRef entry) {
    const Arrival arrival = {.entry = entry, .job = DecodeAddressedJob(arriving_).value()};
    return shard->Apply(
        DeliverCommand{.from = kShard, .to = kShard, .transfer = transfer, .arrivals = {arrival}});
  }
  // Sends the outbox entry with the next number, as the leader of `source` does.
  void Ship(SampleShard* source, OutboxEntryRef entry, SampleShard* target) {
    AcknowledgeCommand command = {.to = kShard};
    command.transfer = OutboxOf(source).channel(kShard).acknowledged + 1;
    const Outcome delivered = Deliver(target, command.transfer, entry);
    command.answered = delivered.number.transfer();
    for (const ItemOutcome& item : delivered.items) {
      command.receipts.push_back({.entry = {item.job, item.due}, .code = item.code});
    }
    EXPECT_EQ(source->Apply(command).code, OutcomeCode::kOk);
  }
  static const Outbox& OutboxOf(SampleShard* shard) {
    return TravelQueries(shard->machine()).outbox();
  }

  std::string target_ = "target";
  std::string arriving_;
};

TEST_F(RestoreOutbox, EndsThePauseAndRepeatsTheTransferThatWasUnderWay) {
  const OutboxEntryRef arrived = Depart(&old_);
  const OutboxEntryRef waiting = Depart(&old_);
  Deliver(&old_, 1, arrived);
  old_.Apply(PutOutboxCommand{.pause = kOutboxPauseMax});
  ASSERT_EQ(Copy(), absl::OkStatus());
  OutboxCensus census;
  const auto summary = Visit(new_store_, &census).value();
  EXPECT_EQ(summary.digest(), Audit(old_store_).value().digest());
  EXPECT_EQ(summary.queues(), 2u);
  EXPECT_EQ(summary.buried(), 0u);
  EXPECT_EQ(census.ByTarget(), (std::map<std::string, uint64_t>{{target_, 1}}));

  SampleShard restored(&new_store_, kShard, kShards);
  Ship(&restored, waiting, &restored);
  EXPECT_EQ(OutboxOf(&restored).channel(kShard).received.items.at(0).job, arrived.job);
  EXPECT_EQ(OutboxOf(&restored).load().jobs, 1u);
  Ship(&restored, waiting, &restored);
  EXPECT_EQ(OutboxOf(&restored).load().jobs, 0u);
  restored.machine().CheckInvariants();
}

TEST_F(RestoreOutbox, HeldLaneKeepsItsFence) {
  old_.Apply(RaiseLevelCommand{kLevelOfDiscards});
  const OutboxEntryRef under_way = Depart(&old_);
  const DiscardCommand discard = {"source", target_, {under_way.job, Depart(&old_).job}};
  Deliver(&old_, 1, under_way);
  ASSERT_EQ(old_.Apply(discard).code, OutcomeCode::kOutboxPaused);
  ASSERT_EQ(Copy(), absl::OkStatus());

  SampleShard restored(&new_store_, kShard, kShards);
  EXPECT_LE(restored.machine().NextDeadline(), restored.machine().now() + kLaneHold);
  EXPECT_EQ(restored.Apply(discard).code, OutcomeCode::kOutboxPaused);
  Ship(&restored, under_way, &restored);
  const Outcome discarded = restored.Apply(discard);
  EXPECT_EQ(discarded.items.at(0).code, OutcomeCode::kJobNotFound);
  EXPECT_EQ(discarded.items.at(1).code, OutcomeCode::kOk);
  restored.machine().CheckInvariants();
}

// After a forced recovery or with a stale backup, either end of a channel can be behind the other.
TEST_F(RestoreOutbox, ShardThatLostTransfersNeitherDropsNorBlocksLaterOnes) {
  ASSERT_TRUE(old_.Flush().ok());
  SampleShard behind_source(&old_store_, kShard, kShards);
  SampleShard behind_target(&old_store_, kShard, kShards);
  Ship(&old_, Depart(&old_), &old_);
  const OutboxEntryRef last = Depart(&old_);
  Ship(&old_, last, &old_);

  Depart(&behind_source);
  const OutboxEntryRef same_id = Depart(&behind_source);
  ASSERT_EQ(same_id.job, last.job);
  Ship(&behind_source, same_id, &old_);
  EXPECT_EQ(OutboxOf(&behind_source).load().jobs, 2u);
  Ship(&behind_source, same_id, &old_);
  EXPECT_EQ(OutboxOf(&behind_source).load().jobs, 1u);

  Ship(&old_, Depart(&old_), &behind_target);
  EXPECT_EQ(OutboxOf(&old_).load().jobs, 0u);
}

TEST_F(Restore, AuditNoticesABatchWithoutItsJobs) {
  old_.Apply(RaiseLevelCommand{kLevelOfOutbox});
  old_.Enqueue("q", {"job"});
  ASSERT_TRUE(old_.Flush().ok());
  for (const uint64_t pending : {0, 1}) {
    const BatchRow row = {.queue = "q", .name = "rows", .counts = {.total = pending}};
    StateBatch batch;
    batch.Put(Table::kMeta, SmallRowKeyBytes(kShard, BatchKey{BatchId(1)}), EncodeSmallRow(row));
    ASSERT_TRUE(old_store_.Flush(batch).ok());
    EXPECT_EQ(absl::IsDataLoss(Audit(old_store_).status()), pending > 0);
  }
}

// The sample shard cannot enqueue into a batch, so a strict batch adopts the job.
JobId AddMember(SampleShard* shard, const BatchChange& batch, const std::string& key,
                std::string_view group = {}) {
  JobSpec spec;
  spec.dedup_key = key;
  spec.group = group;
  const JobId job = shard->Enqueue("q", {"member"}, spec).items[0].job;
  shard->Apply(EnqueueCommand{.queue = "q", .jobs = {spec}, .batch = batch});
  return job;
}

// In the queue "q", cancels wait, a group runs one job at a time, and dead letters soon wait.
void SetUpWaits(SampleShard* shard) {
  shard->Apply(RaiseLevelCommand{kLevelOfCancelModes});
  shard->Apply(PutOutboxCommand{.jobs_max = 8});
  QueueOptions options;
  options.cancel_mode = CancelMode::kWait;
  options.group_max_reserved = 1;
  options.retry.max_attempts = 1;
  options.dead_letter_queue = "dead";
  shard->Apply(PutQueueOptionsCommand{"q", options,
                                      kFieldOf<&QueueOptions::cancel_mode> | kFieldRetry |
                                          kFieldOf<&QueueOptions::group_max_reserved> |
                                          kFieldOf<&QueueOptions::dead_letter_queue>});
}

TEST_F(Restore, CancelledJobEndsAndFreesItsGroupAndItsBatch) {
  SetUpWaits(&old_);
  const JobId cancelled = AddMember(&old_, {.name = "b", .close = true, .strict = true}, "k", "g");
  JobSpec spec;
  spec.group = "g";
  const JobId next = old_.Enqueue("q", {"next"}, spec).items[0].job;
  ASSERT_EQ(Reserve(&old_, "q").grants.size(), 1u);
  old_.Apply(DeleteJobCommand{{cancelled}, ReservedJobs::kCancel});
  ASSERT_EQ(Copy(), absl::OkStatus());
  EXPECT_EQ(Audit(new_store_).value().digest(), Audit(old_store_).value().digest());

  SampleShard restored(&new_store_, kShard, kShards);
  EXPECT_LE(restored.machine().NextDeadline(), restored.machine().now());
  restored.Apply(ExpireCommand());
  const Outcome granted = Reserve(&restored, "q");
  ASSERT_EQ(granted.grants.size(), 1u);
  EXPECT_EQ(granted.grants[0].job.id, next);
  EXPECT_EQ(restored.machine().FindQueue("q")->total_timeouts, 0u);
  const BatchRow& batch =
      TravelQueries(restored.machine()).batches().Find(BatchTable::Name("q", "b"))->row;
  EXPECT_EQ(batch.state, BatchState::kFinished);
  EXPECT_EQ(batch.counts.cancelled, 1u);
  restored.machine().CheckInvariants();
}

// One random command for the queue "q", whose batches go soon after their end.
void ChangeBatchesAtRandom(Prng* prng, SampleShard* shard, std::vector<JobId>* jobs) {
  const std::string name = std::to_string(prng->Below(4));
  const uint64_t kind = jobs->empty() ? 0 : prng->Below(100);
  const auto recent = [&] {
    return (*jobs)[jobs->size() - 1 - prng->Below(std::min<size_t>(jobs->size(), 12))];
  };
  if (kind < 35) {
    const BatchChange batch = {
        .name = name, .close = prng->Chance(1, 3), .keep = LogDuration::Millis(20), .strict = true};
    const std::string group = prng->Chance(1, 2) ? "" : std::to_string(prng->Below(9));
    jobs->push_back(AddMember(shard, batch, std::to_string(jobs->size()), group));
  } else if (kind < 65) {
    const Holder holder = prng->Chance(1, 2) ? Holder() : Holder{NodeId(1), 2, 1};
    const ReserveCommand reserve = {.queues = {"q"}, .max = 2, .holder = holder, .lease = {}};
    for (const Grant& grant : shard->Apply(reserve).grants) {
      ReleaseCommand release;
      release.leases = {{grant.job.id, grant.job.token}};
      release.mode = ReleaseMode::kFail;
      const uint64_t end = prng->Below(10);
      if (end < 2) shard->Apply(DeleteCommand{.leases = release.leases});
      if (end == 2 || end == 3) shard->Apply(release);
      if (end > 5) shard->Apply(BuryCommand{.leases = release.leases, .priority = {}});
      if (end == 4) shard->Apply(DeleteJobCommand{{grant.job.id}, ReservedJobs::kCancel});
    }
  } else if (kind < 75) {
    shard->Apply(KickJobsCommand{{recent()}});
  } else if (kind < 80) {
    shard->Apply(DeleteJobCommand{{recent()}, ReservedJobs::kCancel});
  } else if (kind < 83) {
    shard->Apply(CancelBatchCommand{"q", name});
  } else if (kind < 88) {
    shard->Apply(PurgeQueueCommand{"q", static_cast<uint8_t>(1 << prng->Below(kJobStates))});
  } else if (kind < 90) {
    shard->Apply(DiscardCommand{"q", "dead", {recent()}});
  } else {
    shard->Apply(ExpireCommand{.max = 8});
  }
}

// Notes the marks that the stored jobs have, and the jobs that are cancelled.
struct MarkCensus final : BackupVisitor {
  absl::Status OnJob(const Job& job, const QueueRecord*) override {
    if (IsInBatch(job)) ties.insert(job.tie);
    if (job.is_cancelled) cancelled.insert(job.id);
    waiting_letters += job.awaits_outbox ? 1 : 0;
    return absl::OkStatus();
  }

  std::set<BatchTie> ties;
  std::set<JobId> cancelled;
  uint64_t waiting_letters = 0;
};

TEST_F(Restore, AnyStateOfBatchesAndCancelsPassesTheAuditAndRestores) {
  constexpr uint64_t kSeed = 7;
  Prng prng(kSeed);
  SetUpWaits(&old_);
  std::vector<JobId> jobs;
  MarkCensus seen;
  for (int round = 0; round < 60 && !HasFailure(); ++round) {
    SCOPED_TRACE(testing::Message() << "seed " << kSeed << ", round " << round);
    for (int i = 0; i < 12; ++i) ChangeBatchesAtRandom(&prng, &old_, &jobs);
    ASSERT_EQ(Copy(), absl::OkStatus());
    const auto after = Audit(new_store_);
    ASSERT_EQ(after.status(), absl::OkStatus());
    EXPECT_EQ(after->digest(), Visit(old_store_, &seen).value().digest());
    SampleShard restored(&new_store_, kShard, kShards);
    EXPECT_EQ(*restored.machine().FindQueue("q")->flow, *old_.machine().FindQueue("q")->flow);
    restored.Apply(ExpireCommand());
    EXPECT_EQ(restored.machine().FindQueue("q")->counts[static_cast<int>(JobState::kReserved)], 0u);
    for (const Grant& grant : Reserve(&restored, "q").grants) {
      EXPECT_FALSE(seen.cancelled.contains(grant.job.id));
    }
    restored.machine().CheckInvariants();
    ASSERT_TRUE(restored.Flush().ok());
    EXPECT_EQ(Audit(new_store_).status(), absl::OkStatus());
  }
  EXPECT_EQ(seen.ties.size(), 4u);
  EXPECT_GT(seen.waiting_letters, 0u);
}

TEST_F(Restore, AuditNoticesWrongCountsOfTiesAndOfAQueuesFlow) {
  SetUpWaits(&old_);
  AddMember(&old_, {.name = "b", .strict = true}, "k");
  ASSERT_TRUE(old_.Flush().ok());
  const auto audit_with = [&](const std::string& key, const std::string& value) {
    StateBatch batch;
    batch.Put(Table::kMeta, key, value);
    EXPECT_TRUE(old_store_.Flush(batch).ok());
    return Audit(old_store_).status();
  };
  const BatchNode& batch =
      *TravelQueries(old_.machine()).batches().Find(BatchTable::Name("q", "b"));
  const std::string batch_key = SmallRowKeyBytes(kShard, BatchKey{batch.id});
  for (const auto count : {&BatchRow::failed_members, &BatchRow::stopping}) {
    BatchRow row = batch.row;
    ++(row.*count);
    EXPECT_TRUE(absl::IsDataLoss(audit_with(batch_key, EncodeSmallRow(row))));
  }
  ASSERT_EQ(audit_with(batch_key, EncodeSmallRow(batch.row)), absl::OkStatus());
  for (const auto count : {&QueueFlow::waiting_letters, &QueueFlow::oversized_bytes}) {
    QueueRecord queue = *old_.machine().FindQueue("q");
    ++(queue.flow.Mutable().*count);
    EXPECT_TRUE(absl::IsDataLoss(audit_with(QueueRowKey(kShard, queue.id), EncodeQueueRow(queue))));
  }
}

// Leaves a record with a result in the queue, and a reserved job with progress.
std::pair<JobId, JobId> FinishOneOfTwo(SampleShard* shard, std::string_view queue) {
  shard->Apply(RaiseLevelCommand{kLevelOfHistory});
  JobSpec spec;
  spec.keep_seconds = 1;
  shard->Enqueue(queue, {"done", "runs"}, spec);
  const Outcome granted = Reserve(shard, queue);
  const Job& done = granted.grants.at(0).job;
  const Job& runs = granted.grants.at(1).job;
  shard->Apply(DeleteCommand{{{done.id, done.token}}, {{ResultKind::kText, "sent"}}, "host:1"});
  shard->Apply(TouchCommand{{{runs.id, runs.token}}, {}, ProgressView{5, "row 1"}});
  return {done.id, runs.id};
}

TEST_F(Restore, RecordsStayRecordsAndExpire) {
  const auto [done, runs] = FinishOneOfTwo(&old_, "q");
  FinishOneOfTwo(&old_, "purged");
  old_.Apply(PurgeQueueCommand{"purged", 0xf | kPurgeFinished});
  FinishOneOfTwo(&old_, "deleted");
  old_.Apply(DeleteQueueCommand{"deleted"});
  ASSERT_EQ(Copy(), absl::OkStatus());
  const auto after = Audit(new_store_).value();
  EXPECT_EQ(after.digest(), Audit(old_store_).value().digest());
  EXPECT_EQ(after.queues(), 2U);
  EXPECT_EQ(after.buried(), 0U);
  const auto note_in = [](const StateStore& store, JobId job) {
    return store.Snapshot()->Get(Table::kPayload, NoteRowKey(kShard, job)).value();
  };
  for (const JobId job : {done, runs}) {
    EXPECT_EQ(note_in(new_store_, job), note_in(old_store_, job).value_or("none"));
  }

  SampleShard restored(&new_store_, kShard, kShards);
  EXPECT_EQ(restored.machine().totals().finished_jobs, 1U);
  EXPECT_EQ(Reserve(&restored, "q").grants.size(), 1U);
  for (int millis = 0; millis < 2100; ++millis) restored.Apply(ExpireCommand());
  restored.machine().CheckInvariants();
  EXPECT_EQ(restored.machine().totals().finished_jobs, 0U);
  ASSERT_TRUE(restored.Flush().ok());
  EXPECT_EQ(Audit(new_store_).status(), absl::OkStatus());
  for (const JobId job : {done, runs}) EXPECT_FALSE(note_in(new_store_, job).has_value());
}

TEST_F(Restore, AuditNoticesAMissingOrStrayNoteAndAHistoryWithoutItsQueue) {
  const auto [done, runs] = FinishOneOfTwo(&old_, "q");
  old_.Apply(DeleteJobCommand{{runs}, ReservedJobs::kCancel});
  ASSERT_TRUE(old_.Flush().ok());
  const auto audit_with = [&](Table table, const std::string& key, const std::string* value) {
    StateBatch batch;
    value == nullptr ? batch.Delete(table, key) : batch.Put(table, key, *value);
    EXPECT_TRUE(old_store_.Flush(batch).ok());
    return Audit(old_store_).status();
  };
  const std::string key = NoteRowKey(kShard, done);
  const std::string row = old_store_.Snapshot()->Get(Table::kPayload, key).value().value_or("");
  const std::string cut = row.substr(0, 4);
  EXPECT_TRUE(absl::IsDataLoss(audit_with(Table::kPayload, key, nullptr)));
  EXPECT_TRUE(absl::IsDataLoss(audit_with(Table::kPayload, key, &cut)));
  EXPECT_EQ(audit_with(Table::kPayload, key, &row), absl::OkStatus());
  EXPECT_TRUE(absl::IsDataLoss(audit_with(Table::kPayload, NoteRowKey(kShard, runs), &row)));
  EXPECT_EQ(audit_with(Table::kPayload, NoteRowKey(kShard, runs), nullptr), absl::OkStatus());
  EXPECT_EQ(
      audit_with(Table::kMeta, QueueRowKey(kShard, old_.machine().FindQueue("q")->id), nullptr)
          .message(),
      "queue 'q' is missing, but has a history");
}

// The parent has a value, and waits for a child in this shard and one on its way to another.
class RestoreWorkflow : public Restore {
 protected:
  RestoreWorkflow() {
    old_.Apply(RaiseLevelCommand{kLevelOfWorkflows});
    while (ShardOfQueue(near_, kShards) != kShard) near_ += "x";
    while (ShardOfQueue(far_, kShards) == kShard) far_ += "x";
    old_.Enqueue("parents", {"root"});
    const Job held = Reserve(&old_, "parents").grants.at(0).job;
    parent_ = held.id;
    const std::string value = EncodeStep({.kind = StepKind::kValue, .name = "value"});
    const std::string near = EncodeStep({.kind = StepKind::kCall, .name = "near", .queue = near_});
    const std::string far = EncodeStep({.kind = StepKind::kCall, .name = "far", .queue = far_});
    const std::string near_key = ChildKey(parent_, "near");
    const std::string far_key = ChildKey(parent_, "far");
    const Outcome outcome = old_.Apply(
        CompleteCommand{.held = {held.id, held.token},
                        .mode = CompleteMode::kSuspend,
                        .follow_ups = {EmptyChild(near_, near_key), EmptyChild(far_, far_key)},
                        .steps = {value, near, far}});
    child_ = outcome.items.at(1).job;
    EXPECT_TRUE(old_.Flush().ok());
    // The sample shard stores no payloads for children.
    StateBatch batch;
    for (const JobId job : {child_, outcome.items.at(2).job}) {
      batch.Put(Table::kPayload, JobRowKey(kShard, job), "");
    }
    EXPECT_TRUE(old_store_.Flush(batch).ok());
  }

  static AddressedJob EmptyChild(const std::string& queue, std::string_view key) {
    AddressedJob child = {.queue = queue, .digest = PayloadDigest(""), .role = JobRole::kChild};
    child.spec.payload_digest = child.digest;
    child.spec.dedup_key = key;
    child.spec.dedup_scope = DedupScope::kDone;
    return child;
  }
  // With this row in place of the stored one, which then comes back. Empty: no row.
  absl::Status AuditWith(const std::string& key, const std::string& row) {
    const auto put = [&](const std::string& value) {
      StateBatch batch;
      value.empty() ? batch.Delete(Table::kMeta, key) : batch.Put(Table::kMeta, key, value);
      EXPECT_TRUE(old_store_.Flush(batch).ok());
    };
    const std::string before = old_store_.Snapshot()->Get(Table::kMeta, key).value().value_or("");
    put(row);
    absl::Status status = Audit(old_store_).status();
    put(before);
    return status;
  }

  std::string near_ = "near";
  std::string far_ = "far";
  JobId parent_;
  JobId child_;
};

TEST_F(RestoreWorkflow, ParentStaysSuspendedAndReservedChildKeepsItsParentAndKey) {
  Reserve(&old_, near_);
  ASSERT_EQ(Copy(), absl::OkStatus());
  EXPECT_EQ(Audit(new_store_).value().digest(), Audit(old_store_).value().digest());
  SampleShard restored(&new_store_, kShard, kShards);
  EXPECT_EQ(restored.machine().FindQueue("parents")->flow->suspended, 1U);
  EXPECT_EQ(restored.machine().FindQueue(near_)->dedup_count, 1U);
  EXPECT_EQ(ParentOf(Reserve(&restored, near_).grants.at(0).job), parent_);
  restored.machine().CheckInvariants();
}

TEST_F(RestoreWorkflow, ResultsAndEndedParentsKeepTheirLanesAndAreNoJobsOnTheirWay) {
  old_.Apply(DeleteJobCommand{{child_, parent_}});
  ASSERT_EQ(Copy(), absl::OkStatus());
  OutboxCensus census;
  EXPECT_EQ(Visit(new_store_, &census).value().digest(), Audit(old_store_).value().digest());
  EXPECT_EQ(census.ByTarget(), (std::map<std::string, uint64_t>{{far_, 1}}));
  SampleShard restored(&new_store_, kShard, kShards);
  const Outbox& outbox = TravelQueries(restored.machine()).outbox();
  EXPECT_EQ(outbox.load().jobs, 3U);
  EXPECT_EQ(outbox.ending_lanes().size(), 1U);
  restored.machine().CheckInvariants();
}

TEST_F(RestoreWorkflow, AuditNoticesMissingChangedAndStrayStepsAndAWrongCountOfSuspendedJobs) {
  const std::string longer = EncodeStepRow({.step = EncodeStep({.name = std::string(99, 'x')})});
  for (const uint32_t number : {0U, 1U, 2U}) {
    for (const std::string& row : {std::string(), longer, longer.substr(0, 20)}) {
      EXPECT_TRUE(absl::IsDataLoss(AuditWith(StepRowKey(kShard, parent_, number), row))) << number;
    }
  }
  EXPECT_TRUE(absl::IsDataLoss(AuditWith(StepRowKey(kShard, parent_, 3), longer)));
  EXPECT_TRUE(absl::IsDataLoss(AuditWith(StepRowKey(kShard, child_, 0), longer)));
  QueueRecord queue = *old_.machine().FindQueue("parents");
  queue.flow.Mutable().suspended = 2;
  EXPECT_TRUE(absl::IsDataLoss(AuditWith(QueueRowKey(kShard, queue.id), EncodeQueueRow(queue))));
  EXPECT_EQ(Audit(old_store_).status(), absl::OkStatus());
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
