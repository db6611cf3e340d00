// What decides where a shard's queries and waits for jobs go.
//
// A plain value.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_READ_ROUTE_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_READ_ROUTE_H_

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/types.h"
#include "server/engine/routing/shard_role.h"

namespace holdfast {

// kAtLeader: linearizable, and no other replica can answer.
enum class Freshness : uint8_t { kLinearizable, kStale, kAtLeader };

struct ReadRoute {
  ShardId shard = {};
  ReplicaId self = {};
  ReplicaId leader = {};  // 0: none that is known
  ShardRole role = {};
  std::string obstacle = {};  // as LeaderClient::SetObstacle

  bool IsLocal(Freshness freshness) const {
    if (freshness == Freshness::kAtLeader) return leader == self;
    return !role.is_placed || leader == self || (freshness == Freshness::kStale && role.has_copy);
  }
  // No leader is to be expected soon.
  bool is_blocked() const { return leader == ReplicaId() && !obstacle.empty(); }
};

// The pause after the n-th failed attempt in a row: from 10 ms, doubling up to 320 ms.
inline int64_t ReadPauseMicros(uint32_t failures) {
  return int64_t{5'000} << std::clamp(failures, 1u, 6u);
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_READ_ROUTE_H_
