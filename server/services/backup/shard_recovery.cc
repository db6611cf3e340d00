#include "server/services/backup/shard_recovery.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "queue/feature_level.h"
#include "queue/records.h"
#include "replication/node/group.h"
#include "replication/raft/config_changer.h"
#include "replication/raft/configuration.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/members/recovery.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/engine/shard/snapshot/snapshot_pins.h"
#include "server/services/backup/chosen_shards.h"
#include "server/services/backup/shard_decoder.h"
#include "server/services/backup/state_restorer.h"
#include "server/services/backup/store_pin.h"
#include "server/services/backup/stored_row.h"

namespace holdfast {
namespace {

constexpr uint64_t kRecoveryReadBytes = 1 << 20;

absl::Status CheckShardRecovery(const ShardRecovery& recovery) {
  const NodeEngine::Options& self = recovery.engine;
  if (recovery.table.rows.size() != self.shards) {
    return absl::FailedPreconditionError(
        "--shard is for a cluster with a number of replicas. Here every node keeps every shard: "
        "recover the whole cluster, without --shard");
  }
  const ClusterMember* const member = recovery.members.Find(self.node);
  if (member == nullptr || member->disk != self.disk || member->state != MemberState::kVoter) {
    return absl::FailedPreconditionError(absl::StrCat(
        "node ", self.node.value(),
        " is a learner or is leaving, so it cannot lead the shard. Recover on another node"));
  }
  if (recovery.source != ShardRecovery::Source::kBackup) return absl::OkStatus();
  const backup::v1::Header& header = recovery.backup->header();
  if (header.cluster_id() == self.cluster_id && header.shards() == self.shards) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat(
      "the backup is of cluster ", header.cluster_id(), ", not of ", self.cluster_id,
      ". Recover with --empty, then add its jobs with holdfast backup restore --queue"));
}

// A move's target may replay the log from its first entry. Until it reaches the entry that adds it,
// it lacks changes that were acknowledged before the move began.
bool IsHalfFilled(const ShardRecovery& recovery, const CopyPosition& copy) {
  const PlacementRow& row = recovery.table.rows[recovery.shard.value()];
  const NodeEngine::Options& self = recovery.engine;
  const std::vector<NodeId>& targets =
      row.cause == MoveCause::kCancel ? row.outgoing : row.incoming;
  if (!std::ranges::binary_search(targets, self.node)) return false;
  // An old part of the log may name this disk, if it had the shard before.
  return copy.last < row.closed_at ||
         !raft::IsMember(copy.configuration, ReplicaOf(self.node, self.disk));
}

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

// Copies the entries that follow the shard's rows.
absl::Status CopyShardLog(ShardId shard, const AppliedRow& applied, const LogStore& from,
                          LogStore* to) {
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

class ShardRecoverer {
 public:
  ShardRecoverer(const ShardRecovery& recovery, uint32_t generation, const RecoveryStores& node,
                 const RecoveryStores& scratch)
      : recovery_(recovery),
        shard_(recovery.shard),
        generation_(generation),
        node_(node),
        scratch_(scratch) {}

  absl::Status FromReplica(const CopyPosition& copy);
  absl::Status FromBackup();
  absl::Status FromNothing();
  // Moves the restored rows into the node's store. Returns their position.
  absl::StatusOr<AppliedRow> Install();

 private:
  // `from`: the generation of the source. `record`: the members as the source has them.
  StateRestorer MakeRestorer(uint32_t from, ClusterRecordRow record) const;

  const ShardRecovery& recovery_;
  const ShardId shard_;
  const uint32_t generation_;
  const RecoveryStores node_;
  const RecoveryStores scratch_;
};

StateRestorer ShardRecoverer::MakeRestorer(uint32_t from, ClusterRecordRow record) const {
  // After an earlier recovery, the table's version is above the record's.
  const absl::StatusOr<MembersView> recorded = DecodeMembers(record.record);
  if (recovery_.members.version > (recorded.ok() ? recorded->version : record.version)) {
    record = {.version = recovery_.members.version, .record = EncodeMembers(recovery_.members)};
  }
  return StateRestorer({.shards = recovery_.engine.shards,
                        .advance = (generation_ - from) * kRestoreStep,
                        .cluster_record = std::move(record)},
                       scratch_.state);
}

absl::Status ShardRecoverer::FromReplica(const CopyPosition& copy) {
  if (copy.last == LogIndex()) {
    return absl::FailedPreconditionError(
        absl::StrCat("this node has no copy of shard ", shard_.value(),
                     ". Recover on a node that has one, or add --backup PATH or --empty"));
  }
  if (IsHalfFilled(recovery_, copy)) {
    return absl::FailedPreconditionError(
        absl::StrCat("a move has copied only a part of shard ", shard_.value(),
                     " to this node. Recover on another node, or add --backup PATH or --empty"));
  }
  const std::shared_ptr<const StateSnapshot> rows = node_.state->Snapshot();
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> stored, ReadApplied(*rows, shard_));
  const AppliedRow applied = stored.value_or(AppliedRow());
  if (stored.has_value()) RETURN_IF_ERROR(CopyShardRows(shard_, *rows, {}, scratch_.state));
  RETURN_IF_ERROR(CopyShardLog(shard_, applied, *node_.log, scratch_.log));
  RETURN_IF_ERROR(
      ApplyWholeLog(recovery_.engine, shard_, scratch_.log, scratch_.state, recovery_.on_fatal));

  ASSIGN_OR_RETURN(
      ClusterRecordRow record,
      StoredRow<ClusterRecordRow>(*scratch_.state->Snapshot(), shard_, ClusterRecordKey()));
  StateRestorer restorer = MakeRestorer(GenerationOf(applied.term), std::move(record));
  SnapshotPins pins({});
  ASSIGN_OR_RETURN(const auto pin, pins.Pin(*scratch_.state, shard_, 0));
  ShardDecoder decoder(pin->descriptor().id, shard_, &restorer);
  for (std::string cursor; !decoder.complete();) {
    ASSIGN_OR_RETURN(ExportedChunk chunk, pin->Read(cursor, kRecoveryReadBytes));
    RETURN_IF_ERROR(decoder.Add(chunk.data));
    cursor = std::move(chunk.next);
  }
  return restorer.Finish();
}

absl::Status ShardRecoverer::FromBackup() {
  // The backup's generation is known too late, so it counts as 0. That only advances further.
  StateRestorer restorer = MakeRestorer(0, {});
  ChosenShards chosen([this](ShardId shard) { return shard == shard_; }, &restorer);
  ASSIGN_OR_RETURN(const backup::v1::Trailer trailer,
                   recovery_.backup->Read(&chosen, [](uint64_t) {}));
  const uint32_t had = GenerationOf(Term(trailer.shards(static_cast<int>(shard_.value())).term()));
  if (had < generation_) return restorer.Finish();
  return absl::FailedPreconditionError(absl::StrCat(
      "the backup has generation ", had, " of shard ", shard_.value(),
      ", so this node has missed a recovery. Start it once, or add --generation ", had + 1));
}

absl::Status ShardRecoverer::FromNothing() {
  // All shards have the same settings. The one with the most ids shows how far restores have
  // advanced them.
  GlobalsRow model;
  const std::shared_ptr<const StateSnapshot> rows = node_.state->Snapshot();
  for (const ShardId shard : FirstShards(recovery_.engine.shards)) {
    ASSIGN_OR_RETURN(const auto globals, StoredRow<GlobalsRow>(*rows, shard, GlobalsKey()));
    const GlobalsRow before = model;
    if (globals.machine_version > model.machine_version) model = globals;
    model.next_sequence = std::max(before.next_sequence, globals.next_sequence);
    model.next_session = std::max(before.next_session, globals.next_session);
    model.last_version = std::max(before.last_version, globals.last_version);
  }
  if (FeatureLevel(model.machine_version) < kLevelOfPlacement) {
    return absl::FailedPreconditionError(
        "--empty takes the cluster's settings and ids from another shard, and this node has stored "
        "none. Recover on a node that has a shard, and stop that node in order first");
  }
  StateRestorer restorer = MakeRestorer(0, {});
  ShardSnapshotDescriptor descriptor;
  descriptor.shard = shard_;
  RETURN_IF_ERROR(restorer.BeginShard(descriptor));
  RETURN_IF_ERROR(
      restorer.OnOtherRow(Table::kMeta, LayoutKey(shard_), EncodeLayoutRow(kLayoutVersion)));
  RETURN_IF_ERROR(restorer.OnOtherRow(Table::kMeta, SmallRowKeyBytes(shard_, GlobalsKey()),
                                      EncodeSmallRow(model)));
  RETURN_IF_ERROR(restorer.EndShard());
  return restorer.Finish();
}

absl::StatusOr<AppliedRow> ShardRecoverer::Install() {
  const std::shared_ptr<const StateSnapshot> rows = scratch_.state->Snapshot();
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> restored, ReadApplied(*rows, shard_));
  if (!restored.has_value()) return absl::InternalError("the shard was not restored");
  // The index passes those of the lost replicas, so that nobody compares the two histories.
  const LogIndex known = std::max({restored->index, node_.log->LastIndex(shard_),
                                   recovery_.table.rows[shard_.value()].closed_at});
  raft::Configuration alone;
  alone.voters = {ReplicaOf(recovery_.engine.node, recovery_.engine.disk)};
  const AppliedRow applied = {.index = LogIndex(known.value() + generation_ * kRestoreStep),
                              .term = Term(uint64_t{generation_} << kGenerationShift),
                              .state_hash = restored->state_hash,
                              .configuration = raft::EncodeConfiguration(alone),
                              .installing = true};
  StateBatch last;
  last.Put(Table::kMeta, AppliedKey(shard_), EncodeAppliedRow(applied));
  RETURN_IF_ERROR(CopyShardRows(shard_, *rows, last, node_.state));
  return applied;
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

}  // namespace

absl::StatusOr<RecoveredShard> RecoverOneShard(const ShardRecovery& recovery,
                                               const RecoveryStores& node,
                                               const RecoveryStores& scratch) {
  RETURN_IF_ERROR(CheckShardRecovery(recovery));
  const uint32_t present = recovery.table.rows[recovery.shard.value()].generation;
  const uint32_t generation = recovery.generation != 0 ? recovery.generation : present + 1;
  if (generation <= present) {
    return absl::FailedPreconditionError(absl::StrCat("shard ", recovery.shard.value(),
                                                      " has generation ", present,
                                                      " already: --generation must be higher"));
  }
  ASSIGN_OR_RETURN(const std::vector<CopyPosition> copies,
                   Positions(recovery.engine.shards, *node.log, *node.state));
  const CopyPosition& copy = copies[recovery.shard.value()];
  // If the log was not reset then, the node's start does it.
  if (GenerationOf(copy.term) >= generation) {
    return RecoveredShard{.generation = GenerationOf(copy.term), .was_done = true};
  }
  ShardRecoverer recoverer(recovery, generation, node, scratch);
  switch (recovery.source) {
    case ShardRecovery::Source::kReplica:
      RETURN_IF_ERROR(recoverer.FromReplica(copy));
      break;
    case ShardRecovery::Source::kBackup:
      RETURN_IF_ERROR(recoverer.FromBackup());
      break;
    case ShardRecovery::Source::kNothing:
      RETURN_IF_ERROR(recoverer.FromNothing());
      break;
  }
  ASSIGN_OR_RETURN(const AppliedRow applied, recoverer.Install());
  RETURN_IF_ERROR(BeginRecoveredLog(recovery.shard, applied, node.log));
  return RecoveredShard{.generation = generation};
}

}  // namespace holdfast
