#include "server/cluster/moves/local_replica.h"

#include <algorithm>
#include <tuple>

#include "replication/raft/config_changer.h"
#include "replication/raft/configuration.h"
#include "server/cluster/members/leader_balancer.h"
#include "server/cluster/moves/replica_role.h"
#include "server/engine/shard/replica_size.h"
#include "server/engine/shard/shard.h"

namespace holdfast {
namespace {

// A shard with many queues is summed up less often, so that this takes under 0.1 % of its loop.
constexpr int64_t kSumPauseMicrosPerQueue = 1000;
constexpr int64_t kCommandRateMicros = 1'000'000;

raft::Configuration AppliedConfigurationOf(const Shard& shard) {
  return raft::DecodeConfiguration(shard.applied().configuration).value_or(raft::Configuration());
}

std::vector<NodeId> NodesOfReplicas(const std::vector<ReplicaId>& replicas,
                                    const MembersView& members) {
  std::vector<NodeId> nodes;
  nodes.reserve(replicas.size());
  for (const ReplicaId replica : replicas) nodes.push_back(members.NodeOf(replica));
  std::ranges::sort(nodes);
  return nodes;
}

}  // namespace

bool HaveSameShape(const ReplicaFacts& a, const ReplicaFacts& b) {
  const auto shape = [](const ReplicaFacts& facts) {
    return std::tie(facts.shard, facts.leading, facts.term, facts.applied_term, facts.voters,
                    facts.learners, facts.is_joint, facts.is_changing);
  };
  return shape(a) == shape(b);
}

bool LocalReplica::Follow(const PlacementRow* row, const Standing& standing) {
  ReplicaRole next;
  const bool runs = !is_vacant() && parts_.group->GetStatus().has_value();
  if (row != nullptr) {
    ReplicaCase now = {.self = standing.self,
                       .row = *row,
                       .learners = standing.learners,
                       .was_learner = standing.was_learner};
    const Shard& shard = *parts_.leader_client->shard();
    if (!is_vacant() && shard.applied().index != LogIndex()) {
      now.generation = GenerationOf(shard.applied().term);
      now.is_in_group = raft::IsMember(AppliedConfigurationOf(shard), standing.replica);
    }
    next = RoleOfReplica(now);
    // The generation is unknown until the state is restored. A full disk may halt the group later.
    next.drops &= runs || now.generation.has_value();
  }
  // The role comes first, so that no query reads a replica that is being emptied.
  if (next.role != parts_.leader_client->role()) parts_.leader_client->SetRole(next.role);
  parts_.group->SetWelcome(next.is_welcome);
  if (next.drops) parts_.group->Drop();
  return next.drops;
}

std::optional<ReplicaFacts> LocalReplica::Describe(const MembersView& members) const {
  if (is_vacant()) return std::nullopt;
  const std::optional<raft::Status> status = parts_.group->GetStatus();
  if (!status.has_value()) return std::nullopt;
  const Shard& shard = *parts_.leader_client->shard();
  const raft::Configuration configuration = AppliedConfigurationOf(shard);
  ReplicaFacts facts = {.shard = shard_,
                        .leading = parts_.group->leading(),
                        .term = status->hard_state.term,
                        .applied_term = shard.applied().term,
                        .applied = shard.applied().index,
                        .voters = NodesOfReplicas(configuration.voters, members),
                        .learners = NodesOfReplicas(configuration.learners, members),
                        .is_joint = raft::IsJoint(configuration)};
  if (!facts.leading) return facts;
  facts.is_changing = !parts_.group->settled_at().has_value();
  facts.is_stalled = parts_.group->is_stalled();
  const std::optional<LogIndex> recent = parts_.group->standbys()->CommittedASecondAgo();
  facts.caught_up = NodesOfReplicas(CaughtUpReplicas(*status, recent), members);
  std::erase(facts.caught_up, NodeId());
  return facts;
}

void LocalReplica::AddAmounts(ReplicaFacts* facts) {
  const Shard& shard = *parts_.leader_client->shard();
  const int64_t now = parts_.loop->MonotonicMicros();
  if (now >= next_sum_micros_) {
    bytes_ = EstimateReplicaBytes(shard.machine());
    const uint64_t queues = shard.machine().totals().queues;
    next_sum_micros_ = now + static_cast<int64_t>(queues) * kSumPauseMicrosPerQueue;
  }
  const int64_t micros = now - counted_at_micros_.value_or(now);
  if (!counted_at_micros_.has_value() || micros >= kCommandRateMicros) {
    const uint64_t commands = shard.applier().commands_applied();
    const uint64_t added = commands - std::min(commands, commands_);
    commands_per_second_ = micros == 0 ? 0 : added * 1'000'000 / static_cast<uint64_t>(micros);
    commands_ = commands;
    counted_at_micros_ = now;
  }
  facts->bytes = bytes_;
  facts->commands_per_second = commands_per_second_;
}

Term LocalReplica::LedTerm() const {
  const std::optional<raft::Status> status = parts_.group->GetStatus();
  const bool leads = status.has_value() && status->soft_state.role == raft::Role::kLeader;
  return leads ? status->hard_state.term : Term();
}

}  // namespace holdfast
