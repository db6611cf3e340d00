#include "tests/sim/scale/operator.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "queue/model/feature_level.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"

namespace holdfast::sim::scale {

void Operator::Do(const Act& act) {
  Prng random(act.seed);
  Node* const node = cluster_->AnyRunning(random);
  if (node == nullptr) return;
  const NodeId id = node->id();
  if (act.deed == Deed::kAdd) {
    Add(random.Chance(1, 5) ? MemberState::kLearner : MemberState::kVoter);
  } else if (act.deed == Deed::kRemove) {
    Remove(node);
  } else if (act.deed == Deed::kDrain) {
    Change(DrainChange{id, true});
    if (random.Chance(1, 2)) Later(act.lasts, [this, id] { Change(DrainChange{id, false}); });
  } else if (act.deed == Deed::kBounce) {
    Bounce(random);
  } else if (act.deed == Deed::kSetReplicas) {
    const uint32_t now = cluster_->tables().table().settings.replicas;
    const uint32_t other = now == kAllReplicas ? cluster_->shape().replicas : 8 - now;
    const bool to_all = now != kAllReplicas && random.Chance(1, 2);
    Change(SettingsChange{.replicas = to_all ? kAllReplicas : other,
                          .repair_after_micros = cluster_->shape().repair_after});
  } else if (act.deed == Deed::kFidget) {
    for (int64_t at = 0; at < act.lasts; at += DrawUpTo(random, 300 * kMillisecond)) {
      const int64_t repair_after = cluster_->shape().repair_after + at;
      Later(at, [=, this] { Change(SettingsChange{.repair_after_micros = repair_after}); });
    }
  } else if (act.deed == Deed::kTransfer) {
    Transfer(random);
  } else {
    CHECK(act.deed == Deed::kFillDisk);
    node->ailments().scarce_until = world_.now() + act.lasts;
  }
}

void Operator::Later(int64_t span, std::function<void()> what) {
  world_.After(span, [this, what = std::move(what)] {
    if (!has_retired_) what();
  });
}

// --- Placement.

void Operator::Change(const PlacementChange& change) {
  const Node* const node = cluster_->AnyRunning(random_);
  if (node == nullptr) return;
  node->process()->agent().Change(
      change, PlacementAgent::Effect::kApply,
      [this, kind = change.index()](const absl::StatusOr<PlacementAgent::Survey>& survey) {
        world_.Trace("the operator's change of kind ", kind, ": ", survey.status().ToString());
        if (survey.ok()) cluster_->tables().OnSeen(*survey->table);
      });
}

void Operator::MakeRoomForLeavers() {
  world_.After(5 * kSecond, [this] { MakeRoomForLeavers(); });
  const PlacementTable& table = cluster_->tables().table();
  const size_t eligible = cluster_->EligibleNodes(table).size();
  const auto leaves = [this](NodeId node) {
    const ClusterMember* const member = cluster_->members().Find(node);
    return member != nullptr && member->state == MemberState::kLeaving;
  };
  size_t wanted = 0;
  for (const PlacementRow& row : table.rows) {
    if (row.voters.size() <= eligible || std::ranges::none_of(row.voters, leaves)) continue;
    wanted = std::max<size_t>({wanted, table.settings.replicas, row.pinned.size()});
  }
  if (wanted == 0) return;
  for (const auto& [node, placed] : table.nodes) {
    if (placed.drains && eligible < wanted) Change(DrainChange{node, false});
  }
  for (const auto& node : cluster_->nodes()) {
    if (is_idle() && node->fate() == Node::Fate::kDead) Remove(node.get());
  }
}

void Operator::Bounce(Prng& random) {
  const PlacementTable& table = cluster_->tables().table();
  if (!table.is_placed()) return;
  const ShardId shard(static_cast<uint32_t>(random.Below(table.rows.size())));
  const PlacementRow& row = table.rows[shard.value()];
  std::vector<NodeId> others = cluster_->EligibleNodes(table);
  std::erase_if(others, [&row](NodeId node) { return row.HasVoter(node); });
  random.Shuffle(&others);
  others.resize(std::min<size_t>({others.size(), row.voters.size(), random.Between(1, 2)}));
  PinChange away = {shard, row.voters};
  random.Shuffle(&away.nodes);
  std::ranges::copy(others, away.nodes.begin());
  std::ranges::sort(away.nodes);
  PinBackWhenMoved(away, row.voters);
  Change(away);
}

void Operator::PinBackWhenMoved(const PinChange& away, const std::vector<NodeId>& home) {
  Later(200 * kMillisecond, [this, away, home] {
    const PlacementTable& table = cluster_->tables().table();
    if (!table.is_placed()) return;
    const PlacementRow& row = table.rows[away.shard.value()];
    const bool has_moved = !row.is_open() && row.voters == away.nodes;
    if (!has_moved && !random_.Chance(1, 30)) return PinBackWhenMoved(away, home);
    Change(PinChange{away.shard, home});
    Later(DrawUpTo(random_, 8 * kSecond), [this, away] { Change(PinChange{away.shard, {}}); });
  });
}

void Operator::Transfer(Prng& random) {
  const ShardJudge& judge =
      cluster_->judge(ShardId(static_cast<uint32_t>(random.Below(cluster_->shape().shards))));
  Replica* const leader = judge.Leader();
  if (leader == nullptr) return;
  const std::vector<ReplicaId>& voters = judge.configuration().voters;
  ++world_.stats().transfers;
  leader->process().LoopOf(leader->id()).Post([leader, to = voters[random.Below(voters.size())]] {
    leader->group().TransferLeadership(to);
  });
}

// --- Members.

void Operator::Insist(const MemberChange& change,
                      const std::function<void(const MembersView&)>& then) {
  ++pending_;
  Try(std::make_shared<Attempt>(Attempt{change, then}));
}

void Operator::Try(const std::shared_ptr<Attempt>& attempt) {
  if (attempt->has_succeeded) return;
  world_.After(kSecond, [this, attempt] { Try(attempt); });
  const Node* const node = cluster_->AnyRunning(random_);
  if (node == nullptr || attempt->next_try_at > world_.now()) return;
  // A late repeat could undo the next step, so each try has ended before the next begins.
  attempt->next_try_at = world_.now() + 12 * kSecond;
  cluster_->ChangeMembers(node->process(), attempt->change,
                          [this, attempt](const absl::StatusOr<MembersView>& members) {
                            attempt->next_try_at = 0;
                            world_.Trace("the operator's change of node ",
                                         attempt->change.node.value(), ": ",
                                         members.status().ToString());
                            if (!members.ok() || std::exchange(attempt->has_succeeded, true))
                              return;
                            world_.After(0, [this, attempt, members] {
                              --pending_;
                              attempt->then(*members);
                            });
                          });
}

void Operator::Add(MemberState as) {
  const uint32_t number = cluster_->shape().founders + ++added_;
  if (number > cluster_->nodes().size()) return;
  Node* const node = &cluster_->node(NodeId(number));
  Insist({.kind = MemberChange::Kind::kAdd,
          .node = node->id(),
          .address = absl::StrCat("node-", number, ":1"),
          .as = as},
         [this, node](const MembersView&) { Join(node); });
}

void Operator::Join(Node* node) {
  Insist({.kind = MemberChange::Kind::kJoin,
          .node = node->id(),
          .address = absl::StrCat("node-", node->id().value(), ":1"),
          .disk = node->disk().id,
          .level = kNewestLevel},
         [node](const MembersView& members) {
           node->disk().members = members;
           node->set_fate(Node::Fate::kMember);
           node->Start();
         });
}

void Operator::Remove(Node* node) {
  if (node->fate() == Node::Fate::kMember) node->set_fate(Node::Fate::kRemoved);
  Insist({.kind = MemberChange::Kind::kRemove, .node = node->id()}, [](const MembersView&) {});
}

void Operator::Replace(Node* node) {
  Insist({.kind = MemberChange::Kind::kReplace, .node = node->id()},
         [this, node](const MembersView&) { Join(node); });
}

}  // namespace holdfast::sim::scale
