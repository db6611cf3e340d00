#include "server/daemon/recover_stakes.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "replication/node/cluster_clock.h"
#include "server/cluster/data_dir/saved_clock.h"
#include "server/engine/node/system_clocks.h"
#include "server/services/backup/draft_store.h"
#include "server/services/manage/inspection/shard_queues.h"
#include "storage/memory_log/memory_log_store.h"

namespace holdfast {
namespace {

absl::Status TakeInventory(const std::vector<ShardId>& shards, const StateStore& state,
                           RecoveryStakes* stakes) {
  ShardInventory inventory;
  for (const ShardId shard : shards) RETURN_IF_ERROR(inventory.Add(shard, *state.Snapshot()));
  stakes->queues = inventory.queues();
  stakes->lost = inventory.Lost();
  return absl::OkStatus();
}

absl::Status TakeInventoryWithLogs(const StoppedNode& node, const std::vector<ShardId>& shards,
                                   RecoveryStakes* stakes) {
  DraftStore state(node.state->Snapshot(), shards);
  MemoryLogStore log;
  for (const ShardId shard : shards) {
    RETURN_IF_ERROR(CopyShardLog(shard, *state.Snapshot(), *node.log, &log));
  }
  const absl::StatusOr<ClusterClock::Saved> saved =
      SavedClockOf(node.data->ReadClock().value_or(""));
  const SystemClocks clocks;
  ClusterClock clock(&clocks, saved.ok() ? std::optional(*saved) : std::nullopt);
  NodeEngine::Options engine = node.EngineOptions();
  engine.clock = &clock;
  // The engine applies the other shards' logs, too.
  RETURN_IF_ERROR(ApplyWholeLog(engine, shards.front(), &log, &state, EndRecoveryAtOnce));
  return TakeInventory(shards, state, stakes);
}

RecoveryStakes CountOwnStakes(const StoppedNode& node, const std::vector<ShardId>& shards) {
  RecoveryStakes stakes = {.counted_on = node.identity().node};
  const bool is_flushed = std::ranges::all_of(shards, [&node](ShardId shard) {
    return node.positions[shard.value()].flushed == node.positions[shard.value()].last;
  });
  if (!is_flushed) {
    const absl::Status status = TakeInventoryWithLogs(node, shards, &stakes);
    if (status.ok()) return stakes;
    stakes.caveat = absl::StrCat("the counts lack the entries after FLUSHED: ", status.message());
  }
  const absl::Status status = TakeInventory(shards, *node.state, &stakes);
  if (!is_flushed) stakes.lost.clear();  // shards are flushed at different times
  if (status.ok()) return stakes;
  return {.caveat = absl::StrCat("could not read the queues: ", status.message())};
}

}  // namespace

RecoveryStakes CountStakes(const StoppedNode& node, const std::vector<ShardId>& shards,
                           const RecoverySurvey& survey, const SecureDialer* dialer) {
  std::vector<ShardId> own = shards;
  std::erase_if(own, [&](ShardId id) { return node.positions[id.value()].last == LogIndex(); });
  if (!own.empty()) return CountOwnStakes(node, own);
  const ShardId shard = shards.front();
  for (const auto& [id, other] : survey.responding) {
    const ClusterMember* const member = survey.members.Find(id);
    if (member == nullptr || !other.replicas.contains(shard)) continue;
    const std::optional<std::vector<ShardQueue>> queues =
        AskQueuesOfShard(member->address, dialer, node.identity().cluster.cluster_id, shard);
    if (!queues.has_value()) continue;
    RecoveryStakes stakes = {.counted_on = id};
    for (const ShardQueue& queue : *queues)
      stakes.queues.push_back({queue.name, shard, queue.jobs});
    return stakes;
  }
  return {.caveat = "no copy can be read from here. holdfast backup show --queues lists a backup"};
}

}  // namespace holdfast
