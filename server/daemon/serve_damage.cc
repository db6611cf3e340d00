#include "server/daemon/serve_damage.h"

#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <memory>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/logging.h"
#include "base/mutant.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/cluster/peers/bootstrap.h"
#include "server/cluster/peers/early_server.h"
#include "server/cluster/peers/join.h"
#include "server/daemon/cluster_entry.h"
#include "server/daemon/serve_notify.h"

namespace holdfast {
namespace {

RebuildAddresses AddressesAround(NodeId self, const MembersView& members) {
  RebuildAddresses addresses;
  for (const auto& [node, member] : members.members) {
    if (node == self) addresses.own = member.address;
    if (node != self && !member.address.empty()) addresses.others.push_back(member.address);
  }
  return addresses;
}

bool HasOtherVoter(NodeId self, const MembersView& members) {
  return std::ranges::any_of(members.members, [self](const auto& other) {
    return other.first != self && other.second.state == MemberState::kVoter &&
           other.second.disk != DiskId();
  });
}

bool IsElsewhere(const std::string& path) {
  struct statx info = {};
  if (statx(AT_FDCWD, path.c_str(), AT_SYMLINK_NOFOLLOW, STATX_TYPE, &info) != 0) return false;
  return S_ISLNK(info.stx_mode) || (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
}

// What the operator must do first. "": nothing.
std::string RebuildObstacle(const ServeConfig& config, const DataDir& data) {
  if (config.existing) return "start it once without --existing";
  // The address would go away with the identity.
  const std::string listen = ListenAddress(config, data.identity());
  if (listen != ListenAddress(config, Identity())) return "start it with --listen " + listen;
  for (const std::string& path : {data.log_path(), data.state_path()}) {
    if (IsElsewhere(path))
      return absl::StrCat("replace its disk by hand, since ", path, " is a link or a mount point");
  }
  // This also keeps a node on a bad disk from being rebuilt again and again.
  const std::string earlier = DamagedDataOf(data.path());
  if (access(earlier.c_str(), F_OK) != 0) return "";
  return absl::StrCat("check the disk, delete ", earlier, " and start the node again");
}

// The node counts as started, or its service manager would end it again and again.
void ReportWaitWithDamage(const std::string& what) {
  spdlog::warn("damaged data: {}", what);
  NotifyServiceManager("READY=1\nSTATUS=damaged data: " + Printable(what));
}

}  // namespace

void RememberDamage(const std::string& data_dir, const absl::Status& failure) {
  if (!absl::IsDataLoss(failure) || MutantIs(Mutant::kDamageForgotten)) return;
  if (const absl::Status status = MarkDamaged(data_dir, std::string(failure.message()));
      !status.ok()) {
    spdlog::error("could not record the damage: {}", std::string(status.message()));
  }
}

absl::StatusOr<bool> HandleDamage(const ServeConfig& config, const MembersView& members,
                                  StopReasons* reasons, ServedData* data) {
  const DataDir& dir = *data->dir;
  ASSIGN_OR_RETURN(const std::string found, ReadDamage(dir.path()));
  if (found.empty()) return false;
  const std::string damage = Printable(found);
  const RebuildAddresses addresses = AddressesAround(dir.identity().node, members);
  if (addresses.own.empty() || addresses.others.empty() ||
      !HasOtherVoter(dir.identity().node, members)) {
    data->damage = absl::StrCat(damage, ". Restore a backup, or delete ", DamageMarkOf(dir.path()),
                                " if the damage is repaired");
    LogEvent(Severity::kError, "data_damaged", absl::StrCat(kNodeIsDamaged, ": ", data->damage));
    return false;
  }
  const std::string obstacle = RebuildObstacle(config, dir);
  const std::string outlook = obstacle.empty() ? "It is rebuilt once all its shards work without it"
                                               : "To rebuild it from the other nodes, " + obstacle;
  const std::string state = absl::StrCat(kNodeIsDamaged, ": ", damage, ". ", outlook);
  LogEvent(Severity::kError, "data_damaged",
           absl::StrCat(state, ". To use the data anyway, delete ", DamageMarkOf(dir.path()),
                        " and start the node again"));
  const BootstrapService service(dir.identity(), /*nodes=*/{});
  ASSIGN_OR_RETURN(const std::unique_ptr<EarlyServer> server,
                   EarlyServer::Start(data->addresses.grpc, &service, state,
                                      data->process.tls->acceptor(kGrpcTls)));
  if (!obstacle.empty()) {
    ReportWaitWithDamage(outlook);
    reasons->Wait([] {}).IgnoreError();
    return absl::CancelledError("asked to stop while its data is damaged");
  }
  RETURN_IF_ERROR(AwaitReplacement(
      {.members = addresses.others,
       .names = data->process.names.get(),
       .address = addresses.own,
       .pause = [reasons](absl::Duration pause) { return reasons->WaitFor(pause); },
       .on_waiting = ReportWaitWithDamage},
      dir.identity()));
  RETURN_IF_ERROR(SetDamageAside(dir.path(), addresses));
  LogEvent(Severity::kWarning, "data_rebuilding",
           absl::StrCat("the other nodes rebuild this node's data. The damaged data is now in ",
                        DamagedDataOf(dir.path())));
  return true;
}

ServeConfig ConfigToRebuild(ServeConfig config, const RebuildAddresses& addresses) {
  config.listen = ListenAddress(config, Identity());
  config.listen_is_explicit = true;
  config.initial_cluster.clear();
  config.advertise = addresses.own;
  config.join.insert(config.join.end(), addresses.others.begin(), addresses.others.end());
  config.rejoin = true;
  return config;
}

std::string DamageReport(const ServedData& data) {
  if (data.damage.empty() || access(DamageMarkOf(data.dir->path()).c_str(), F_OK) != 0) return "";
  return data.damage;
}

std::string RebuildWarning(const DataDir& dir) {
  const std::string aside = DamagedDataOf(dir.path());
  if (access(aside.c_str(), F_OK) != 0) return "";
  return absl::StrCat("its data was rebuilt after damage: check the disk, and then delete ", aside);
}

}  // namespace holdfast
