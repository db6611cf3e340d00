#include "server/daemon/recover_whole.h"

#include <algorithm>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/clock.h"
#include "base/disk_space.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "server/cluster/data_dir/damage_files.h"
#include "server/cluster/data_dir/small_files.h"
#include "server/cluster/members/members_codec.h"
#include "server/daemon/clock_keeper.h"
#include "server/services/backup/state_restorer.h"

namespace holdfast {
namespace {

// The new cluster's id, each shard's counter and the number of steps, one on a line.
constexpr char kRecoveryIdsFile[] = "recovery-ids";

absl::Status CheckHasAllShards(const StoppedNode& node, const PreparedRecoveries& prepared) {
  for (const CopyPosition& position : node.positions) {
    const auto found = prepared.find(position.shard);
    if (position.last != LogIndex() ||
        (found != prepared.end() && node.MayInstall(found->first, found->second))) {
      continue;
    }
    return absl::FailedPreconditionError(absl::StrCat(
        "this node has no copy of shard ", position.shard.value(), ", so its jobs would be lost. ",
        node.RowOf(position.shard).voters.empty()
            ? "Recover from another node"
            : "The shards are placed on some of the nodes: recover each one that has lost its "
              "majority with --shard, or restore a backup"));
  }
  return absl::OkStatus();
}

ClusterMember OnlyMember(const StoppedNode& node) {
  const ClusterMember* const known = node.members.Find(node.identity().node);
  return {.node = node.identity().node,
          .disk = node.identity().disk,
          .address = known == nullptr ? "" : known->address,
          .state = MemberState::kVoter};
}

// By shard, as the first run of this recovery with so many steps has found them.
absl::StatusOr<std::vector<uint64_t>> CountersBeforeAdvance(const StoppedNode& node,
                                                            const std::string& new_cluster,
                                                            uint32_t steps) {
  const std::string path = absl::StrCat(node.data->path(), "/", kRecoveryIdsFile);
  ASSIGN_OR_RETURN(const std::string text, ReadIfThere(path));
  std::vector<uint64_t> counters;
  if (absl::string_view lines = text; absl::ConsumePrefix(&lines, new_cluster)) {
    for (const absl::string_view line : absl::StrSplit(lines, '\n', absl::SkipEmpty())) {
      if (uint64_t counter = 0; absl::SimpleAtoi(line, &counter)) counters.push_back(counter);
    }
    if (counters.size() != node.positions.size() + 1) {
      return absl::DataLossError(path + " is damaged: delete it, and run the command again");
    }
    if (counters.back() == steps) return counters;
    if (counters.back() > steps) {
      return absl::FailedPreconditionError(absl::StrCat(
          "this recovery was interrupted: run it again with --generation ", counters.back()));
    }
    counters.clear();
  }
  for (const CopyPosition& position : node.positions) {
    ASSIGN_OR_RETURN(counters.emplace_back(), NextSequenceOf(position.shard, *node.state));
  }
  counters.push_back(steps);
  RETURN_IF_ERROR(ReplaceFile(node.data->path(), kRecoveryIdsFile,
                              absl::StrCat(new_cluster, "\n", absl::StrJoin(counters, "\n"), "\n"),
                              Durability::kSynced));
  return counters;
}

absl::StatusOr<UnreadableShards> AdvanceAllShards(const StoppedNode& node,
                                                  const std::string& new_cluster, uint32_t steps) {
  ASSIGN_OR_RETURN(const std::vector<uint64_t> before,
                   CountersBeforeAdvance(node, new_cluster, steps));
  const LogTime last_command = std::ranges::max(node.positions, {}, &CopyPosition::time).time;
  const IdClock clock = {
      .now = absl::Now(),
      .source = absl::FromUnixMicros(static_cast<int64_t>(last_command.micros()))};
  UnreadableShards unreadable;
  for (const CopyPosition& position : node.positions) {
    const ShardId shard = position.shard;
    ASSIGN_OR_RETURN(const uint64_t now, NextSequenceOf(shard, *node.state));
    const bool has_advanced = now >= before[shard.value()] + steps * kRestoreStep;
    if (has_advanced || MutantIs(Mutant::kRecoveryKeepsIds)) continue;
    const ShardAdvance advance = {.shard = shard,
                                  .shards = node.identity().cluster.shards,
                                  .self = node.replica(),
                                  .steps = steps,
                                  .former_cluster_id = node.identity().cluster.cluster_id,
                                  .clock = clock};
    const absl::StatusOr<AdvanceResult> result = AdvanceShard(advance, node.stores());
    if (result.ok() && !result->damage.ok()) unreadable[shard] = *result;
    const absl::Status& status = result.status();
    if (status.ok()) continue;
    return absl::Status(status.code(),
                        absl::StrCat("could not advance shard ", shard.value(), ": ",
                                     status.message(), ". Fix that, and run the command again"));
  }
  return unreadable;
}

}  // namespace

bool IsStandbyNode(const StoppedNode& node) {
  const Identity& identity = node.identity();
  // An interrupted recovery may have rewritten the members.
  if (identity.recovery.has_value())
    return identity.former_cluster_id == identity.cluster.cluster_id;
  const ClusterMember* const self = node.members.Find(identity.node);
  return self != nullptr && self->is_standby;
}

absl::Status CheckWholeRecovery(const StoppedNode& node) {
  ASSIGN_OR_RETURN(const PreparedRecoveries prepared, ReadPrepared(*node.data));
  RETURN_IF_ERROR(CheckHasAllShards(node, prepared));
  const std::optional<DiskSpace> space = DiskSpaceOf(node.data->state_path());
  // An interrupted recovery has used some of its room, and cannot go back.
  if (!space.has_value() || node.identity().recovery.has_value()) return absl::OkStatus();
  return CheckRecoveryRoom(node.identity().cluster.shards, *node.log, *node.state,
                           space->free_bytes);
}

absl::StatusOr<UnreadableShards> RecoverWholeNode(StoppedNode* node, uint32_t steps,
                                                  Fencing fencing) {
  DataDir* const data = node->data;
  ASSIGN_OR_RETURN(const PreparedRecoveries prepared, ReadPrepared(*data));
  const ClusterMember self = OnlyMember(*node);
  ASSIGN_OR_RETURN(const InitialCluster drawn,
                   MakeCluster(node->identity().cluster.shards,
                               {{.node = self.node, .disk = self.disk, .address = self.address}},
                               node->identity().level));
  const InitialCluster made = node->identity().recovery.value_or(drawn);
  if (!node->identity().recovery.has_value()) {
    const auto role = IsStandbyNode(*node) ? DataDir::Role::kStandby : DataDir::Role::kOther;
    RETURN_IF_ERROR(data->BeginRecovery(made, role));
  }
  if (fencing == Fencing::kYes) RETURN_IF_ERROR(data->FenceFormerCluster());
  for (const auto& [shard, recovery] : prepared) {
    if (node->MayInstall(shard, recovery)) RETURN_IF_ERROR(node->Install(shard, recovery));
    RETURN_IF_ERROR(RemovePrepared(*data, shard));
  }
  ClockKeeper clock(data);
  NodeEngine::Options engine = node->EngineOptions();
  // Until the members first change, the log has no record of the cluster's level.
  engine.level = node->members.level;
  engine.clock = clock.clock();
  ASSIGN_OR_RETURN(const MembersView members,
                   GoOnAlone(engine, self, node->log.get(), node->state.get(), EndRecoveryAtOnce));
  ASSIGN_OR_RETURN(UnreadableShards unreadable, AdvanceAllShards(*node, made.cluster_id, steps));
  // The next write syncs the directory.
  RETURN_IF_ERROR(RemoveRecoveryFiles(data->path() + "/placement"));
  RETURN_IF_ERROR(data->WriteMembers(EncodeMembers(members)));
  RETURN_IF_ERROR(ForgetDamage(data->path()));
  RETURN_IF_ERROR(data->EndRecovery());
  RETURN_IF_ERROR(RemoveRecoveryFiles(absl::StrCat(data->path(), "/", kRecoveryIdsFile)));
  return unreadable;
}

}  // namespace holdfast
