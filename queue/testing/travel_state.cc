#include "queue/testing/travel_state.h"

#include <sstream>
#include <string>

#include "queue/model/command.h"

namespace holdfast {

std::string OutboxStateText(const TravelState& state, Detail detail) {
  std::ostringstream out;
  for (const auto& [id, lane] : state.lanes) {
    out << lane.source << " to " << lane.target
        << " waiting_since=" << TimeText(lane.state.waiting_since)
        << " arrived=" << TimeText(lane.state.arrived) << " " << CodeText(lane.state.refusal);
    if (lane.held_until != LogTime()) out << " held_until=" << TimeText(lane.held_until);
    if (lane.fence != 0) out << " fence=" << lane.fence;
    if (detail == Detail::kFull) out << " id=" << id.value();
    out << "\n";
    for (const auto& [entry_id, entry] : state.entries) {
      if (entry.queue == id) out << "  " << JobText(entry, detail) << "\n";
    }
  }
  if (detail == Detail::kBrief) return out.str();
  const OutboxRow& row = state.outbox;
  out << state.entries.size() << " entries jobs_max=" << row.jobs_max
      << " bytes_max=" << row.bytes_max << " last_departure=" << TimeText(row.last_departure)
      << " paused_until=" << TimeText(row.paused_until) << " traffic=" << row.traffic << "\n";
  for (const auto& [peer, channel] : state.channels) {
    out << "shard " << peer.value() << " acknowledged=" << channel.acknowledged << " "
        << OutcomeText(DeliverCommand(), channel.received, detail) << "\n";
  }
  return out.str();
}

std::string BatchesText(const TravelState& state) {
  std::string text;
  for (const auto& [id, row] : state.batches) text += BatchText(id, row) + "\n";
  return text;
}

}  // namespace holdfast
