#include "server/engine/shard/topics.h"

#include <algorithm>
#include <cstddef>
#include <variant>

#include "queue/model/feature_level.h"
#include "queue/push_queries.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {
namespace {

// Spares a shard without push queues all further work.
bool MayHaveTopics(const Machine& machine) { return !PushQueries(machine).queues().empty(); }

}  // namespace

bool IsClosedTopic(const Machine& machine, const QueueRecord& queue) {
  return queue.push != nullptr && machine.level() >= kLevelOfClosedTopics &&
         HasPushSubscribers(queue.push->settings);
}

bool IsClosedTopic(const Machine& machine, std::string_view queue) {
  const QueueRecord* const record = MayHaveTopics(machine) ? machine.FindQueue(queue) : nullptr;
  return record != nullptr && IsClosedTopic(machine, *record);
}

void LeaveOutTopics(const Machine& machine, ReserveCommand* reserve) {
  const auto is_topic = [&](std::string_view queue) { return IsClosedTopic(machine, queue); };
  auto& queues = reserve->queues;
  queues.erase(std::remove_if(queues.begin(), queues.end(), is_topic), queues.end());
}

void LeaveOutTopics(const Machine& machine, std::string* command) {
  if (!command->starts_with(static_cast<char>(CommandKind::kReserve)) || !MayHaveTopics(machine)) {
    return;
  }
  DecodedCommand decoded;
  if (!DecodeCommand(*command, &decoded).ok()) return;
  auto& reserve = std::get<ReserveCommand>(decoded.command.body);
  const size_t named = reserve.queues.size();
  LeaveOutTopics(machine, &reserve);
  if (reserve.queues.size() < named) *command = EncodeCommand(decoded.command);
}

}  // namespace holdfast
