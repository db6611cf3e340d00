#include "server/daemon/serve_findings.h"

#include <cstdint>
#include <filesystem>
#include <string>
#include <system_error>
#include <utility>
#include <vector>

#include "base/monotonic_time.h"
#include "base/shell_command.h"
#include "base/stderr_log.h"
#include "base/utf8.h"
#include "queue/model/feature_level.h"
#include "server/cluster/members/recovery.h"
#include "server/daemon/serve_safeguards.h"
#include "server/daemon/serve_scrub.h"
#include "server/services/metrics/findings.h"

namespace holdfast {
namespace {

// Empty if a status cannot hold it.
std::string OwnFailoverCommand(const ServeConfig& config, const std::string& data_path) {
  std::vector<std::string> words = {"holdfast", "cluster", "recover", "--unsafe", "--fence"};
  const auto add_path = [&words](const char* flag, const std::string& path) {
    if (path.empty()) return;
    std::error_code error;
    const std::string absolute = std::filesystem::absolute(path, error).string();
    words.insert(words.end(), {flag, error ? path : absolute});
  };
  add_path("--data-dir", data_path);
  add_path("--config", config.config_file);
  add_path("--tls-dir", config.tls.directory);
  if (config.tls.directory.empty()) {
    add_path("--tls-cert", config.tls.shared.cert);
    add_path("--tls-key", config.tls.shared.key);
    add_path("--tls-client-ca", config.tls.shared.client_ca);
  }
  const std::string command = ShellCommand(words);
  return IsUtf8(command) ? command : "";
}

void FillFailoverFacts(const ServedMember& member, const std::string& command,
                       v1::NodeStatus* status) {
  const Identity& identity = member.data.dir->identity();
  const Membership::View members = member.membership->Get();
  const ClusterMember* const self = members->Find(identity.node);
  if (self == nullptr || !self->is_standby) return;
  status->set_failover_command(command);
  AddFinding(ProblemKind::kStandbyUnprotected, MissingCredentialsFinding(*member.data.security),
             status);
  // The estimate may read the disk.
  if (members->level >= kLevelOfTokenFloors || status->disk_sick()) return;
  status->set_failover_bytes(
      RecoveryRoomBytes(identity.cluster.shards, *member.data.state).value_or(0));
}

void FillLayoutFindings(ServedMember* member, v1::NodeStatus* status) {
  const Identity& identity = member->data.dir->identity();
  const Membership::View members = member->membership->Get();
  member->layout.NoteZone(identity.node, status->zone());
  member->layout.Report({.members = *members,
                         .initial = identity.cluster,
                         .replicas = member->cluster->placement()->table()->settings.replicas},
                        MonotonicTime::Now(), status);
}

void FillServiceFindings(const ServedServices& services, const ListeningPorts& ports,
                         v1::NodeStatus* status) {
  const SecurityKeeper& security = *services.data.security;
  status->set_requires_tokens(RequiresTokens(security));
  status->set_requires_tls(RequiresTls(*services.process.tls, ports));
  for (const std::string& door : OpenDoors(services.process, security, ports)) {
    AddFinding(ProblemKind::kNodeOpen, door, status);
  }
  AddFinding(ProblemKind::kFileDamaged, DamagedFileFinding(*services.data.scrubber), status);
  AddFinding(ProblemKind::kStartBlocked, services.member.start_check->Finding(), status);
  AddFinding(ProblemKind::kLogLinesDropped, DroppedLinesFinding(), status);
  for (const std::string& each : services.process.auth->ExpiryFindings()) {
    AddFinding(ProblemKind::kTokenExpiring, each, status);
  }
  if (const uint64_t seconds = services.backups->LastBackupSeconds(); seconds != 0) {
    status->mutable_last_backup_time()->set_seconds(static_cast<int64_t>(seconds));
  }
}

}  // namespace

std::function<void(v1::NodeStatus*)> FindingsSource(const ServeConfig& config,
                                                    std::function<ListeningPorts()> listening,
                                                    ServedServices* services) {
  return
      [services, listening = std::move(listening),
       command = OwnFailoverCommand(config, services->data.dir->path())](v1::NodeStatus* status) {
        const ListeningPorts ports = listening();
        if (ports.empty()) return;
        FillServiceFindings(*services, ports, status);
        services->member.second_cluster.Report(MonotonicTime::Now(), status);
        AddFinding(ProblemKind::kRaiseWaits, services->member.raise->Finding(), status);
        FillLayoutFindings(&services->member, status);
        FillFailoverFacts(services->member, command, status);
      };
}

void FillFileTokens(const auth::Auth& auth, peer::v1::NodeReport* report) {
  const auto tokens = auth.FileTokenFingerprints(report->cluster_id());
  if (!tokens.has_value()) return;
  report->mutable_file_tokens()->mutable_fingerprints()->insert(tokens->begin(), tokens->end());
}

void NoteOldCluster(const peer::v1::Hello& hello, ServedMember* member) {
  const Identity& self = member->data.dir->identity();
  const peer::v1::Identity& dialer = hello.identity();
  // The rejection stops a fenced node.
  if (dialer.cluster_id().empty() || dialer.cluster_id() == self.fenced_cluster_id) return;
  // Nodes of 0.4.0 name no disk, but a standby remembers their cluster.
  if (DiskId(hello.to_disk_id()) != self.disk && dialer.cluster_id() != self.former_cluster_id) {
    return;
  }
  member->second_cluster.Note(SecondClusterWatch::Side::kOld, NodeId(dialer.node_id()),
                              dialer.address(), MonotonicTime::Now());
}

void NoteRecoveredMembers(const ClusterMonitor::Reports& reports, ServedMember* member) {
  const Membership::View members = member->membership->Get();
  for (const auto& [node, heard] : reports) {
    const ClusterMember* const recovered = heard.was_recovered ? members->Find(node) : nullptr;
    if (recovered == nullptr) continue;
    member->second_cluster.Note(SecondClusterWatch::Side::kRecovered, node, recovered->address,
                                MonotonicTime::Now());
  }
}

}  // namespace holdfast
