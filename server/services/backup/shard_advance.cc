#include "server/services/backup/shard_advance.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "queue/model/records.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/services/backup/state_restorer.h"
#include "server/services/backup/stored_row.h"

namespace holdfast {
namespace {

absl::StatusOr<AppliedRow> AppliedRowToAdvance(const StateSnapshot& rows, ShardId shard) {
  ASSIGN_OR_RETURN(std::optional<AppliedRow> applied, ReadApplied(rows, shard));
  if (applied.has_value()) return *std::move(applied);
  return absl::InternalError(absl::StrCat("shard ", shard.value(), " is not in the state store"));
}

}  // namespace

absl::StatusOr<uint64_t> NextSequenceOf(ShardId shard, const StateStore& state) {
  ASSIGN_OR_RETURN(const auto globals,
                   StoredRow<GlobalsRow>(*state.Snapshot(), shard, GlobalsKey()));
  return globals.next_sequence;
}

absl::Status AdvanceShard(const ShardAdvance& advance, const RecoveryStores& node,
                          StateStore* scratch) {
  const ShardId shard = advance.shard;
  ASSIGN_OR_RETURN(const AppliedRow applied, AppliedRowToAdvance(*node.state->Snapshot(), shard));
  ASSIGN_OR_RETURN(ClusterRecordRow members,
                   StoredRow<ClusterRecordRow>(*node.state->Snapshot(), shard, ClusterRecordKey()));
  StateRestorer restorer({.shards = advance.shards,
                          .advance = advance.steps * kRestoreStep,
                          .cluster_record = std::move(members)},
                         scratch);
  RETURN_IF_ERROR(VisitShard(shard, *node.state, &restorer));
  RETURN_IF_ERROR(restorer.Finish());
  return ReplaceShard({.shard = shard,
                       .index = Next(std::max(applied.index, node.log->LastIndex(shard))),
                       .term = applied.term,
                       .voter = advance.self},
                      *scratch, node);
}

absl::Status AdvanceOnlyIds(const ShardAdvance& advance, StateStore* state) {
  const ShardId shard = advance.shard;
  const std::shared_ptr<const StateSnapshot> rows = state->Snapshot();
  ASSIGN_OR_RETURN(AppliedRow applied, AppliedRowToAdvance(*rows, shard));
  ASSIGN_OR_RETURN(GlobalsRow globals, StoredRow<GlobalsRow>(*rows, shard, GlobalsKey()));
  globals.next_sequence += advance.steps * kRestoreStep;
  if (globals.next_sequence + kRestoreStep >= kJobIdEnd / advance.shards) {
    return absl::OutOfRangeError(absl::StrCat(
        "shard ", shard.value(), " cannot skip that many job ids, which must stay below 2^53"));
  }
  ASSIGN_OR_RETURN(applied.state_hash, StoredStateHash(*rows, shard, advance.shards, globals));
  StateBatch batch;
  batch.Put(Table::kMeta, SmallRowKeyBytes(shard, GlobalsKey()), EncodeSmallRow(globals));
  batch.Put(Table::kMeta, AppliedKey(shard), EncodeAppliedRow(applied));
  return state->Flush(batch);
}

}  // namespace holdfast
