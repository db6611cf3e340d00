#include "server/daemon/serve_findings.h"

#include <cstdint>
#include <filesystem>
#include <string>
#include <system_error>
#include <vector>

#include "base/monotonic_time.h"
#include "base/stderr_log.h"
#include "base/utf8.h"
#include "queue/model/feature_level.h"
#include "server/cluster/members/recovery.h"
#include "server/config/shell_command.h"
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

void FillFailoverFacts(const ServedNode& node, const std::string& command, v1::NodeStatus* status) {
  const Identity& identity = node.data->identity();
  const Membership::View members = node.membership->Get();
  const ClusterMember* const self = members->Find(identity.node);
  if (self == nullptr || !self->is_standby) return;
  status->set_failover_command(command);
  AddFinding(ProblemKind::kStandbyUnprotected, MissingCredentialsFinding(node), status);
  // The estimate may read the disk.
  if (members->level >= kLevelOfTokenFloors || status->disk_sick()) return;
  status->set_failover_bytes(RecoveryRoomBytes(identity.cluster.shards, *node.state).value_or(0));
}

void FillLayoutFindings(ServedNode* node, v1::NodeStatus* status) {
  const Identity& identity = node->data->identity();
  const Membership::View members = node->membership->Get();
  node->layout.NoteZone(identity.node, status->zone());
  node->layout.Report({.members = *members,
                       .initial = identity.cluster,
                       .replicas = node->cluster->placement()->table()->settings.replicas},
                      MonotonicTime::Now(), status);
}

void FillServiceFindings(const ServedNode& node, v1::NodeStatus* status) {
  status->set_requires_tokens(RequiresTokens(node));
  status->set_requires_tls(RequiresTls(node));
  for (const std::string& door : OpenDoors(node)) AddFinding(ProblemKind::kNodeOpen, door, status);
  AddFinding(ProblemKind::kFileDamaged, DamagedFileFinding(*node.scrubber), status);
  AddFinding(ProblemKind::kLogLinesDropped, DroppedLinesFinding(), status);
  for (const std::string& each : node.auth->ExpiryFindings()) {
    AddFinding(ProblemKind::kTokenExpiring, each, status);
  }
  if (const uint64_t seconds = node.backups->LastBackupSeconds(); seconds != 0) {
    status->mutable_last_backup_time()->set_seconds(static_cast<int64_t>(seconds));
  }
}

}  // namespace

std::function<void(v1::NodeStatus*)> FindingsSource(const ServeConfig& config, ServedNode* node) {
  return [node, command = OwnFailoverCommand(config, node->data->path())](v1::NodeStatus* status) {
    // Some parts of the node do not exist before that.
    if (!node->has_open_ports) return;
    FillServiceFindings(*node, status);
    FillLayoutFindings(node, status);
    FillFailoverFacts(*node, command, status);
  };
}

}  // namespace holdfast
