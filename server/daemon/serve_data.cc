#include "server/daemon/serve_data.h"

#include <spdlog/spdlog.h>

#include <filesystem>
#include <optional>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "server/cluster/data_dir/damage_files.h"
#include "server/cluster/data_dir/small_files.h"
#include "server/cluster/members/known_members.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/old_data_raise.h"
#include "server/cluster/peers/disk_copy.h"
#include "server/cluster/peers/dns_resolver.h"
#include "server/cluster/peers/missing_disk.h"
#include "server/config/address.h"
#include "server/daemon/cluster_entry.h"
#include "server/daemon/drill_mark.h"
#include "server/daemon/fence_mark.h"
#include "server/daemon/listed_addresses.h"
#include "server/daemon/port_addresses.h"
#include "server/daemon/recovered_start.h"
#include "server/daemon/removed_directory.h"
#include "server/daemon/serve_damage.h"
#include "server/daemon/serve_placement.h"
#include "server/daemon/serve_recovery.h"
#include "server/daemon/serve_safeguards.h"
#include "server/daemon/serve_security.h"
#include "server/services/backup/restored_founder.h"

namespace holdfast {
namespace {

// On an empty directory, this configuration makes a cluster of one node.
bool BeginsAlone(const ServeConfig& config) {
  return config.initial_cluster.empty() ? config.join.empty() : !config.names_other_founders();
}

bool HoldsNode(const std::string& data_dir) {
  std::error_code error;
  return std::filesystem::exists(data_dir + "/identity.json", error) || error;
}

// Without a final slash. It stays relative if the working directory is gone.
std::filesystem::path AbsoluteDataDir(const std::string& data_dir) {
  std::error_code error;
  std::filesystem::path path = std::filesystem::absolute(data_dir, error).lexically_normal();
  if (error) path = data_dir;
  return path.has_filename() ? path : path.parent_path();
}

// A backup may have been restored into the root of a volume, one level above the data directory.
absl::Status CheckIsNotInsideNode(const std::string& data_dir) {
  if (HoldsNode(data_dir) || IsBeingRebuilt(data_dir)) return absl::OkStatus();
  const std::filesystem::path parent = AbsoluteDataDir(data_dir).parent_path();
  std::error_code ignored;
  // Other programs have files named identity.json, too.
  if (!std::filesystem::exists(parent / "identity.json", ignored) ||
      !std::filesystem::is_directory(parent / "state", ignored)) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(
      absl::StrCat("could not create a node in ", data_dir, ": its parent directory has a node's ",
                   "data. To serve that data, use --data-dir ", parent.string(),
                   ". For a new node, choose a directory outside it"));
}

// Marks a directory whose times may lie in the future.
constexpr char kTestClockMark[] = "TEST_CLOCK";

absl::Status CheckTestClockUse(const ServeConfig& config) {
  std::error_code error;
  if (std::filesystem::exists(config.data_dir + "/" + kTestClockMark, error)) {
    return absl::FailedPreconditionError(absl::StrCat(
        config.data_dir, " was used with --test-clock, so its times are wrong: delete it"));
  }
  if (!config.test_clock) return absl::OkStatus();
  if (!HoldsNode(config.data_dir) && !IsBeingRebuilt(config.data_dir)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "--test-clock needs an empty data directory, but ", config.data_dir, " has a node's data"));
}

absl::Status CheckSyncSuits(const ServeConfig& config, const MembersView& members) {
  if (members.members.size() < 2 || config.sync_interval == absl::ZeroDuration()) {
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat("--sync interval is for a single node, but ",
                                                    config.data_dir, " belongs to a cluster"));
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
  const std::string listen = ListenAddress(config, Identity());
  const bool may_be_known = is_told || !IsForLoopback(listen);
  if (!BeginsAlone(config) || !may_be_known || listen.ends_with(":0")) return absl::OkStatus();
  spdlog::info("{} is empty: checking whether members of a cluster expect this node",
               config.data_dir);
  return ListenForMembers(
      {.listen = listen,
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

// Opens the directory, gives it a cluster if it has none, and returns the last known members.
absl::StatusOr<MembersView> OpenWithCluster(const ServeConfig& config, StopReasons* reasons,
                                            ServedData* data) {
  using Cluster = DataDir::Wanted::Cluster;
  const bool is_alone = config.initial_cluster.empty() && config.join.empty();
  bool is_expected = false;  // by the members of a cluster
  if (!HoldsNode(config.data_dir)) {
    // A rebuilt node follows its cluster's level, and --existing has the better error.
    if (!IsBeingRebuilt(config.data_dir) && !config.existing) {
      RETURN_IF_ERROR(CheckNewNodeSafeguards(config, *data->process.tls));
    }
    const absl::Status meant = CheckEmptyIsMeant(config, *data->process.tls, reasons);
    is_expected =
        config.rejoin && !is_alone && !config.existing && absl::IsFailedPrecondition(meant);
    if (!is_expected) RETURN_IF_ERROR(meant);
    data->is_new_alone = BeginsAlone(config);
    data->founds_cluster = data->is_new_alone;
  }
  ASSIGN_OR_RETURN(const std::optional<RestoredFounder> restored, ReadRestoredFounder(config));
  ASSIGN_OR_RETURN(
      data->dir,
      DataDir::Open(config.data_dir, {.node = NodeId(config.node_id),
                                      .shards = config.shards,
                                      .cluster = is_alone ? Cluster::kAlone : Cluster::kSetLater}));
  // Without its certificates, the node would wait for the others forever.
  absl::Status usable = CheckSafeguards(config, *data->dir, *data->process.tls);
  if (usable.ok() && is_expected) usable = MarkAsJoining(config);
  if (usable.ok()) usable = ChoosePortAddresses(config, reasons, data);
  if (!usable.ok()) {
    PostponeRecoveries(*data->dir);
    return usable;
  }
  if (!data->dir->identity().has_cluster()) {
    RETURN_IF_ERROR(EnterCluster(config, restored, reasons, data));
  }
  if (restored.has_value()) RETURN_IF_ERROR(FinishRestoredFounder(*restored, *data->dir));
  data->is_restored_founder = restored.has_value();
  return KnownMembers(*data->dir);
}

absl::Status CheckIsAmong(const MembersView& members, const DataDir& data) {
  RETURN_IF_ERROR(CheckNotFenced(data));
  return CheckStillMember(members, data.identity().node, data.identity().disk);
}

// The same, for a directory that may be damaged or in the middle of a rebuild.
absl::StatusOr<MembersView> OpenUndamaged(const ServeConfig& config, StopReasons* reasons,
                                          ServedData* data) {
  ASSIGN_OR_RETURN(std::optional<RebuildAddresses> rebuild, ResumeRebuild(config.data_dir));
  if (!rebuild.has_value()) {
    ASSIGN_OR_RETURN(MembersView members, OpenWithCluster(config, reasons, data));
    if (!CheckIsAmong(members, *data->dir).ok()) return members;
    RETURN_IF_ERROR(SettleRecoveries(reasons, *data));
    ASSIGN_OR_RETURN(const bool is_aside, HandleDamage(config, members, reasons, data));
    if (!is_aside) return members;
    data->dir.reset();
    ASSIGN_OR_RETURN(rebuild, ResumeRebuild(config.data_dir));
  }
  ASSIGN_OR_RETURN(MembersView members,
                   OpenWithCluster(ConfigToRebuild(config, rebuild.value()), reasons, data));
  RETURN_IF_ERROR(EndRebuild(config.data_dir));
  return members;
}

}  // namespace

absl::Status CheckMayStartBesideMembers(const ServeConfig& config, const NodeTls& tls) {
  // A directory that is empty or unusable is a matter for DataDir::Open.
  const absl::StatusOr<std::unique_ptr<const DataDir>> dir =
      DataDir::Inspect(config.data_dir, {.node = NodeId(config.node_id), .shards = config.shards});
  return dir.ok() ? CheckNoOlderMemberRuns(**dir, tls.dialer()) : absl::OkStatus();
}

absl::Status OpenDataDir(const ServeConfig& config, StopReasons* reasons, ServedData* data,
                         std::unique_ptr<Membership>* membership) {
  RETURN_IF_ERROR(CheckTestClockUse(config));
  RETURN_IF_ERROR(CheckIsNotInsideNode(config.data_dir));
  RETURN_IF_ERROR(CheckMayStartBesideMembers(config, *data->process.tls));
  data->process.names = std::make_unique<AddressBook>(
      std::make_unique<DnsResolver>(), AddressBook::Options{.dialer = data->process.tls->dialer()});
  ASSIGN_OR_RETURN(MembersView members, OpenUndamaged(config, reasons, data));
  if (config.test_clock) {
    RETURN_IF_ERROR(ReplaceFile(config.data_dir, kTestClockMark, "", Durability::kSynced));
  }
  // --existing forbids the empty directory that would follow.
  if (config.rejoin && !config.existing && IsNoLongerMember(CheckIsAmong(members, *data->dir))) {
    RETURN_IF_ERROR(SetDirectoryAside(config.data_dir));
    spdlog::warn("the cluster no longer uses this node's data, which is now in {}",
                 RemovedDirectoryOf(config.data_dir));
    ASSIGN_OR_RETURN(members, OpenWithCluster(config, reasons, data));
  }
  const Identity& identity = data->dir->identity();
  RETURN_IF_ERROR(CheckInitialCluster(config, members, reasons, *data));
  RETURN_IF_ERROR(CheckIsAmong(members, *data->dir));
  RETURN_IF_ERROR(CheckIsNoCopy(identity, members, config.data_dir, *data->process.tls));
  *membership = std::make_unique<Membership>(members);
  RETURN_IF_ERROR(CheckSyncSuits(config, members));
  if (const std::string text = ListedAddressesText(config.initial_cluster, members); !text.empty())
    spdlog::warn("{}", text);
  // Again, because a node that has just joined may have learned its address.
  RETURN_IF_ERROR(ChoosePortAddresses(config, reasons, data));
  ASSIGN_OR_RETURN(data->has_drill_mark, HasDrillMark(*data->dir));
  RETURN_IF_ERROR(CheckRecoveredStart(config, reasons, data));
  return AdoptSafeguards(config, *(*membership)->Get(), data);
}

absl::Status CheckDataDirReopens(const ServeConfig& config, const NodeTls& tls) {
  ASSIGN_OR_RETURN(
      const std::unique_ptr<const DataDir> dir,
      DataDir::Inspect(config.data_dir, {.node = NodeId(config.node_id), .shards = config.shards}));
  RETURN_IF_ERROR(CheckSafeguards(config, *dir, tls));
  ASSIGN_OR_RETURN(const MembersView members, KnownMembers(*dir));
  RETURN_IF_ERROR(CheckSyncSuits(config, members));
  if (members.members.size() > 1) RETURN_IF_ERROR(CheckClusterSecurity(config, tls));
  return ReadStoredPlacement(*dir).status();
}

void LogEmptyCluster(const ServeConfig& config, const ServedData& data) {
  if (!data.founds_cluster || data.is_restored_founder) return;
  spdlog::info("created a new, empty cluster in {}", AbsoluteDataDir(config.data_dir).string());
}

}  // namespace holdfast
