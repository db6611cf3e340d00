#include "server/services/metrics/layout_watch.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "server/cluster/members/standbys.h"
#include "server/services/metrics/findings.h"

namespace holdfast {
namespace {

constexpr absl::Duration kRemovedStandbyShowsFor = absl::Hours(1);
// A node is added, joins, begins to leave, and is forgotten.
constexpr uint64_t kChangesOfAFormerMember = 4;

// What the data directory shows, so it also holds after a restart.
bool HadOtherMembers(const LayoutWatch::Layout& layout) {
  const std::vector<InitialMember>& founders = layout.initial.members;
  if (founders.size() != 1) return true;
  // A recovery makes a cluster of one founder with an address, and changes its table.
  const uint64_t changes = founders.front().address.empty() ? kChangesOfAFormerMember : 1;
  // Each upgrade changes the table too.
  return layout.members.version + layout.initial.level.value() >=
         changes + layout.members.level.value();
}

}  // namespace

void LayoutWatch::NoteZone(NodeId node, const std::string& zone) {
  absl::MutexLock lock(&mutex_);
  zones_[node] = zone;
}

void LayoutWatch::Report(const Layout& layout, MonotonicTime now, v1::NodeStatus* status) {
  absl::MutexLock lock(&mutex_);
  std::erase_if(zones_, [&](const auto& one) { return layout.members.Find(one.first) == nullptr; });
  AddFinding(ProblemKind::kOneDisk, FindOneDisk(layout), status);
  AddFinding(ProblemKind::kVotersSplit, FindSplitVoters(layout), status);
  AddFinding(ProblemKind::kStandbyRemoved, FindRemovedStandby(layout.members, now), status);
}

std::string LayoutWatch::FindOneDisk(const Layout& layout) {
  std::vector<NodeId> copies;
  for (const auto& [node, member] : layout.members.members) {
    if (member.disk != DiskId() && member.state != MemberState::kLeaving) copies.push_back(node);
  }
  saw_other_disks_ |= copies.size() > 1;
  // With a number of replicas, this is the problem last_replica.
  if (copies.size() != 1 || layout.replicas != 0) return "";
  if (!saw_other_disks_ && !HadOtherMembers(layout)) return "";
  return absl::StrCat("the cluster is left on one disk, so the loss of node ",
                      copies.front().value(),
                      " would lose all jobs. Take a backup, and add two nodes");
}

std::string LayoutWatch::FindSplitVoters(const Layout& layout) {
  // A cluster with a number of replicas cannot switch over.
  if (layout.replicas != 0) return "";
  std::map<std::string, std::vector<uint64_t>> by_zone;
  size_t voters = 0;
  size_t largest = 0;
  for (const auto& [node, member] : layout.members.members) {
    if (member.state != MemberState::kVoter) continue;
    // The cluster is growing, or replacing a disk.
    if (member.disk == DiskId()) return "";
    std::vector<uint64_t>& zone = by_zone[zones_[node]];
    zone.push_back(node.value());
    largest = std::max(largest, zone.size());
    ++voters;
  }
  const bool has_zones = !by_zone.contains("");
  if (has_zones && by_zone.size() == 1) return "";
  std::string risk;
  if (has_zones && by_zone.size() == 2 && voters != 3) {
    const auto& [one, other] = std::pair(*by_zone.begin(), *by_zone.rbegin());
    risk = absl::StrCat("the voters are split between the zones ", one.first, " (",
                        absl::StrJoin(one.second, ","), ") and ", other.first, " (",
                        absl::StrJoin(other.second, ","), "), so the loss of ",
                        2 * largest == voters ? "either zone" : "the larger zone");
  } else if (voters % 2 == 0) {
    // Each region may have several zones.
    risk = absl::StrCat(voters, " nodes vote, an even number, so the loss of half of them");
  } else {
    return "";
  }
  return risk +
         " would stop every queue. If a switch-over was interrupted, run it again. Otherwise, use "
         "an odd number of voters, in one zone or at least three";
}

std::string LayoutWatch::FindRemovedStandby(const MembersView& members, MonotonicTime now) {
  if (std::vector<NodeId> joined = StandbysOf(members); !joined.empty()) {
    last_standbys_ = std::move(joined);
  }
  if (std::ranges::any_of(members.members, [](const auto& one) { return one.second.is_standby; })) {
    had_standby_at_ = now;
    return "";
  }
  const bool was_promoted = std::ranges::any_of(last_standbys_, [&members](NodeId node) {
    const ClusterMember* const member = members.Find(node);
    return member != nullptr && member->state == MemberState::kVoter;
  });
  if (was_promoted || now - had_standby_at_ >= kRemovedStandbyShowsFor) last_standbys_.clear();
  if (last_standbys_.empty()) return "";
  return "the last standby was removed, so no node can take over if this region is lost. Unless "
         "that was intended, add a standby";
}

}  // namespace holdfast
