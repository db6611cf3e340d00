#include "server/cluster/moves/node_replicas.h"

#include <algorithm>
#include <iterator>
#include <utility>

namespace holdfast {
namespace {

constexpr int64_t kLookPauseMicros = 10'000;
constexpr int64_t kLookPauseMicrosPerReplica = 100;

}  // namespace

NodeReplicas::NodeReplicas(NodeId self, Parts parts)
    : parts_(std::move(parts)),
      loop_(parts_.shards.at(0).loop),
      look_(loop_, [this] { BeginLook(); }) {
  std::vector<LoopReplicas::Parts> loops;
  for (uint32_t shard = 0; shard < parts_.shards.size(); ++shard) {
    const PlacedShardParts& of_shard = parts_.shards[shard];
    auto loop = std::ranges::find(loops, of_shard.loop, &LoopReplicas::Parts::loop);
    if (loop == loops.end()) loop = loops.insert(loop, {.loop = of_shard.loop});
    loop->shards[ShardId(shard)] = of_shard;
  }
  for (LoopReplicas::Parts& loop : loops) {
    loop.on_change = [this] { loop_->Post([this] { Look(); }); };
    loop.on_drop = parts_.on_drop;
    loops_.push_back(std::make_unique<LoopReplicas>(self, std::move(loop)));
  }
}

void NodeReplicas::Follow(const std::shared_ptr<const PlacementTable>& table,
                          const Membership::View& members) {
  for (const auto& of_loop : loops_) {
    of_loop->loop()->Post([to = of_loop.get(), table, members] { to->Follow(table, members); });
  }
}

void NodeReplicas::SetClaims(NodeId node, ReplicaId replica, const std::vector<LedShard>& leads) {
  std::vector<LedShard>& before = claims_[node];
  for (const LedShard& led : before) {
    if (std::ranges::binary_search(leads, led.shard, {}, &LedShard::shard)) continue;
    const PlacedShardParts& shard = parts_.shards[led.shard.value()];
    shard.loop->Post([finder = shard.finder, node] { finder->OnDisclaim(node); });
  }
  for (const LedShard& led : leads) {
    const auto old = std::ranges::lower_bound(before, led.shard, {}, &LedShard::shard);
    if (old != before.end() && *old == led) continue;
    const PlacedShardParts& shard = parts_.shards[led.shard.value()];
    const LeaderFinder::Leader leader = {.term = led.term, .node = node, .replica = replica};
    shard.loop->Post([finder = shard.finder, leader] { finder->OnClaim(leader); });
  }
  before = leads;
  if (leads.empty()) claims_.erase(node);
}

void NodeReplicas::Look(Task done) {
  if (done != nullptr) waiting_.push_back(std::move(done));
  is_wanted_ = true;
  if (is_running_ && loops_left_ == 0) look_.Request();
}

void NodeReplicas::Start() {
  is_running_ = true;
  if (is_wanted_) look_.Request();
}

void NodeReplicas::Stop() {
  is_running_ = false;
  for (const auto& of_loop : loops_) of_loop->loop()->Post([to = of_loop.get()] { to->Stop(); });
  for (Task& done : std::exchange(served_, {})) std::move(done)();
  for (Task& done : std::exchange(waiting_, {})) std::move(done)();
}

void NodeReplicas::BeginLook() {
  if (!is_running_) return;
  is_wanted_ = false;
  served_ = std::exchange(waiting_, {});
  seen_version_ = version_;
  loops_left_ = loops_.size();
  for (const auto& of_loop : loops_) {
    of_loop->loop()->Post([this, to = of_loop.get()] {
      loop_->Post([this, seen = to->Look()]() mutable { OnSeen(std::move(seen)); });
    });
  }
}

void NodeReplicas::OnSeen(LoopReplicas::Seen seen) {
  std::ranges::move(seen.replicas, std::back_inserter(seen_.replicas));
  std::ranges::copy(seen.leads, std::back_inserter(seen_.leads));
  if (--loops_left_ > 0 || !is_running_) return;
  std::ranges::sort(seen_.replicas, {}, &ReplicaFacts::shard);
  std::ranges::sort(seen_.leads, {}, &LedShard::shard);
  look_.Pause(kLookPauseMicros +
              static_cast<int64_t>(seen_.replicas.size()) * kLookPauseMicrosPerReplica);
  parts_.on_seen(seen_version_, std::exchange(seen_, {}));
  for (Task& done : std::exchange(served_, {})) std::move(done)();
  if (is_wanted_) look_.Request();
}

}  // namespace holdfast
