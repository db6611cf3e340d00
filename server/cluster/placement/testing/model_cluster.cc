#include "server/cluster/placement/testing/model_cluster.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "queue/model/feature_level.h"
#include "server/cluster/placement/placement_draft.h"

namespace holdfast {
namespace {

constexpr int64_t kModelSecond = 1'000'000;
constexpr uint64_t kModelDiskBytes = 1'000'000'000;

}  // namespace

ModelCluster::ModelCluster(const std::string& zones, uint32_t shards, uint64_t seed) : prng_(seed) {
  members.level = kLevelOfPlacement;
  Group group;
  for (const char zone : zones) group.voters.push_back(Join(zone));
  groups.assign(shards, group);
  for (size_t i = 0; i < shards; ++i) groups[i].leader = group.voters[i % zones.size()];
  Report();
}

NodeId ModelCluster::Join(char zone, MemberState state) {
  const NodeId node(++last_node_);
  members.members[node] = {.node = node, .disk = DiskId(last_node_), .address = "", .state = state};
  facts[node] = {.is_up = true, .was_heard = true, .zone = zone == '-' ? "" : std::string(1, zone)};
  space_[node] = kModelDiskBytes;
  return node;
}

bool ModelCluster::IsUp(NodeId node) const {
  const auto it = facts.find(node);
  return it != facts.end() && it->second.is_up;
}

void ModelCluster::Kill(NodeId node) {
  if (!IsUp(node)) return;
  facts[node].is_up = false;
  facts[node].for_micros = 0;
}

void ModelCluster::Revive(NodeId node) {
  if (IsUp(node)) return;
  members.members.at(node).disk = DiskId(node.value());
  facts[node].is_up = true;
  facts[node].for_micros = 0;
}

void ModelCluster::ForgetDisk(NodeId node) {
  for (Group& group : groups) {
    std::ranges::replace(group.voters, node, NodeId());
    std::ranges::sort(group.voters);
    group.learners.erase(node);
  }
}

void ModelCluster::LoseDisk(NodeId node) {
  Kill(node);
  members.members.at(node).disk = DiskId();
  ForgetDisk(node);
}

void ModelCluster::SetFreeReserves(NodeId node, double reserves) {
  space_[node] = static_cast<uint64_t>(reserves * kReserveBytes);
  for (const Group& group : groups) {
    if (HasNode(group.voters, node)) space_[node] += group.bytes;
  }
  Report();
}

absl::Status ModelCluster::Change(const PlacementChange& change) {
  absl::StatusOr<PlacementTable> next = ChangedPlacement(now(), change);
  if (!next.ok()) return next.status();
  table = *std::move(next);
  return absl::OkStatus();
}

bool ModelCluster::HasQuorum(const std::vector<NodeId>& voters) const {
  const auto up = std::ranges::count_if(voters, [&](NodeId node) { return IsUp(node); });
  return 2 * static_cast<size_t>(up) > voters.size();
}

void ModelCluster::Advance(Group* group, const PlacementRow& row) {
  if (!HasQuorum(group->voters)) {
    group->leader = NodeId();
    return;
  }
  const auto may_lead = [&](NodeId node) { return IsUp(node) && HasNode(group->voters, node); };
  const auto elect = [&](NodeId node) {
    if (std::exchange(group->leader, node) != node) ++group->term;
  };
  if (!may_lead(group->leader)) elect(*std::ranges::find_if(group->voters, may_lead));
  std::erase_if(group->learners, [&](const auto& learner) { return !row.HasVoter(learner.first); });
  if (group->voters == row.voters) {
    if (may_lead(row.leader)) elect(row.leader);
    return;
  }
  bool is_ready = HasQuorum(row.voters);
  for (const NodeId node : NodesWithout(row.voters, group->voters)) {
    if (!IsUp(node)) {
      is_ready = false;
      continue;
    }
    uint64_t& left = group->learners.try_emplace(node, prng_.Between(2, 5)).first->second;
    if (left > 0 && !group->is_stalled) --left;
    is_ready = is_ready && left == 0;
  }
  if (!is_ready) return;
  group->voters = row.voters;
  group->learners.clear();
  if (!may_lead(group->leader)) elect(*std::ranges::find_if(group->voters, may_lead));
}

void ModelCluster::Report() {
  for (auto& [node, reported] : facts) {
    if (!reported.is_up) continue;
    reported.replicas.clear();
    reported.placement_version = reported.replicas_version = table.version;
    reported.disk = {kModelDiskBytes, space_[node], kReserveBytes};
  }
  for (uint32_t shard = 0; shard < groups.size(); ++shard) {
    const Group& group = groups[shard];
    ReplicaFacts report = {.shard = ShardId(shard),
                           .term = Term(group.term),
                           .applied_term = Term(group.term),
                           .applied = LogIndex(second_),
                           .voters = group.voters,
                           .bytes = group.bytes};
    for (const auto& [node, left] : group.learners) report.learners.push_back(node);
    for (const NodeId node : NodesWith(group.voters, report.learners)) {
      if (!IsUp(node)) continue;
      NodeFacts& reported = facts[node];
      reported.disk.free_bytes -= std::min(reported.disk.free_bytes, group.bytes);
      ReplicaFacts& replica = reported.replicas.emplace_back(report);
      if (node != group.leader) continue;
      replica.leading = true;
      replica.is_stalled = group.is_stalled && !group.learners.empty();
      replica.caught_up = group.voters;
      std::erase_if(replica.caught_up, [&](NodeId voter) { return !IsUp(voter); });
    }
  }
}

void ModelCluster::Run(int seconds) {
  for (int i = 0; i < seconds; ++i) {
    ++second_;
    for (auto& [node, reported] : facts) reported.for_micros += kModelSecond;
    PlacementRow everywhere;
    for (const auto& [node, member] : members.members) {
      if (member.state == MemberState::kVoter && member.disk != DiskId()) {
        everywhere.voters.push_back(node);
      }
    }
    for (size_t shard = 0; shard < groups.size(); ++shard) {
      Advance(&groups[shard], table.is_placed() ? table.rows[shard] : everywhere);
    }
    Report();
    Plan();
    std::erase_if(members.members, [&](const auto& member) {
      const NodeId node = member.first;
      const auto names = [&](const PlacementRow& row) { return row.Names(node); };
      const auto has = [&](const Group& group) { return HasNode(group.voters, node); };
      if (member.second.state != MemberState::kLeaving) return false;
      if (std::ranges::any_of(table.rows, names) || std::ranges::any_of(groups, has)) return false;
      facts.erase(node);
      return true;
    });
  }
}

bool ModelCluster::Settle() {
  for (int quiet = 0, seconds = 0; seconds < 3000; ++seconds) {
    const uint64_t version = table.version;
    Run(1);
    const bool moves = std::ranges::any_of(table.rows, &PlacementRow::is_open);
    quiet = moves || table.version != version ? 0 : quiet + 1;
    if (quiet > kSteadyAfterMicros / kModelSecond) return true;
  }
  return false;
}

void ModelCluster::Fault(size_t shard, const std::string& what) {
  faults.push_back(absl::StrCat("second ", second_, ", shard ", shard, ": ", what));
}

void ModelCluster::CheckBegun(size_t shard, const PlacementRow& next) {
  const PlacementRow& row = table.rows[shard];
  const Group& group = groups[shard];
  if (group.leader == NodeId() || !HasQuorum(next.voters)) Fault(shard, "the move cannot work");
  if (next.version != table.version + 1) Fault(shard, "the row has an old version");
  for (const NodeId node : NodesWith(group.voters, row.voters)) {
    if (node != NodeId() && !next.Names(node)) Fault(shard, "the row forgets a replica");
  }
  if (next.cause == MoveCause::kCancel) return;
  if (row.is_open() || next.incoming.size() > 1) Fault(shard, "two moves at once");
  if (next.voters.size() < std::min(row.voters.size(), VotersWanted(now())[shard])) {
    Fault(shard, "too few voters");
  }
  const bool is_optional = next.cause == MoveCause::kBalance || next.cause == MoveCause::kDisk;
  const size_t before = Clustering(row.voters);
  if (is_optional && Clustering(next.voters) > before) Fault(shard, "the spread gets worse");
  if (next.cause == MoveCause::kZones && Clustering(next.voters) >= before) {
    Fault(shard, "the spread gets no better");
  }
  if (is_optional && !row.pinned.empty()) Fault(shard, "the pin is ignored");
  for (const NodeId node : next.incoming) {
    ++copies;
    const bool drains = table.nodes.contains(node) && table.nodes.at(node).drains;
    if (!IsUp(node) || drains || members.members.at(node).state != MemberState::kVoter) {
      Fault(shard, "the target is unfit");
    }
    if (facts[node].disk.free_bytes < 6 * kReserveBytes + group.bytes) Fault(shard, "no room");
  }
}

void ModelCluster::CheckSlots(const PlacementTable& next) {
  std::map<NodeId, int> receives;
  std::map<NodeId, int> sends;
  std::vector<size_t> begun;
  for (size_t shard = 0; shard < groups.size(); ++shard) {
    const PlacementRow& row = next.rows[shard];
    const Group& group = groups[shard];
    if (row.incoming.empty() || row.cause == MoveCause::kCancel) continue;
    if (group.leader == NodeId() || (group.is_stalled && !group.learners.empty())) continue;
    ++receives[row.incoming.front()];
    ++sends[group.leader];
    if (row.version > table.version) begun.push_back(shard);
  }
  for (const size_t shard : begun) {
    if (receives[next.rows[shard].incoming.front()] > 1) Fault(shard, "the target is busy");
    if (sends[groups[shard].leader] > 2) Fault(shard, "the sender is busy");
  }
  most_copies_at_once = std::max(most_copies_at_once, receives.size());
}

void ModelCluster::Plan() {
  PlacementTable next = PlanPlacement(now());
  CHECK(next == table || next.version == table.version + 1);
  if (next != table && table.is_placed() && next.is_placed()) {
    for (size_t shard = 0; shard < groups.size(); ++shard) {
      const PlacementRow& row = next.rows[shard];
      if (row.voters != table.rows[shard].voters) CheckBegun(shard, row);
      if (table.rows[shard].is_open() && !row.is_open() && groups[shard].voters != row.voters) {
        Fault(shard, "the row closes early");
      }
      if (row.leader != NodeId() && !row.HasVoter(row.leader)) Fault(shard, "a stranger leads");
    }
    CheckSlots(next);
  }
  table = std::move(next);
}

std::map<NodeId, size_t> ModelCluster::Replicas() const {
  std::map<NodeId, size_t> counts;
  for (const auto& [node, member] : members.members) counts[node] = 0;
  for (const PlacementRow& row : table.rows) {
    for (const NodeId node : row.voters) ++counts[node];
  }
  return counts;
}

std::map<NodeId, size_t> ModelCluster::Leaders() const {
  std::map<NodeId, size_t> counts;
  for (const auto& [node, member] : members.members) counts[node] = 0;
  for (const PlacementRow& row : table.rows) ++counts[row.leader];
  return counts;
}

size_t ModelCluster::Clustering(const std::vector<NodeId>& voters) const {
  size_t sum = 0;
  for (const NodeId a : voters) {
    const std::string& zone = facts.at(a).zone;
    for (const NodeId b : voters) {
      if (a == b || (!zone.empty() && zone == facts.at(b).zone)) ++sum;
    }
  }
  return sum;
}

}  // namespace holdfast
