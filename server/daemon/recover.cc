#include "server/daemon/recover.h"

#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "queue/model/feature_level.h"
#include "server/cluster/placement/placement_words.h"
#include "server/cluster/recovery/prepared_recovery.h"
#include "server/cluster/recovery/recovery_check.h"
#include "server/cluster/recovery/recovery_survey.h"
#include "server/config/serve_config.h"
#include "server/daemon/clock_keeper.h"
#include "server/daemon/recover_report.h"
#include "server/daemon/recover_stakes.h"
#include "server/daemon/recover_whole.h"
#include "server/daemon/stopped_node.h"
#include "server/net/tls/node_tls.h"
#include "server/services/backup/backup_keys.h"
#include "server/services/backup/backup_reader.h"
#include "server/services/backup/shard_inventory.h"
#include "server/services/backup/shard_recovery.h"

namespace holdfast {
namespace {

constexpr absl::Duration kRecoverAsksEvery = absl::Milliseconds(250);
constexpr char kNotFencedWarning[] =
    "the old cluster is not fenced, which is right for a drill. Start a drill's copy on an "
    "isolated network, with another --listen and with --push-allow none. For a real failover, run "
    "this command again with --fence";
constexpr char kFenceRefusal[] =
    "the old cluster still has a majority for every shard, and --fence would stop it. If it still "
    "serves, start this standby again, and use holdfast cluster switchover, which loses nothing. "
    "To fail over anyway, stop the old nodes first. If you cannot, run this command without "
    "--fence, and then again with it";

absl::StatusOr<std::unique_ptr<NodeTls>> OpenRecoveryTls(const TlsConfig& tls, NodeId node) {
  ServeConfig settings;
  settings.node_id = node.value();
  settings.tls = tls;
  ASSIGN_OR_RETURN(const TlsPlan plan, PlanTls(settings));
  return NodeTls::Open(plan);
}

bool IsAlone(const StoppedNode& node) {
  raft::Configuration alone;
  alone.voters = {node.replica()};
  return !node.identity().recovery.has_value() && node.members.members.size() == 1 &&
         std::ranges::all_of(node.positions, [&alone](const CopyPosition& position) {
           return position.configuration == alone;
         });
}

std::vector<ShardId> ShardsToRecover(const RecoverConfig& config, const StoppedNode& node) {
  if (config.shard.has_value()) return {ShardId(*config.shard)};
  std::vector<ShardId> shards;
  for (const CopyPosition& position : node.positions) shards.push_back(position.shard);
  return shards;
}

std::string WhatNextForNode(const StoppedNode& node, uint32_t generation) {
  const uint64_t id = node.identity().node.value();
  return absl::StrCat(
      "node ", id, " is the only member of the new cluster ", node.identity().cluster.cluster_id,
      ".\nAll leases have ended, and job ids and tokens have advanced.\n"
      "Start it: holdfast serve --data-dir ",
      node.data->path(), " --node-id ", id,
      " (without --initial-cluster).\n"
      "Then add other nodes on empty data directories: holdfast cluster add, then holdfast serve "
      "--join.\n"
      "The new cluster refuses the data directories of the old cluster's other nodes.\n"
      "Take a new backup. To replace this cluster from another old node or an older backup, use "
      "--generation ",
      generation + 1, ".\n");
}

std::string WhatNextForShard(const RecoverConfig& config, ShardId shard, uint32_t generation) {
  const char* lost = "the changes that only the lost replicas had";
  if (!config.backup.empty()) lost = "all changes since the backup";
  if (config.from_nothing) lost = "all its jobs, queues and schedules";
  return absl::StrCat(
      "At its next start, this node becomes the only voter of shard ", shard.value(),
      ", in generation ", generation, ".\nThe shard then loses ", lost,
      ", even if they were acknowledged.\n",
      config.from_nothing ? "" : "Its leases end, and deleted jobs may run again.\n",
      "Jobs that were on their way to or from it may be missing, or arrive twice.\n",
      shard == ShardId(0) ? "That includes tokens: create the missing ones, and revoke again.\n"
                          : "");
}

// One run of the command.
class RecoverCommand {
 public:
  RecoverCommand(const RecoverConfig* config, StoppedNode* node);

  absl::Status Run();

 private:
  bool is_dry_run() const { return config_.action == RecoverConfig::Action::kShow; }
  const SecureDialer* dialer() const { return tls_ == nullptr ? nullptr : tls_->dialer(); }

  // Asks the members until each shard is clearly lost or not. Returns those that are not.
  std::vector<std::pair<ShardId, ShardFinding>> FindLivingShards(uint32_t generation);
  absl::Status WarnOfPreparedShards();
  void AdviseOnWorkflows();
  absl::Status Fence();
  absl::Status RunOnlyFence();
  absl::Status RunForNode();
  absl::Status RunForShard(ShardId shard);
  // Errors: FAILED_PRECONDITION if the shard is alive. A dry run only says so.
  absl::Status CheckShardIsLost(uint32_t generation);
  absl::Status Prepare(ShardRecovery recovery, uint32_t generation);

  const RecoverConfig& config_;
  StoppedNode& node_;
  RecoverReport report_;
  std::unique_ptr<NodeTls> tls_;
  RecoverySurvey survey_;
};

RecoverCommand::RecoverCommand(const RecoverConfig* config, StoppedNode* node)
    : config_(*config),
      node_(*node),
      report_(config->format, node, ShardsToRecover(*config, *node)),
      survey_{.members = node->members} {
  // The environment may name files that only the running node has.
  absl::StatusOr<std::unique_ptr<NodeTls>> tls =
      OpenRecoveryTls(config->tls, node->identity().node);
  if (tls.ok()) {
    tls_ = *std::move(tls);
  } else {
    report_.Warn(absl::StrCat("asking the other nodes without TLS: ", tls.status().message()));
  }
}

absl::Status RecoverCommand::Run() {
  RETURN_IF_ERROR(config_.shard.has_value() ? RunForShard(report_.shards().front()) : RunForNode());
  report_.Finish();
  return absl::OkStatus();
}

std::vector<std::pair<ShardId, ShardFinding>> RecoverCommand::FindLivingShards(
    uint32_t generation) {
  const std::vector<ShardId>& shards = report_.shards();
  // A leader that does not last is no reason to wait again, so this ends within a few rounds.
  std::vector<std::pair<ShardId, RecoveryWatch>> open;
  open.reserve(shards.size());
  for (const ShardId shard : shards) open.emplace_back(shard, RecoveryWatch(absl::ZeroDuration()));
  std::vector<std::pair<ShardId, ShardFinding>> living;
  const MonotonicTime begin = MonotonicTime::Now();
  for (const absl::Notification never;; never.WaitForNotificationWithTimeout(kRecoverAsksEvery)) {
    survey_ = SurveyForRecovery(node_.identity(), survey_.members, dialer());
    std::vector<std::pair<ShardId, RecoveryWatch>> undecided;
    for (auto& [shard, watch] : open) {
      RecoveryCase known = node_.CaseOf(shard, survey_.members);
      known.generation = generation;
      const ShardFinding finding = FindShardLife(known, survey_.responding);
      const RecoveryWatch::Decision decision =
          watch.Observe({.life = finding.life, .elapsed = MonotonicTime::Now() - begin});
      if (decision == RecoveryWatch::Decision::kRefuse) living.emplace_back(shard, finding);
      if (decision == RecoveryWatch::Decision::kWait) undecided.emplace_back(shard, watch);
    }
    open = std::move(undecided);
    if (open.empty()) break;
  }
  report_.AddCopies(survey_);
  if (is_dry_run()) {
    const RecoveryStakes stakes = CountStakes(node_, shards, survey_, dialer());
    report_.AddStakes(stakes);
    if (!config_.shard.has_value()) report_.AddLostTransfers(stakes.lost);
  }
  return living;
}

// A forgotten --shard --empty would otherwise take the jobs that the dry run lists, without a word.
absl::Status RecoverCommand::WarnOfPreparedShards() {
  ASSIGN_OR_RETURN(const PreparedRecoveries prepared, ReadPrepared(*node_.data));
  for (const auto& [shard, recovery] : prepared) {
    if (!node_.MayInstall(shard, recovery)) continue;
    report_.Warn(absl::StrCat(
        "shard ", shard.value(),
        " continues from an earlier recover --shard, and not from the copy "
        "that is shown here",
        is_dry_run() ? ". To keep that copy, first delete " + PreparedFolderOf(*node_.data, shard)
                     : ""));
  }
  return absl::OkStatus();
}

// The suspended parents may be in any shard, so this node's rows cannot rule them out.
void RecoverCommand::AdviseOnWorkflows() {
  if (std::max(node_.members.level, survey_.members.level) < kLevelOfWorkflows) return;
  report_.Say(absl::StrCat("After a recovery, ", kWorkflowRepairAdvice, "\n"));
  report_.Set("workflow_advice", kWorkflowRepairAdvice);
}

absl::Status RecoverCommand::Fence() {
  RETURN_IF_ERROR(node_.data->FenceFormerCluster());
  const std::string& fenced = node_.identity().fenced_cluster_id;
  report_.Set("fenced_cluster_id", fenced);
  report_.Say(absl::StrCat("Cluster ", fenced,
                           " is fenced: each of its nodes stops for good once it reaches this node "
                           "at its old address.\nUntil then they may still serve, so point your "
                           "clients at this node.\n"));
  return absl::OkStatus();
}

// The old nodes accept a fence only from a standby. One that has been recovered can still add it.
absl::Status RecoverCommand::RunOnlyFence() {
  const Identity& identity = node_.identity();
  // A repeat of the failover's command succeeds, until the new cluster has grown.
  const bool is_done = identity.former_cluster_id == identity.fenced_cluster_id && !IsAlone(node_);
  if (identity.former_cluster_id.empty() || identity.recovery.has_value() || is_done) {
    return absl::FailedPreconditionError(absl::StrCat(
        "nothing was changed: --fence works only on a standby, and node ", identity.node.value(),
        " is not one. Leave out --fence, and make sure that the old nodes stay stopped"));
  }
  report_.Set("recovered_cluster_id", identity.cluster.cluster_id);
  report_.Warn(absl::StrCat("this node has already taken over from cluster ",
                            identity.former_cluster_id,
                            ", so --fence only fences that one. To recover the present cluster, "
                            "leave out --fence"));
  return is_dry_run() ? absl::OkStatus() : Fence();
}

absl::Status RecoverCommand::RunForNode() {
  const bool is_standby = IsStandbyNode(node_);
  if (config_.fence && !is_standby) return RunOnlyFence();
  const bool is_alone = IsAlone(node_);
  std::vector<ShardId> living;
  for (const auto& [shard, finding] : FindLivingShards(UINT32_MAX)) living.push_back(shard);
  // After an interruption, this node may already be its own majority.
  const bool has_majority = !living.empty() && !survey_.responding.empty();
  report_.Set("has_majority", has_majority);
  const bool is_old_cluster_whole = has_majority && living.size() == report_.shards().size();
  if (config_.fence && is_old_cluster_whole && !node_.identity().recovery.has_value()) {
    if (!is_dry_run()) {
      return absl::FailedPreconditionError(absl::StrCat("nothing was changed: ", kFenceRefusal));
    }
    report_.Warn(absl::StrCat("--unsafe would be refused: ", kFenceRefusal));
  } else if (has_majority) {
    std::ranges::sort(living);
    report_.Warn(absl::StrCat(
        "the old cluster still has a majority for ", ShardsInWords(living),
        ", so that needs no recovery. A recovery makes a second cluster that hands out the same "
        "jobs, and this node can never return to the old one",
        config_.fence ? ". Once this node starts, its fence stops that cluster" : "",
        node_.RowOf(living.front()).voters.empty() || is_standby
            ? ""
            : ". To recover only a stopped shard, add --shard with its number"));
  }
  RETURN_IF_ERROR(WarnOfPreparedShards());
  if (is_dry_run()) return absl::OkStatus();
  if (is_alone) {
    report_.Say("Nothing to do: this node is already the only member. Ids and tokens stay.\n");
  } else {
    const uint32_t generation = std::max(config_.generation, 1u);
    ASSIGN_OR_RETURN(const UnreadableShards unreadable, RecoverWholeNode(&node_, generation));
    ShardInventory inventory;
    for (const ShardId shard : report_.shards()) {
      RETURN_IF_ERROR(inventory.Add(shard, *node_.state->Snapshot()));
    }
    report_.AddLostTransfers(inventory.Lost());
    report_.Say(WhatNextForNode(node_, generation));
    if (config_.fence) {
      RETURN_IF_ERROR(Fence());
    } else if (is_standby) {
      report_.Warn(kNotFencedWarning);
    }
    AdviseOnWorkflows();
    for (const auto& [shard, status] : unreadable) {
      report_.Warn(absl::StrCat("shard ", shard.value(),
                                " is damaged, so its leases stay and its jobs may get tokens a "
                                "second time. Prefer another node or a backup: ",
                                status.message()));
    }
  }
  report_.Set("recovered_cluster_id", node_.identity().cluster.cluster_id);
  return absl::OkStatus();
}

absl::Status RecoverCommand::CheckShardIsLost(uint32_t generation) {
  const auto living = FindLivingShards(generation);
  report_.Set("has_majority", !living.empty() && living[0].second.life != ShardLife::kRecovered);
  if (living.empty()) {
    if (survey_.responding.empty() && !survey_.silent.empty()) {
      report_.Warn(
          "no other node responded, so the shard may still be serving. This node checks again "
          "when it starts. If the cluster uses TLS, add --tls-dir to check now");
    }
    return absl::OkStatus();
  }
  const auto& [shard, finding] = living.front();
  const std::string why = absl::StrCat(
      FindingInWords(shard, finding),
      finding.life == ShardLife::kRecovered
          ? ". Start this node as before, so that it learns of that"
          : ", so it needs no recovery. Start this node as before, and check the number with "
            "holdfast cluster placement --shards");
  if (!is_dry_run()) return absl::FailedPreconditionError("nothing was changed: " + why);
  report_.Warn("--unsafe would be refused: " + why);
  return absl::OkStatus();
}

absl::Status RecoverCommand::Prepare(ShardRecovery recovery, uint32_t generation) {
  ClockKeeper clock(node_.data);
  recovery.engine.clock = clock.clock();
  const PreparedRecovery note = {.generation = generation,
                                 .grace = config_.grace,
                                 .disk = node_.identity().disk,
                                 .incarnation = node_.identity().incarnation};
  return node_.InScratch(
      [&](const RecoveryStores& scratch) {
        return PrepareShard(recovery, node_.stores(), scratch);
      },
      [&](const std::string& state) {
        return AddPrepared(*node_.data, recovery.shard, note, state);
      });
}

absl::Status RecoverCommand::RunForShard(ShardId shard) {
  if (is_dry_run()) {
    return CheckShardIsLost(std::max(config_.generation, node_.RowOf(shard).generation + 1));
  }
  if (node_.identity().recovery.has_value()) {
    return absl::FailedPreconditionError(
        "a recovery of the whole cluster was interrupted: run it again, without --shard");
  }
  RETURN_IF_ERROR(node_.table.status());
  ShardRecovery recovery = {.shard = shard,
                            .generation = config_.generation,
                            .engine = node_.EngineOptions(),
                            .on_fatal = EndRecoveryAtOnce,
                            .members = node_.members,
                            .table = *node_.table};
  std::optional<BackupReader> backup;
  if (!config_.backup.empty()) {
    BackupAccess access = {.keys = {}, .allow_plain = config_.allow_plain};
    ASSIGN_OR_RETURN(access.keys, ReadBackupKeys(config_.backup_key_file));
    ASSIGN_OR_RETURN(BackupReader reader, BackupReader::Open(config_.backup, access));
    recovery.backup = &backup.emplace(std::move(reader));
    recovery.source = ShardRecovery::Source::kBackup;
  }
  if (config_.from_nothing) recovery.source = ShardRecovery::Source::kNothing;
  ASSIGN_OR_RETURN(const uint32_t generation, GenerationToBegin(recovery));

  ASSIGN_OR_RETURN(PreparedRecoveries prepared, ReadPrepared(*node_.data));
  const uint32_t installed = GenerationOf(node_.positions[shard.value()].term);
  const uint32_t waiting =
      node_.MayInstall(shard, prepared[shard]) ? prepared[shard].generation : 0;
  const uint32_t has = std::max(installed, waiting);
  if (has >= generation) {
    report_.Say(absl::StrCat("Nothing to do: this node has generation ", has, " of shard ",
                             shard.value(), ". To recover it once more, add --generation ", has + 1,
                             ".\n"));
  } else {
    RETURN_IF_ERROR(CheckShardIsLost(generation));
    RETURN_IF_ERROR(Prepare(std::move(recovery), generation));
    report_.Say(WhatNextForShard(config_, shard, generation));
    if (config_.from_nothing && node_.positions[shard.value()].last == LogIndex()) {
      report_.Say(absl::StrCat(
          "This node does not know the shard's ids. If the cluster comes from a restore, and this "
          "shard was recovered before that, run the command again with --generation ",
          generation + 1, ", plus 1 for each further such recovery.\n"));
    }
  }
  if (installed < std::max(waiting, generation)) {
    report_.Say(absl::StrCat(
        "The node discards the recovery if it then finds the shard with a leader or a majority.\n"
        "To call the recovery off before that, delete ",
        PreparedFolderOf(*node_.data, shard), ".\n"));
  }
  report_.Say(
      "Start this node as before. The cluster then copies the shard to other nodes.\n"
      "Recover this shard on no other node, and remove the lost ones: holdfast cluster remove.\n");
  AdviseOnWorkflows();
  report_.Set("recovered_generation", std::max(has, generation));
  return absl::OkStatus();
}

absl::Status OpenAndRecover(const RecoverConfig& config) {
  ASSIGN_OR_RETURN(const std::unique_ptr<DataDir> data, DataDir::OpenForRepair(config.data_dir));
  const uint32_t shards = data->identity().cluster.shards;
  if (config.shard.has_value() && *config.shard >= shards) {
    return absl::InvalidArgumentError(
        absl::StrCat("there is no shard ", *config.shard, ": the cluster has 0 to ", shards - 1));
  }
  ASSIGN_OR_RETURN(StoppedNode node, StoppedNode::Open(data.get()));
  return RecoverCommand(&config, &node).Run();
}

}  // namespace

int Recover(const RecoverConfig& config) {
  const absl::Status status = OpenAndRecover(config);
  if (status.ok()) return 0;
  std::fprintf(stderr, "holdfast cluster recover: %s\n", Printable(status.ToString()).c_str());
  return 1;
}

}  // namespace holdfast
