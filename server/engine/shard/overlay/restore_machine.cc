#include "server/engine/shard/overlay/restore_machine.h"

#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "server/engine/shard/overlay/cold_reader.h"

namespace holdfast {
namespace {

// OK of every row but the globals of a level that this build does not support.
absl::Status CheckLevel(ShardId shard, const SmallRow& row) {
  const auto* const globals = std::get_if<GlobalsRow>(&row);
  if (globals == nullptr || globals->machine_version <= kNewestLevel.value()) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "shard ", shard.value(), " has feature level ", globals->machine_version,
      ", and this version supports ", kNewestLevel.value(), ": start a newer version of holdfast"));
}

}  // namespace

absl::StatusOr<std::optional<AppliedRow>> RestoreMachine(const StateSnapshot& snapshot,
                                                         ShardId shard, Machine* machine) {
  ASSIGN_OR_RETURN(std::optional<AppliedRow> applied, ReadApplied(snapshot, shard));
  if (!applied.has_value()) return applied;
  absl::Status level;
  RETURN_IF_ERROR(ReadRecords(
      snapshot, shard, [&](const QueueRecord& record) { machine->Restore(record); },
      [&](const SmallRowKey& key, const SmallRow& row) {
        level.Update(CheckLevel(shard, row));
        if (!level.ok()) return;
        const bool dedup = std::holds_alternative<RequestKey>(key);
        if (!dedup || !MutantIs(Mutant::kDedupForgottenAtSnapshot)) machine->Restore(key, row);
      }));
  RETURN_IF_ERROR(level);
  if (machine->StateHash() != applied->state_hash && !MutantIs(Mutant::kDedupForgottenAtSnapshot)) {
    return absl::DataLossError(
        absl::StrCat("shard ", shard.value(), ": the stored records do not match entry ",
                     applied->index.value(), ", because their hash differs"));
  }
  return applied;
}

}  // namespace holdfast
