// How far this node's replica of each shard is. A vacant replica is not listed.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_REPLICAS_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_REPLICAS_QUERY_H_

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "base/types.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct ReplicaView {
  ShardId shard;
  bool leading = false;
  LogIndex applied;
  uint64_t state_hash = 0;  // Machine::StateHash() there

  static void Fields(auto& io, auto& value) {
    auto& [shard, leading, applied, state_hash] = value;
    io(shard, leading, applied, state_hash);
  }
};
struct ReplicasPart {
  std::vector<ReplicaView> replicas;  // by shard
};
using ReplicasResult = ResultWith<QueryStatus, ReplicasPart>;

struct ReplicasQuery {
  using Result = ReplicasResult;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kHousekeeping,
            .route = EveryShard(),
            .replica = QueryReplica::kOwn,
            .stale = true};
  }
  static void Fields(auto& /*io*/, auto& /*value*/) {}
  void ReadAsync(auto* shard, auto done) const {
    auto result = shard->ResultNow();
    const auto& parts = shard->parts();
    result.replicas.push_back({.shard = parts.shard,
                               .leading = parts.leadership->leading(),
                               .applied = parts.applier->applied().index,
                               .state_hash = parts.applier->applied().state_hash});
    std::move(done)(std::move(result));
  }
  static void Merge(auto* page, auto* all) {
    all->replicas.insert(all->replicas.end(), page->replicas.begin(), page->replicas.end());
  }
  static bool Finish(auto* all) {
    std::ranges::sort(all->replicas, {}, &ReplicaView::shard);
    return true;
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_REPLICAS_QUERY_H_
