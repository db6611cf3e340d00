#include "server/daemon/serve_safeguards.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <map>
#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/logging.h"
#include "base/status_macros.h"
#include "server/auth/gatekeeper.h"
#include "server/cluster/data_dir/security_record.h"
#include "server/cluster/members/known_members.h"
#include "server/cluster/security_keeper.h"
#include "server/config/address.h"
#include "server/config/safeguards.h"
#include "server/daemon/port_addresses.h"
#include "server/daemon/serve_security.h"

namespace holdfast {
namespace {

// `host`: NAME or NAME:PORT. Containers reach their own machine by the last two names.
bool IsHostForLocalClients(const std::string& host) {
  const std::string address = absl::AsciiStrToLower(host) + ":";
  const std::string name = address.substr(0, address.find(':'));
  return IsForLoopback(address) || name.ends_with(".localhost") || name == "host.docker.internal" ||
         name == "host.containers.internal";
}

// Empty: no setting suggests a proxy.
std::string FlagThatSuggestsProxy(const ServeConfig& config, const ListeningPorts& ports) {
  if (!ports.contains(kHttpTls) && !ports.contains(kSqsTls)) return "";
  if (!std::ranges::all_of(config.http_hosts, IsHostForLocalClients)) return "--http-hosts";
  const std::string& url = config.sqs_public_url;
  if (!ports.contains(kSqsTls) || url.empty()) return "";
  return IsHostForLocalClients(url.substr(url.rfind('/') + 1)) ? "" : "--sqs-public-url";
}

// The ports that other machines can reach, directly or through a proxy. Errors: those of
// PublicPorts.
absl::StatusOr<std::map<TlsListener, std::string>> ExposedPorts(const ServeConfig& config,
                                                                const PortAddresses& addresses) {
  ASSIGN_OR_RETURN(auto ports, PublicPorts(addresses));
  for (const auto& [listener, address] :
       {std::pair(kHttpTls, addresses.http), std::pair(kSqsTls, addresses.sqs)}) {
    const std::string flag = FlagThatSuggestsProxy(config, {{listener, address}});
    if (address.empty() || flag.empty()) continue;
    ports.emplace(listener, absl::StrCat(address, " behind the proxy that ", flag, " suggests"));
  }
  return ports;
}

// For the checks before a start. A name that cannot be resolved yet is left to AdoptSafeguards.
std::map<TlsListener, std::string> ExpectedExposedPorts(const ServeConfig& config,
                                                        const Identity& identity) {
  if (config.auth_is_explicit) return {};
  return ExposedPorts(config, ConfiguredAddresses(config, identity))
      .value_or(std::map<TlsListener, std::string>());
}

absl::StatusOr<SecurityStance> StanceOnData(const ServeConfig& config, const Identity& identity,
                                            const SecurityRecord& record,
                                            std::map<TlsListener, std::string> public_ports) {
  const bool is_copy = record.cluster_id != identity.cluster.cluster_id &&
                       record.cluster_id != identity.fenced_cluster_id;
  return StanceOf(config, record.needed(), is_copy ? DataOrigin::kCopy : DataOrigin::kOwn,
                  {.is_open_only_on_request = identity.level >= kLevelOfClosedNodes,
                   .public_ports = std::move(public_ports)});
}

// For a node with peers. CheckClusterSecurity covers an explicit `auth`.
absl::Status CheckTlsForImpliedTokens(const ServeConfig& config, const SecurityStance& stance,
                                      const NodeTls& tls) {
  if (config.auth_is_explicit || (stance.enforced & kTokensGuard) == 0 || tls.dialer() != nullptr) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat(
      stance.by_default != 0 ? "with --tokens-dir or --jwt-issuer, " : "",
      "the cluster requires tokens, so its nodes need TLS: set --tls-dir, with --tls-mode "
      "require or prefer. To open this node on purpose, add --auth optional"));
}

CredentialSources CredentialSourcesOf(const ServeConfig& config) {
  return (config.tokens_dir.empty() ? 0u : kTokenFilesSource) |
         (config.jwt_issuer.empty() ? 0u : kJwtSource) |
         (config.sqs_key_file.empty() ? 0u : kSqsKeySource);
}

// Empty: nothing suggests that this node should require tokens.
std::string WhyTokensAreExpected(const ServedProcess& process, const SecurityKeeper& security,
                                 const ListeningPorts& ports) {
  if ((security.record().required & kTokensGuard) != 0) return "its cluster requires tokens";
  if ((security.enforced_elsewhere() & kTokensGuard) != 0) return "other members require tokens";
  if (process.auth->gatekeeper()->HasIdentities()) return "it has tokens or accepts JWTs";
  const bool checks_certificates = (security.stance().enforced & kClientCertificatesGuard) != 0;
  if (checks_certificates && PlaintextWarnings(*process.tls, ports).empty()) return "";
  return ServesOtherMachines(ports) ? "other machines can reach it" : "";
}

std::string ComingChangeFinding(const SecurityStance& stance) {
  return absl::StrCat("from feature level ", kLevelOfClosedNodes.value(), ", a node like this one ",
                      stance.coming_change,
                      ". Before holdfast cluster upgrade, set --auth required, or --auth optional "
                      "to stay open");
}

void LogNewOpenDoors(const ListeningPorts& ports, ServedData* data) {
  std::vector<std::string> doors = OpenDoors(data->process, *data->security, ports);
  for (const std::string& door : doors) {
    if (std::ranges::count(data->logged_open_doors, door) > 0) continue;
    LogEvent(Severity::kWarning, "node_open", door);
  }
  data->logged_open_doors = std::move(doors);
}

void TakeSecurityReports(const SecurityKeeper::Reports& reports, StopReasons* reasons,
                         ServedPorts* ports) {
  const absl::StatusOr<bool> changed =
      ports->data.security->Observe(*ports->member.membership->Get(), reports);
  if (!changed.ok()) {
    spdlog::error("could not store the security settings: {}", changed.status().ToString());
  } else if (*changed) {
    SeekSafeguardAgreement(&ports->member);
  }
  // This happens only if both files of the record were deleted, or an older one was put back.
  Safeguards required = 0;
  for (const auto& [member, report] : reports) required |= report.required() & kAllGuards;
  if (const Safeguards forgotten = ports->data.security->stance().Forgotten(required);
      forgotten != 0) {
    return reasons->Fail(absl::FailedPreconditionError(absl::StrCat(
        "the cluster requires ", SafeguardsText(forgotten),
        ", but this node's settings do not. Start it again with", SafeguardFlags(forgotten, ""))));
  }
  LogNewOpenDoors(ports->listening(), &ports->data);
}

}  // namespace

absl::Status CheckNewNodeSafeguards(const ServeConfig& config, const NodeTls& tls) {
  // A node that joins over TLS may inherit tokens. AdoptSafeguards decides once it has joined.
  const bool may_join = config.names_others() &&
                        (config.rejoin || !config.join.empty() || config.founder() == nullptr);
  if (may_join && tls.dialer() != nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const SecurityStance stance,
                   StanceOf(config, /*needed=*/0, DataOrigin::kOwn,
                            {.is_open_only_on_request = true,
                             .public_ports = ExpectedExposedPorts(config, Identity())}));
  return config.names_others() ? CheckTlsForImpliedTokens(config, stance, tls) : absl::OkStatus();
}

absl::Status CheckSafeguards(const ServeConfig& config, const DataDir& data, const NodeTls& tls) {
  ASSIGN_OR_RETURN(const SecurityRecord record, ReadSecurityRecord(data.path()));
  ASSIGN_OR_RETURN(
      const SecurityStance stance,
      StanceOnData(config, data.identity(), record, ExpectedExposedPorts(config, data.identity())));
  ASSIGN_OR_RETURN(const MembersView members, KnownMembers(data));
  return members.members.size() > 1 ? CheckTlsForImpliedTokens(config, stance, tls)
                                    : absl::OkStatus();
}

absl::Status AdoptSafeguards(const ServeConfig& config, const MembersView& members,
                             ServedData* data) {
  const Identity& identity = data->dir->identity();
  ASSIGN_OR_RETURN(const SecurityRecord record, ReadSecurityRecord(data->dir->path()));
  std::map<TlsListener, std::string> public_ports;
  if (!config.auth_is_explicit) {
    ASSIGN_OR_RETURN(public_ports, ExposedPorts(config, data->addresses));
  }
  ASSIGN_OR_RETURN(const SecurityStance stance,
                   StanceOnData(config, identity, record, std::move(public_ports)));
  data->security = std::make_unique<SecurityKeeper>(
      SecurityKeeper::Options{.data_dir = data->dir->path(),
                              .cluster_id = identity.cluster.cluster_id,
                              .self = identity.node,
                              .stance = stance,
                              .sources = CredentialSourcesOf(config)},
      record);
  if (members.members.size() > 1) {
    RETURN_IF_ERROR(CheckClusterSecurity(config, *data->process.tls));
    RETURN_IF_ERROR(CheckTlsForImpliedTokens(config, stance, *data->process.tls));
  }
  if (RequiresTokens(*data->security) && !config.auth_is_explicit) {
    spdlog::info(
        "this node requires tokens, because {}",
        stance.by_default != 0 ? "it has --tokens-dir or --jwt-issuer" : "its cluster does");
  }
  if (const Safeguards waived = record.required & stance.waived; waived != 0) {
    spdlog::warn("explicit settings override the cluster's need for {}", SafeguardsText(waived));
  }
  return data->security->Observe(members, {}).status();
}

absl::Status PrepareForLevel(ServedData* data, FeatureLevel level) {
  // The node may have lost its setting in a restart since FeatureUpgrade checked it.
  if (level >= kLevelOfClosedNodes && data->security->LacksAuthSetting()) {
    return absl::FailedPreconditionError(ComingChangeFinding(data->security->stance()));
  }
  return data->dir->RaiseLevel(level);
}

void FollowSafeguards(const ClusterMonitor::Reports& reports, StopReasons* reasons,
                      ServedPorts* ports) {
  SecurityKeeper::Reports fresh;
  for (const auto& [member, heard] : reports) {
    if (heard.status.ok()) fresh[member] = heard.report.security();
  }
  ports->member.reporter->Post(
      [fresh = std::move(fresh), reasons, ports] { TakeSecurityReports(fresh, reasons, ports); });
}

void SeekSafeguardAgreement(ServedMember* member) {
  if (member->data.security->AwaitsAgreement())
    member->monitor->Ask([](const ClusterMonitor::Reports&) {});
}

std::vector<std::string> OpenDoors(const ServedProcess& process, const SecurityKeeper& security,
                                   const ListeningPorts& ports) {
  if (ports.empty()) return {};
  const SecurityStance& stance = security.stance();
  const SecurityRecord record = security.record();
  if (stance.is_drill) {
    const Safeguards lacking = record.needed() & ~(stance.enforced | stance.moot);
    return {absl::StrCat(
        "this copy of a secured cluster runs on loopback without ", SafeguardsText(lacking),
        ", which is right only for a drill. Otherwise, add", SafeguardFlags(lacking, ""))};
  }
  std::vector<std::string> doors;
  if (const std::string why =
          RequiresTokens(security) ? "" : WhyTokensAreExpected(process, security, ports);
      !why.empty()) {
    doors.push_back(
        absl::StrCat("this node lets clients without a token read and delete all jobs, "
                     "although ",
                     why, ": set --auth required"));
  }
  // The other ports may serve plaintext to this machine, for clients without TLS.
  constexpr Safeguards kAlways = TlsGuard(kGrpcTls) | TlsGuard(kPeerTls) | kClientCertificatesGuard;
  if (const Safeguards waived = record.required & stance.waived & kAlways; waived != 0) {
    doors.push_back(absl::StrCat("this node does not require ", SafeguardsText(waived),
                                 ", although its cluster does: correct its TLS settings"));
  } else if (doors.empty() && !PlaintextWarnings(*process.tls, ports).empty()) {
    doors.emplace_back(
        "tokens and jobs may cross the network unencrypted: require TLS on all ports");
  }
  if (security.LacksAuthSetting()) doors.push_back(ComingChangeFinding(stance));
  return doors;
}

void WarnIfOpenBehindProxy(const ServeConfig& config, const ServedProcess& process,
                           const SecurityKeeper& security, const ListeningPorts& ports) {
  const std::string flag = FlagThatSuggestsProxy(config, ports);
  if (flag.empty() || RequiresTokens(security)) return;
  if (ServesOtherMachines(ports) || !WhyTokensAreExpected(process, security, ports).empty()) return;
  LogEvent(Severity::kWarning, "open_behind_proxy",
           absl::StrCat(flag,
                        " suggests a proxy, but this node requires no token. Unless the proxy "
                        "authenticates its clients, they can read and delete all jobs: set --auth "
                        "required"));
}

std::string MissingCredentialsFinding(const SecurityKeeper& security) {
  const CredentialSources missing = security.missing_sources();
  std::vector<std::string> flags;
  if ((missing & kTokenFilesSource) != 0) flags.emplace_back("--tokens-dir");
  if ((missing & kJwtSource) != 0) flags.emplace_back("--jwt-issuer");
  if ((missing & kSqsKeySource) != 0) flags.emplace_back("--sqs-key-file");
  if (flags.empty()) return "";
  return absl::StrCat("it lacks the voters' ", absl::StrJoin(flags, " and "),
                      ", so it would reject those credentials after a failover or a switch-over. "
                      "Restart it with the same settings and files");
}

bool RequiresTokens(const SecurityKeeper& security) {
  return (security.stance().enforced & kTokensGuard) != 0;
}

bool RequiresTls(const NodeTls& tls, const ListeningPorts& ports) {
  return tls.mode(kGrpcTls) == TlsMode::kRequire && PlaintextWarnings(tls, ports).empty();
}

}  // namespace holdfast
