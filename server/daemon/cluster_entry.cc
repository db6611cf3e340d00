#include "server/daemon/cluster_entry.h"

#include <spdlog/spdlog.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/cluster/peers/bootstrap.h"
#include "server/cluster/peers/early_server.h"
#include "server/cluster/peers/join.h"
#include "server/config/address.h"
#include "server/daemon/removed_directory.h"
#include "server/daemon/serve_notify.h"
#include "server/services/backup/id_clock.h"
#include "storage/posix_file_system.h"

namespace holdfast {
namespace {

// Long enough for three invitations, or for a handshake on one of a member's streams.
constexpr absl::Duration kFounderListensFor = absl::Milliseconds(750);

// Where the other nodes are told to reach one that joins. "": that cannot be said.
std::string JoinAddress(const ServeConfig& config) {
  if (!config.advertise.empty()) return config.advertise;
  if (const InitialNode* const self = config.founder()) return self->address;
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

std::vector<std::string> NodesToJoinThrough(const ServeConfig& config) {
  std::vector<std::string> addresses;
  for (const InitialNode& founder : config.initial_cluster) {
    if (founder.node != config.node_id) addresses.push_back(founder.address);
  }
  addresses.insert(addresses.end(), config.join.begin(), config.join.end());
  return addresses;
}

absl::Status JoinCluster(const ServeConfig& config, StopReasons* reasons, ServedData* data) {
  const std::string address = JoinAddress(config);
  if (address.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat("other nodes cannot reach this one at ", config.listen,
                     ": set --advertise HOST:PORT, or --listen with a specific address and port"));
  }
  if (!config.names_others()) {
    return absl::FailedPreconditionError(
        "this node must join its cluster again, but knows no other member: set --join");
  }
  const Identity& identity = data->dir->identity();
  // The wait can be long, so probes and founders must get an answer.
  const BootstrapService service(identity, /*nodes=*/{});
  std::unique_ptr<EarlyServer> server;
  if (config.rejoin) {
    ASSIGN_OR_RETURN(server, EarlyServer::Start(data->addresses.grpc, &service,
                                                "this node is waiting to join its cluster",
                                                data->process.tls->acceptor(kGrpcTls)));
  }
  RETURN_IF_ERROR(
      Join({.members = NodesToJoinThrough(config),
            .names = data->process.names.get(),
            .address = address,
            .shards = config.shards,
            .pause = [reasons](absl::Duration pause) { return reasons->WaitFor(pause); },
            .on_waiting = ReportWaitToJoin,
            .on_replicas = [data](uint32_t replicas) { data->replicas_at_join = replicas; },
            .waits_if_refused = config.rejoin},
           data->dir.get()));
  data->is_new_alone = false;
  data->founds_cluster = false;
  spdlog::info("joined cluster {}", identity.cluster.cluster_id);
  return absl::OkStatus();
}

// The founders must agree on it, or it would take effect when one of them first leads shard 0.
std::string ReplicasWish(const ServeConfig& config) {
  return config.replicas == "all" ? "" : "with --replicas " + config.replicas;
}

BootstrapOptions FounderOptions(const ServeConfig& config, StopReasons* reasons,
                                const ServedData& data) {
  return {.listen = data.addresses.grpc,
          .nodes = config.initial_cluster,
          .names = data.process.names.get(),
          .shards = config.shards,
          .pause = [reasons](absl::Duration pause) { return reasons->WaitFor(pause); },
          .on_waiting = ReportWaitForNewCluster,
          .tls = data.process.tls->acceptor(kGrpcTls),
          .origin = ReplicasWish(config),
          .later_nodes = config.join};
}

std::string JoiningMark(const ServeConfig& config) { return config.data_dir + "/joining"; }

absl::Status JoinAsFounder(ServeConfig config, const std::string& inviter, StopReasons* reasons,
                           ServedData* data) {
  if (!inviter.empty()) {
    spdlog::warn("the cluster at {} expects this node, which joins it despite --initial-cluster",
                 inviter);
    config.join.push_back(inviter);
  }
  if (config.rejoin) RETURN_IF_ERROR(MarkAsJoining(config));
  return JoinCluster(config, reasons, data);
}

bool HasMetCluster(const ServeConfig& config) {
  for (const std::string& trace : {RemovedDirectoryOf(config.data_dir), JoiningMark(config)}) {
    std::error_code ignored;
    if (!config.rejoin || !std::filesystem::exists(trace, ignored)) continue;
    spdlog::info("{} exists, so this node only joins a cluster, and founds none", trace);
    return true;
  }
  return false;
}

}  // namespace

std::string ListenAddress(const ServeConfig& config, const Identity& identity) {
  if (config.listen_is_explicit) return config.listen;
  if (const InitialNode* const founder = config.founder()) return founder->address;
  if (!config.initial_cluster.empty() && !config.advertise.empty()) return config.advertise;
  const InitialMember* const self = identity.cluster.Find(identity.node);
  return self == nullptr || self->address.empty() ? config.listen : self->address;
}

absl::Status MarkAsJoining(const ServeConfig& config) {
  RETURN_IF_ERROR(PosixFileSystem().Open(JoiningMark(config), OpenMode::kCreate).status());
  return PosixFileSystem().SyncDirectory(config.data_dir);
}

absl::Status EnterCluster(const ServeConfig& config, const std::optional<RestoredFounder>& restored,
                          StopReasons* reasons, ServedData* data) {
  BootstrapOptions options = FounderOptions(config, reasons, *data);
  if (restored.has_value()) {
    options.origin = "restored from " + restored->origin;
    options.level_max = restored->level;
    options.dates_id = restored->steps > 0;
    if (options.dates_id) {
      const absl::Time backup = absl::FromUnixMicros(static_cast<int64_t>(restored->backup_micros));
      RETURN_IF_ERROR(CheckIdClock({.now = absl::Now(), .source = backup}, restored->steps));
      // A version that would not advance its ids by that date must not be among the founders.
      options.origin += ", ids by the clock";
    }
  } else if (config.founder() == nullptr || HasMetCluster(config)) {
    return JoinCluster(config, reasons, data);
  } else {
    options.join = [&](const std::string& inviter) {
      return JoinAsFounder(config, inviter, reasons, data);
    };
  }
  // A lone node on an empty directory has listened already.
  if (config.names_other_founders()) options.listen_for = kFounderListensFor;
  data->founds_cluster = true;
  RETURN_IF_ERROR(Bootstrap(options, data->dir.get()));
  spdlog::info("this node belongs to cluster {}", data->dir->identity().cluster.cluster_id);
  return absl::OkStatus();
}

absl::Status CheckInitialCluster(const ServeConfig& config, const MembersView& members,
                                 StopReasons* reasons, const ServedData& data) {
  const Identity& identity = data.dir->identity();
  std::vector<uint64_t> strangers;
  for (const InitialNode& founder : config.initial_cluster) {
    const bool was_first = identity.cluster.Find(NodeId(founder.node)) != nullptr;
    if (!was_first && members.Find(NodeId(founder.node)) == nullptr)
      strangers.push_back(founder.node);
  }
  if (strangers.empty()) return absl::OkStatus();
  const std::string what = absl::StrCat("--initial-cluster names nodes that are not in cluster ",
                                        identity.cluster.cluster_id, " of ", config.data_dir, ": ",
                                        absl::StrJoin(strangers, ", "));
  if (members.members.size() > 1) {
    spdlog::warn("{}. It is ignored: holdfast cluster add adds nodes", what);
    return absl::OkStatus();
  }
  if (config.founder() == nullptr) {
    return absl::FailedPreconditionError(
        absl::StrCat(what, ". They would found a second cluster without this node. Add node ",
                     config.node_id, " to --initial-cluster on all nodes"));
  }
  if (config.rejoin) {
    return AwaitEmptyFounders(FounderOptions(config, reasons, data), identity.node);
  }
  return absl::FailedPreconditionError(
      absl::StrCat(what,
                   ". To add them, remove --initial-cluster and run holdfast cluster add for each. "
                   "To create another cluster, give all its nodes empty data directories"));
}

}  // namespace holdfast
