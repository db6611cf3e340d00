#include "queue/model/command_traits.h"

#include <cstdint>
#include <type_traits>
#include <variant>

namespace holdfast {
namespace {

// One overload for each command with CommandAdds::kJobs.
AddedJobs CountAddedJobs(const EnqueueCommand& enqueue) {
  AddedJobs added = {.count = static_cast<uint32_t>(enqueue.jobs.size())};
  for (const JobSpec& job : enqueue.jobs) added.bytes += job.payload_size_bytes;
  return added;
}
AddedJobs CountAddedJobs(const TickCommand& tick) {
  if (!tick.job.has_value()) return {};
  return {.count = 1, .bytes = tick.payload.size()};
}
template <class Body>
requires requires(Body body) { body.follow_ups; }
AddedJobs CountAddedJobs(const Body& command) {
  AddedJobs added = {.count = static_cast<uint32_t>(command.follow_ups.size())};
  for (const AddressedJob& job : command.follow_ups) added.bytes += job.payload.size();
  return added;
}
AddedJobs CountAddedJobs(const DeliverCommand& deliver) {
  AddedJobs added;
  for (const Arrival& arrival : deliver.arrivals) {
    if (arrival.parent != JobId() || arrival.job.role == JobRole::kCancel) continue;
    ++added.count;
    added.bytes += arrival.job.payload.size();
  }
  return added;
}

}  // namespace

AddedJobs JobsAddedBy(const CommandBody& body) {
  return std::visit(
      [](const auto& command) {
        if constexpr (kTraitsOf<std::decay_t<decltype(command)>>.adds == CommandAdds::kJobs) {
          return CountAddedJobs(command);
        } else {
          return AddedJobs();
        }
      },
      body);
}

}  // namespace holdfast
