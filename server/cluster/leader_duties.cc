#include "server/cluster/leader_duties.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/mutant.h"
#include "server/cluster/members/standbys.h"

namespace holdfast {
namespace {

// A follower responds to five heartbeats a second.
constexpr int64_t kFollowerStumblesMicros = 750'000;

}  // namespace

LeaderDuties::LeaderDuties(const Options& options, Parts parts)
    : options_(options),
      parts_(std::move(parts)),
      members_(std::make_shared<const MembersView>()),
      quorums_(options.self, parts_.executor, parts_.peers, parts_.on_quorum),
      reconciler_(options.loop, parts_.in_use, parts_.on_left),
      mover_(options.self),
      placement_(options.balance_after_micros, parts_.peers, parts_.disks,
                 parts_.next_balance_micros) {
  for (const auto& [shard, of_shard] : parts_.shards) groups_[shard] = of_shard.group;
}

void LeaderDuties::AwaitStandbys(const MembersView& members) {
  awaits_standbys_ = !StandbysOf(members).empty() && options_.balance_every_micros != 0 &&
                     !MutantIs(Mutant::kStartIgnoresStandbys);
  if (awaits_standbys_) SetAmbitions(Group::Ambition::kWaiting);
}

void LeaderDuties::Fence() {
  CHECK(parts_.executor->IsCurrent());
  is_fenced_ = true;
  SetAmbitions(Group::Ambition::kWaiting);
}

void LeaderDuties::SetAmbitions(Group::Ambition ambition) {
  for (const auto& [shard, parts] : parts_.shards) parts.group->SetAmbition(ambition);
}

bool LeaderDuties::AwaitsStandbys(int64_t now) const {
  if (!awaits_standbys_ || now - started_micros_ >= kAwaitStandbysMicros) return false;
  return std::ranges::any_of(StandbysOf(*members_), [this](NodeId node) {
    return node != options_.self && !parts_.peers->IsConnected(node);
  });
}

void LeaderDuties::SetMembers(Membership::View members) {
  CHECK(parts_.executor->IsCurrent());
  members_ = std::move(members);
  std::vector<ReplicaId> standbys;
  for (const NodeId node : StandbysOf(*members_)) standbys.push_back(members_->ReplicaOf(node));
  for (const auto& [shard, parts] : parts_.shards) parts.group->standbys()->Set(standbys);
  if (phase_ != Phase::kIdle || options_.balance_every_micros == 0) return;
  phase_ = Phase::kRunning;
  started_micros_ = parts_.executor->MonotonicMicros();
  Run();
}

void LeaderDuties::Run() {
  if (phase_ == Phase::kLeaving) return;
  const int64_t now = parts_.executor->MonotonicMicros();
  parts_.executor->RunAt(now + options_.balance_every_micros, [this] { Run(); });
  parts_.peers->Tick(now);
  if (parts_.on_round) parts_.on_round();
  const std::shared_ptr<const ClusterFacts> facts = parts_.placement->facts();  // before the table
  table_ = parts_.placement->table();
  mover_.Observe(*table_, *facts);
  NoteDisks(*facts);
  awaits_standbys_ = AwaitsStandbys(now);
  for (const auto& [shard, parts] : parts_.shards) RunFor(shard, parts, now);
  if (!table_->is_placed()) return reconciler_.ReportLeft(groups_, *members_, now);
  for (const auto& [node, member] : members_->members) {
    if (node != options_.self) parts_.peers->Expect(node);  // it pings
  }
  ReportEmptied(now);
}

void LeaderDuties::NoteDisks(const ClusterFacts& facts) {
  failing_.clear();
  for (const auto& [node, heard] : facts) {
    if (heard.ailments.has_sick_disk) failing_.insert(node);
  }
  is_sick_ = failing_.contains(options_.self);
  std::set<NodeId> avoided = failing_;
  if (MutantIs(Mutant::kSickLeaderStays)) avoided.erase(options_.self);
  placement_.SetSickNodes(std::move(avoided));
  for (const auto& [node, heard] : facts) {
    if (node == options_.self) continue;
    if (heard.disk.is_full()) failing_.insert(node);
    // Its groups may wait for the disk, so that only its pings show that it lives.
    if (heard.is_up && failing_.contains(node)) parts_.peers->Heard(node);
  }
}

void LeaderDuties::AvoidFailingDisks(ShardId shard, const ShardParts& parts, int64_t now) {
  if (parts.group->lacks_room()) {
    std::set<NodeId> with_self = failing_;
    with_self.insert(options_.self);
    parts.leader_client->SetFailingNodes(with_self);
  } else {
    parts.leader_client->SetFailingNodes(failing_);
  }
  const bool is_reluctant = is_sick_ && !MutantIs(Mutant::kSickNodeLeadsAgain);
  const Group::Ambition usual =
      is_reluctant ? Group::Ambition::kReluctant : Group::Ambition::kUsual;
  parts.group->SetAmbition(awaits_standbys_ || is_fenced_ ? Group::Ambition::kWaiting : usual);
  parts.group->standbys()->SetHasRoom(!parts_.disks->IsFull(options_.self));
  if (!is_sick_ || MutantIs(Mutant::kSickLeaderStays)) return;
  // It may have won its election without ever applying its first entry.
  const std::optional<raft::Status> status = parts.group->GetStatus();
  if (!status.has_value() || status->soft_state.role != raft::Role::kLeader) return;
  placement_.Evacuate(shard, parts.group, *status, *members_, now);
}

// The leader of shard 0 reports for the whole cluster.
void LeaderDuties::ReportEmptied(int64_t now) {
  constexpr int64_t kReportsApartMicros = 1'000'000;
  const auto first = groups_.find(ShardId(0));
  if (first == groups_.end() || !first->second->leading() || !parts_.on_left) return;
  if (now < next_report_micros_ || mover_.is_outdated()) return;
  next_report_micros_ = now + kReportsApartMicros;
  for (const ClusterMember& member : EmptiedMembers(*table_, *members_)) parts_.on_left(member);
}

void LeaderDuties::RunFor(ShardId shard, const ShardParts& parts, int64_t now) {
  const NodeId leader = parts_.leaders->NodeOf(shard);
  const PlacementRow* const row = table_->is_placed() ? &table_->rows[shard.value()] : nullptr;
  quorums_.Observe(shard, parts.group, parts.leader_client, leader != NodeId(), *members_, row,
                   now);
  AvoidFailingDisks(shard, parts, now);
  if (!parts.group->leading()) {
    if (leader != NodeId() && leader != options_.self) parts_.peers->Expect(leader);
    placement_.Forget(shard);
    listens_since_.erase(shard);
    return;
  }
  const std::optional<raft::Status> status = parts.group->GetStatus();
  if (status.has_value()) ExpectFollowers(*status, now);
  ExpireDeadNodes(shard, parts.shard);
  if (!status.has_value()) return;
  if (mover_.is_outdated()) {
    // A full disk may be why the later table is not stored.
    if (!parts_.disks->IsFull(options_.self)) return;
    return placement_.Balance(shard, parts.group, *status, *members_, NodeId(), now);
  }
  const std::optional<NodeId> planned = table_->LeaderForBalance(shard);
  if (row != nullptr) {
    const bool is_moving = mover_.Move(shard, parts.group, *status, *row, *members_, now);
    if (is_moving && !parts_.disks->IsFull(options_.self)) return;
    return placement_.Balance(shard, parts.group, *status, *members_, planned, now);
  }
  std::set<NodeId> up = parts_.peers->ConnectedNodes();
  up.insert(options_.self);
  // A group whose members change keeps its leader.
  if (reconciler_.Reconcile(shard, parts.group, *status, *members_, up, now)) return;
  placement_.Balance(shard, parts.group, *status, *members_, planned, now);
}

void LeaderDuties::ExpectFollowers(const raft::Status& status, int64_t now) {
  for (const auto& [replica, progress] : status.progress) {
    const NodeId node = members_->NodeOf(replica);
    if (node == NodeId() || node == options_.self) continue;
    PeerLiveness* const peers = parts_.peers;
    peers->Expect(node);
    if (peers->SilentFor(node, peers->now()) >= kFollowerStumblesMicros) peers->Stumbled(node, now);
  }
}

// Includes nodes that are no members any more, or were none yet when this node became one.
void LeaderDuties::ExpireDeadNodes(ShardId id, Shard* shard) {
  const int64_t since = listens_since_.try_emplace(id, parts_.peers->now()).first->second;
  shard->ExpireDeadNodes([&](NodeId node) {
    return parts_.peers->SilentFor(node, since) >= options_.lost_after_micros;
  });
}

void LeaderDuties::HandOver() {
  CHECK(parts_.executor->IsCurrent());
  phase_ = Phase::kLeaving;
  const int64_t now = parts_.executor->MonotonicMicros();
  for (const auto& [shard, parts] : parts_.shards) {
    placement_.HandOver(shard, parts.group, *members_, now);
  }
}

}  // namespace holdfast
