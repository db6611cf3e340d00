#include "queue/tables/outbox.h"

#include <charconv>
#include <cstddef>
#include <cstdint>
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

size_t KindOfTarget(std::string_view target) {
  return static_cast<size_t>(LaneEnds{.target = target, .source = {}}.kind());
}

std::optional<ShardId> ShardInLaneEnd(std::string_view end) {
  uint32_t shard = 0;
  if (!end.starts_with('#')) return std::nullopt;
  std::from_chars(end.data() + 1, end.data() + end.size(), shard);
  return end == ShardEnd(ShardId(shard)) ? std::optional(ShardId(shard)) : std::nullopt;
}

bool AreValidEnds(const LaneEnds& ends) {
  const bool is_from_shard = ShardInLaneEnd(ends.source).has_value();
  if (!is_from_shard && !IsValidQueueName(ends.source)) return false;
  const LaneKind kind = ends.kind();
  if (kind == LaneKind::kEnding) return true;
  if (kind == LaneKind::kResults) return ShardInLaneEnd(ends.target).has_value();
  return IsValidQueueName(ends.target_queue()) && (is_from_shard || kind == LaneKind::kJobs);
}

}  // namespace

LaneKind LaneEnds::kind() const {
  if (target.starts_with('*')) return LaneKind::kChildren;
  if (target.starts_with('#')) return LaneKind::kResults;
  return target == kEndingTarget || target == kStoppingTarget ? LaneKind::kEnding : LaneKind::kJobs;
}

std::string_view LaneEnds::target_queue() const {
  if (kind() == LaneKind::kJobs) return target;
  return kind() == LaneKind::kChildren ? target.substr(1) : std::string_view();
}

std::string ChildrenTarget(std::string_view queue) { return std::string(1, '*').append(queue); }

std::string ShardEnd(ShardId shard) {
  return std::string(1, '#').append(std::to_string(shard.value()));
}

ShardId ShardOfLaneEnd(std::string_view end, uint32_t shards) {
  if (const std::optional<ShardId> shard = ShardInLaneEnd(end)) {
    return ShardId(shard->value() % shards);
  }
  return ShardOfQueue(end.substr(end.starts_with('*') ? 1 : 0), shards);
}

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
  return AreValidEnds(ends) ? std::optional(ends) : std::nullopt;
}

bool Outbox::HasRoom(std::string_view target) const {
  const Load& all = by_kind_[KindOfTarget(target)];
  const auto found = by_target_.find(target);
  if (found == by_target_.end()) {
    return all.jobs / 2 < row_.jobs_max && all.bytes / 2 < row_.bytes_max;
  }
  const Load& own = found->second;
  return all.jobs + 3 * own.jobs < row_.jobs_max && all.bytes + 3 * own.bytes < row_.bytes_max;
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
  for (Load* const sum : {&load_, &by_kind_[KindOfTarget(target)], &own->second}) {
    sum->jobs += load.jobs;
    sum->bytes += load.bytes;
  }
  if (OutboxEntriesIn(lane) != load.jobs) return;
  if (target == kEndingTarget) {
    ending_lanes_.insert(lane.name);
  } else if (target == kStoppingTarget) {
    stopping_lanes_.insert(lane.name);
  } else {
    busy_lanes_[ShardOfLaneEnd(target, shards_)].insert(lane.name);
  }
}

void Outbox::Left(const QueueRecord& lane, const Load& load) {
  const std::string_view target = TargetOfLane(lane);
  const auto own = by_target_.find(target);
  CHECK(own != by_target_.end());
  for (Load* const sum : {&load_, &by_kind_[KindOfTarget(target)], &own->second}) {
    sum->jobs -= load.jobs;
    sum->bytes -= load.bytes;
  }
  if (own->second.jobs == 0) by_target_.erase(own);
  if (OutboxEntriesIn(lane) > 0) return;
  if (ending_lanes_.erase(lane.name) + stopping_lanes_.erase(lane.name) > 0) return;
  const auto lanes = busy_lanes_.find(ShardOfLaneEnd(target, shards_));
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
