#include "server/services/backup/replica_copy.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "replication/raft/configuration.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/engine/shard/snapshot/snapshot_pins.h"
#include "server/services/backup/shard_decoder.h"

namespace holdfast {
namespace {

constexpr uint64_t kRecoveryReadBytes = 1 << 20;

// Replaces the shard's rows in `to`, and applies `last` on top of them, in one step.
absl::Status CopyShardRows(ShardId shard, const StateSnapshot& from, const StateBatch& last,
                           StateStore* to) {
  const KeyRange range = ShardRange(shard);
  ASSIGN_OR_RETURN(const std::unique_ptr<StateStaging> staging, to->Stage(range.begin, range.end));
  for (const Table table : kAllTables) {
    absl::Status added;
    const auto add = [&](std::string_view key, std::string_view value) {
      added = staging->Add(table, key, value);
      return added.ok();
    };
    const ScanRange all = {
        .begin = range.begin, .end = range.end, .rows_max = UINT64_MAX, .bytes_max = UINT64_MAX};
    RETURN_IF_ERROR(from.Scan(table, all, add).status());
    RETURN_IF_ERROR(added);
  }
  RETURN_IF_ERROR(staging->Finish());
  return staging->Install(last);
}

}  // namespace

absl::Status CopyShardLog(ShardId shard, const StateSnapshot& rows, const LogStore& from,
                          LogStore* to) {
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> stored, ReadApplied(rows, shard));
  const AppliedRow applied = stored.value_or(AppliedRow());
  LogBatch batch;
  if (applied.index != LogIndex()) batch.Reset(shard, applied.index, applied.term);
  batch.SetHardState(shard, {.term = std::max(applied.term, from.HardStateOf(shard).term),
                             .vote = ReplicaId(),
                             .commit = applied.index});
  RETURN_IF_ERROR(to->Write(batch, SyncMode::kLater));
  // If the rows have come from another replica, the log may be that of the rows before them.
  const absl::StatusOr<Term> term = from.TermAt(shard, applied.index);
  if (!term.ok() || *term != applied.term) {
    if (applied.installing) return absl::OkStatus();
    return absl::DataLossError(absl::StrCat("the log of shard ", shard.value(),
                                            " does not fit its state. Recover on another node"));
  }
  const LogIndex end = Next(from.LastIndex(shard));
  std::vector<StoredEntry> entries;
  for (LogIndex next = Next(applied.index); next < end; next = Next(entries.back().index)) {
    entries.clear();
    batch.Clear();
    RETURN_IF_ERROR(from.ReadEntries(shard, next, end, kRecoveryReadBytes, &entries));
    for (const StoredEntry& entry : entries) {
      batch.Append(shard, entry.term, entry.index, entry.type, entry.payload);
    }
    RETURN_IF_ERROR(to->Write(batch, SyncMode::kLater));
  }
  return to->Sync();
}

absl::Status CopyReplica(ShardId shard, const RecoveryStores& from, const RecoveryStores& to) {
  const std::shared_ptr<const StateSnapshot> rows = from.state->Snapshot();
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> stored, ReadApplied(*rows, shard));
  if (stored.has_value()) RETURN_IF_ERROR(CopyShardRows(shard, *rows, {}, to.state));
  return CopyShardLog(shard, *rows, *from.log, to.log);
}

absl::Status VisitShard(ShardId shard, const StateStore& state, BackupVisitor* visitor) {
  SnapshotPins pins({});
  ASSIGN_OR_RETURN(const auto pin, pins.Pin(state, shard, 0));
  ShardDecoder decoder(pin->descriptor().id, shard, visitor);
  for (std::string cursor; !decoder.complete();) {
    ASSIGN_OR_RETURN(ExportedChunk chunk, pin->Read(cursor, kRecoveryReadBytes));
    RETURN_IF_ERROR(decoder.Add(chunk.data));
    cursor = std::move(chunk.next);
  }
  return absl::OkStatus();
}

absl::Status BeginRecoveredLog(ShardId shard, const AppliedRow& applied, LogStore* log) {
  LogBatch batch;
  batch.Reset(shard, applied.index, applied.term);
  batch.SetHardState(shard, {.term = std::max(applied.term, log->HardStateOf(shard).term),
                             .vote = ReplicaId(),
                             .commit = applied.index});
  RETURN_IF_ERROR(log->Write(batch, SyncMode::kNow));
  return log->Seal();
}

absl::Status ReplaceShard(const ShardRestart& restart, const StateStore& from,
                          const RecoveryStores& node) {
  const ShardId shard = restart.shard;
  const std::shared_ptr<const StateSnapshot> rows = from.Snapshot();
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> restored, ReadApplied(*rows, shard));
  if (!restored.has_value()) return absl::InternalError("the shard was not restored");
  raft::Configuration alone;
  alone.voters = {restart.voter};
  const AppliedRow applied = {.index = restart.index,
                              .term = restart.term,
                              .state_hash = restored->state_hash,
                              .configuration = raft::EncodeConfiguration(alone),
                              .installing = true};
  StateBatch last;
  last.Put(Table::kMeta, AppliedKey(shard), EncodeAppliedRow(applied));
  RETURN_IF_ERROR(CopyShardRows(shard, *rows, last, node.state));
  return BeginRecoveredLog(shard, applied, node.log);
}

}  // namespace holdfast
