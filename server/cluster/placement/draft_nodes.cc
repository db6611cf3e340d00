#include "server/cluster/placement/draft_nodes.h"

#include <algorithm>
#include <limits>
#include <map>

#include "absl/container/flat_hash_set.h"

namespace holdfast {
namespace {

DraftNode DescribeDraftNode(const PlacementCase& now, NodeId id, bool is_named) {
  DraftNode node = {.id = id, .for_micros = std::numeric_limits<int64_t>::max()};
  const ClusterMember* const member = now.members.Find(id);
  if (member == nullptr) return node;
  const auto placed = now.table.nodes.find(id);
  const bool is_known = placed != now.table.nodes.end();
  node.has_disk = member->disk != DiskId();
  // A member without a disk is only invited, unless the table knows it from its previous disk.
  node.is_voter = member->state == MemberState::kVoter && (node.has_disk || is_known || is_named);
  node.is_learner = member->state == MemberState::kLearner;
  node.is_leaving = member->state == MemberState::kLeaving;
  node.drains = is_known && placed->second.drains;
  const auto facts = now.facts.find(id);
  if (facts == now.facts.end()) {
    if (node.has_disk) node.for_micros = 0;
    return node;
  }
  node.facts = &facts->second;
  const bool is_fit = node.facts->is_up && !node.facts->ailments.has_sick_disk;
  node.is_up = node.has_disk && is_fit && node.facts->was_heard;
  node.for_micros = node.is_up == is_fit ? node.facts->for_micros : 0;
  node.disk = node.facts->disk;
  return node;
}

std::string ZoneOfDraftNode(const PlacementTable& table, const DraftNode& node) {
  if (node.facts != nullptr && node.facts->was_heard) return node.facts->zone;
  const auto placed = table.nodes.find(node.id);
  return placed == table.nodes.end() ? "" : placed->second.zone;
}

}  // namespace

bool DraftNode::HasRoomFor(uint64_t bytes) const {
  if (disk.bytes == 0) return true;
  return disk.free_bytes >= bytes &&
         (disk.free_bytes - bytes) / kReservesOfTarget >= disk.reserve_bytes;
}

const ReplicaFacts* DraftNode::Replica(ShardId shard) const {
  if (!is_up) return nullptr;
  const auto it = std::ranges::lower_bound(facts->replicas, shard, {}, &ReplicaFacts::shard);
  return it != facts->replicas.end() && it->shard == shard ? &*it : nullptr;
}

DraftNodes::DraftNodes(const PlacementCase& now) {
  Collect(now);
  AssignZones(now);
  FindLost(now.table.settings);
  CountVoters();
}

void DraftNodes::Collect(const PlacementCase& now) {
  absl::flat_hash_set<NodeId> named;
  for (const PlacementRow& row : now.table.rows) {
    named.insert(row.voters.begin(), row.voters.end());
    named.insert(row.outgoing.begin(), row.outgoing.end());
  }
  std::vector<NodeId> ids(named.begin(), named.end());
  for (const auto& [id, member] : now.members.members) {
    if (!named.contains(id)) ids.push_back(id);
  }
  std::ranges::sort(ids);
  nodes_.reserve(ids.size());
  for (const NodeId id : ids) {
    index_[id] = nodes_.size();
    nodes_.push_back(DescribeDraftNode(now, id, named.contains(id)));
  }
  for (uint32_t shard = 0; shard < now.table.rows.size(); ++shard) {
    for (const NodeId id : now.table.rows[shard].voters) (*this)[id].shards.emplace_back(shard);
  }
}

void DraftNodes::AssignZones(const PlacementCase& now) {
  std::map<std::string, size_t> by_name;
  for (DraftNode& node : nodes_) {
    const std::string name = ZoneOfDraftNode(now.table, node);
    node.zone = zones_.size();
    if (!name.empty()) node.zone = by_name.try_emplace(name, zones_.size()).first->second;
    if (node.zone == zones_.size()) zones_.push_back({.name = name});
    if (node.is_voter && !name.empty()) zones_[node.zone].is_down = true;
  }
  for (const DraftNode& node : nodes_) {
    if ((node.is_voter || node.is_leaving) && node.is_up) zones_[node.zone].is_down = false;
  }
}

void DraftNodes::FindLost(const PlacementSettings& settings) {
  for (DraftNode& node : nodes_) {
    if (node.is_voter) {
      node.is_lost = !node.is_up && node.for_micros >= settings.repair_after_micros &&
                     !zones_[node.zone].is_down && settings.replicas != kAllReplicas;
    } else {
      node.is_lost = !node.is_leaving || !node.is_up;
    }
    if (node.keeps()) ++zones_[node.zone].keepers;
  }
}

void DraftNodes::CountVoters() {
  std::vector<size_t> by_zone(zones_.size());
  for (const DraftNode& node : nodes_) {
    if (node.is_voter) ++voters_;
    if (node.is_voter && !node.drains) ++by_zone[node.zone];
  }
  size_t two_of_each = 0;
  size_t zones = 0;
  for (const size_t count : by_zone) {
    staying_ += count;
    two_of_each += std::min<size_t>(count, 2);
    if (count > 0) ++zones;
  }
  suits_five_ = (zones < 3 ? staying_ : two_of_each) >= 5;
}

const DraftNode* DraftNodes::Absent() const {
  const auto it = std::ranges::find_if(
      nodes_, [](const DraftNode& node) { return node.keeps() && !node.is_up; });
  return it == nodes_.end() ? nullptr : &*it;
}

const DraftNode* DraftNodes::Newcomer() const {
  const auto it = std::ranges::find_if(nodes_, [](const DraftNode& node) {
    return node.keeps() && node.is_up && node.for_micros < kSteadyAfterMicros;
  });
  return it == nodes_.end() ? nullptr : &*it;
}

}  // namespace holdfast
