#include "tests/sim/scale/faults.h"

#include <algorithm>
#include <utility>

#include "tests/sim/scale/process.h"

namespace holdfast::sim::scale {

Faults::Faults(Cluster* cluster, Clients* clients, Operator* admin, int64_t end)
    : cluster_(cluster),
      world_(cluster->world()),
      clients_(clients),
      admin_(admin),
      end_(end),
      random_(cluster->shape().seed ^ 0xfa17) {
  cluster->hooks().on_step = [this](Step step, NodeId node) { OnStep(step, node); };
}

void Faults::Do(const Act& act) {
  Prng random(act.seed);
  Node* const node = cluster_->AnyRunning(random);
  if (node == nullptr) return;
  if (act.deed == Deed::kTrap) {
    const auto step = static_cast<Step>(random.Below(static_cast<uint64_t>(Step::kCount)));
    return traps_.push_back({step, act.lasts});
  }
  world_.Trace("it strikes node ", node->id().value());
  cluster_->Disturb(act.lasts);
  act.deed < Deed::kIsolate ? Strike(act, node, random) : Disconnect(act, node->id(), random);
}

void Faults::Strike(const Act& act, Node* node, Prng& random) {
  const int64_t until = world_.now() + act.lasts;
  Node::Ailments& ailments = node->ailments();
  if (act.deed == Deed::kCrash || act.deed == Deed::kPowerCut) {
    Crash(node, act.deed == Deed::kCrash ? Links::Exit::kNoticed : Links::Exit::kSilent, act.lasts);
  } else if (act.deed == Deed::kKillZone) {
    // Without zones, that is the whole cluster.
    const auto exit = random.Chance(1, 2) ? Links::Exit::kNoticed : Links::Exit::kSilent;
    for (const auto& one : cluster_->nodes()) {
      if (one->zone() == node->zone()) Crash(one.get(), exit, act.lasts);
    }
  } else if (act.deed == Deed::kKillForGood || act.deed == Deed::kReplaceDisk) {
    LoseDisk(act.deed, node, act.lasts);
  } else if (act.deed == Deed::kPause || act.deed == Deed::kStallLoop) {
    ++world_.stats().pauses;
    ailments.paused_until = std::max(ailments.paused_until, until);
    if (act.deed == Deed::kPause) return node->process()->Pause(act.lasts);
    node->process()->LoopOf(ShardId(static_cast<uint32_t>(random.Below(2)))).Stall(act.lasts);
  } else {
    int64_t& ailing = act.deed == Deed::kSlowDisk ? ailments.slow_until : ailments.full_until;
    ailing = std::max(ailing, until);
  }
}

void Faults::Disconnect(const Act& act, NodeId node, Prng& random) {
  Links& links = cluster_->links();
  Links::Weather& weather = links.weather();
  const auto& nodes = cluster_->nodes();
  if (act.deed >= Deed::kLoss) {
    int64_t& until = act.deed == Deed::kLoss    ? weather.loss_until
                     : act.deed == Deed::kDelay ? weather.delay_until
                                                : weather.echo_until;
    until = std::max(until, world_.now() + act.lasts);
    return;
  }
  ++world_.stats().partitions;
  if (act.deed == Deed::kIsolate) {
    Isolate(node, act.lasts);
  } else if (act.deed == Deed::kLoseWorker) {
    constexpr int64_t kHeadStart = 300 * kMillisecond;
    clients_->BeginEpisode(random.Next(), {.worker = node, .habit = Clients::Habit::kHold});
    world_.After(kHeadStart, [this, node, span = act.lasts - kHeadStart] { Isolate(node, span); });
  } else if (act.deed == Deed::kCutPair) {
    links.Cut(node, nodes[random.Below(nodes.size())]->id(), act.lasts);
  } else if (act.deed == Deed::kBreak) {
    for (const auto& peer : nodes) {
      if (random.Chance(2, 3)) links.Break(node, peer->id());
      if (random.Chance(2, 3)) links.Break(peer->id(), node);
    }
  } else {
    const uint64_t sides = random.Next();
    for (size_t i = 0; i < nodes.size(); ++i) {
      for (size_t k = 0; k < i; ++k) {
        if (((sides >> i ^ sides >> k) & 1) != 0)
          links.Cut(nodes[i]->id(), nodes[k]->id(), act.lasts);
      }
    }
  }
}

void Faults::Isolate(NodeId node, int64_t span) {
  for (const auto& peer : cluster_->nodes()) cluster_->links().Cut(node, peer->id(), span);
}

void Faults::Crash(Node* node, Links::Exit exit, int64_t span) {
  if (node->process() == nullptr) return;
  ++world_.stats().crashes;
  cluster_->Disturb(span);
  node->Crash(exit);
  world_.After(span, [node] {
    if (CheckStillMember(node->disk().members, node->id(), node->disk().id).ok()) node->Start();
  });
}

void Faults::LoseDisk(Deed deed, Node* node, int64_t span) {
  if (std::exchange(has_lost_disk_, true)) return;
  ++world_.stats().wiped_disks;
  node->set_fate(Node::Fate::kDead);
  node->Crash(random_.Chance(1, 2) ? Links::Exit::kNoticed : Links::Exit::kSilent);
  if (deed == Deed::kKillForGood) return;
  node->ReplaceDisk();
  world_.After(span, [this, node] { admin_->Replace(node); });
}

void Faults::OnStep(Step step, NodeId node) {
  const auto trap = std::ranges::find(traps_, step, &Trap::step);
  if (trap == traps_.end() || world_.now() + trap->lasts > end_ || random_.Chance(1, 2)) return;
  const Shape& shape = cluster_->shape();
  const int64_t after = DrawUpTo(random_, step == Step::kSave ? shape.save_max : shape.write_max);
  world_.After(after, [this, node, lasts = trap->lasts] {
    ++world_.stats().trapped_crashes;
    Crash(&cluster_->node(node), Links::Exit::kNoticed, lasts);
  });
  traps_.erase(trap);
}

}  // namespace holdfast::sim::scale
