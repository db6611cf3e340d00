#include "server/daemon/recovered_start.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <array>
#include <memory>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/shell_command.h"
#include "base/status_macros.h"
#include "server/cluster/data_dir/small_files.h"
#include "server/cluster/members/known_members.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/peers/early_server.h"
#include "server/cluster/recovery/prepared_recovery.h"
#include "server/cluster/recovery/recovery_survey.h"
#include "server/cluster/recovery/recovery_verdict.h"
#include "server/config/address.h"
#include "server/daemon/cluster_entry.h"
#include "server/daemon/serve_notify.h"

namespace holdfast {
namespace {

constexpr char kFormerClusterFile[] = "former-cluster";
constexpr char kRivalFile[] = "rival";
// A rival's port closes once, for an instant, when it begins to serve. That hides it from only one
// of two surveys.
constexpr absl::Duration kBetweenRivalSurveys = absl::Seconds(1);
constexpr char kRecoveredStartState[] = "the recovered node is starting: see its log";
constexpr char kJoinRivalAdvice[] =
    "It is safer to use that cluster, and to add this machine to it with a new data directory";
constexpr char kStopOldClusterAdvice[] =
    "There are two safer ways. If clients have kept using the old cluster, it has the newer jobs, "
    "so use it, and add this machine to it with a new data directory. Otherwise, stop the nodes of "
    "the old cluster, keep their directories, and start this node again";

struct RecoveredStartPort {
  explicit RecoveredStartPort(const Identity& self) : reporter(self, {}, kRecoveredStartState) {}

  WaitingReporter reporter;
  std::unique_ptr<EarlyServer> server;
};

// The advice comes last, because it may end with a command to paste.
absl::Status RefuseRecoveredStart(const std::string& fact, const std::string& advice) {
  return absl::FailedPreconditionError(absl::StrCat(
      "this recovered node does not start, because ", fact,
      ". Keep its data directory, which has the only copy of any job that it has "
      "accepted since its recovery. To start it anyway, repeat the recovery with --force. ",
      advice));
}

std::string CommandToAddFence(const ServeConfig& config) {
  std::vector<std::string> flags = {"--data-dir", config.data_dir};
  if (!config.config_file.empty()) flags.insert(flags.end(), {"--config", config.config_file});
  if (!config.tls.directory.empty()) flags.insert(flags.end(), {"--tls-dir", config.tls.directory});
  return "holdfast cluster recover --unsafe --fence " + ShellCommand(flags);
}

// The recovery cannot be undone, so only a second cluster counts, and not newer data.
RecoveryVerdict WeighRecoveredStart(const Identity& former, const RecoverySurvey& survey) {
  RecoveryEvidence evidence = {.recovered = survey.recovered};
  std::erase_if(evidence.recovered, [&](NodeId other) {
    return other > former.node && std::ranges::binary_search(survey.starting, other);
  });
  if (former.fenced_cluster_id == former.cluster.cluster_id) return WeighRecovery(evidence);
  for (uint32_t number = 0; number < former.cluster.shards; ++number) {
    const ShardId shard(number);
    const ShardFinding finding =
        FindShardLife({.shard = shard, .self = former.node}, survey.responding);
    if (finding.life != ShardLife::kLost) evidence.living[shard] = finding;
  }
  return WeighRecovery(evidence);
}

// A service manager restarts this node until it finds the rival down, so the refusal must last.
void RememberServingRival(const DataDir& data, const RecoverySurvey& survey) {
  for (const NodeId rival : survey.recovered) {
    if (std::ranges::binary_search(survey.starting, rival)) continue;
    const absl::Status stored =
        ReplaceFile(data.path(), kRivalFile, absl::StrCat(rival.value()), Durability::kSynced);
    if (!stored.ok()) spdlog::error("could not record the refusal: {}", stored.ToString());
    return;
  }
}

absl::Status LookForRivals(const Identity& former, const MembersView& members,
                           const ServedData& data, StopReasons* reasons) {
  const SecureDialer* const dialer = data.process.tls->dialer();
  for (bool has_told = false;; has_told = true) {
    // They overlap, because each waits for the members that are lost.
    std::array<RecoverySurvey, 2> surveys;
    std::thread first([&] { surveys[0] = SurveyForRecovery(former, members, dialer); });
    const bool stops = reasons->WaitFor(kBetweenRivalSurveys);
    if (!stops) surveys[1] = SurveyForRecovery(former, members, dialer);
    first.join();
    if (stops) return absl::CancelledError("asked to stop while it checked its recovery");
    NodeId awaited;
    for (const RecoverySurvey& survey : surveys) {
      const RecoveryVerdict verdict = WeighRecoveredStart(former, survey);
      if (const RecoveryObjection* const refusal = verdict.refusal()) {
        RememberServingRival(*data.dir, survey);
        const bool is_rival = refusal->kind == RecoveryObjection::Kind::kRecovered;
        return RefuseRecoveredStart(refusal->fact,
                                    is_rival ? kJoinRivalAdvice : kStopOldClusterAdvice);
      }
      if (!survey.starting.empty()) awaited = survey.starting.front();
    }
    if (awaited == NodeId()) return absl::OkStatus();
    if (has_told) continue;
    const std::string why = absl::StrCat("node ", awaited.value(),
                                         " was recovered too: waiting until it serves or exits");
    spdlog::warn("{}", why);
    NotifyServiceManager("STATUS=recovery: " + why);
  }
}

bool IsAtOldAddress(const ServeConfig& config, const Identity& identity) {
  const InitialMember* const self = identity.cluster.Find(identity.node);
  return self != nullptr &&
         self->address ==
             (config.advertise.empty() ? ListenAddress(config, identity) : config.advertise);
}

}  // namespace

absl::Status RequestStartCheck(const DataDir& data, const MembersView& members) {
  RETURN_IF_ERROR(RemoveRecoveryFiles(absl::StrCat(data.path(), "/", kRivalFile)));
  return ReplaceFile(data.path(), kFormerClusterFile,
                     absl::StrCat(data.identity().cluster.cluster_id, "\n", EncodeMembers(members)),
                     Durability::kSynced);
}

absl::Status CancelStartCheck(const DataDir& data) {
  RETURN_IF_ERROR(RemoveRecoveryFiles(absl::StrCat(data.path(), "/", kFormerClusterFile)));
  RETURN_IF_ERROR(RemoveRecoveryFiles(absl::StrCat(data.path(), "/", kRivalFile)));
  return SyncDirectory(data.path());
}

absl::Status CheckRecoveredStart(const ServeConfig& config, StopReasons* reasons,
                                 ServedData* data) {
  const DataDir& dir = *data->dir;
  const Identity& identity = dir.identity();
  const std::string path = absl::StrCat(dir.path(), "/", kFormerClusterFile);
  ASSIGN_OR_RETURN(const std::string text, ReadIfThere(path));
  if (text.empty()) return absl::OkStatus();
  const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits('\n', 1));
  const std::string& former_id = parts.first;
  ASSIGN_OR_RETURN(const MembersView present, KnownMembers(dir));
  // The recovery never began, or the new cluster has grown.
  if (former_id == identity.cluster.cluster_id || present.members.size() > 1)
    return CancelStartCheck(dir);
  const absl::StatusOr<MembersView> members = DecodeMembers(parts.second);
  if (!members.ok()) {
    return RefuseRecoveredStart(path + " is damaged", "First make sure that no other node serves");
  }

  const std::string listen = ListenAddress(config, identity);
  const bool is_at_old_address = IsAtOldAddress(config, identity);
  const bool is_fencing = identity.fenced_cluster_id == former_id;
  // No client of the old cluster can reach this drill.
  if (data->has_drill_mark && !is_at_old_address && IsForLoopback(listen)) return absl::OkStatus();
  if (!is_fencing && is_at_old_address && identity.former_cluster_id == former_id) {
    return RefuseRecoveredStart(
        "the old cluster is not fenced, and would serve the same jobs if it returned",
        "For a drill, give it another --listen. For a failover, add the fence: " +
            CommandToAddFence(config));
  }

  ASSIGN_OR_RETURN(const std::string rival, ReadIfThere(absl::StrCat(dir.path(), "/", kRivalFile)));
  if (!rival.empty()) {
    return RefuseRecoveredStart(
        absl::StrCat("node ", rival,
                     " has already been recovered, and has served as another cluster"),
        kJoinRivalAdvice);
  }

  const auto port = std::make_shared<RecoveredStartPort>(identity);
  ASSIGN_OR_RETURN(port->server,
                   EarlyServer::Start(data->addresses.grpc, &port->reporter, kRecoveredStartState,
                                      data->process.tls->acceptor(kGrpcTls)));
  Identity former = identity;
  former.cluster.cluster_id = former_id;
  RETURN_IF_ERROR(LookForRivals(former, *members, *data, reasons));
  data->early_port = port;
  return absl::OkStatus();
}

}  // namespace holdfast
