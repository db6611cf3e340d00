#include "server/services/backup/state_restorer.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "server/cluster/placement/placement_codec.h"
#include "server/cluster/placement/placement_table.h"
#include "server/engine/codec/former_clusters.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/cold_reader.h"

namespace holdfast {
namespace {

// Floors are rounded down to this, so that tokens advance by exactly 2^32 in a young cluster. It
// must be far below kRestoreStep: an older copy of the shard may be just short of a multiple.
constexpr uint64_t kTokenFloorGrain = uint64_t{1} << 24;

// The rows are read as a starting node reads them.
absl::StatusOr<uint64_t> StoredStateHash(const StateSnapshot& rows, ShardId shard,
                                         uint32_t shards) {
  Machine machine({.shard = shard, .shards = shards});
  RETURN_IF_ERROR(ReadRecords(
      rows, shard, [&](const QueueRecord& queue) { machine.Restore(queue); },
      [&](const SmallRowKey& key, const SmallRow& row) { machine.Restore(key, row); }));
  return machine.StateHash();
}

absl::StatusOr<SmallRow> SmallRowOf(ShardId shard, std::string_view key, std::string_view value) {
  ASSIGN_OR_RETURN(const SmallRowKey parsed, ParseSmallRowKey(shard, key));
  return DecodeSmallRow(parsed, value);
}

}  // namespace

Term RestoredTerm(Term in_backup) {
  return Term(std::max<uint64_t>(in_backup.value() % (uint64_t{1} << kGenerationShift), 1));
}

absl::StatusOr<GlobalsRow> AdvancedCounters(GlobalsRow globals, ShardId shard, uint32_t shards,
                                            RowVersions versions, uint64_t advance) {
  const uint64_t end = kJobIdEnd / shards;
  // The new cluster needs room for its own ids, too.
  if (globals.next_sequence >= end || end - globals.next_sequence < advance + kRestoreStep) {
    return absl::OutOfRangeError(absl::StrCat(
        "shard ", shard.value(), " cannot skip ", advance,
        " job ids, because ids must stay below 2^53. Check this machine's clock, or restore with "
        "--queue, which gives new ids"));
  }
  globals.next_sequence += advance;
  globals.next_session += advance;
  // A shard that has never drawn a version may be below the level that stores it.
  if (versions == RowVersions::kAdvance && globals.last_version > 0)
    globals.last_version += advance;
  return globals;
}

LeaseToken TokenFloorAt(uint64_t next_sequence, const std::optional<IdClock>& clock) {
  if (clock.has_value()) return LeaseToken(next_sequence);
  const uint64_t grain = MutantIs(Mutant::kFloorInWholeSteps) ? kRestoreStep : kTokenFloorGrain;
  return LeaseToken(next_sequence - next_sequence % grain);
}

std::optional<std::pair<CatalogKey, CatalogRow>> DrawFormerClusterRow(
    const std::string& cluster_id, const std::map<QueueId, QueueRecord>& queues, JobId end,
    GlobalsRow* globals) {
  const auto pushes = [](const auto& queue) { return queue.second.push != nullptr; };
  if (cluster_id.empty() || std::ranges::none_of(queues, pushes)) return std::nullopt;
  return std::pair(CatalogKey{FormerClusterKey(end)},
                   CatalogRow{.version = ++globals->last_version, .value = cluster_id});
}

bool EndsWithCluster(const SmallRowKey& key, const SmallRow& row) {
  if (const auto* request = std::get_if<RequestRow>(&row)) return !request->outcome.grants.empty();
  if (const auto* entry = std::get_if<CatalogKey>(&key)) {
    return entry->key.starts_with(kPlacementSection);
  }
  return std::holds_alternative<HolderKey>(key) || std::holds_alternative<NodeFloorKey>(key) ||
         std::holds_alternative<SessionKey>(key) || std::holds_alternative<SessionOutcomeKey>(key);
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
  renewer_ = JobRenewer(shard_);
  const KeyRange range = ShardRange(shard_);
  ASSIGN_OR_RETURN(staging_, store_->Stage(range.begin, range.end));
  return absl::OkStatus();
}

absl::Status StateRestorer::OnQueue(const QueueRecord& queue) {
  renewer_.queues()[queue.id] = queue;
  return absl::OkStatus();
}

absl::Status StateRestorer::OnJob(const Job& job, const QueueRecord*) {
  LeaseToken token(job.token.value() + Advance());
  // A recovery may have given this job tokens above a floor, before or after the backup.
  if (!MutantIs(Mutant::kRestoreIgnoresFloor)) {
    token = std::max(token, TokenFloorAt(globals_.next_sequence + Advance(), options_.clock));
  }
  Job restored = renewer_.SetToken(job, token);
  if (job.state == JobState::kReserved) {
    ASSIGN_OR_RETURN(restored, renewer_.EndLease(restored, globals_.now));
  }
  return staging_->Add(Table::kJob, JobRowKey(shard_, job.id), EncodeJobRow(restored));
}

absl::Status StateRestorer::OnPayload(JobId job, std::string_view payload) {
  return staging_->Add(Table::kPayload, JobRowKey(shard_, job), payload);
}

absl::Status StateRestorer::OnOtherRow(Table table, std::string_view key, std::string_view value) {
  // The index comes after the jobs.
  if (const auto ended = renewer_.ended_keys().find(key);
      table == Table::kIndex && ended != renewer_.ended_keys().end()) {
    return renewer_.EndKey(ended->second, value);
  }
  if (table != Table::kMeta) return staging_->Add(table, key, value);
  switch (static_cast<MetaKind>(key[sizeof(ShardId)])) {
    case MetaKind::kApplied:
    case MetaKind::kFirstParts:
    case MetaKind::kClusterRecord:
      return absl::OkStatus();
    case MetaKind::kGlobals: {
      ASSIGN_OR_RETURN(const SmallRow row, SmallRowOf(shard_, key, value));
      globals_ = std::get<GlobalsRow>(row);
      if (globals_.machine_version <= kNewestLevel.value()) return absl::OkStatus();
      return absl::DataLossError("the shard has a higher feature level than the header");
    }
    case MetaKind::kHolder:
    case MetaKind::kNodeFloor:
    case MetaKind::kSession:
    case MetaKind::kSessionOutcome:
    case MetaKind::kRequest:
    case MetaKind::kCatalog: {
      ASSIGN_OR_RETURN(const SmallRowKey parsed, ParseSmallRowKey(shard_, key));
      ASSIGN_OR_RETURN(const SmallRow row, DecodeSmallRow(parsed, value));
      if (EndsWithCluster(parsed, row)) return absl::OkStatus();
      break;
    }
    case MetaKind::kOutbox: {
      ASSIGN_OR_RETURN(SmallRow row, SmallRowOf(shard_, key, value));
      std::get<OutboxRow>(row).paused_until = LogTime();
      return staging_->Add(table, key, EncodeSmallRow(row));
    }
    case MetaKind::kGroup:
      RETURN_IF_ERROR(renewer_.AddGroup(key, value));
      break;
    default:
      break;
  }
  return staging_->Add(table, key, value);
}

uint64_t StateRestorer::Advance() const {
  if (!options_.clock.has_value()) return advance_;
  return advance_ + SkipByClock(*options_.clock, globals_.next_sequence, options_.shards);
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
  const std::optional<ClusterRecordRow>& record = options_.cluster_record;
  const RowVersions versions = record.has_value() ? RowVersions::kAdvance : RowVersions::kStay;
  const auto former =
      DrawFormerClusterRow(options_.former_cluster_id, renewer_.queues(),
                           JobId(globals_.next_sequence * options_.shards), &globals_);
  ASSIGN_OR_RETURN(globals_,
                   AdvancedCounters(globals_, shard_, options_.shards, versions, Advance()));
  globals_.token_floor = LeaseToken();
  for (auto& [id, queue] : renewer_.queues()) PauseIfPushing(&queue);
  StateBatch changes = renewer_.TakeChanges();
  changes.Put(Table::kMeta, SmallRowKeyBytes(shard_, GlobalsKey()), EncodeSmallRow(globals_));
  if (former.has_value()) {
    changes.Put(Table::kMeta, SmallRowKeyBytes(shard_, former->first),
                EncodeSmallRow(former->second));
  }
  if (shard_ == ShardId(0) && record.has_value() && record->version > 0) {
    changes.Put(Table::kMeta, SmallRowKeyBytes(shard_, ClusterRecordKey()),
                EncodeSmallRow(*record));
  }
  RETURN_IF_ERROR(staging_->Finish());
  RETURN_IF_ERROR(staging_->Install(changes));
  staging_.reset();
  ASSIGN_OR_RETURN(applied_.state_hash,
                   StoredStateHash(*store_->Snapshot(), shard_, options_.shards));
  applied_rows_.Put(Table::kMeta, AppliedKey(shard_), EncodeAppliedRow(applied_));
  return absl::OkStatus();
}

absl::Status StateRestorer::Finish() { return store_->Flush(applied_rows_); }

}  // namespace holdfast
