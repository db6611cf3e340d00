#include "server/cluster/members/member_change.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "server/config/member_address.h"

namespace holdfast {
namespace {

using Kind = MemberChange::Kind;

// Older builds refuse a larger table.
constexpr size_t kEarlyMembersMax = 64;

std::string NameOfNode(NodeId node) { return absl::StrCat("node ", node.value()); }

absl::Status RefuseChange(const std::string& why) { return absl::FailedPreconditionError(why); }

absl::Status CheckNewAddress(const MembersView& now, const MemberChange& change) {
  RETURN_IF_ERROR(CheckMemberAddress(change.address));
  for (const auto& [node, member] : now.members) {
    if (node == change.node || member.address != change.address) continue;
    absl::Status status =
        RefuseChange(absl::StrCat(change.address, " is already the address of ", NameOfNode(node)));
    status.SetPayload(kRefusedField, absl::Cord("address"));
    return status;
  }
  return absl::OkStatus();
}

std::vector<NodeId> JoinedVotersOf(const MembersView& view) {
  std::vector<NodeId> voters;
  for (const auto& [node, member] : view.members) {
    if (member.state == MemberState::kVoter && member.disk != DiskId()) voters.push_back(node);
  }
  return voters;
}

// That those who vote without `node` can go on without it.
absl::Status CheckMajorityWithout(const MembersView& now, const MemberChange& change,
                                  const std::set<NodeId>& up) {
  const NodeId node = change.node;
  std::vector<uint64_t> voters;
  std::vector<uint64_t> down;
  for (const NodeId other : JoinedVotersOf(now)) {
    if (other == node) continue;
    voters.push_back(other.value());
    if (!up.contains(other)) down.push_back(other.value());
  }
  if (voters.empty()) {
    return RefuseChange(
        absl::StrCat(NameOfNode(node),
                     " is the only voter, and the cluster would be lost without it. Add "
                     "another node first (holdfast cluster add)"));
  }
  if (change.is_placed || 2 * (voters.size() - down.size()) > voters.size())
    return absl::OkStatus();
  return RefuseChange(
      absl::StrCat("without ", NameOfNode(node), " the voting members are ",
                   absl::StrJoin(voters, ", "), ", of which ", absl::StrJoin(down, ", "),
                   " cannot be reached, so there would be no majority. Bring them back first"));
}

// Changes a table of the next version in place.
class Changer {
 public:
  Changer(MembersView* next, const MemberChange& change, const std::set<NodeId>& up)
      : next_(*next), change_(change), up_(up) {
    const auto it = next_.members.find(change.node);
    if (it != next_.members.end()) member_ = &it->second;
  }

  absl::Status Apply() {
    switch (change_.kind) {
      case Kind::kAdd:
        return Add();
      case Kind::kRemove:
        return Remove();
      case Kind::kReplace:
        return Replace();
      case Kind::kPromote:
        return Promote();
      case Kind::kDemote:
        return Demote();
      case Kind::kMove:
        return Move();
      case Kind::kJoin:
        return Join();
      case Kind::kForget:
        return Forget();
      case Kind::kLevel:
        next_.level = std::max(next_.level, change_.level);
        return absl::OkStatus();
    }
    return absl::InternalError("an unknown change of the members");
  }

 private:
  absl::Status NotAMember() const {
    return RefuseChange(
        absl::StrCat(NameOfNode(change_.node),
                     " is not a member of the cluster: add it first (holdfast cluster add)"));
  }
  absl::Status IsLeaving() const {
    return RefuseChange(absl::StrCat(
        NameOfNode(change_.node),
        " is being removed: try again when holdfast cluster status no longer shows it"));
  }

  absl::Status CheckKnowsStandbys() const {
    if (next_.level >= kLevelOfStandbys) return absl::OkStatus();
    return RefuseChange(absl::StrCat("a standby needs feature level ", kLevelOfStandbys.value(),
                                     ", but the cluster has ", next_.level.value(),
                                     ": upgrade all nodes, and run holdfast cluster upgrade"));
  }

  absl::Status Add() {
    if (change_.as_standby) RETURN_IF_ERROR(CheckKnowsStandbys());
    RETURN_IF_ERROR(CheckNewAddress(next_, change_));
    if (member_ == nullptr) {
      const size_t limit = next_.level < kLevelOfPlacement ? kEarlyMembersMax : kMembersMax;
      if (next_.members.size() >= limit) {
        return RefuseChange(
            absl::StrCat("the cluster has ", limit, " members, which is the limit"));
      }
      next_.members[change_.node] = {
          .node = change_.node,
          .disk = {},
          .address = change_.address,
          .state = change_.as_standby ? MemberState::kLearner : change_.as,
          .is_standby = change_.as_standby};
      return absl::OkStatus();
    }
    if (member_->state == MemberState::kLeaving) return IsLeaving();
    if (change_.as_standby && !member_->is_standby) {
      return RefuseChange(absl::StrCat(NameOfNode(change_.node),
                                       " is already a member, but not a standby. To make it one, "
                                       "use holdfast cluster demote"));
    }
    if (member_->address == change_.address) return absl::OkStatus();
    return RefuseChange(
        absl::StrCat(NameOfNode(change_.node), " is already a member, at ", member_->address,
                     ". To change its address, use holdfast cluster move. To replace a "
                     "lost disk, use holdfast cluster replace"));
  }

  absl::Status Remove() {
    if (member_ == nullptr || member_->state == MemberState::kLeaving) return absl::OkStatus();
    if (member_->disk == DiskId()) {
      next_.members.erase(change_.node);
      return absl::OkStatus();
    }
    if (member_->state == MemberState::kVoter) {
      RETURN_IF_ERROR(CheckMajorityWithout(next_, change_, up_));
    }
    member_->state = MemberState::kLeaving;
    member_->is_standby = false;
    return absl::OkStatus();
  }

  absl::Status Replace() {
    if (member_ == nullptr) return NotAMember();
    if (member_->state == MemberState::kLeaving) return IsLeaving();
    if (!change_.address.empty()) {
      RETURN_IF_ERROR(CheckNewAddress(next_, change_));
      member_->address = change_.address;
    }
    const bool is_other_disk = change_.disk != DiskId() && change_.disk != member_->disk;
    if (member_->disk == DiskId() || is_other_disk) return absl::OkStatus();
    if (up_.contains(change_.node)) {
      return RefuseChange(
          absl::StrCat(NameOfNode(change_.node),
                       " is running, so its disk is not lost. To replace the disk anyway, stop the "
                       "node first. To remove the node permanently, use holdfast cluster remove"));
    }
    if (member_->state == MemberState::kVoter) {
      RETURN_IF_ERROR(CheckMajorityWithout(next_, change_, up_));
    }
    member_->disk = DiskId();
    return absl::OkStatus();
  }

  absl::Status Promote() {
    if (member_ == nullptr) return NotAMember();
    if (member_->state == MemberState::kLeaving) return IsLeaving();
    member_->state = MemberState::kVoter;
    member_->is_standby = false;
    return absl::OkStatus();
  }

  absl::Status Demote() {
    if (member_ == nullptr) return NotAMember();
    if (member_->state == MemberState::kLeaving) return IsLeaving();
    RETURN_IF_ERROR(CheckKnowsStandbys());
    if (member_->state == MemberState::kVoter) {
      if (change_.is_placed) {
        return RefuseChange(absl::StrCat(
            NameOfNode(change_.node),
            " votes in a cluster with placed shards, so it cannot become a standby. Remove it "
            "(holdfast cluster remove), and add it again with --standby"));
      }
      RETURN_IF_ERROR(CheckMajorityWithout(next_, change_, up_));
    }
    member_->state = MemberState::kLearner;
    member_->is_standby = true;
    return absl::OkStatus();
  }

  absl::Status Move() {
    if (member_ == nullptr) return NotAMember();
    RETURN_IF_ERROR(CheckNewAddress(next_, change_));
    if (member_->address != change_.address && !change_.is_placed && !change_.is_forced) {
      RETURN_IF_ERROR(CheckMoveKeepsMajority(change_.node, JoinedVotersOf(next_), up_));
    }
    member_->address = change_.address;
    return absl::OkStatus();
  }

  absl::Status Join() {
    if (member_ == nullptr) return NotAMember();
    if (member_->state == MemberState::kLeaving) return IsLeaving();
    if (change_.level < next_.level) {
      return RefuseChange(absl::StrCat("the cluster has feature level ", next_.level.value(),
                                       ", and ", NameOfNode(change_.node), " supports ",
                                       change_.level.value(),
                                       ": start it with the version that the other nodes run"));
    }
    RETURN_IF_ERROR(CheckNewAddress(next_, change_));
    if (member_->disk != DiskId() && member_->disk != change_.disk) {
      return RefuseChange(absl::StrCat(NameOfNode(change_.node), " is expected to have disk ",
                                       absl::Hex(member_->disk.value(), absl::kZeroPad16),
                                       ", but this data directory has ",
                                       absl::Hex(change_.disk.value(), absl::kZeroPad16),
                                       ". Start the node with its old --data-dir. If that is lost, "
                                       "replace the disk (holdfast cluster replace ",
                                       change_.node.value(), ") and start the node again"));
    }
    member_->disk = change_.disk;
    member_->address = change_.address;
    return absl::OkStatus();
  }

  absl::Status Forget() {
    if (member_ != nullptr && member_->state == MemberState::kLeaving &&
        member_->disk == change_.disk) {
      next_.members.erase(change_.node);
    }
    return absl::OkStatus();
  }

  MembersView& next_;
  const MemberChange& change_;
  const std::set<NodeId>& up_;
  ClusterMember* member_ = nullptr;
};

}  // namespace

absl::StatusOr<MembersView> Changed(const MembersView& now, const MemberChange& change,
                                    const std::set<NodeId>& up) {
  if (change.node == NodeId() && change.kind != Kind::kLevel) {
    return absl::InvalidArgumentError("the node id is 0");
  }
  MembersView next = now;
  RETURN_IF_ERROR(Changer(&next, change, up).Apply());
  if (next != now) ++next.version;
  return next;
}

absl::Status CheckMoveKeepsMajority(NodeId node, const std::vector<NodeId>& voters,
                                    const std::set<NodeId>& up) {
  if (!up.contains(node) || std::ranges::count(voters, node) == 0) return absl::OkStatus();
  std::vector<std::string> down;
  for (const NodeId voter : voters) {
    if (!up.contains(voter)) down.push_back(NameOfNode(voter));
  }
  const bool has_bare_majority = voters.size() - down.size() == voters.size() / 2 + 1;
  if (down.empty() || !has_bare_majority) return absl::OkStatus();
  const std::string missing = absl::StrJoin(down, " and ");
  return RefuseChange(
      absl::StrCat(NameOfNode(node), " is running, and without ", missing,
                   " a majority needs it. Queues would stop until it runs at the new address. "
                   "Check the node id, "
                   "or bring back ",
                   missing, " first. If you accept the outage, add --yes (force in the API)"));
}

const MembersView& MembersToChange(const MembersView& recorded, const MembersView& known,
                                   uint32_t generation) {
  return generation > 0 && known.version > recorded.version ? known : recorded;
}

uint64_t VersionPastLostMembers(uint64_t version, uint32_t generation) {
  return std::max(version, uint64_t{generation} << 32);
}

}  // namespace holdfast
