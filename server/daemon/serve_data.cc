#include "server/daemon/serve_data.h"

#include <spdlog/spdlog.h>

#include <filesystem>
#include <optional>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/cluster/members/known_members.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/peers/bootstrap.h"
#include "server/cluster/peers/disk_copy.h"
#include "server/cluster/peers/dns_resolver.h"
#include "server/cluster/peers/join.h"
#include "server/cluster/peers/missing_disk.h"
#include "server/config/address.h"
#include "server/daemon/serve_notify.h"
#include "server/services/backup/restored_founder.h"

namespace holdfast {
namespace {

// Where the other nodes are told to reach one that joins. "": that cannot be said.
std::string JoinAddress(const ServeConfig& config) {
  if (!config.advertise.empty()) return config.advertise;
  const bool is_one = !IsForAnyInterface(config.listen) && !config.listen.ends_with(":0");
  return is_one ? config.listen : "";
}

// The node listens for the others. It counts as started, or a script that starts the nodes in turn
// would never get to the second.
void ReportWaitForNewCluster(const std::string& what) {
  spdlog::info("new cluster: {}", what);
  NotifyServiceManager("READY=1\nSTATUS=new cluster: " + Printable(what));
}

void ReportWaitToJoin(const std::string& what) {
  spdlog::info("join: {}", what);
  NotifyServiceManager("STATUS=join: " + Printable(what));
}

absl::Status JoinCluster(const ServeConfig& config, StopReasons* reasons, ServedNode* node) {
  const std::string address = JoinAddress(config);
  if (address.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("other nodes cannot reach this one at ", config.listen,
                     ": set --advertise HOST:PORT, or --listen with a specific address and port"));
  }
  RETURN_IF_ERROR(
      Join({.members = config.join,
            .names = node->names.get(),
            .address = address,
            .shards = config.shards,
            .pause = [reasons](absl::Duration pause) { return reasons->WaitFor(pause); },
            .on_waiting = ReportWaitToJoin,
            .on_replicas = [node](uint32_t replicas) { node->replicas_at_join = replicas; }},
           node->data.get()));
  spdlog::info("joined cluster {}", node->data->identity().cluster.cluster_id);
  return absl::OkStatus();
}

// `--initial-cluster` may stay in the configuration for good, and means nothing after the first
// start. A node that already has a cluster of its own would keep the others waiting, though.
absl::Status CheckInitialCluster(const ServeConfig& config, const Identity& identity,
                                 const MembersView& members) {
  std::vector<uint64_t> strangers;
  for (const InitialNode& node : config.initial_cluster) {
    const bool was_first = identity.cluster.Find(NodeId(node.node)) != nullptr;
    if (!was_first && members.Find(NodeId(node.node)) == nullptr) strangers.push_back(node.node);
  }
  if (strangers.empty()) return absl::OkStatus();
  const std::string what = absl::StrCat("--initial-cluster names nodes that are not in cluster ",
                                        identity.cluster.cluster_id, " of ", config.data_dir, ": ",
                                        absl::StrJoin(strangers, ", "));
  if (members.members.size() > 1) {
    spdlog::warn("{}. It is ignored: holdfast cluster add adds nodes", what);
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat(what,
                   ". To add them, remove --initial-cluster and run holdfast cluster add for each. "
                   "To create another cluster, give all its nodes empty data directories"));
}

// On an empty directory, this configuration makes a cluster of one node.
bool BeginsAlone(const ServeConfig& config) {
  return config.initial_cluster.size() <= 1 && config.join.empty();
}

// The founders must agree on it, or it would take effect when one of them first leads shard 0.
std::string ReplicasWish(const ServeConfig& config) {
  return config.replicas == "all" ? "" : "with --replicas " + config.replicas;
}

bool HoldsNode(const std::string& data_dir) {
  std::error_code error;
  return std::filesystem::exists(data_dir + "/identity.json", error) || error;
}

// Before a node begins on an empty directory: it may be a member whose disk is not mounted.
absl::Status CheckEmptyIsMeant(const ServeConfig& config, const NodeTls& tls,
                               StopReasons* reasons) {
  if (config.existing) {
    return absl::FailedPreconditionError(
        absl::StrCat(config.data_dir,
                     " has no data of a node, but --existing requires it. Is the disk mounted? To "
                     "start a new node, leave out --existing the first time"));
  }
  const bool is_told = config.node_id_is_explicit || !config.advertise.empty();
  const bool may_be_known = is_told || !IsForLoopback(config.listen);
  if (!BeginsAlone(config) || !may_be_known || config.listen.ends_with(":0")) {
    return absl::OkStatus();
  }
  spdlog::info("{} is empty: checking whether members of a cluster expect this node",
               config.data_dir);
  return ListenForMembers(
      {.listen = config.listen,
       .data_dir = config.data_dir,
       .pause = [reasons](absl::Duration pause) { return reasons->WaitFor(pause); },
       .tls = tls.acceptor(kGrpcTls)});
}

// Somebody may have started a copy of a running member's directory, to look into it.
absl::Status CheckIsNoCopy(const Identity& identity, const MembersView& members,
                           const std::string& data_dir, const NodeTls& tls) {
  const ClusterMember* const self = members.Find(identity.node);
  if (members.members.size() < 2 || self == nullptr || self->address.empty()) {
    return absl::OkStatus();
  }
  return CheckOriginalIsDown({.cluster_id = identity.cluster.cluster_id,
                              .node = identity.node,
                              .disk = identity.disk,
                              .address = self->address,
                              .data_dir = data_dir,
                              .dialer = tls.dialer()});
}

}  // namespace

std::string ListenAddress(const ServeConfig& config, const Identity& identity) {
  if (config.listen_is_explicit) return config.listen;
  for (const InitialNode& node : config.initial_cluster) {
    if (node.node == identity.node.value()) return node.address;
  }
  const InitialMember* const self = identity.cluster.Find(identity.node);
  return self == nullptr || self->address.empty() ? config.listen : self->address;
}

absl::Status OpenDataDir(const ServeConfig& config, StopReasons* reasons, ServedNode* node) {
  node->names = std::make_unique<AddressBook>(std::make_unique<DnsResolver>(),
                                              AddressBook::Options{.dialer = node->tls->dialer()});
  using Cluster = DataDir::Wanted::Cluster;
  const bool is_alone = config.initial_cluster.empty() && config.join.empty();
  if (!HoldsNode(config.data_dir)) {
    RETURN_IF_ERROR(CheckEmptyIsMeant(config, *node->tls, reasons));
    node->is_new_alone = BeginsAlone(config);
  }
  ASSIGN_OR_RETURN(const std::optional<RestoredFounder> restored, ReadRestoredFounder(config));
  ASSIGN_OR_RETURN(
      node->data,
      DataDir::Open(config.data_dir, {.node = NodeId(config.node_id),
                                      .shards = config.shards,
                                      .cluster = is_alone ? Cluster::kAlone : Cluster::kSetLater}));
  const Identity& identity = node->data->identity();
  node->founds_cluster = node->is_new_alone || (!identity.has_cluster() && config.join.empty());
  if (!identity.has_cluster() && !config.join.empty()) {
    RETURN_IF_ERROR(JoinCluster(config, reasons, node));
  } else if (!identity.has_cluster()) {
    RETURN_IF_ERROR(
        Bootstrap({.listen = ListenAddress(config, identity),
                   .nodes = config.initial_cluster,
                   .names = node->names.get(),
                   .shards = config.shards,
                   .pause = [reasons](absl::Duration pause) { return reasons->WaitFor(pause); },
                   .on_waiting = ReportWaitForNewCluster,
                   .tls = node->tls->acceptor(kGrpcTls),
                   .origin = restored.has_value() ? "restored from " + restored->origin
                                                  : ReplicasWish(config),
                   .level_max = restored.has_value() ? restored->level : kNewestLevel},
                  node->data.get()));
    spdlog::info("this node belongs to cluster {}", identity.cluster.cluster_id);
  }
  if (restored.has_value()) RETURN_IF_ERROR(FinishRestoredFounder(*node->data));
  ASSIGN_OR_RETURN(const MembersView members, KnownMembers(*node->data));
  RETURN_IF_ERROR(CheckInitialCluster(config, identity, members));
  RETURN_IF_ERROR(CheckStillMember(members, identity.node, identity.disk));
  RETURN_IF_ERROR(CheckIsNoCopy(identity, members, config.data_dir, *node->tls));
  node->membership = std::make_unique<Membership>(members);
  if (members.members.size() > 1 && config.sync_interval != absl::ZeroDuration()) {
    return absl::FailedPreconditionError(absl::StrCat("--sync interval is for a single node, but ",
                                                      config.data_dir, " belongs to a cluster"));
  }
  return absl::OkStatus();
}

}  // namespace holdfast
