#include "server/cluster/leader_placement.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "base/mutant.h"

namespace holdfast {
namespace {

// After a leader was moved for balance, the node moves no other for so long.
constexpr int64_t kBalanceApartMicros = 300'000;
// A node that has been connected for so long has started all of its shards.
constexpr int64_t kSettledAfterMicros = 1'000'000;
// Between two attempts to move one shard away from a full or sick disk. The shard accepts nothing
// during a transfer.
constexpr int64_t kUrgentMovesApartMicros = 1'000'000;

}  // namespace

std::vector<Candidate> LeaderPlacement::Candidates(const raft::Status& status,
                                                   const MembersView& members,
                                                   int64_t up_for_micros,
                                                   int64_t now_micros) const {
  std::vector<Candidate> candidates = CandidatesOf(
      status,
      [&members](ReplicaId replica) {
        const ClusterMember* const member = members.Find(members.NodeOf(replica));
        const bool stays =
            member != nullptr && member->state != MemberState::kLeaving && !member->is_standby;
        return stays ? member->node : NodeId();
      },
      [&](NodeId node) { return peers_->IsConnectedFor(node, up_for_micros, now_micros); });
  for (Candidate& candidate : candidates) {
    candidate.full = disks_->IsFull(candidate.node);
    const bool is_self = candidate.replica == status.id;
    if (is_self || !MutantIs(Mutant::kSickNodeLeadsAgain))
      candidate.up &= !sick_.contains(candidate.node);
  }
  return candidates;
}

bool LeaderPlacement::MoveToRoom(ShardId shard, Group* group, const raft::Status& status,
                                 const MembersView& members, int64_t now_micros) {
  const ReplicaId to =
      LeaderWithRoom(shard, Candidates(status, members, kSettledAfterMicros, now_micros));
  if (to == ReplicaId() || to == status.id) return false;
  MoveUrgently(shard, group, to, now_micros);
  return true;
}

void LeaderPlacement::MoveUrgently(ShardId shard, Group* group, ReplicaId to, int64_t now_micros) {
  int64_t& next_micros = next_urgent_move_micros_[shard];
  if (now_micros < next_micros) return;
  next_micros = now_micros + kUrgentMovesApartMicros;
  group->TransferLeadership(to);
}

void LeaderPlacement::Evacuate(ShardId shard, Group* group, const raft::Status& status,
                               const MembersView& members, int64_t now_micros) {
  if (status.transferee != ReplicaId() || MoveToRoom(shard, group, status, members, now_micros))
    return;
  // A move that is stuck in its joint step can end only under another leader.
  raft::Status plain = status;
  plain.configuration.voters_outgoing.clear();
  const ReplicaId to = Successor(status.id, Candidates(plain, members, 0, now_micros));
  if (to != ReplicaId()) MoveUrgently(shard, group, to, now_micros);
}

void LeaderPlacement::Balance(ShardId shard, Group* group, const raft::Status& status,
                              const MembersView& members, std::optional<NodeId> planned,
                              int64_t now_micros) {
  const int64_t since = leads_since_.try_emplace(shard, now_micros).first->second;
  if (status.transferee != ReplicaId()) return;
  const bool is_full = disks_->IsFull(members.NodeOf(status.id));
  if (is_full && MoveToRoom(shard, group, status, members, now_micros)) return;
  int64_t free_from = next_balance_micros_->load(std::memory_order_relaxed);
  if (now_micros - since < balance_after_micros_ || now_micros < free_from) return;
  std::vector<Candidate> candidates =
      Candidates(status, members, balance_after_micros_, now_micros);
  if (planned.has_value()) {
    std::erase_if(candidates,
                  [&planned](const Candidate& one) { return one.node != *planned || one.full; });
  }
  const ReplicaId preferred = PreferredLeader(shard, std::move(candidates));
  if (preferred == ReplicaId() || preferred == status.id) return;
  // Another loop of the node may have moved a leader meanwhile.
  if (!next_balance_micros_->compare_exchange_strong(free_from, now_micros + kBalanceApartMicros)) {
    return;
  }
  // If it fails, wait before the next try: the shard accepts nothing during a transfer.
  leads_since_[shard] = now_micros;
  group->TransferLeadership(preferred);
}

void LeaderPlacement::HandOver(ShardId shard, Group* group, const MembersView& members,
                               int64_t now_micros) {
  const std::optional<raft::Status> status = group->GetStatus();
  if (!status.has_value() || status->soft_state.role != raft::Role::kLeader) return;
  if (status->transferee != ReplicaId()) return;
  ReplicaId& asked = successors_[shard];
  ReplicaId successor;
  // A node that started a moment ago is the second choice.
  for (const int64_t up_for_micros : {kSettledAfterMicros, int64_t{0}}) {
    std::vector<Candidate> candidates = Candidates(*status, members, up_for_micros, now_micros);
    std::erase_if(candidates,
                  [asked](const Candidate& candidate) { return candidate.replica == asked; });
    successor = Successor(status->id, candidates);
    if (successor != ReplicaId()) break;
  }
  asked = successor;
  if (successor != ReplicaId()) group->TransferLeadership(successor);
}

}  // namespace holdfast
