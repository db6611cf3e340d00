#include "queue/tables/outbox.h"

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/mutant.h"
#include "queue/model/command.h"
#include "queue/model/state_hash.h"

namespace holdfast {
namespace {

std::string_view TargetOfLane(const QueueRecord& lane) {
  return std::string_view(lane.name).substr(1, lane.name.find(' ') - 1);
}

}  // namespace

std::string LaneName(const LaneEnds& ends) {
  std::string name(1, kLaneMark);
  name.append(ends.target).append(1, ' ').append(ends.source);
  return name;
}

std::optional<LaneEnds> ParseLaneName(std::string_view name) {
  if (!name.starts_with(kLaneMark)) return std::nullopt;
  const size_t space = name.find(' ');
  if (space == std::string_view::npos) return std::nullopt;
  const LaneEnds ends = {.target = name.substr(1, space - 1), .source = name.substr(space + 1)};
  if (!IsValidQueueName(ends.target) || !IsValidQueueName(ends.source)) return std::nullopt;
  return ends;
}

bool Outbox::HasRoom(std::string_view target) const {
  const auto found = by_target_.find(target);
  if (found == by_target_.end()) {
    return load_.jobs / 2 < row_.jobs_max && load_.bytes / 2 < row_.bytes_max;
  }
  const Load& own = found->second;
  return load_.jobs + 3 * own.jobs < row_.jobs_max && load_.bytes + 3 * own.bytes < row_.bytes_max;
}

const ChannelRow& Outbox::channel(ShardId peer) const {
  static const auto* const kUnused = new ChannelRow();
  const auto found = channels_.find(peer);
  return found == channels_.end() ? *kUnused : found->second;
}

uint64_t Outbox::hash() const { return row_ == OutboxRow() ? 0 : HashOf(row_) + channels_hash_; }

void Outbox::PutChannel(ShardId peer, ChannelRow row) {
  const auto [place, added] = channels_.try_emplace(peer);
  if (!added) channels_hash_ -= HashOf(peer, place->second);
  channels_hash_ += HashOf(peer, row);
  place->second = std::move(row);
  changed_channels_.Mark(peer);
  ++Change().traffic;
}

void Outbox::Restore(ShardId peer, ChannelRow row) {
  channels_hash_ += HashOf(peer, row);
  if (MutantIs(Mutant::kChannelsNotInSnapshot)) row.received = Outcome();
  channels_[peer] = std::move(row);
}

void Outbox::Entered(const QueueRecord& lane, const Load& load) {
  const std::string_view target = TargetOfLane(lane);
  auto own = by_target_.find(target);
  if (own == by_target_.end()) own = by_target_.emplace(target, Load()).first;
  for (Load* const sum : {&load_, &own->second}) {
    sum->jobs += load.jobs;
    sum->bytes += load.bytes;
  }
  if (OutboxEntriesIn(lane) == load.jobs)
    busy_lanes_[ShardOfQueue(target, shards_)].insert(lane.name);
}

void Outbox::Left(const QueueRecord& lane, const Load& load) {
  const std::string_view target = TargetOfLane(lane);
  const auto own = by_target_.find(target);
  CHECK(own != by_target_.end());
  for (Load* const sum : {&load_, &own->second}) {
    sum->jobs -= load.jobs;
    sum->bytes -= load.bytes;
  }
  if (own->second.jobs == 0) by_target_.erase(own);
  if (OutboxEntriesIn(lane) > 0) return;
  const auto lanes = busy_lanes_.find(ShardOfQueue(target, shards_));
  lanes->second.erase(lane.name);
  if (lanes->second.empty()) busy_lanes_.erase(lanes);
}

void Outbox::DrainChanges(ChangeSink* sink) {
  if (!std::exchange(changed_, false)) return;
  const SmallRow row(row_);
  sink->RowChanged(OutboxKey(), &row);
  for (const ShardId peer : changed_channels_.Take()) {
    const SmallRow channel_row(channel(peer));
    sink->RowChanged(ChannelKey{peer}, &channel_row);
  }
}

}  // namespace holdfast
