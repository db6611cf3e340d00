#include "replication/node/tombstone.h"

#include <cstdint>

namespace holdfast {
namespace {

// These are stored in the place of the vote.
constexpr ReplicaId kTombstoneDropping(1);
constexpr ReplicaId kTombstoneDropped(2);

ShardId TombstoneShardOf(ShardId shard) { return ShardId(shard.value() | uint32_t{1} << 31); }

}  // namespace

std::optional<Tombstone> ReadTombstone(const LogStore& store, ShardId shard) {
  const HardState stored = store.HardStateOf(TombstoneShardOf(shard));
  if (stored == HardState()) return std::nullopt;
  return Tombstone{.last = {stored.term, stored.commit},
                   .is_dropping = stored.vote == kTombstoneDropping};
}

void AddTombstone(ShardId shard, const Tombstone& tombstone, LogBatch* batch) {
  batch->SetHardState(TombstoneShardOf(shard),
                      {.term = tombstone.last.term,
                       .vote = tombstone.is_dropping ? kTombstoneDropping : kTombstoneDropped,
                       .commit = tombstone.last.index});
}

}  // namespace holdfast
