#include "server/engine/shard/outbox_room.h"

#include <algorithm>
#include <string_view>
#include <variant>

#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "queue/model/job.h"
#include "queue/model/records.h"
#include "queue/tables/outbox.h"
#include "queue/travel_queries.h"
#include "server/engine/codec/command_codec.h"

namespace holdfast {

bool LacksOutboxRoom(const Machine& machine, std::string_view command) {
  const Outbox& outbox = TravelQueries(machine).outbox();
  if (command[0] != static_cast<char>(CommandKind::kComplete) || outbox.HasRoomForAll()) {
    return false;
  }
  DecodedCommand decoded;
  if (!DecodeCommand(command, &decoded).ok() || machine.Remembers(decoded.command.request)) {
    return false;
  }
  const auto& complete = std::get<CompleteCommand>(decoded.command.body);
  const Job* const job = machine.FindHotJob(complete.held.job);
  if (job == nullptr || !machine.IsAlive(*job) || job->state != JobState::kReserved ||
      job->token != complete.held.token || job->is_cancelled) {
    return false;
  }
  const std::string_view source = machine.FindQueue(job->queue)->name;
  if (!IsInScope(source, decoded.command.scope)) return false;
  return std::ranges::any_of(complete.follow_ups, [&](const AddressedJob& next) {
    if (next.role != JobRole::kPlain) return !outbox.HasRoomForChild(next.queue);
    return next.queue != source && !outbox.HasRoom(next.queue);
  });
}

}  // namespace holdfast
