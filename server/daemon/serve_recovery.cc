#include "server/daemon/serve_recovery.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/logging.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "replication/raft/config_changer.h"
#include "server/cluster/data_dir/damage_files.h"
#include "server/cluster/peers/early_server.h"
#include "server/cluster/recovery/prepared_recovery.h"
#include "server/cluster/recovery/recovery_check.h"
#include "server/cluster/recovery/recovery_survey.h"
#include "server/cluster/recovery/recovery_verdict.h"
#include "server/daemon/serve_notify.h"
#include "server/daemon/stopped_node.h"

namespace holdfast {
namespace {

constexpr absl::Duration kStartAsksEvery = absl::Milliseconds(250);
constexpr absl::Duration kRepeatRecoveryWaitEvery = absl::Seconds(30);

class RecoverySettler {
 public:
  RecoverySettler(StoppedNode* node, const SecureDialer* dialer)
      : node_(*node), dialer_(dialer), survey_{.members = node->members} {}

  // Keeps the recovery for Round, or removes its files.
  absl::Status Take(ShardId shard, PreparedRecovery recovery);
  bool has_work() const { return !waiting_.empty() || !installed_.empty(); }
  RespondingNode OwnReplicas() const;
  // Asks the members once, and acts. Returns true if the node may serve.
  absl::StatusOr<bool> Round();

 private:
  struct Waiting {
    PreparedRecovery recovery;
    RecoveryWatch watch;
  };

  absl::Status Discard(ShardId shard, const std::string& why) const;
  absl::Status FinishInstall(ShardId shard, uint32_t generation);
  bool ReachesCluster() const;
  RecoveryVerdict Weigh(ShardId shard, const PreparedRecovery& recovery) const;
  absl::Status DecideWaiting();
  bool IsReplacingLivingShard();
  void ReportWait(Severity severity, const std::string& why);

  StoppedNode& node_;
  const SecureDialer* const dialer_;
  const MonotonicTime begin_ = MonotonicTime::Now();
  RecoverySurvey survey_;
  std::map<ShardId, Waiting> waiting_;
  std::map<ShardId, uint32_t> installed_;  // generations that the table lacks
  std::map<std::string, MonotonicTime> reported_;
};

absl::Status RecoverySettler::Take(ShardId shard, PreparedRecovery recovery) {
  if (node_.HasInstalled(shard, recovery)) {
    const PlacementRow row = node_.RowOf(shard);
    if (row.voters.empty() || row.generation >= recovery.generation) {
      return RemovePrepared(*node_.data, shard);
    }
    if (recovery.has_state) return FinishInstall(shard, recovery.generation);
    installed_[shard] = recovery.generation;
    return absl::OkStatus();
  }
  if (!recovery.has_state) return RemovePrepared(*node_.data, shard);
  ++recovery.incarnation;  // by this start
  if (!node_.MayInstall(shard, recovery)) {
    return Discard(shard, "the node has been started since it was prepared");
  }
  waiting_.emplace(shard, Waiting{recovery, RecoveryWatch(recovery.grace)});
  // On a full disk, the recovery is only lost if this start is interrupted.
  RewritePrepared(*node_.data, shard, recovery).IgnoreError();
  return absl::OkStatus();
}

absl::Status RecoverySettler::Discard(ShardId shard, const std::string& why) const {
  RETURN_IF_ERROR(RemovePrepared(*node_.data, shard));
  const std::string text = absl::StrCat("the recovery of shard ", shard.value(),
                                        " was refused and discarded, because ", why);
  LogEvent(Severity::kError, "recovery_refused", text + ". This node keeps the data that it had",
           {{"shard", uint64_t{shard.value()}}});
  if (const absl::Status status = RememberRefusal(*node_.data, text); !status.ok()) {
    spdlog::error("could not record the refusal: {}", std::string(status.message()));
  }
  return absl::OkStatus();
}

absl::Status RecoverySettler::FinishInstall(ShardId shard, uint32_t generation) {
  // The shard now depends on this data. The node must not wait for others to rebuild it.
  RETURN_IF_ERROR(ForgetDamage(node_.data->path()));
  RETURN_IF_ERROR(RemovePreparedState(*node_.data, shard));
  installed_[shard] = generation;
  LogEvent(Severity::kWarning, "shard_recovered",
           absl::StrCat("this node is now the only voter of shard ", shard.value(),
                        ", in generation ", generation),
           {{"shard", uint64_t{shard.value()}}});
  return absl::OkStatus();
}

RespondingNode RecoverySettler::OwnReplicas() const {
  RespondingNode own;
  for (const CopyPosition& copy : node_.positions) {
    if (copy.last == LogIndex() || node_.is_damaged) continue;
    own.replicas[copy.shard] = {.term = copy.term,
                                .votes = raft::IsVoter(copy.configuration, node_.replica()),
                                .last = copy.last,
                                .committed = copy.committed};
  }
  // So two nodes never begin the same generation.
  for (const auto& [shard, waiting] : waiting_) {
    own.replicas[shard] = {.term = Term(uint64_t{waiting.recovery.generation} << kGenerationShift)};
  }
  return own;
}

// The cluster is where most members are, or shard 0. A node that recovers shard 0 cannot know.
bool RecoverySettler::ReachesCluster() const {
  const ShardId first(0);
  return waiting_.contains(first) || survey_.responding.size() >= survey_.silent.size() ||
         FindShardLife(node_.CaseOf(first, survey_.members), survey_.responding).life !=
             ShardLife::kLost;
}

RecoveryVerdict RecoverySettler::Weigh(ShardId shard, const PreparedRecovery& recovery) const {
  return WeighRecovery({.scope = RecoveryEvidence::Scope::kShard,
                        .is_forced = recovery.yields_to == PreparedRecovery::YieldsTo::kNone,
                        .kept = {{shard, node_.KeptOf(shard, recovery.yields_to)}},
                        .responding = survey_.responding,
                        .rejecting = survey_.rejecting,
                        .recovered = survey_.recovered});
}

absl::Status RecoverySettler::DecideWaiting() {
  RecoveryWatch::Round round = {.elapsed = MonotonicTime::Now() - begin_,
                                .reaches_cluster = ReachesCluster()};
  for (const auto& [id, other] : survey_.responding) {
    round.longest_uptime = std::max(round.longest_uptime, other.uptime);
  }
  std::vector<ShardId> refused;
  bool all_are_lost = true;
  for (auto& [shard, waiting] : waiting_) {
    RecoveryCase known = node_.CaseOf(shard, survey_.members);
    known.generation = waiting.recovery.generation;
    const ShardFinding finding = FindShardLife(known, survey_.responding);
    round.life = finding.life;
    const RecoveryWatch::Decision decision = waiting.watch.Observe(round);
    all_are_lost &= decision != RecoveryWatch::Decision::kWait;
    if (decision == RecoveryWatch::Decision::kWait) continue;
    const RecoveryVerdict verdict = Weigh(shard, waiting.recovery);
    const RecoveryObjection* const refusal = verdict.refusal();
    const bool is_lost = decision == RecoveryWatch::Decision::kRecover;
    if (is_lost && refusal == nullptr) continue;
    if (is_lost && refusal->kind == RecoveryObjection::Kind::kHandshake) {
      ReportWait(Severity::kError, refusal->fact + ". Check the certificates");
      all_are_lost = false;
      continue;
    }
    RETURN_IF_ERROR(Discard(shard, is_lost ? refusal->fact : FindingInWords(shard, finding)));
    refused.push_back(shard);
  }
  for (const ShardId shard : refused) waiting_.erase(shard);
  if (!all_are_lost) {
    ReportWait(Severity::kWarning,
               round.reaches_cluster
                   ? "looking for the other replicas before it recovers a shard"
                   : absl::StrCat("it reaches neither most members nor shard 0, so the shard to "
                                  "recover may be serving. If shard 0 is lost, recover it too. To "
                                  "call a recovery off, stop the node and delete its folder in ",
                                  node_.data->path(), "/prepared"));
    return absl::OkStatus();
  }
  // All at once, so that no finding grows old while the node waits for another shard.
  const StopWhileStarting stop_while_starting;
  for (const auto& [shard, waiting] : std::exchange(waiting_, {})) {
    RETURN_IF_ERROR(node_.Install(shard, waiting.recovery));
    RETURN_IF_ERROR(FinishInstall(shard, waiting.recovery.generation));
  }
  return absl::OkStatus();
}

bool RecoverySettler::IsReplacingLivingShard() {
  for (const auto& [shard, generation] : installed_) {
    const ShardFinding finding = FindShardLife({.shard = shard,
                                                .self = node_.identity().node,
                                                .generation = generation,
                                                .row = node_.RowOf(shard)},
                                               survey_.responding);
    if (finding.life == ShardLife::kLost || finding.life == ShardLife::kRecovered) continue;
    ReportWait(Severity::kError,
               absl::StrCat("it has recovered a shard, but the earlier generation of ",
                            FindingInWords(shard, finding),
                            ". To keep that one, replace this node's disk. "
                            "To keep the recovered one, stop those nodes"));
    return true;
  }
  return false;
}

absl::StatusOr<bool> RecoverySettler::Round() {
  survey_ = SurveyForRecovery(node_.identity(), survey_.members, dialer_);
  if (!waiting_.empty()) {
    RETURN_IF_ERROR(DecideWaiting());
    // An install takes time, so another round follows it.
    return !has_work();
  }
  return !IsReplacingLivingShard();
}

// The node counts as started, or its service manager would end it again and again.
void RecoverySettler::ReportWait(Severity severity, const std::string& why) {
  const MonotonicTime now = MonotonicTime::Now();
  std::erase_if(reported_,
                [now](const auto& told) { return now - told.second >= kRepeatRecoveryWaitEvery; });
  if (!reported_.emplace(why, now).second) return;
  LogEvent(severity, "recovery_waiting", "this node does not serve yet: " + why);
  NotifyServiceManager("READY=1\nSTATUS=recovery: " + Printable(why));
}

}  // namespace

absl::Status SettleRecoveries(StopReasons* reasons, const ServedData& data) {
  ASSIGN_OR_RETURN(const PreparedRecoveries prepared, ReadPrepared(*data.dir));
  if (prepared.empty()) return absl::OkStatus();
  absl::StatusOr<StoppedNode> stopped = StoppedNode::Open(data.dir.get());
  // The note of an installed recovery must not keep a damaged node from its rebuild.
  const bool any_waits =
      std::ranges::any_of(prepared, [](const auto& one) { return one.second.has_state; });
  if (!stopped.ok()) {
    return any_waits || !absl::IsDataLoss(stopped.status()) ? stopped.status() : absl::OkStatus();
  }
  RecoverySettler settler(&*stopped, data.process.tls->dialer());
  for (const auto& [shard, recovery] : prepared) RETURN_IF_ERROR(settler.Take(shard, recovery));
  if (!settler.has_work()) return absl::OkStatus();

  const std::string state = "the node checks whether it may recover a shard: see its log";
  const WaitingReporter reporter(stopped->identity(), settler.OwnReplicas(), state);
  ASSIGN_OR_RETURN(const std::unique_ptr<EarlyServer> server,
                   EarlyServer::Start(data.addresses.grpc, &reporter, state,
                                      data.process.tls->acceptor(kGrpcTls)));
  do {
    ASSIGN_OR_RETURN(const bool may_serve, settler.Round());
    if (may_serve) return absl::OkStatus();
  } while (!reasons->WaitFor(kStartAsksEvery));
  return absl::CancelledError("asked to stop while it checked the recovery of a shard");
}

void PostponeRecoveries(const DataDir& data) {
  PreparedRecoveries prepared = ReadPrepared(data).value_or(PreparedRecoveries());
  for (auto& [shard, recovery] : prepared) {
    if (!recovery.has_state) continue;
    ++recovery.incarnation;
    // After a failure, the next start discards the recovery and reports that.
    RewritePrepared(data, shard, recovery).IgnoreError();
  }
}

}  // namespace holdfast
