#include "server/cluster/data_dir/data_dir.h"

#include <dirent.h>
#include <fcntl.h>
#include <spdlog/spdlog.h>
#include <sys/file.h>
#include <sys/random.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <filesystem>
#include <fstream>
#include <nlohmann/json.hpp>
#include <sstream>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "base/errno_status.h"
#include "base/private_files.h"
#include "base/status_macros.h"
#include "server/cluster/data_dir/damage_files.h"
#include "server/cluster/data_dir/restoring.h"
#include "server/cluster/data_dir/small_files.h"
#include "xxhash.h"

namespace holdfast {
namespace {

using nlohmann::json;

constexpr int kFormat = 2;
constexpr int kFormatRecovery = 3;  // with a recovery that has not ended
constexpr int kFormatAlone = 1;     // without members: every cluster was of one node
constexpr int kFormatLevel = 4;     // with a feature level; a recovery may be there
constexpr uint32_t kShardsDefault = 16;
constexpr uint32_t kShardsMax = 4096;

absl::Status FromErrno(const std::string& what) { return ErrnoStatus(errno, what); }

std::string Hex(uint64_t v) { return absl::StrFormat("%016x", v); }

std::string ChecksumOf(const json& fields) {
  const std::string text = fields.dump();
  return Hex(XXH3_64bits(text.data(), text.size()));
}

absl::StatusOr<uint64_t> RandomNumber() {
  uint64_t number = 0;
  while (number == 0) {
    if (getrandom(&number, sizeof(number), 0) != sizeof(number)) return FromErrno("getrandom");
  }
  return number;
}

json ToJson(const std::vector<InitialMember>& members) {
  json list = json::array();
  for (const InitialMember& member : members) {
    list.push_back({{"node_id", member.node.value()},
                    {"disk_id", Hex(member.disk.value())},
                    {"address", member.address}});
  }
  return list;
}

std::string IdentityText(const Identity& identity) {
  const bool has_level = identity.level > kFirstLevel;
  const int format = identity.recovery.has_value() ? kFormatRecovery : kFormat;
  json fields = {{"format", has_level ? kFormatLevel : format},
                 {"cluster_id", identity.cluster.cluster_id},
                 {"node_id", identity.node.value()},
                 {"disk_id", Hex(identity.disk.value())},
                 {"shards", identity.cluster.shards},
                 {"initial_members", ToJson(identity.cluster.members)},
                 {"incarnation", identity.incarnation}};
  if (identity.recovery.has_value()) {
    fields["recovery"] = {{"cluster_id", identity.recovery->cluster_id},
                          {"initial_members", ToJson(identity.recovery->members)}};
  }
  if (has_level) {
    fields["feature_level"] = identity.level.value();
    fields["initial_feature_level"] = identity.cluster.level.value();
    if (identity.recovery.has_value()) {
      fields["recovery"]["feature_level"] = identity.recovery->level.value();
    }
  }
  if (!identity.former_cluster_id.empty()) fields["former_cluster_id"] = identity.former_cluster_id;
  if (!identity.fenced_cluster_id.empty()) fields["fenced_cluster_id"] = identity.fenced_cluster_id;
  fields["checksum"] = ChecksumOf(fields);
  return fields.dump(2) + "\n";
}

DiskId DiskFromText(const std::string& text) {
  return DiskId(std::strtoull(text.c_str(), nullptr, 16));
}

std::vector<InitialMember> MembersOf(const json& fields) {
  std::vector<InitialMember> members;
  for (const json& member : fields.value("initial_members", json::array())) {
    members.push_back({.node = NodeId(member.value("node_id", uint64_t{0})),
                       .disk = DiskFromText(member.value("disk_id", "")),
                       .address = member.value("address", "")});
  }
  return members;
}

absl::StatusOr<Identity> FromText(const std::string& path, const std::string& text) {
  const auto damaged = [&](const std::string& why) {
    return absl::DataLossError(
        absl::StrCat(path, " is damaged: ", why,
                     ". In a cluster, replace this node's disk. A single node needs a backup"));
  };
  json fields = json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (!fields.is_object() || !fields.contains("checksum")) return damaged("not a JSON object");
  const json checksum = fields["checksum"];
  fields.erase("checksum");
  if (checksum != json(ChecksumOf(fields))) return damaged("its checksum does not match");
  const int format = fields.value("format", 0);
  if (format < kFormatAlone || format > kFormatLevel) {
    return absl::UnimplementedError(absl::StrCat(path, " has format ", format,
                                                 "; this version knows formats ", kFormatAlone,
                                                 " to ", kFormatLevel));
  }
  Identity identity;
  identity.node = NodeId(fields.value("node_id", uint64_t{0}));
  identity.disk = DiskFromText(fields.value("disk_id", ""));
  identity.incarnation = fields.value("incarnation", uint64_t{0});
  identity.level = FeatureLevel(fields.value("feature_level", kFirstLevel.value()));
  if (identity.level > kNewestLevel) {
    return absl::UnimplementedError(
        absl::StrCat("the cluster of ", path, " has feature level ", identity.level.value(),
                     ", and this version supports ", kNewestLevel.value(),
                     ": start a newer version of holdfast"));
  }
  identity.former_cluster_id = fields.value("former_cluster_id", "");
  identity.fenced_cluster_id = fields.value("fenced_cluster_id", "");
  InitialCluster& cluster = identity.cluster;
  cluster.cluster_id = fields.value("cluster_id", "");
  cluster.shards = fields.value("shards", 0u);
  cluster.level = FeatureLevel(fields.value("initial_feature_level", kFirstLevel.value()));
  if (format == kFormatAlone) {
    cluster.members = {{.node = identity.node, .disk = identity.disk, .address = {}}};
    return identity;
  }
  cluster.members = MembersOf(fields);
  if (fields.contains("recovery")) {
    const json recovery = fields.value("recovery", json::object());
    identity.recovery =
        InitialCluster{.cluster_id = recovery.value("cluster_id", ""),
                       .shards = cluster.shards,
                       .members = MembersOf(recovery),
                       .level = FeatureLevel(recovery.value("feature_level", kFirstLevel.value()))};
  }
  return identity;
}

bool HoldsFiles(const std::string& path) {
  DIR* directory = opendir(path.c_str());
  if (directory == nullptr) return false;
  bool found = false;
  while (const dirent* entry = readdir(directory)) {
    const std::string_view name = entry->d_name;
    found |= name != "." && name != ".." && name != "LOCK" && name != "identity.json.new" &&
             name != "lost+found" && !name.starts_with(".gitignore");
  }
  closedir(directory);
  return found;
}

// The default directory is often inside a project's repository. The node works without the file.
void HideFromGit(const std::string& path) {
  if (access((path + "/.gitignore").c_str(), F_OK) == 0) return;
  ReplaceFile(path, ".gitignore", "*\n", Durability::kNone).IgnoreError();
}

absl::StatusOr<Identity> Draw(const DataDir::Wanted& wanted) {
  Identity identity;
  ASSIGN_OR_RETURN(const uint64_t disk, RandomNumber());
  identity.disk = DiskId(disk);
  identity.node = wanted.node;
  identity.cluster.shards = wanted.shards == 0 ? kShardsDefault : wanted.shards;
  if (wanted.cluster == DataDir::Wanted::Cluster::kAlone) {
    ASSIGN_OR_RETURN(
        identity.cluster,
        MakeCluster(identity.cluster.shards,
                    {{.node = identity.node, .disk = identity.disk, .address = {}}}, kNewestLevel));
    identity.level = identity.cluster.level;
  }
  return identity;
}

}  // namespace

const InitialMember* InitialCluster::Find(NodeId node) const {
  for (const InitialMember& member : members) {
    if (member.node == node) return &member;
  }
  return nullptr;
}

absl::StatusOr<InitialCluster> MakeCluster(uint32_t shards, std::vector<InitialMember> members,
                                           FeatureLevel level) {
  ASSIGN_OR_RETURN(const uint64_t high, RandomNumber());
  ASSIGN_OR_RETURN(const uint64_t low, RandomNumber());
  return InitialCluster{.cluster_id = Hex(high) + Hex(low),
                        .shards = shards,
                        .members = std::move(members),
                        .level = level};
}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::Open(const std::string& path,
                                                       const Wanted& wanted) {
  if (wanted.shards > kShardsMax) {
    return absl::InvalidArgumentError(
        absl::StrCat("shards = ", wanted.shards, " is out of [1, ", kShardsMax, "]"));
  }
  if (mkdir(path.c_str(), 0700) != 0 && errno != EEXIST) {
    return FromErrno(absl::StrCat("create data directory ", path));
  }
  if (struct stat about = {}; stat((path + "/.").c_str(), &about) != 0 && errno == EACCES) {
    return absl::PermissionDeniedError(
        absl::StrCat("this user may not open the data directory ", path,
                     ". Run the node as its owner, or change the owner with chown -R"));
  }
  // Its entry in the parent, too, must survive a power cut; also when an earlier start made it
  // and did not come this far.
  RETURN_IF_ERROR(SyncDirectory(path + "/.."));
  ASSIGN_OR_RETURN(std::unique_ptr<DataDir> dir, Lock(path));
  if (const absl::Status status = MakePrivate(path, geteuid()); status.ok()) {
    CreatePrivateFiles();
  } else {
    spdlog::warn("other users may be able to read the jobs: {}", std::string(status.message()));
  }
  RETURN_IF_ERROR(dir->LoadOrCreate(wanted));
  std::error_code ignored;  // the files only take room, and the next start tries again
  std::filesystem::remove_all(absl::StrCat(path, "/", kRecoveringFolder), ignored);
  return dir;
}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::OpenForRepair(const std::string& path) {
  struct stat info;
  if (stat((path + "/identity.json").c_str(), &info) != 0) {
    return FromErrno(absl::StrCat(path, " is not a Holdfast data directory: open identity.json"));
  }
  ASSIGN_OR_RETURN(std::unique_ptr<DataDir> dir, Lock(path));
  // What an administrator's account makes here, the node's own must be able to read.
  if (info.st_uid == geteuid()) CreatePrivateFiles();
  RETURN_IF_ERROR(dir->Load().status());
  if (dir->identity_.has_cluster()) return dir;
  return absl::FailedPreconditionError(absl::StrCat(
      path, " was created for a cluster that the node never joined, so it has no jobs"));
}

absl::StatusOr<std::unique_ptr<const DataDir>> DataDir::Inspect(const std::string& path,
                                                                const Wanted& wanted) {
  std::unique_ptr<DataDir> dir(new DataDir(path, -1));
  ASSIGN_OR_RETURN(const bool is_used, dir->Load());
  if (!is_used) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the data directory ", path, " has no readable identity.json, so it holds no node"));
  }
  RETURN_IF_ERROR(dir->CheckIsWanted(wanted));
  return std::unique_ptr<const DataDir>(std::move(dir));
}

absl::StatusOr<std::unique_ptr<DataDir>> DataDir::Lock(const std::string& path) {
  const std::string lock = path + "/LOCK";
  const int fd = open(lock.c_str(), O_RDWR | O_CREAT | O_CLOEXEC, 0644);
  if (fd < 0) return FromErrno(absl::StrCat("open ", lock));
  std::unique_ptr<DataDir> dir(new DataDir(path, fd));
  if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
    if (errno != EWOULDBLOCK) return FromErrno(absl::StrCat("lock ", lock));
    return absl::FailedPreconditionError(absl::StrCat(
        "the data directory ", path, " is in use by another process (", lock, " is locked)"));
  }
  return dir;
}

DataDir::~DataDir() {
  if (lock_fd_ >= 0) close(lock_fd_);
}

absl::StatusOr<bool> DataDir::Load() {
  const std::string path = path_ + "/identity.json";
  std::ifstream file(path, std::ios::binary);
  if (!file) return false;
  std::ostringstream text;
  text << file.rdbuf();
  ASSIGN_OR_RETURN(identity_, FromText(path, text.str()));
  return true;
}

absl::Status DataDir::CheckIsWanted(const Wanted& wanted) const {
  if (identity_.node != wanted.node) {
    return absl::FailedPreconditionError(
        absl::StrCat(path_, " belongs to node ", identity_.node.value(), ", not to node ",
                     wanted.node.value(), ": correct --node-id or --data-dir"));
  }
  if (identity_.recovery.has_value()) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the recovery of ", path_,
        " was interrupted: run the same cluster recover command again, with all its flags"));
  }
  if (!identity_.has_cluster()) {
    if (wanted.cluster == Wanted::Cluster::kAlone) {
      return absl::FailedPreconditionError(
          absl::StrCat(path_,
                       " was created for a cluster that the node has not joined yet: start it with "
                       "the same --initial-cluster again, or use an empty directory"));
    }
  } else if (wanted.shards != 0 && identity_.cluster.shards != wanted.shards) {
    return absl::FailedPreconditionError(absl::StrCat(
        path_, " has ", identity_.cluster.shards, " shards, not ", wanted.shards,
        ": the number is fixed when a cluster is created. Start the node without --shards"));
  }
  return absl::OkStatus();
}

absl::Status DataDir::LoadOrCreate(const Wanted& wanted) {
  ASSIGN_OR_RETURN(const bool is_used, Load());
  if (!is_used) {
    if (access(absl::StrCat(path_, "/", kRestoringFolder).c_str(), F_OK) == 0) {
      return absl::FailedPreconditionError(absl::StrCat(
          "the restore into ", path_, " did not finish: run holdfast backup restore again"));
    }
    if (HoldsFiles(path_) && !IsBeingRebuilt(path_)) {
      return absl::FailedPreconditionError(
          absl::StrCat(path_,
                       " has files but no identity.json, so it is damaged or not a Holdfast data "
                       "directory. Use an empty directory"));
    }
    ASSIGN_OR_RETURN(identity_, Draw(wanted));
  }
  RETURN_IF_ERROR(CheckIsWanted(wanted));
  if (!identity_.has_cluster() && wanted.shards != 0) identity_.cluster.shards = wanted.shards;
  Identity identity = identity_;
  ++identity.incarnation;
  RETURN_IF_ERROR(Replace(std::move(identity)));
  // Only now, because 0.3.0 rejects a directory that has this file but no identity.
  if (!is_used) HideFromGit(path_);
  return absl::OkStatus();
}

absl::Status DataDir::Replace(Identity identity) {
  RETURN_IF_ERROR(ReplaceFile(path_, "identity.json", IdentityText(identity), Durability::kSynced));
  identity_ = std::move(identity);
  return absl::OkStatus();
}

absl::Status DataDir::SetCluster(InitialCluster cluster) {
  CHECK(!identity_.has_cluster());
  CHECK(!cluster.cluster_id.empty());
  Identity identity = identity_;
  identity.cluster = std::move(cluster);
  identity.level = identity.cluster.level;
  if (identity.cluster.Find(identity.node) == nullptr) {
    const auto now = static_cast<uint64_t>(std::max<int64_t>(absl::ToUnixSeconds(absl::Now()), 0));
    identity.incarnation = std::max(identity.incarnation, now);
  }
  return Replace(std::move(identity));
}

absl::Status DataDir::RaiseLevel(FeatureLevel level) {
  absl::MutexLock lock(&raising_);
  if (level <= std::max(identity_.level, raised_)) return absl::OkStatus();
  Identity identity = identity_;
  identity.level = level;
  RETURN_IF_ERROR(ReplaceFile(path_, "identity.json", IdentityText(identity), Durability::kSynced));
  raised_ = level;
  return absl::OkStatus();
}

absl::Status DataDir::BeginRecovery(InitialCluster cluster, Role role) {
  CHECK(!identity_.recovery.has_value());
  CHECK(!cluster.cluster_id.empty());
  Identity identity = identity_;
  identity.recovery = std::move(cluster);
  if (role == Role::kStandby) identity.former_cluster_id = identity.cluster.cluster_id;
  return Replace(std::move(identity));
}

absl::Status DataDir::EndRecovery() {
  CHECK(identity_.recovery.has_value());
  Identity identity = identity_;
  identity.cluster = *std::exchange(identity.recovery, std::nullopt);
  return Replace(std::move(identity));
}

absl::Status DataDir::FenceFormerCluster() {
  CHECK(!identity_.former_cluster_id.empty());
  Identity identity = identity_;
  identity.fenced_cluster_id = identity.former_cluster_id;
  return Replace(std::move(identity));
}

absl::Status DataDir::WriteMembers(const std::string& text) const {
  return ReplaceFile(path_, "members.json", text, Durability::kSynced);
}

absl::StatusOr<std::string> DataDir::ReadMembers() const {
  return ReadIfThere(path_ + "/members.json");
}

absl::Status DataDir::WritePlacement(const std::string& bytes) const {
  return ReplaceFile(path_, "placement", bytes, Durability::kSynced);
}

absl::StatusOr<std::string> DataDir::ReadPlacement() const {
  return ReadIfThere(path_ + "/placement");
}

absl::Status DataDir::WriteClock(const std::string& text) const {
  return ReplaceFile(path_, "clock.json", text, Durability::kSynced);
}

absl::StatusOr<std::string> DataDir::ReadClock() const {
  return ReadIfThere(path_ + "/clock.json");
}

absl::Status DataDir::WritePorts(const std::string& json) const {
  return ReplaceFile(path_, "ports.json", json, Durability::kNone);
}

}  // namespace holdfast
