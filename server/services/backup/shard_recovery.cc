#include "server/services/backup/shard_recovery.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "queue/model/feature_level.h"
#include "queue/model/records.h"
#include "replication/node/group.h"
#include "replication/raft/config_changer.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/members/recovery.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/services/backup/chosen_shards.h"
#include "server/services/backup/state_restorer.h"
#include "server/services/backup/store_pin.h"
#include "server/services/backup/stored_row.h"

namespace holdfast {
namespace {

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

// The shard's counters without the steps of its own forced recoveries.
absl::StatusOr<GlobalsRow> GlobalsOfFirstGeneration(const StateSnapshot& rows, ShardId shard) {
  ASSIGN_OR_RETURN(GlobalsRow globals, StoredRow<GlobalsRow>(rows, shard, GlobalsKey()));
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> applied, ReadApplied(rows, shard));
  const uint64_t steps = GenerationOf(applied.value_or(AppliedRow()).term) * kRestoreStep;
  for (uint64_t* const counter :
       {&globals.next_sequence, &globals.next_session, &globals.last_version}) {
    if (*counter > steps) *counter -= steps;
  }
  return globals;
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

 private:
  // `record`: the members as the source has them.
  StateRestorer MakeRestorer(ClusterRecordRow record) const;

  const ShardRecovery& recovery_;
  const ShardId shard_;
  const uint32_t generation_;
  const RecoveryStores node_;
  const RecoveryStores scratch_;
};

StateRestorer ShardRecoverer::MakeRestorer(ClusterRecordRow record) const {
  // After an earlier recovery, the table's version is above the record's.
  const absl::StatusOr<MembersView> recorded = DecodeMembers(record.record);
  if (recovery_.members.version > (recorded.ok() ? recorded->version : record.version)) {
    record = {.version = recovery_.members.version, .record = EncodeMembers(recovery_.members)};
  }
  return StateRestorer({.shards = recovery_.engine.shards,
                        .cluster_record = std::move(record),
                        .generation = generation_},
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
  RETURN_IF_ERROR(CopyReplica(shard_, node_, scratch_));
  RETURN_IF_ERROR(
      ApplyWholeLog(recovery_.engine, shard_, scratch_.log, scratch_.state, recovery_.on_fatal));

  ASSIGN_OR_RETURN(
      ClusterRecordRow record,
      StoredRow<ClusterRecordRow>(*scratch_.state->Snapshot(), shard_, ClusterRecordKey()));
  StateRestorer restorer = MakeRestorer(std::move(record));
  RETURN_IF_ERROR(VisitShard(shard_, *scratch_.state, &restorer));
  return restorer.Finish();
}

absl::Status ShardRecoverer::FromBackup() {
  StateRestorer restorer = MakeRestorer({});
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
    ASSIGN_OR_RETURN(const GlobalsRow globals, GlobalsOfFirstGeneration(*rows, shard));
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
  StateRestorer restorer = MakeRestorer({});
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

}  // namespace

absl::StatusOr<uint32_t> GenerationToBegin(const ShardRecovery& recovery) {
  RETURN_IF_ERROR(CheckShardRecovery(recovery));
  const uint32_t present = recovery.table.rows[recovery.shard.value()].generation;
  const uint32_t generation = recovery.generation != 0 ? recovery.generation : present + 1;
  if (generation > present) return generation;
  return absl::FailedPreconditionError(absl::StrCat("shard ", recovery.shard.value(),
                                                    " has generation ", present,
                                                    " already: --generation must be higher"));
}

absl::Status PrepareShard(const ShardRecovery& recovery, const RecoveryStores& node,
                          const RecoveryStores& scratch) {
  ASSIGN_OR_RETURN(const uint32_t generation, GenerationToBegin(recovery));
  ShardRecoverer recoverer(recovery, generation, node, scratch);
  if (recovery.source == ShardRecovery::Source::kBackup) return recoverer.FromBackup();
  if (recovery.source == ShardRecovery::Source::kNothing) return recoverer.FromNothing();
  ASSIGN_OR_RETURN(const std::vector<CopyPosition> copies,
                   Positions(recovery.engine.shards, *node.log, *node.state));
  return recoverer.FromReplica(copies[recovery.shard.value()]);
}

absl::Status InstallShard(const ShardInstall& install, const StateStore& prepared,
                          const RecoveryStores& node) {
  ASSIGN_OR_RETURN(const std::optional<AppliedRow> restored,
                   ReadApplied(*prepared.Snapshot(), install.shard));
  // The index passes those of the lost replicas, so that nobody compares the two histories.
  const LogIndex known = std::max({restored.value_or(AppliedRow()).index,
                                   node.log->LastIndex(install.shard), install.closed_at});
  return ReplaceShard({.shard = install.shard,
                       .index = LogIndex(known.value() + install.generation * kRestoreStep),
                       .term = Term(uint64_t{install.generation} << kGenerationShift),
                       .voter = install.self},
                      prepared, node);
}

}  // namespace holdfast
