#include "server/engine/shard/travel_lists.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/check.h"
#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/batch_record.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "queue/tables/batch_table.h"
#include "queue/tables/outbox.h"
#include "queue/travel_queries.h"
#include "server/engine/engine.h"

namespace holdfast {
namespace {

BatchRow WithoutFollowUps(const BatchRow& row) {
  return {.queue = row.queue,
          .name = row.name,
          .state = row.state,
          .cancel_requested = row.cancel_requested,
          .counts = row.counts,
          .arriving = row.arriving,
          .created = row.created,
          .ended = row.ended,
          .keep = row.keep,
          .is_strict = row.is_strict,
          .is_strict_by_default = row.is_strict_by_default};
}

struct BusyLane {
  LaneEnds ends;
  const QueueRecord* record = nullptr;
};

bool HasWaitedLonger(const BusyLane& a, const BusyLane& b) {
  return std::tie(a.record->lane->waiting_since, a.record->name) <
         std::tie(b.record->lane->waiting_since, b.record->name);
}

}  // namespace

void ListShardBatches(const Machine& machine, const BatchListQuery& query, QueryResult* result) {
  const TravelQueries travel(machine);
  const BatchTable& table = travel.batches();
  if (!query.queue.empty() && !query.name.empty()) {
    if (const BatchNode* batch = table.Find(BatchTable::Name(query.queue, query.name))) {
      result->batches.push_back(WithoutFollowUps(batch->row));
    } else {
      result->code = OutcomeCode::kBatchNotFound;
    }
    return;
  }
  const BatchTable::Name after = std::max(BatchTable::Name(query.after_queue, query.after_name),
                                          BatchTable::Name(query.queue, ""));
  const auto running_end = table.running().end();
  const auto finished_end = table.finished().end();
  auto running = table.running().upper_bound(after);
  auto finished = query.only_running ? finished_end : table.finished().upper_bound(after);
  while (running != running_end || finished != finished_end) {
    const bool running_is_next =
        finished == finished_end || (running != running_end && running->first < finished->first);
    auto& next = running_is_next ? running : finished;
    const BatchRow& row = next->second->row;
    ++next;
    if (!query.queue.empty() && row.queue != query.queue) return;
    if (query.only_running && row.state >= BatchState::kEnded) continue;
    result->more = result->batches.size() >= query.limit;
    if (result->more) return;
    result->batches.push_back(WithoutFollowUps(row));
  }
}

void ListShardLanes(const Machine& machine, const LaneListQuery& query, QueryResult* result) {
  const TravelQueries travel(machine);
  result->last_departure = travel.outbox().row().last_departure;
  std::vector<BusyLane> lanes;
  const bool of_all = query.source.empty() || query.source == kStoppingTarget;
  const auto add = [&](const auto& names) {
    for (const std::string& name : names) {
      const std::optional<LaneEnds> ends = ParseLaneName(name);
      if (!ends.has_value() || (!of_all && ends->source != query.source)) continue;
      lanes.push_back({.ends = *ends, .record = machine.FindQueue(name)});
      CHECK(lanes.back().record != nullptr);
    }
  };
  if (query.source == kStoppingTarget) {
    add(travel.outbox().stopping_lanes());
  } else {
    for (const auto& [shard, names] : travel.outbox().busy_lanes()) add(names);
    add(travel.outbox().ending_lanes());
  }
  const size_t count = std::min<size_t>(lanes.size(), query.limit);
  result->more = count < lanes.size();
  std::partial_sort(lanes.begin(), lanes.begin() + static_cast<std::ptrdiff_t>(count), lanes.end(),
                    HasWaitedLonger);
  lanes.resize(count);
  for (const auto& [ends, record] : lanes) {
    const LogTime since = record->lane->waiting_since;
    result->lanes.push_back({.target = std::string(ends.target),
                             .source = std::string(ends.source),
                             .entries = OutboxEntriesIn(*record),
                             .bytes = record->bytes,
                             .state = *record->lane,
                             .waited = std::max(result->now, since) - since});
  }
}

}  // namespace holdfast
