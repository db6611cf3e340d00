#include "server/services/backup/shard_inventory.h"

#include <algorithm>
#include <variant>

#include "base/mutant.h"
#include "queue/model/history.h"
#include "queue/model/records.h"
#include "queue/tables/outbox.h"
#include "server/engine/shard/overlay/cold_reader.h"

namespace holdfast {

absl::Status ShardInventory::Add(ShardId shard, const StateSnapshot& rows) {
  std::map<ShardId, uint64_t>& received = received_[shard];
  return ReadRecords(
      rows, shard,
      [&](const QueueRecord& record) {
        if (IsHistory(record) || record.name.starts_with(kLaneMark)) return;
        queues_.push_back({.name = record.name, .shard = shard});
        std::ranges::copy(record.counts, queues_.back().jobs.begin());
      },
      [&](const SmallRowKey& key, const SmallRow& row) {
        const auto* const channel = std::get_if<ChannelRow>(&row);
        if (channel == nullptr) return;
        const ShardId peer = std::get<ChannelKey>(key).peer;
        acknowledged_[{shard, peer}] = channel->acknowledged;
        received[peer] = channel->received.number.transfer();
      });
}

std::vector<LostTransfers> ShardInventory::Lost() const {
  std::vector<LostTransfers> lost;
  for (const auto& [ends, acknowledged] : acknowledged_) {
    const auto target = received_.find(ends.second);
    if (target == received_.end()) continue;
    const auto channel = target->second.find(ends.first);
    const uint64_t received = channel == target->second.end() ? 0 : channel->second;
    if (MutantIs(Mutant::kChannelsComparedBackwards)) {
      if (received > acknowledged)
        lost.push_back({ends.first, ends.second, received - acknowledged});
      continue;
    }
    if (acknowledged > received) lost.push_back({ends.first, ends.second, acknowledged - received});
  }
  return lost;
}

}  // namespace holdfast
