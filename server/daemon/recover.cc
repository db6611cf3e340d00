#include "server/daemon/recover.h"

#include <algorithm>
#include <cstdio>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "queue/model/feature_level.h"
#include "server/cluster/data_dir/saved_clock.h"
#include "server/cluster/recovery/prepared_recovery.h"
#include "server/cluster/recovery/recovery_check.h"
#include "server/cluster/recovery/recovery_survey.h"
#include "server/cluster/recovery/recovery_verdict.h"
#include "server/config/file_owner.h"
#include "server/config/serve_config.h"
#include "server/daemon/clock_keeper.h"
#include "server/daemon/drill_mark.h"
#include "server/daemon/fence_mark.h"
#include "server/daemon/recover_advice.h"
#include "server/daemon/recover_report.h"
#include "server/daemon/recover_stakes.h"
#include "server/daemon/recover_whole.h"
#include "server/daemon/recovered_start.h"
#include "server/daemon/stopped_node.h"
#include "server/net/tls/node_tls.h"
#include "server/services/backup/backup_keys.h"
#include "server/services/backup/backup_reader.h"
#include "server/services/backup/id_clock.h"
#include "server/services/backup/shard_inventory.h"
#include "server/services/backup/shard_recovery.h"

namespace holdfast {
namespace {

constexpr absl::Duration kRecoverAsksEvery = absl::Milliseconds(250);
constexpr char kNotFencedWarning[] =
    "the old cluster is not fenced, which is right for a drill. Start a drill's copy on an "
    "isolated network, with another --listen. For a real failover, ";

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

// The log's times can be far from the wall clock, so it compares with the one that the node saved.
absl::Status CheckClockOfRecovery(const DataDir& data, uint32_t generation) {
  const ClusterClock::Saved saved =
      SavedClockOf(data.ReadClock().value_or("")).value_or(ClusterClock::Saved());
  return CheckIdClock({.now = absl::Now(), .source = absl::FromUnixMicros(saved.wall_micros)},
                      generation);
}

std::vector<ShardId> ShardsToRecover(const RecoverConfig& config, const StoppedNode& node) {
  if (config.shard.has_value()) return {ShardId(*config.shard)};
  std::vector<ShardId> shards;
  for (const CopyPosition& position : node.positions) shards.push_back(position.shard);
  return shards;
}

std::string WhatNextForNode(const StoppedNode& node, const std::string& start) {
  return absl::StrCat(
      "node ", node.identity().node.value(), " is the only member of the new cluster ",
      node.identity().cluster.cluster_id,
      ".\nAll leases have ended, and job ids and tokens have advanced.\n", start,
      "Unless it is a drill, add other nodes on empty data directories: holdfast cluster add "
      "--help\n"
      "The new cluster refuses the data directories of the old cluster's other nodes.\n"
      "Take a new backup.\n");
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
  RecoverCommand(const RecoverConfig* config, StoppedNode* node, const RecoverAdvice* advice);

  absl::Status Run();

 private:
  bool is_dry_run() const { return config_.action == RecoverConfig::Action::kShow; }
  const SecureDialer* dialer() const { return tls_ == nullptr ? nullptr : tls_->dialer(); }
  // An earlier version, which could start below this level, would not know the request.
  bool checks_at_start() const {
    return !config_.force && node_.members.level >= kLevelOfSafeguards;
  }
  PreparedRecovery::YieldsTo yields_to() const {
    return config_.backup.empty() && !config_.from_nothing ? PreparedRecovery::YieldsTo::kNewerCopy
                                                           : PreparedRecovery::YieldsTo::kAnyCopy;
  }

  // Asks the members until each shard is clearly lost or not. Returns those that are not.
  std::map<ShardId, ShardFinding> FindLivingShards(uint32_t generation);
  RecoveryEvidence GatherEvidence(uint32_t generation);
  // Errors: FAILED_PRECONDITION if the verdict refuses. A dry run only warns.
  absl::Status Judge(const RecoveryEvidence& evidence);
  absl::Status Refuse(const absl::Status& why);
  absl::Status WarnOfPreparedShards();
  void AdviseOnWorkflows();
  void ReportFence();
  std::string ReportStart(const RecoverAdvice::Start& start);
  absl::Status UpdateDrillMark();
  absl::Status MakeNewCluster();
  absl::Status RunOnlyFence();
  absl::Status RunForNode();
  absl::Status RunForShard(ShardId shard);
  absl::Status CheckShardIsLost(uint32_t generation);
  absl::Status Prepare(ShardRecovery recovery, uint32_t generation);

  const RecoverConfig& config_;
  StoppedNode& node_;
  const RecoverAdvice& advice_;
  RecoverReport report_;
  std::unique_ptr<NodeTls> tls_;
  RecoverySurvey survey_;
  RecoveryVerdict verdict_;
};

RecoverCommand::RecoverCommand(const RecoverConfig* config, StoppedNode* node,
                               const RecoverAdvice* advice)
    : config_(*config),
      node_(*node),
      advice_(*advice),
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

std::map<ShardId, ShardFinding> RecoverCommand::FindLivingShards(uint32_t generation) {
  const std::vector<ShardId>& shards = report_.shards();
  // A leader that does not last is no reason to wait again, so this ends within a few rounds.
  std::vector<std::pair<ShardId, RecoveryWatch>> open;
  open.reserve(shards.size());
  for (const ShardId shard : shards) open.emplace_back(shard, RecoveryWatch(absl::ZeroDuration()));
  std::map<ShardId, ShardFinding> living;
  const MonotonicTime begin = MonotonicTime::Now();
  for (const absl::Notification never;; never.WaitForNotificationWithTimeout(kRecoverAsksEvery)) {
    survey_ = SurveyForRecovery(node_.identity(), survey_.members, dialer(), OwnAddress::kAsk);
    std::vector<std::pair<ShardId, RecoveryWatch>> undecided;
    for (auto& [shard, watch] : open) {
      RecoveryCase known = node_.CaseOf(shard, survey_.members);
      known.generation = generation;
      // After an interruption, this node may already be its own majority.
      if (node_.identity().recovery.has_value()) known.own.reset();
      const ShardFinding finding = FindShardLife(known, survey_.responding);
      const RecoveryWatch::Decision decision =
          watch.Observe({.life = finding.life, .elapsed = MonotonicTime::Now() - begin});
      if (decision == RecoveryWatch::Decision::kRefuse) living.emplace(shard, finding);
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

RecoveryEvidence RecoverCommand::GatherEvidence(uint32_t generation) {
  RecoveryEvidence evidence = {.is_forced = config_.force, .living = FindLivingShards(generation)};
  if (config_.fence) evidence.scope = RecoveryEvidence::Scope::kNodeWithFence;
  if (config_.shard.has_value()) evidence.scope = RecoveryEvidence::Scope::kShard;
  for (const ShardId shard : report_.shards())
    evidence.kept[shard] = node_.KeptOf(shard, yields_to());
  evidence.responding = survey_.responding;
  evidence.rejecting = survey_.rejecting;
  evidence.recovered = survey_.recovered;
  evidence.original_runs = survey_.original_runs;
  evidence.was_copied = node_.WasCopied();
  // A later generation shows that the operator knows of the earlier failover.
  evidence.is_fenced = config_.generation < 2 && IsNoLongerMember(CheckNotFenced(*node_.data));
  return evidence;
}

absl::Status RecoverCommand::Refuse(const absl::Status& why) {
  if (!is_dry_run()) return {why.code(), absl::StrCat("nothing was changed: ", why.message())};
  report_.Warn(absl::StrCat("--unsafe would be refused: ", why.message()));
  report_.Set("would_refuse", true);
  return absl::OkStatus();
}

absl::Status RecoverCommand::Judge(const RecoveryEvidence& evidence) {
  verdict_ = WeighRecovery(evidence);
  if (verdict_.refusal() != nullptr) {
    return Refuse(absl::FailedPreconditionError(advice_.Refusal(verdict_, survey_.members)));
  }
  if (is_dry_run()) report_.Set("would_refuse", false);
  for (const RecoveryObjection& objection : verdict_.objections) report_.Warn(objection.fact);
  return absl::OkStatus();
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

std::string RecoverCommand::ReportStart(const RecoverAdvice::Start& start) {
  if (!start.command.empty()) report_.Set("start_command", start.command);
  return start.lines;
}

void RecoverCommand::ReportFence() {
  const std::string& fenced = node_.identity().fenced_cluster_id;
  report_.Set("fenced_cluster_id", fenced);
  report_.Say(absl::StrCat("Cluster ", fenced,
                           " is fenced: each of its nodes stops for good once it reaches this node "
                           "at its old address.\nUntil then they may still serve, so point your "
                           "clients at this node.\n"));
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
  survey_ = SurveyForRecovery(identity, survey_.members, dialer(), OwnAddress::kAsk);
  RETURN_IF_ERROR(Judge({.scope = RecoveryEvidence::Scope::kNodeWithFence,
                         .is_forced = config_.force,
                         .original_runs = survey_.original_runs}));
  report_.Set("recovered_cluster_id", identity.cluster.cluster_id);
  report_.Warn(absl::StrCat("this node has already taken over from cluster ",
                            identity.former_cluster_id,
                            ", so --fence only fences that one, whose later changes are lost. To "
                            "recover the present cluster, leave out --fence"));
  if (is_dry_run()) return absl::OkStatus();
  RETURN_IF_ERROR(RemoveDrillMark(*node_.data));
  RETURN_IF_ERROR(node_.data->FenceFormerCluster());
  if (config_.force) RETURN_IF_ERROR(CancelStartCheck(*node_.data));
  report_.Say(ReportStart(advice_.ToServe()));
  ReportFence();
  return absl::OkStatus();
}

absl::Status RecoverCommand::UpdateDrillMark() {
  const Identity& identity = node_.identity();
  // An interrupted run may have stored the fence.
  const bool fences = config_.fence || identity.fenced_cluster_id == identity.cluster.cluster_id;
  if (fences || config_.force) return RemoveDrillMark(*node_.data);
  if (verdict_.is_drill || IsStandbyNode(node_)) RETURN_IF_ERROR(MarkAsDrill(*node_.data));
  ASSIGN_OR_RETURN(const bool is_drill, HasDrillMark(*node_.data));
  if (is_drill) report_.Warn(DrillMarkWarning(*node_.data));
  return absl::OkStatus();
}

absl::Status RecoverCommand::MakeNewCluster() {
  const bool is_standby = IsStandbyNode(node_);
  const std::string former = node_.identity().cluster.cluster_id;
  if (checks_at_start() && !node_.identity().recovery.has_value()) {
    RETURN_IF_ERROR(RequestStartCheck(*node_.data, survey_.members));
  }
  const uint32_t generation = std::max(config_.generation, 1u);
  ASSIGN_OR_RETURN(
      const UnreadableShards unreadable,
      RecoverWholeNode(&node_, generation, config_.fence ? Fencing::kYes : Fencing::kNo));
  ShardInventory inventory;
  for (const ShardId shard : report_.shards()) {
    RETURN_IF_ERROR(inventory.Add(shard, *node_.state->Snapshot()));
  }
  report_.AddLostTransfers(inventory.Lost());
  const bool has_fence = node_.identity().fenced_cluster_id == former;  // also from an earlier run
  const bool may_be_drill = !has_fence && (is_standby || verdict_.is_drill);
  report_.Say(
      WhatNextForNode(node_, ReportStart(may_be_drill ? advice_.ToDrill() : advice_.ToServe())));
  if (has_fence) {
    ReportFence();
  } else if (is_standby) {
    report_.Warn(kNotFencedWarning +
                 (verdict_.is_drill
                      ? "run this command again with --fence"
                      : "add the fence: " + advice_.Recover({"--unsafe", "--fence"})));
  }
  AdviseOnWorkflows();
  for (const auto& [shard, result] : unreadable) {
    report_.Warn(absl::StrCat("shard ", shard.value(), " is damaged, so ",
                              result.may_repeat_tokens
                                  ? "its leases stay and its jobs may get tokens a second time"
                                  : "its reserved jobs return only when their leases expire",
                              ". Prefer another node or a backup: ", result.damage.message()));
  }
  return absl::OkStatus();
}

absl::Status RecoverCommand::RunForNode() {
  if (config_.fence && !IsStandbyNode(node_)) return RunOnlyFence();
  const bool is_alone = IsAlone(node_);
  RecoveryEvidence evidence = GatherEvidence(UINT32_MAX);
  // A single voter is its own majority, and leaves no cluster behind.
  if (survey_.responding.empty()) evidence.living.clear();
  report_.Set("has_majority", !evidence.living.empty());
  RETURN_IF_ERROR(Judge(evidence));
  absl::Status able = CheckWholeRecovery(node_);
  able.Update(CheckClockOfRecovery(*node_.data, config_.generation));
  if (!able.ok() && !is_alone) RETURN_IF_ERROR(Refuse(able));
  RETURN_IF_ERROR(WarnOfPreparedShards());
  if (is_dry_run()) return absl::OkStatus();
  if (config_.force) RETURN_IF_ERROR(CancelStartCheck(*node_.data));
  RETURN_IF_ERROR(UpdateDrillMark());
  if (is_alone) {
    report_.Say("Nothing to do: this node is already the only member. Ids and tokens stay.\n");
    if (config_.force) report_.Say("It will start even if another cluster has the same jobs.\n");
  } else {
    RETURN_IF_ERROR(MakeNewCluster());
  }
  report_.Set("recovered_cluster_id", node_.identity().cluster.cluster_id);
  return absl::OkStatus();
}

absl::Status RecoverCommand::CheckShardIsLost(uint32_t generation) {
  const RecoveryEvidence evidence = GatherEvidence(generation);
  report_.Set("has_majority", !evidence.living.empty() &&
                                  evidence.living.begin()->second.life != ShardLife::kRecovered);
  RETURN_IF_ERROR(Judge(evidence));
  if (verdict_.objections.empty() && survey_.responding.empty() && !survey_.silent.empty()) {
    report_.Warn(
        "no other node responded, so the shard may still be serving. This node checks again when "
        "it starts");
  }
  return absl::OkStatus();
}

absl::Status RecoverCommand::Prepare(ShardRecovery recovery, uint32_t generation) {
  ClockKeeper clock(node_.data);
  recovery.engine.clock = clock.clock();
  const PreparedRecovery note = {
      .generation = generation,
      .grace = config_.grace,
      .disk = node_.identity().disk,
      .incarnation = node_.identity().incarnation,
      .yields_to = checks_at_start() ? yields_to() : PreparedRecovery::YieldsTo::kNone};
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
    if (config_.force && waiting > 0) {
      prepared[shard].yields_to = PreparedRecovery::YieldsTo::kNone;
      RETURN_IF_ERROR(RewritePrepared(*node_.data, shard, prepared[shard]));
    }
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
      "Recover this shard on no other node, and remove the lost ones: holdfast cluster remove "
      "--help\n");
  AdviseOnWorkflows();
  report_.Set("recovered_generation", std::max(has, generation));
  return absl::OkStatus();
}

absl::Status OpenAndRecover(const RecoverConfig& config) {
  ASSIGN_OR_RETURN(std::vector<std::string> as_owner,
                   ActAsOwnerOf(config.data_dir + "/identity.json"));
  ASSIGN_OR_RETURN(const std::unique_ptr<DataDir> data, DataDir::OpenForRepair(config.data_dir));
  const uint32_t shards = data->identity().cluster.shards;
  if (config.shard.has_value() && *config.shard >= shards) {
    return absl::InvalidArgumentError(
        absl::StrCat("there is no shard ", *config.shard, ": the cluster has 0 to ", shards - 1));
  }
  if (config.node_id != 0 && NodeId(config.node_id) != data->identity().node) {
    return absl::FailedPreconditionError(
        absl::StrCat(config.data_dir, " belongs to node ", data->identity().node.value(),
                     ", but the settings are those of node ", config.node_id,
                     ": correct --config or --data-dir"));
  }
  const auto mode = config.action == RecoverConfig::Action::kShow ? StoppedNode::Access::kReadOnly
                                                                  : StoppedNode::Access::kReadWrite;
  ASSIGN_OR_RETURN(StoppedNode node, StoppedNode::Open(data.get(), mode));
  const RecoverAdvice advice(&config, &node, std::move(as_owner));
  return RecoverCommand(&config, &node, &advice).Run();
}

}  // namespace

int Recover(const RecoverConfig& config) {
  const absl::Status status = OpenAndRecover(config);
  if (status.ok()) return 0;
  std::fprintf(stderr, "holdfast cluster recover: %s\n", Printable(status.ToString()).c_str());
  return 1;
}

}  // namespace holdfast
