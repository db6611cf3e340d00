#include "server/cluster/cluster_admin.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "server/cluster/members/members_codec.h"
#include "server/cluster/placement/placement_table.h"
#include "server/cluster/placement/placement_words.h"
#include "server/config/address.h"
#include "server/engine/hand_out.h"

namespace holdfast {
namespace {

constexpr int kTries = 5;

// The cluster refuses a replaced disk for good, so no shard's majority may depend on it.
absl::Status CheckShardsSpareDisk(const PlacementTable& table, NodeId node,
                                  const std::set<NodeId>& up) {
  std::vector<ShardId> needing;
  for (uint32_t shard = 0; shard < table.rows.size(); ++shard) {
    const std::vector<NodeId> voters = table.rows[shard].FormerVoters();
    if (std::ranges::find(voters, node) == voters.end()) continue;
    const auto left = std::ranges::count_if(voters, [&](NodeId id) { return up.contains(id); });
    if (2 * static_cast<size_t>(left) <= voters.size()) needing.emplace_back(shard);
  }
  if (needing.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "without the disk of ", NodeInWords(node), ", ", ShardsInWords(needing),
      " would have no majority. Start the other nodes first. If their disks are lost too, "
      "recover each shard: stop a node that has a copy, and begin there with holdfast cluster "
      "recover --dry-run --shard ",
      needing.front().value(), " --data-dir DIR"));
}

absl::Status NoMajorityWithout(NodeId node, const absl::Status& cause) {
  return absl::UnavailableError(
      absl::StrCat("not all shards of ", NodeInWords(node),
                   " have a healthy majority without it: ", cause.message()));
}

}  // namespace

void ClusterAdmin::Start(const std::string& address) {
  absl::MutexLock lock(&mutex_);
  address_ = address;
}

void ClusterAdmin::Change(const MemberChange& change, Done done) {
  MemberChange own = change;
  own.is_placed = parts_.cluster->placement()->table()->is_placed();
  Try(own, kTries, std::move(done));
}

bool ClusterAdmin::HasSickDisk(NodeId node) const {
  const std::shared_ptr<const ClusterFacts> facts = parts_.cluster->placement()->facts();
  const auto heard = facts->find(node);
  return heard != facts->end() && heard->second.ailments.has_sick_disk;
}

void ClusterAdmin::ReplaceDamaged(NodeId node, DiskId disk, ReplacedDone done) {
  const Membership::View view = parts_.membership->Get();
  const ClusterMember* const member = view->Find(node);
  if (member == nullptr || member->state == MemberState::kLeaving ||
      (member->disk != DiskId() && member->disk != disk)) {
    return std::move(done)(absl::FailedPreconditionError(
        absl::StrCat("the cluster no longer has ", NodeInWords(node), " with this disk")));
  }
  if (MutantIs(Mutant::kRebuildNeedsNoMajority)) return std::move(done)(true);
  // The table that this node follows may be old, for example if its disk hangs.
  catalog_.Read([this, member = *member, disk, done = std::move(done)](
                    const absl::StatusOr<PlacementCatalog::Entry>& read) mutable {
    if (!read.ok()) return std::move(done)(NoMajorityWithout(member.node, read.status()));
    const std::shared_ptr<const PlacementTable> own = parts_.cluster->placement()->table();
    const PlacementTable& table = own->version > read->table.version ? *own : read->table;
    ReplaceIfSpare(member, disk, table, std::move(done));
  });
}

// The damaged node is down. So a shard that commits has all its entries on a majority of others.
void ClusterAdmin::ReplaceIfSpare(const ClusterMember& member, DiskId disk,
                                  const PlacementTable& table, ReplacedDone done) {
  const uint32_t count = parts_.engine->Info().shards;
  std::vector<ShardId> shards;
  for (uint32_t shard = 0; shard < count; ++shard) {
    if (!table.is_placed() || table.rows[shard].Names(member.node)) shards.emplace_back(shard);
  }
  auto committed = [this, node = member.node, disk, was_replaced = member.disk == DiskId(),
                    done = std::move(done)](const ExecuteResult& result) mutable {
    if (!result.status.ok()) return std::move(done)(NoMajorityWithout(node, result.status));
    if (was_replaced) return std::move(done)(true);
    Change({.kind = MemberChange::Kind::kReplace, .node = node, .disk = disk},
           [done = std::move(done)](const absl::StatusOr<MembersView>& members) mutable {
             std::move(done)(members.ok() ? absl::StatusOr<bool>(false) : members.status());
           });
  };
  parts_.engine->Execute(IdleCommand(shards, count), std::move(committed), kNoClient);
}

absl::StatusOr<MembersView> ClusterAdmin::Present(const ClusterRecordRow& record) const {
  const Membership::View known = parts_.membership->Get();
  // Until the first change the members are those of the start.
  MembersView recorded = *known;
  recorded.version = 0;
  if (record.version > 0) {
    ASSIGN_OR_RETURN(recorded, DecodeMembers(record.record));
  }
  return MembersToChange(recorded, *known, parts_.cluster->GenerationOfFirstShard());
}

absl::StatusOr<MembersView> ClusterAdmin::Next(MembersView now, const MemberChange& change) const {
  absl::MutexLock lock(&mutex_);
  if (address_.empty()) return absl::UnavailableError("the node is starting");
  const NodeId self = parts_.engine->Info().node;
  const auto me = now.members.find(self);
  const bool invites = change.kind == MemberChange::Kind::kAdd;
  if (invites && change.node != self && parts_.has_test_clock) {
    return absl::FailedPreconditionError(
        "this node runs with --test-clock, so it cannot be part of a cluster");
  }
  if (invites && change.node != self && parts_.alone_only) {
    return absl::FailedPreconditionError(
        "this node runs with --sync interval, which only a single node can use: restart it with "
        "--sync always, then add others");
  }
  const bool tells_own_address = me != now.members.end() && me->second.address.empty();
  if (tells_own_address) me->second.address = address_;
  if (invites && me != now.members.end() && IsForAnyInterface(me->second.address)) {
    return absl::FailedPreconditionError(
        absl::StrCat("other nodes cannot reach this one at ", me->second.address,
                     ": restart it with --advertise HOST:PORT, then add them"));
  }
  std::set<NodeId> up = parts_.cluster->NodesUp();
  // No majority may be left to depend on a sick disk.
  std::erase_if(up, [&](NodeId node) { return node != change.node && HasSickDisk(node); });
  ASSIGN_OR_RETURN(MembersView next, Changed(now, change, up));
  if (change.kind == MemberChange::Kind::kReplace && now.ReplicaOf(change.node) != ReplicaId()) {
    RETURN_IF_ERROR(CheckShardsSpareDisk(*parts_.cluster->placement()->table(), change.node, up));
  }
  if (change.kind == MemberChange::Kind::kMove && !change.is_forced && next != now) {
    const std::shared_ptr<const PlacementTable> table = parts_.cluster->placement()->table();
    for (const PlacementRow& row : table->rows) {
      RETURN_IF_ERROR(CheckMoveKeepsMajority(change.node, row.FormerVoters(), up));
    }
  }
  return next;
}

void ClusterAdmin::Try(const MemberChange& change, int tries_left, Done done) {
  parts_.engine->Ask(ClusterRecordQuery(), [this, change, tries_left, done = std::move(done)](
                                               ClusterRecordResult result) mutable {
    if (!result.status.ok()) return std::move(done)(result.status);
    const absl::StatusOr<MembersView> now = Present(result.cluster_record);
    if (!now.ok()) return std::move(done)(now.status());
    absl::StatusOr<MembersView> next = Next(*now, change);
    if (!next.ok()) return std::move(done)(next.status());
    // What is there already is what was just read, linearizably.
    if (next->version == now->version) return std::move(done)(std::move(next));
    next->version = VersionPastLostMembers(next->version, parts_.cluster->GenerationOfFirstShard());
    const std::string record = EncodeMembers(*next);
    if (record.size() > kClusterRecordBytesMax) {
      return std::move(done)(absl::FailedPreconditionError(
          "the table of members would exceed 64 KiB: give the nodes shorter addresses"));
    }
    const PutClusterRecordCommand put{.version = result.cluster_record.version, .record = record};
    parts_.engine->Execute(
        {.request = {}, .body = put},
        [this, change, tries_left, next = *std::move(next),
         done = std::move(done)](ExecuteResult executed) mutable {
          if (!executed.status.ok()) return std::move(done)(executed.status);
          if (executed.outcome.code == OutcomeCode::kOk) return std::move(done)(std::move(next));
          if (executed.outcome.code == OutcomeCode::kRecordChanged && tries_left > 1) {
            return Try(change, tries_left - 1, std::move(done));
          }
          std::move(done)(absl::AbortedError("the members of the cluster changed in the meantime"));
        },
        kNoClient);
  });
}

absl::Status ClusterAdmin::Transfer(const std::vector<ShardId>& shards, NodeId to) {
  const Membership::View view = parts_.membership->Get();
  const ClusterMember* const member = view->Find(to);
  if (member == nullptr || member->state != MemberState::kVoter || member->disk == DiskId()) {
    return absl::FailedPreconditionError(
        absl::StrCat("node ", to.value(), " is not a voting member of the cluster"));
  }
  if (!parts_.cluster->NodesUp().contains(to)) {
    return absl::FailedPreconditionError(
        absl::StrCat("node ", to.value(), " cannot be reached, so it cannot lead"));
  }
  if (HasSickDisk(to)) {
    return absl::FailedPreconditionError(
        absl::StrCat("node ", to.value(), " has a sick disk, so it cannot lead"));
  }
  for (const ShardId shard : shards) parts_.cluster->TransferLeadership(shard, to);
  return absl::OkStatus();
}

}  // namespace holdfast
