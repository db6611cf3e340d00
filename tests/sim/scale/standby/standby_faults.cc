#include "tests/sim/scale/standby/standby_faults.h"

#include <algorithm>
#include <vector>

#include "server/cluster/members/standbys.h"
#include "tests/sim/scale/process.h"
#include "tests/sim/scale/replica.h"

namespace holdfast::sim::scale {
namespace {

// To connect, to join each shard, and to get its log or a snapshot.
constexpr int64_t kStandbyCatchesUp = 6 * kSecond;

}  // namespace

StandbyFaults::StandbyFaults(Cluster* cluster, Clients* clients, Operator* admin,
                             uint32_t successors)
    : cluster_(cluster),
      world_(cluster->world()),
      admin_(admin),
      home_faults_(cluster, clients, admin, kForGood),
      successors_(successors) {}

void StandbyFaults::Schedule(const Troubles& troubles) {
  const auto schedule = [this](const auto& fault) {
    last_at_ = std::max(last_at_, world_.now() + fault.at);
    world_.After(fault.at, [this, fault] { Do(fault); });
  };
  std::ranges::for_each(troubles.acts, schedule);
  std::ranges::for_each(troubles.blows, schedule);
}

bool StandbyFaults::IsWell(NodeId node, int64_t since) const {
  const Node& machine = cluster_->node(node);
  const auto troubled = troubled_until_.find(node);
  const int64_t until = troubled == troubled_until_.end() ? 0 : troubled->second;
  return machine.process() != nullptr &&
         std::max(until, machine.started_at()) + kStandbyCatchesUp <= since;
}

bool StandbyFaults::HasLastingFault(NodeId node) const {
  const auto troubled = troubled_until_.find(node);
  return IsDead(node) || (troubled != troubled_until_.end() && troubled->second >= kForGood);
}

// --- The home region.

void StandbyFaults::Do(const Act& act) {
  world_.Trace("== ", Describe(act));
  if (act.deed == Deed::kTransfer) {
    // The shard accepts nothing while its leader waits for a dead successor.
    const auto is_gone = [this](const auto& node) {
      return node->is_founder() && IsDead(node->id());
    };
    if (std::ranges::any_of(cluster_->nodes(), is_gone)) cluster_->Disturb(0);
    return admin_->Do(act);
  }
  home_faults_.Do(act);
  if (act.deed == Deed::kCrash || act.deed == Deed::kPowerCut) AllowForStart(act.lasts);
}

void StandbyFaults::StrikeHome(const Blow& blow, Prng& random) {
  cluster_->Disturb(blow.lasts);
  if (blow.mishap == Mishap::kFrozenLeader) {
    const ShardId shard(static_cast<uint32_t>(random.Below(cluster_->shape().shards)));
    Replica* const leader = cluster_->judge(shard).Leader();
    if (leader == nullptr) return;
    const int64_t apart = blow.lasts + 1'500 * kMillisecond;
    cluster_->Disturb(apart);
    CutOff(leader->process().id(), apart);
    PauseFor(blow.lasts, &leader->process().node());
  } else if (blow.mishap == Mishap::kLostResponses) {
    loses_responses_until_ = std::max(loses_responses_until_, world_.now() + blow.lasts);
  } else {
    AllowForStart(blow.lasts);
    for (const auto& node : cluster_->nodes()) {
      if (node->is_founder()) CrashFor(blow.lasts, node.get(), Links::Exit::kSilent);
    }
  }
}

void StandbyFaults::OnDelivered(ShardId source, ShardId target) {
  if (world_.now() >= loses_responses_until_) return;
  Replica* const sender = cluster_->judge(source).Leader();
  Replica* const receiver = cluster_->judge(target).Leader();
  if (sender == nullptr || receiver == nullptr) return;
  cluster_->links().Break(sender->process().id(), receiver->process().id());
}

void StandbyFaults::AllowForStart(int64_t span) {
  constexpr int64_t kConnected = 2 * kSecond;
  world_.After(span + kConnected, [this] {
    const auto is_well = [this](NodeId node) { return IsWell(node, world_.now() - kConnected); };
    if (std::ranges::all_of(StandbysOf(cluster_->members()), is_well)) return;
    cluster_->Disturb(kAwaitStandbysMicros - kConnected);
  });
}

// --- The other region.

void StandbyFaults::Do(const Blow& blow) {
  Prng random(blow.seed);
  world_.Trace("== ", Describe(blow));
  if (blow.mishap >= Mishap::kFrozenLeader) return StrikeHome(blow, random);
  Node* const node = ChooseStandby(blow, random);
  if (node == nullptr) return;
  world_.Trace("it strikes node ", node->id().value());
  int64_t& until = troubled_until_[node->id()];
  until = std::max(until, world_.now() + blow.lasts);
  if (cluster_->is_stretched()) {
    cluster_->Disturb(blow.lasts);  // it may vote by now
    AllowForStart(blow.lasts);
  }
  if (blow.lasts == kForGood) {
    ++world_.stats().sick_nodes;
    cluster_->Desert(node->id());
    const bool goes_on = blow.mishap == Mishap::kSlowDisk || blow.mishap == Mishap::kSlowStream ||
                         blow.mishap == Mishap::kRemoval;
    if (!goes_on) node->set_fate(Node::Fate::kDead);
  }
  StrikeStandby(blow, node, random);
}

Node* StandbyFaults::ChooseStandby(const Blow& blow, Prng& random) const {
  const uint32_t spared = cluster_->shape().founders + (blow.lasts == kForGood ? successors_ : 0);
  std::vector<Node*> choices;
  for (const auto& node : cluster_->nodes()) {
    if (node->id().value() <= spared || node->process() == nullptr) continue;
    if (!HasLastingFault(node->id())) choices.push_back(node.get());
  }
  return choices.empty() ? nullptr : choices[random.Below(choices.size())];
}

void StandbyFaults::StrikeStandby(const Blow& blow, Node* node, Prng& random) {
  Node::Ailments& ailments = node->ailments();
  const int64_t until = world_.now() + blow.lasts;
  switch (blow.mishap) {
    case Mishap::kCrash:
      return CrashFor(blow.lasts, node, Links::Exit::kNoticed);
    case Mishap::kPowerCut:
      return CrashFor(blow.lasts, node, Links::Exit::kSilent);
    case Mishap::kPause:
      return PauseFor(blow.lasts, node);
    case Mishap::kCutOff:
      return CutOff(node->id(), blow.lasts);
    case Mishap::kSlowDisk:
      ailments.slow_until = std::max(ailments.slow_until, until);
      ailments.slow_by = DrawUpTo(random, 2 * kSecond);
      return;
    case Mishap::kHungDisk:
      return node->process()->HangDisk(blow.lasts);
    case Mishap::kFullDisk:
      ailments.full_until = std::max(ailments.full_until, until);
      return;
    case Mishap::kNewDisk:
      ++world_.stats().wiped_disks;
      node->Crash(Links::Exit::kNoticed);
      node->ReplaceDisk();
      return world_.After(blow.lasts / 2, [this, node] { admin_->Replace(node); });
    case Mishap::kStranger:
      node->Crash(Links::Exit::kNoticed);
      // The stranger may have taken over from this cluster, but with a disk that is not a member's.
      return cluster_->links().PutStranger(
          node->id(), random.Chance(1, 2) ? ReplicaId() : ReplicaId(node->replica().value() + 500));
    case Mishap::kRemoval:
      return admin_->Remove(node);
    default:
      return JamStream(blow, node->id(), random);
  }
}

void StandbyFaults::JamStream(const Blow& blow, NodeId node, Prng& random) {
  const ShardId shard(static_cast<uint32_t>(random.Below(cluster_->shape().shards)));
  Links::Jam& jam = cluster_->links().jam(node, shard);
  const int64_t until = world_.now() + blow.lasts;
  if (blow.mishap != Mishap::kSlowStream) jam.stalled_until = std::max(jam.stalled_until, until);
  if (blow.mishap == Mishap::kStalledStream) return;
  const bool recovers = blow.mishap == Mishap::kRecoveringStream;
  jam.slow_by = DrawUpTo(random, recovers ? 3 * kSecond : 7 * kSecond);
  jam.slow_until = std::max(jam.slow_until, until + (recovers ? kSecond : 0));
  troubled_until_[node] = std::max(troubled_until_[node], jam.slow_until + jam.slow_by);
}

// --- Either region.

void StandbyFaults::CrashFor(int64_t span, Node* node, Links::Exit exit) {
  if (node->process() == nullptr) return;
  ++world_.stats().crashes;
  node->Crash(exit);
  world_.After(span, [node] { node->Start(); });
}

void StandbyFaults::CutOff(NodeId node, int64_t span) {
  ++world_.stats().partitions;
  for (const auto& peer : cluster_->nodes()) cluster_->links().Cut(node, peer->id(), span);
}

void StandbyFaults::PauseFor(int64_t span, Node* node) {
  ++world_.stats().pauses;
  node->ailments().paused_until = std::max(node->ailments().paused_until, world_.now() + span);
  node->process()->Pause(span);
}

}  // namespace holdfast::sim::scale
