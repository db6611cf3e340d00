#include "server/cluster/moves/loop_replicas.h"

#include <algorithm>
#include <utility>

namespace holdfast {
namespace {

constexpr int64_t kPollMovesMicros = 40'000;
constexpr size_t kPolledReplicasMax = 64;
// A learner that becomes a voting member keeps its replicas for so long. By then the leaders have
// taken it out of their groups, or rows name it.
constexpr int64_t kFormerLearnerMicros = 10'000'000;

}  // namespace

LoopReplicas::LoopReplicas(NodeId self, Parts parts)
    : parts_(std::move(parts)), standing_{.self = self}, poll_(parts_.loop, [this] { Poll(); }) {
  kept_.reserve(parts_.shards.size());
  for (const auto& [shard, of_shard] : parts_.shards) kept_.push_back({{shard, of_shard}});
}

bool LoopReplicas::UpdateStanding() {
  const NodeId self = standing_.self;
  LocalReplica::Standing next = {.self = self, .replica = members_->ReplicaOf(self)};
  for (const auto& [node, member] : members_->members) {
    if (member.state == MemberState::kLearner && member.disk != DiskId()) {
      next.learners.push_back(node);
    }
  }
  const int64_t now = parts_.loop->MonotonicMicros();
  if (std::ranges::binary_search(standing_.learners, self)) {
    learner_until_micros_ = now + kFormerLearnerMicros;
  }
  next.was_learner = now < learner_until_micros_;
  return std::exchange(standing_, next) != next;
}

void LoopReplicas::Steer(LocalReplica* replica) {
  const PlacementRow* const row =
      table_->is_placed() ? &table_->rows[replica->shard().value()] : nullptr;
  if (replica->Follow(row, standing_) && parts_.on_drop) parts_.on_drop(replica->shard());
}

void LoopReplicas::Follow(std::shared_ptr<const PlacementTable> table, Membership::View members) {
  if (stopped_) return;
  const std::shared_ptr<const PlacementTable> before = std::exchange(table_, std::move(table));
  members_ = std::move(members);
  const bool was_placed = before != nullptr && before->is_placed();
  const bool changes_all = UpdateStanding() || was_placed != table_->is_placed();
  moving_.clear();
  if (!was_placed && !table_->is_placed()) return;
  for (size_t i = 0; i < kept_.size(); ++i) {
    const uint32_t shard = kept_[i].replica.shard().value();
    if (changes_all || before->rows[shard] != table_->rows[shard]) Steer(&kept_[i].replica);
    if (table_->is_placed() && table_->rows[shard].is_open() &&
        table_->rows[shard].HasVoter(standing_.self)) {
      moving_.push_back(i);
    }
  }
  if (!moving_.empty()) poll_.Request();
}

LoopReplicas::Seen LoopReplicas::Look() {
  Seen seen;
  if (stopped_) return seen;
  const bool changes_all = UpdateStanding();
  for (Kept& kept : kept_) {
    LocalReplica& replica = kept.replica;
    const bool may_differ = changes_all || !replica.is_vacant() || replica.has_copy();
    if (table_->is_placed() && may_differ) Steer(&replica);
    kept.seen = replica.Describe(*members_);
    if (!kept.seen.has_value()) continue;
    replica.AddAmounts(&*kept.seen);
    seen.replicas.push_back(*kept.seen);
    if (const Term term = replica.LedTerm(); term != Term()) {
      seen.leads.push_back({replica.shard(), term});
    }
  }
  return seen;
}

void LoopReplicas::Poll() {
  if (stopped_ || moving_.empty()) return;
  for (size_t i = 0; i < std::min(moving_.size(), kPolledReplicasMax); ++i) {
    const Kept& kept = kept_[moving_[turn_++ % moving_.size()]];
    const std::optional<ReplicaFacts> now = kept.replica.Describe(*members_);
    if (!now.has_value() || (kept.seen.has_value() && HaveSameShape(*now, *kept.seen))) continue;
    parts_.on_change();
    break;
  }
  poll_.Pause(kPollMovesMicros);
  poll_.Request();
}

}  // namespace holdfast
