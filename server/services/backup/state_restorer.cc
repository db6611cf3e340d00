#include "server/services/backup/state_restorer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "queue/model/group_rules.h"
#include "queue/model/job_views.h"
#include "queue/model/state_hash.h"
#include "server/cluster/placement/placement_codec.h"
#include "server/cluster/placement/placement_table.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/services/backup/shard_audit.h"

namespace holdfast {
namespace {

// See QueueRecord::urgent.
constexpr uint32_t kUrgentPriorityEnd = 1024;

// `after` is in the same state as `before`, or has gone from reserved to ready.
void Recount(const Job& before, const Job& after, QueueRecord* queue) {
  --queue->counts[static_cast<int>(before.state)];
  ++queue->counts[static_cast<int>(after.state)];
  queue->hash_by_state[static_cast<int>(before.state)] -= HashOf(before);
  queue->hash_by_state[static_cast<int>(after.state)] += HashOf(after);
  if (after.state == JobState::kReserved) queue->deadline = std::min(queue->deadline, after.due);
  if (before.state == after.state) return;
  if (after.priority < kUrgentPriorityEnd) ++queue->urgent;
  if (after.expires != LogTime::Never()) ++queue->ttl_count;
  queue->deadline = std::min(queue->deadline, after.expires);
}

// Only a machine can give a cancelled job its record, end its batch and free its group.
Job WithExpiredLease(Job job, LogTime now) {
  job.started = StartOfLease(job);
  job.due = std::min(job.due, now);
  return job;
}

absl::StatusOr<SmallRow> SmallRowOf(ShardId shard, std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const SmallRowKey parsed, ParseSmallRowKey(shard, key));
  return DecodeSmallRow(parsed, value);
}

}  // namespace

Term RestoredTerm(Term in_backup) {
  return Term(std::max<uint64_t>(in_backup.value() % (uint64_t{1} << kGenerationShift), 1));
}

// The rows are read as a starting node reads them.
absl::StatusOr<uint64_t> StoredStateHash(const StateSnapshot& rows, ShardId shard, uint32_t shards,
                                         const GlobalsRow& globals) {
  Machine machine({.shard = shard, .shards = shards});
  RETURN_IF_ERROR(ReadRecords(
      rows, shard, [&](const QueueRecord& queue) { machine.Restore(queue); },
      [&](const SmallRowKey& key, const SmallRow& row) {
        machine.Restore(key, std::holds_alternative<GlobalsKey>(key) ? SmallRow(globals) : row);
      }));
  return machine.StateHash();
}

absl::Status StateRestorer::BeginShard(const ShardSnapshotDescriptor& descriptor) {
  shard_ = descriptor.shard;
  const uint32_t had = std::min(GenerationOf(descriptor.term), options_.generation);
  advance_ =
      options_.generation == 0 ? options_.advance : (options_.generation - had) * kRestoreStep;
  applied_.index = descriptor.index;
  applied_.term = RestoredTerm(descriptor.term);
  applied_.configuration = options_.configuration;
  globals_ = GlobalsRow();  // a shard that has applied no command has no such row
  const KeyRange range = ShardRange(shard_);
  ASSIGN_OR_RETURN(staging_, store_->Stage(range.begin, range.end));
  return absl::OkStatus();
}

absl::Status StateRestorer::OnQueue(const QueueRecord& queue) {
  queues_[queue.id] = queue;
  return absl::OkStatus();
}

absl::Status StateRestorer::OnJob(const Job& job, const QueueRecord* queue) {
  Job restored = job;
  if (job.state == JobState::kReserved) {
    // A purged job stays in its set until it is collected, but it loses its holder, too.
    AsReserved(restored).SetHolder(Holder());
    if (queue != nullptr) {
      restored =
          job.is_cancelled ? WithExpiredLease(restored, globals_.now) : WithoutLease(job, *queue);
    }
    MoveInIndex(job, restored);
    if (HoldsKey(job) && !HoldsKey(restored)) {
      const SetRef keys = {SetKind::kDedup, job.queue, 0, Holder()};
      ended_keys_[IndexKey(shard_, keys, KeyPlaceOf(job.id))] = job.queue;
    }
  }
  if (HasLeaseToken(job)) restored.token = LeaseToken(job.token.value() + advance_);
  if (queue != nullptr) {
    QueueRecord* const record = &queues_[job.queue];
    Recount(job, restored, record);
    if (job.state != restored.state && !record->groups.empty()) {
      RETURN_IF_ERROR(ReturnToGroup(job, restored, record));
    }
  }
  return staging_->Add(Table::kJob, JobRowKey(shard_, job.id), EncodeJobRow(restored));
}

void StateRestorer::MoveInIndex(const Job& before, const Job& after) {
  for (const IndexPlace& place : IndexPlacesOf(before.id, PlacesOf(before))) {
    changes_.Delete(Table::kIndex, IndexKey(shard_, place.set, place.key));
  }
  for (const IndexPlace& place : IndexPlacesOf(after.id, PlacesOf(after))) {
    changes_.Put(Table::kIndex, IndexKey(shard_, place.set, place.key), "");
  }
}

absl::Status StateRestorer::KeepGroupIfLeased(std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const GroupId id, ParseGroupRowKey(shard_, key));
  ASSIGN_OR_RETURN(GroupRecord group, DecodeGroupRow(id, value));
  if (group.state.jobs_in(JobState::kReserved) > 0) leased_groups_[id] = std::move(group);
  return absl::OkStatus();
}

// Does to the stored rows what JobGroups does in a machine.
absl::Status StateRestorer::ReturnToGroup(const Job& before, const Job& after, QueueRecord* queue) {
  GroupTotals& totals = queue->groups.Mutable();
  if (!HasGroup(after)) {
    const bool is_only = queue->counts[static_cast<int>(JobState::kReady)] == totals.ready + 1;
    if (is_only) totals.plain_turn = ++totals.last_turn;
    return absl::OkStatus();
  }
  const auto found = leased_groups_.find(after.group);
  if (found == leased_groups_.end()) {
    return absl::DataLossError(absl::StrCat("job ", after.id.value(), " is missing its group"));
  }
  GroupRecord& group = found->second;
  for (const IndexPlace& place : IndexPlacesOf(group.id, group.queue, group.places)) {
    changes_.Delete(Table::kIndex, IndexKey(shard_, place.set, place.key));
  }
  totals.hash -= HashOf(group);
  BeginGroupChange(&totals, &group);
  RemoveFromGroup(before, &group.state);
  AddToGroup(after, queue->options, &group.state);
  CountReadyJob(group.state, 1, &totals);
  PlaceGroup(globals_.now, queue, &group);  // it stays, because it has a job
  totals.hash += HashOf(group);
  queue->deadline = std::min(queue->deadline, group.places.wake);
  for (const IndexPlace& place : IndexPlacesOf(group.id, group.queue, group.places)) {
    changes_.Put(Table::kIndex, IndexKey(shard_, place.set, place.key), EncodeGroupIdRow(group.id));
  }
  std::string row;
  AppendGroupRow(&row, group);
  changes_.Put(Table::kMeta, GroupRowKey(shard_, group.id), row);
  return absl::OkStatus();
}

absl::Status StateRestorer::OnPayload(JobId job, std::string_view payload) {
  return staging_->Add(Table::kPayload, JobRowKey(shard_, job), payload);
}

absl::Status StateRestorer::OnOtherRow(Table table, std::string_view key, std::string_view value) {
  if (const auto ended = ended_keys_.find(key);
      table == Table::kIndex && ended != ended_keys_.end()) {
    ASSIGN_OR_RETURN(const DedupRecord record, DecodeDedupIndexRow(ended->second, {}, value));
    changes_.Delete(Table::kMeta, DedupRowKey(shard_, record.queue, record.key));
    --queues_[record.queue].dedup_count;
    return absl::OkStatus();
  }
  if (table != Table::kMeta) return staging_->Add(table, key, value);
  switch (static_cast<MetaKind>(key[sizeof(ShardId)])) {
    case MetaKind::kApplied:
    case MetaKind::kFirstParts:
    case MetaKind::kHolder:
    case MetaKind::kNodeFloor:
    case MetaKind::kSession:
    case MetaKind::kSessionOutcome:
    case MetaKind::kClusterRecord:
      return absl::OkStatus();
    case MetaKind::kGlobals: {
      ASSIGN_OR_RETURN(const SmallRow row, SmallRowOf(shard_, key, value));
      globals_ = std::get<GlobalsRow>(row);
      if (globals_.machine_version <= kNewestLevel.value()) return absl::OkStatus();
      return absl::DataLossError("the shard has a higher feature level than the header");
    }
    case MetaKind::kRequest: {
      ASSIGN_OR_RETURN(const SmallRow row, SmallRowOf(shard_, key, value));
      if (!std::get<RequestRow>(row).outcome.grants.empty()) return absl::OkStatus();
      break;
    }
    case MetaKind::kCatalog: {
      ASSIGN_OR_RETURN(const SmallRowKey parsed, ParseSmallRowKey(shard_, key));
      if (std::get<CatalogKey>(parsed).key.starts_with(kPlacementSection)) return absl::OkStatus();
      break;
    }
    case MetaKind::kOutbox: {
      ASSIGN_OR_RETURN(SmallRow row, SmallRowOf(shard_, key, value));
      std::get<OutboxRow>(row).paused_until = LogTime();
      return staging_->Add(table, key, EncodeSmallRow(row));
    }
    case MetaKind::kGroup:
      RETURN_IF_ERROR(KeepGroupIfLeased(key, value));
      break;
    default:
      break;
  }
  return staging_->Add(table, key, value);
}

absl::Status StateRestorer::AdvanceCounters() {
  const uint64_t end = kJobIdEnd / options_.shards;
  // The new cluster needs room for its own ids, too.
  if (globals_.next_sequence >= end || end - globals_.next_sequence < advance_ + kRestoreStep) {
    return absl::OutOfRangeError(absl::StrCat(
        "shard ", shard_.value(), " cannot skip ", advance_,
        " job ids, because ids must stay below 2^53. Restore with --queue, which gives new ids"));
  }
  globals_.next_sequence += advance_;
  globals_.next_session += advance_;
  // A shard that has never drawn a version may be below the level that stores it.
  if (options_.cluster_record.has_value() && globals_.last_version > 0) {
    globals_.last_version += advance_;
  }
  changes_.Put(Table::kMeta, SmallRowKeyBytes(shard_, GlobalsKey()), EncodeSmallRow(globals_));
  return absl::OkStatus();
}

void StateRestorer::PauseIfPushing(QueueRecord* queue) {
  if (options_.pushes != RestoredPushes::kPause || !PushesToUrls(*queue) ||
      queue->paused_until == LogTime::Never()) {
    return;
  }
  queue->paused_until = LogTime::Never();
  queue->pause = LogDuration::Max();
  queue->paused_since = globals_.now;
  queue->pause_reason = kRestoredPushReason;
  paused_queues_.push_back(queue->name);
}

absl::Status StateRestorer::EndShard() {
  RETURN_IF_ERROR(AdvanceCounters());
  const std::optional<ClusterRecordRow>& record = options_.cluster_record;
  if (shard_ == ShardId(0) && record.has_value() && record->version > 0) {
    changes_.Put(Table::kMeta, SmallRowKeyBytes(shard_, ClusterRecordKey()),
                 EncodeSmallRow(*record));
  }
  for (auto& [id, queue] : queues_) {
    PauseIfPushing(&queue);
    changes_.Put(Table::kMeta, QueueRowKey(shard_, id), EncodeQueueRow(queue));
  }
  RETURN_IF_ERROR(staging_->Finish());
  RETURN_IF_ERROR(staging_->Install(changes_));
  staging_.reset();
  changes_.Clear();
  queues_.clear();
  leased_groups_.clear();
  ended_keys_.clear();
  ASSIGN_OR_RETURN(applied_.state_hash,
                   StoredStateHash(*store_->Snapshot(), shard_, options_.shards, globals_));
  applied_rows_.Put(Table::kMeta, AppliedKey(shard_), EncodeAppliedRow(applied_));
  return absl::OkStatus();
}

absl::Status StateRestorer::Finish() { return store_->Flush(applied_rows_); }

}  // namespace holdfast
