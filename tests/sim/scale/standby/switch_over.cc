#include "tests/sim/scale/standby/switch_over.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"
#include "tests/sim/scale/table_judge.h"

namespace holdfast::sim::scale {

bool SwitchOver::Run(const std::vector<NodeId>& successors, const SwitchOverPlan& plan) {
  world_.Trace("== switch over to ", Describe(successors));
  cluster_->Stretch();
  successors_ = successors;
  old_voters_.clear();
  for (const auto& [node, member] : cluster_->members().members) {
    if (member.state == MemberState::kVoter) old_voters_.push_back(node);
  }
  // A demotion must leave a live majority, so a dead voter goes first.
  std::stable_partition(old_voters_.begin(), old_voters_.end(),
                        [this](NodeId node) { return cluster_->node(node).process() == nullptr; });
  if (std::exchange(began_, world_.now()) < 0) Watch();
  if (plan.has_rush) {
    traffic_->Rush([this] { return !HasPromoted(ShardId(0)); });
    world_.Advance(400 * kMillisecond);
  }
  for (const NodeId node : successors_) {
    if (!Change(MemberChange::Kind::kPromote, node)) return false;
  }
  if (!plan.is_hasty && !AwaitAllShards("the promotions", &SwitchOver::HasPromoted)) return false;
  for (const NodeId node : old_voters_) {
    if (!Change(MemberChange::Kind::kDemote, node)) return false;
  }
  if (!AwaitAllShards("the demotions", &SwitchOver::HasSwitched)) return false;
  ++world_.stats().switch_overs;
  return true;
}

bool SwitchOver::Change(MemberChange::Kind kind, NodeId node) {
  admin_->Insist({.kind = kind, .node = node}, [](const MembersView&) {});
  return Await("a change of the members", [this] { return admin_->is_idle(); });
}

bool SwitchOver::Await(const char* what, const std::function<bool()>& is_done) {
  while (!world_.AdvanceUntil(is_done, kSecond)) {
    if (world_.now() > std::max(began_, cluster_->calm_from()) + 20 * kSecond) {
      world_.Fail("a switch-over ends", absl::StrCat("it still waits for ", what));
    }
    if (!world_.Advance(0)) return false;
  }
  return true;
}

bool SwitchOver::AwaitAllShards(const char* what, bool (SwitchOver::*is_done)(ShardId) const) {
  return Await(what, [this, is_done] {
    for (uint32_t shard = 0; shard < cluster_->shape().shards; ++shard) {
      if (!(this->*is_done)(ShardId(shard))) return false;
    }
    return true;
  });
}

size_t SwitchOver::CountVoters(ShardId shard, const std::vector<NodeId>& nodes) const {
  const std::vector<ReplicaId>& voters = cluster_->judge(shard).configuration().voters;
  return static_cast<size_t>(std::ranges::count_if(nodes, [&](NodeId node) {
    return std::ranges::count(voters, cluster_->node(node).replica()) > 0;
  }));
}

bool SwitchOver::HasPromoted(ShardId shard) const {
  return CountVoters(shard, successors_) == successors_.size();
}

bool SwitchOver::HasSwitched(ShardId shard) const {
  return HasPromoted(shard) && CountVoters(shard, old_voters_) == 0 &&
         cluster_->judge(shard).Leader() != nullptr;
}

void SwitchOver::Watch() {
  world_.After(40 * kMillisecond, [this] { Watch(); });
  for (uint32_t i = 0; i < cluster_->shape().shards; ++i) {
    const ShardId shard(i);
    WatchHandOver(shard);
    if (HasPromoted(shard) || CountVoters(shard, old_voters_) == old_voters_.size()) continue;
    world_.Fail("promotions come first",
                absl::StrCat("shard ", i, " has demoted a voter, although only ",
                             CountVoters(shard, successors_), " successors vote"));
  }
}

void SwitchOver::WatchHandOver(ShardId shard) {
  Replica* const leader = cluster_->judge(shard).Leader();
  const std::optional<raft::Status> status =
      leader == nullptr ? std::nullopt : leader->group().GetStatus();
  if (!status.has_value()) return;
  const Term term = status->hard_state.term;
  if (status->transferee != ReplicaId()) {
    hand_overs_.try_emplace(shard, HandOver{term, world_.now()});
    return;
  }
  const auto ended = hand_overs_.extract(shard);
  if (ended.empty() || !cluster_->IsCalm(ended.mapped().began)) return;
  ++world_.stats().far_hand_overs;
  if (ended.mapped().term != term) return;
  world_.Fail(
      "a hand-over has its time",
      absl::StrCat("node ", leader->process().id().value(), " gives up in shard ", shard.value(),
                   " after ", (world_.now() - ended.mapped().began) / kMillisecond, " ms"));
}

}  // namespace holdfast::sim::scale
