#include "server/daemon/recovered_start.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/status_macros.h"
#include "server/cluster/data_dir/small_files.h"
#include "server/cluster/members/known_members.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/peers/early_server.h"
#include "server/cluster/recovery/prepared_recovery.h"
#include "server/cluster/recovery/recovery_survey.h"
#include "server/cluster/recovery/recovery_verdict.h"
#include "server/config/address.h"
#include "server/config/shell_command.h"
#include "server/daemon/cluster_entry.h"

namespace holdfast {
namespace {

constexpr char kFormerClusterFile[] = "former-cluster";
constexpr absl::Duration kAskFormerMembersEvery = absl::Milliseconds(250);
// Another recovered node does not listen between its own check and the opening of its stores.
constexpr absl::Duration kLookForRivalsFor = absl::Seconds(2);
constexpr absl::Duration kLookForRivalsMax = absl::Seconds(30);

absl::Status RefuseRecoveredStart(const std::string& fact, const std::string& advice) {
  return absl::FailedPreconditionError(
      absl::StrCat("this recovered node does not start, because ", fact,
                   ". To start it anyway, repeat the recovery with --force. ", advice));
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

absl::Status LookForRivals(const Identity& former, const MembersView& members,
                           const SecureDialer* dialer, StopReasons* reasons) {
  const bool was_standby = former.former_cluster_id == former.cluster.cluster_id;
  const bool had_equals = std::ranges::any_of(members.members, [&](const auto& other) {
    return other.first != former.node && other.second.is_standby == was_standby;
  });
  const MonotonicTime begin = MonotonicTime::Now();
  absl::Duration patience = had_equals ? kLookForRivalsFor : absl::ZeroDuration();
  do {
    const RecoverySurvey survey = SurveyForRecovery(former, members, dialer);
    const RecoveryVerdict verdict = WeighRecoveredStart(former, survey);
    if (const RecoveryObjection* const refusal = verdict.refusal()) {
      return RefuseRecoveredStart(
          refusal->fact, "Otherwise, add it to that cluster, with an empty data directory");
    }
    const absl::Duration elapsed = MonotonicTime::Now() - begin;
    // The other node may have finished its survey before this one listened.
    if (!survey.starting.empty()) patience = elapsed + kLookForRivalsFor;
    if (elapsed >= std::min(patience, kLookForRivalsMax)) return absl::OkStatus();
  } while (!reasons->WaitFor(kAskFormerMembersEvery));
  return absl::CancelledError("asked to stop while it checked its recovery");
}

}  // namespace

absl::Status RequestStartCheck(const DataDir& data, const MembersView& members) {
  return ReplaceFile(data.path(), kFormerClusterFile,
                     absl::StrCat(data.identity().cluster.cluster_id, "\n", EncodeMembers(members)),
                     Durability::kSynced);
}

absl::Status CancelStartCheck(const DataDir& data) {
  RETURN_IF_ERROR(RemoveRecoveryFiles(absl::StrCat(data.path(), "/", kFormerClusterFile)));
  return SyncDirectory(data.path());
}

absl::Status CheckRecoveredStart(const ServeConfig& config, StopReasons* reasons,
                                 const ServedNode& node) {
  const DataDir& data = *node.data;
  const Identity& identity = data.identity();
  const std::string path = absl::StrCat(data.path(), "/", kFormerClusterFile);
  ASSIGN_OR_RETURN(const std::string text, ReadIfThere(path));
  if (text.empty()) return absl::OkStatus();
  const std::pair<std::string, std::string> parts = absl::StrSplit(text, absl::MaxSplits('\n', 1));
  const std::string& former_id = parts.first;
  ASSIGN_OR_RETURN(const MembersView present, KnownMembers(data));
  // The recovery never began, or the new cluster has grown.
  if (former_id == identity.cluster.cluster_id || present.members.size() > 1)
    return CancelStartCheck(data);
  const absl::StatusOr<MembersView> members = DecodeMembers(parts.second);
  if (!members.ok()) {
    return RefuseRecoveredStart(path + " is damaged", "First make sure that no other node serves");
  }

  const std::string listen = ListenAddress(config, identity);
  const InitialMember* const self = identity.cluster.Find(identity.node);
  const bool is_at_old_address =
      self != nullptr && (config.advertise.empty() ? listen : config.advertise) == self->address;
  const bool is_fencing = identity.fenced_cluster_id == former_id;
  // A drill. The check remains for a later start.
  if (!is_fencing && !is_at_old_address && IsForLoopback(listen)) return absl::OkStatus();
  if (!is_fencing && is_at_old_address && identity.former_cluster_id == former_id) {
    return RefuseRecoveredStart(
        "the old cluster is not fenced, and would serve the same jobs if it returned",
        "For a drill, give it another --listen. For a failover, add the fence: " +
            CommandToAddFence(config));
  }

  const std::string state = "the node checks that no other member was recovered too";
  const WaitingReporter reporter(identity, {}, state);
  ASSIGN_OR_RETURN(const std::unique_ptr<EarlyServer> server,
                   EarlyServer::Start(listen, &reporter, state, node.tls->acceptor(kGrpcTls)));
  Identity former = identity;
  former.cluster.cluster_id = former_id;
  RETURN_IF_ERROR(LookForRivals(former, *members, node.tls->dialer(), reasons));
  return CancelStartCheck(data);
}

}  // namespace holdfast
