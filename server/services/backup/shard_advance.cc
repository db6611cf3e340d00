#include "server/services/backup/shard_advance.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "queue/machine.h"
#include "queue/model/feature_level.h"
#include "queue/model/records.h"
#include "replication/raft/configuration.h"
#include "server/engine/codec/group_codec.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/services/backup/job_renewer.h"
#include "server/services/backup/state_restorer.h"
#include "server/services/backup/stored_row.h"

namespace holdfast {
namespace {

// One atomic change of a stored shard. Nothing is written before Flush or FlushAdvanced, and the
// object is spent afterwards.
class ShardEdit {
 public:
  static absl::StatusOr<ShardEdit> Begin(const ShardAdvance& advance, StateStore* state);

  // Visits a limited number of jobs, from the start of `jobs`.
  absl::StatusOr<ScanEnd> RaiseTokens(const KeyRange& jobs, LeaseToken floor);
  absl::Status EndLeases(LeaseToken floor, LogTime now);

  absl::Status Flush();
  // Also stores the counters, drops the old cluster's rows, and restarts the log. `next_sequence`:
  // the counter of ids before its advance.
  absl::Status FlushAdvanced(GlobalsRow globals, uint64_t next_sequence, LogStore* log);
  // Also stores the counters and the replicas.
  absl::Status FlushNamed(const GlobalsRow& globals, std::string configuration);

 private:
  using RowVisit = absl::FunctionRef<absl::Status(std::string_view key, std::string_view value)>;
  using RowRestore = absl::FunctionRef<void(const SmallRowKey&, const SmallRow&)>;

  ShardEdit(const ShardAdvance& advance, StateStore* state)
      : advance_(advance),
        shard_(advance.shard),
        state_(state),
        rows_(state->Snapshot()),
        renewer_(advance.shard) {}

  absl::StatusOr<ScanEnd> Scan(Table table, const KeyRange& range, uint64_t rows_max,
                               RowVisit visit) const;
  absl::StatusOr<std::vector<JobId>> ReservedJobIds() const;
  absl::Status EndLease(JobId id, LeaseToken floor, LogTime now);
  // The empty `machine` gives the state hash. It gets the queues, and `restore` the small rows.
  absl::Status Write(Machine* machine, RowRestore restore);

  ShardAdvance advance_;
  ShardId shard_;
  StateStore* state_;
  std::shared_ptr<const StateSnapshot> rows_;
  JobRenewer renewer_;
  AppliedRow applied_;
  StateBatch batch_;
  bool has_ended_leases_ = false;
};

absl::StatusOr<ShardEdit> ShardEdit::Begin(const ShardAdvance& advance, StateStore* state) {
  ShardEdit edit(advance, state);
  const ShardId shard = advance.shard;
  ASSIGN_OR_RETURN(std::optional<AppliedRow> applied, ReadApplied(*edit.rows_, shard));
  if (!applied.has_value()) {
    return absl::InternalError(absl::StrCat("shard ", shard.value(), " is not in the state store"));
  }
  edit.applied_ = *std::move(applied);
  const auto add = [&](std::string_view key, std::string_view value) -> absl::Status {
    ASSIGN_OR_RETURN(const QueueId id, ParseQueueRowKey(shard, key));
    ASSIGN_OR_RETURN(edit.renewer_.queues()[id], DecodeQueueRow(id, value));
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(
      edit.Scan(Table::kMeta, MetaRange(shard, MetaKind::kQueue), UINT64_MAX, add).status());
  return edit;
}

absl::StatusOr<ScanEnd> ShardEdit::Scan(Table table, const KeyRange& range, uint64_t rows_max,
                                        RowVisit visit) const {
  absl::Status visited;
  absl::StatusOr<ScanEnd> end = rows_->Scan(
      table,
      {.begin = range.begin, .end = range.end, .rows_max = rows_max, .bytes_max = UINT64_MAX},
      [&](std::string_view key, std::string_view value) {
        visited = visit(key, value);
        return visited.ok();
      });
  RETURN_IF_ERROR(visited);
  return end;
}

absl::StatusOr<ScanEnd> ShardEdit::RaiseTokens(const KeyRange& jobs, LeaseToken floor) {
  const auto raise = [&](std::string_view key, std::string_view value) -> absl::Status {
    ASSIGN_OR_RETURN(const JobId id, ParseJobRowKey(shard_, key));
    ASSIGN_OR_RETURN(const Job job, DecodeJobRow(id, value));
    if (job.token < floor)
      batch_.Put(Table::kJob, key, EncodeJobRow(renewer_.SetToken(job, floor)));
    return absl::OkStatus();
  };
  return Scan(Table::kJob, jobs, advance_.jobs_per_flush, raise);
}

// The reserved sets of all queues are adjacent in the index, and include the purged ones.
absl::StatusOr<std::vector<JobId>> ShardEdit::ReservedJobIds() const {
  const std::string kind = ShardRange(shard_).begin + static_cast<char>(SetKind::kReserved);
  const size_t set_bytes = IndexPrefix(shard_, {.kind = SetKind::kReserved}).size();
  std::vector<JobId> ids;
  const auto add = [&](std::string_view key, std::string_view) -> absl::Status {
    ASSIGN_OR_RETURN(const SetKey place, ParseIndexKey(std::string(key.substr(0, set_bytes)), key));
    ids.emplace_back(place.id);
    return absl::OkStatus();
  };
  RETURN_IF_ERROR(Scan(Table::kIndex, {kind, KeyAfterPrefix(kind)}, UINT64_MAX, add).status());
  std::ranges::sort(ids);  // so groups get their turns in the same order as in a restore
  return ids;
}

absl::Status ShardEdit::EndLease(JobId id, LeaseToken floor, LogTime now) {
  const std::string key = JobRowKey(shard_, id);
  ASSIGN_OR_RETURN(const std::optional<std::string> row, rows_->Get(Table::kJob, key));
  ASSIGN_OR_RETURN(Job job, DecodeJobRow(id, row.value_or("")));
  if (job.state != JobState::kReserved) {
    return absl::DataLossError(absl::StrCat("the index does not match job ", id.value()));
  }
  if (HasGroup(job)) {
    const std::string group_key = GroupRowKey(shard_, job.group);
    ASSIGN_OR_RETURN(const std::optional<std::string> group, rows_->Get(Table::kMeta, group_key));
    // A purged job can outlast its group.
    if (group.has_value()) RETURN_IF_ERROR(renewer_.AddGroup(group_key, *group));
  }
  ASSIGN_OR_RETURN(job, renewer_.EndLease(renewer_.SetToken(job, std::max(job.token, floor)), now));
  batch_.Put(Table::kJob, key, EncodeJobRow(job));
  return absl::OkStatus();
}

absl::Status ShardEdit::EndLeases(LeaseToken floor, LogTime now) {
  ASSIGN_OR_RETURN(const std::vector<JobId> ids, ReservedJobIds());
  for (const JobId id : ids) RETURN_IF_ERROR(EndLease(id, floor, now));
  for (const auto& [key, queue] : renewer_.ended_keys()) {
    ASSIGN_OR_RETURN(const std::optional<std::string> row, rows_->Get(Table::kIndex, key));
    if (!row.has_value()) continue;
    RETURN_IF_ERROR(renewer_.EndKey(queue, *row));
    batch_.Delete(Table::kIndex, key);
  }
  has_ended_leases_ = true;
  return absl::OkStatus();
}

absl::Status ShardEdit::Write(Machine* machine, RowRestore restore) {
  for (const auto& [id, queue] : renewer_.queues()) machine->Restore(queue);
  RETURN_IF_ERROR(ReadRecords(
      *rows_, shard_, [](const QueueRecord&) {}, restore));
  applied_.state_hash = machine->StateHash();
  batch_.Append(renewer_.TakeChanges());
  batch_.Put(Table::kMeta, AppliedKey(shard_), EncodeAppliedRow(applied_));
  return state_->Flush(batch_);
}

absl::Status ShardEdit::Flush() {
  if (batch_.empty()) return absl::OkStatus();
  Machine machine({.shard = shard_, .shards = advance_.shards});
  return Write(&machine,
               [&](const SmallRowKey& key, const SmallRow& row) { machine.Restore(key, row); });
}

absl::Status ShardEdit::FlushAdvanced(GlobalsRow globals, uint64_t next_sequence, LogStore* log) {
  // The new state is at an index that the log lacks. After a crash, the start resets the log.
  raft::Configuration alone;
  alone.voters = {advance_.self};
  applied_.configuration = raft::EncodeConfiguration(alone);
  applied_.index = Next(std::max(applied_.index, log->LastIndex(shard_)));
  applied_.installing = true;
  batch_.Delete(Table::kMeta, FirstPartsKey(shard_));

  Machine machine({.shard = shard_, .shards = advance_.shards});
  const auto put = [&](const SmallRowKey& key, const SmallRow& row) {
    batch_.Put(Table::kMeta, SmallRowKeyBytes(shard_, key), EncodeSmallRow(row));
    machine.Restore(key, row);
  };
  const auto former = DrawFormerClusterRow(advance_.former_cluster_id, renewer_.queues(),
                                           JobId(next_sequence * advance_.shards), &globals);
  if (former.has_value()) put(former->first, former->second);
  put(GlobalsKey(), globals);
  const auto renew = [&](const SmallRowKey& key, const SmallRow& row) {
    const bool is_about_leases =
        std::holds_alternative<HolderKey>(key) || std::holds_alternative<NodeFloorKey>(key);
    if (EndsWithCluster(key, row) && (has_ended_leases_ || !is_about_leases)) {
      batch_.Delete(Table::kMeta, SmallRowKeyBytes(shard_, key));
    } else if (const auto* const outbox = std::get_if<OutboxRow>(&row)) {
      OutboxRow running = *outbox;
      running.paused_until = LogTime();
      put(key, running);
    } else if (!std::holds_alternative<GlobalsKey>(key)) {
      machine.Restore(key, row);
    }
  };
  RETURN_IF_ERROR(Write(&machine, renew));
  return BeginRecoveredLog(shard_, applied_, log);
}

absl::Status ShardEdit::FlushNamed(const GlobalsRow& globals, std::string configuration) {
  applied_.configuration = std::move(configuration);
  batch_.Put(Table::kMeta, SmallRowKeyBytes(shard_, GlobalsKey()), EncodeSmallRow(globals));
  Machine machine({.shard = shard_, .shards = advance_.shards});
  return Write(&machine, [&](const SmallRowKey& key, const SmallRow& row) {
    machine.Restore(key, std::holds_alternative<GlobalsKey>(key) ? SmallRow(globals) : row);
  });
}

absl::StatusOr<AdvanceResult> RaiseEveryToken(const ShardAdvance& advance, LeaseToken floor,
                                              StateStore* state) {
  for (KeyRange rest = ShardRange(advance.shard);;) {
    ASSIGN_OR_RETURN(ShardEdit edit, ShardEdit::Begin(advance, state));
    const absl::StatusOr<ScanEnd> end = edit.RaiseTokens(rest, floor);
    if (!end.ok() && !absl::IsDataLoss(end.status())) return end.status();
    RETURN_IF_ERROR(edit.Flush());
    if (!end.ok()) return AdvanceResult{.damage = end.status(), .may_repeat_tokens = true};
    if (end->reached_end) return AdvanceResult();
    rest.begin = end->next;
  }
}

absl::StatusOr<AdvanceResult> RaiseTokensTo(LeaseToken floor, const ShardAdvance& advance,
                                            GlobalsRow* globals, StateStore* state) {
  if (FeatureLevel(globals->machine_version) < kLevelOfTokenFloors &&
      !MutantIs(Mutant::kFloorAtOldLevel)) {
    return RaiseEveryToken(advance, floor, state);
  }
  globals->token_floor = floor;
  return AdvanceResult();
}

uint64_t ClockSkipOf(const ShardAdvance& advance, uint64_t next_sequence) {
  return advance.clock.has_value() ? SkipByClock(*advance.clock, next_sequence, advance.shards) : 0;
}

}  // namespace

absl::StatusOr<uint64_t> NextSequenceOf(ShardId shard, const StateStore& state) {
  ASSIGN_OR_RETURN(const auto globals,
                   StoredRow<GlobalsRow>(*state.Snapshot(), shard, GlobalsKey()));
  return globals.next_sequence;
}

absl::StatusOr<AdvanceResult> AdvanceShard(const ShardAdvance& advance,
                                           const RecoveryStores& node) {
  ASSIGN_OR_RETURN(GlobalsRow globals,
                   StoredRow<GlobalsRow>(*node.state->Snapshot(), advance.shard, GlobalsKey()));
  const uint64_t skipped =
      advance.steps * kRestoreStep + ClockSkipOf(advance, globals.next_sequence);
  ASSIGN_OR_RETURN(globals, AdvancedCounters(globals, advance.shard, advance.shards,
                                             RowVersions::kAdvance, skipped));
  const LeaseToken floor = MutantIs(Mutant::kFloorForgetsRestores)
                               ? LeaseToken(globals.token_floor.value() + skipped)
                               : TokenFloorAt(globals.next_sequence, advance.clock);
  ASSIGN_OR_RETURN(AdvanceResult result, RaiseTokensTo(floor, advance, &globals, node.state));
  ASSIGN_OR_RETURN(ShardEdit edit, ShardEdit::Begin(advance, node.state));
  if (const absl::Status ended = edit.EndLeases(floor, globals.now); !ended.ok()) {
    if (!absl::IsDataLoss(ended)) return ended;
    result.damage.Update(ended);
    ASSIGN_OR_RETURN(edit, ShardEdit::Begin(advance, node.state));
  }
  RETURN_IF_ERROR(edit.FlushAdvanced(globals, globals.next_sequence - skipped, node.log));
  return result;
}

absl::Status FinishRestoredShard(const ShardAdvance& advance, std::string configuration,
                                 StateStore* state) {
  ASSIGN_OR_RETURN(GlobalsRow globals,
                   StoredRow<GlobalsRow>(*state->Snapshot(), advance.shard, GlobalsKey()));
  if (advance.clock.has_value()) {
    const uint64_t skipped =
        ClockSkipOf(advance, globals.next_sequence - advance.steps * kRestoreStep);
    ASSIGN_OR_RETURN(globals, AdvancedCounters(globals, advance.shard, advance.shards,
                                               RowVersions::kStay, skipped));
    const LeaseToken floor = TokenFloorAt(globals.next_sequence, advance.clock);
    ASSIGN_OR_RETURN(const AdvanceResult result, RaiseTokensTo(floor, advance, &globals, state));
    RETURN_IF_ERROR(result.damage);
  }
  ASSIGN_OR_RETURN(ShardEdit edit, ShardEdit::Begin(advance, state));
  return edit.FlushNamed(globals, std::move(configuration));
}

}  // namespace holdfast
