// What a node learns from a shard's leader in a placed cluster, since it may have no replica: the
// shard's feature level, and whether the shard has judged this node lost.
//
// Every reply to a command carries both. An idle node hears of its loss in a notice
// (lease_notifier.h). That notice ends with its sender, so a node that has holders also asks each
// new leader.
//
// Thread-safety: loop-bound with its shard. Ownership: Parts outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_LEADER_FACTS_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_LEADER_FACTS_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "base/executor.h"
#include "base/types.h"
#include "queue/model/feature_level.h"
#include "server/engine/routing/forward/forward_codec.h"
#include "server/engine/routing/forward/forwarder.h"
#include "server/engine/shard/holder_registry.h"

namespace holdfast {

class LeaderFacts {
 public:
  static constexpr int64_t kAskAgainMicros = 250'000;

  struct Parts {
    Executor* executor = nullptr;
    Forwarder* forwarder = nullptr;
    HolderRegistry* holders = nullptr;
    std::function<void()> on_lost = nullptr;  // as Shard::Parts::on_lost
  };

  LeaderFacts(ShardId shard, Parts parts) : shard_(shard), parts_(std::move(parts)) {}

  // The other replica that leads. ReplicaId(): none.
  void OnLeader(ReplicaId leader);
  void Learn(const ShardFacts& facts);

  // 0 until a leader has reported it.
  FeatureLevel level() const { return level_; }

 private:
  void Ask();

  const ShardId shard_;
  const Parts parts_;
  ReplicaId leader_;
  uint64_t leader_changes_ = 0;
  FeatureLevel level_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_LEADER_FACTS_H_
