#include "server/engine/queries/lane_list_query.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/check.h"
#include "queue/machine.h"
#include "queue/tables/outbox.h"
#include "queue/travel_queries.h"
#include "server/engine/queries/query_table.h"

namespace holdfast {
namespace {

struct BusyLane {
  LaneEnds ends;
  const QueueRecord* record = nullptr;
};

bool HasWaitedLonger(const BusyLane& a, const BusyLane& b) {
  return std::tie(a.record->lane->waiting_since, a.record->name) <
         std::tie(b.record->lane->waiting_since, b.record->name);
}

bool IsOlderLane(const LaneView& a, const LaneView& b) {
  return std::tie(b.waited, a.target, a.source) < std::tie(a.waited, b.target, b.source);
}

}  // namespace

QueryTraits LaneListQuery::Traits() const {
  const QueryRoute route = source == kStoppingTarget ? QueryRoute() : QueueOrEveryShard(source);
  return {.subject = QuerySubject::kJobs, .route = route, .stale = stale};
}

void LaneListQuery::Read(const Machine& machine, QueryResult* result) const {
  const TravelQueries travel(machine);
  result->last_departure = travel.outbox().row().last_departure;
  std::vector<BusyLane> lanes;
  const bool of_all = source.empty() || source == kStoppingTarget;
  const auto add = [&](const auto& names) {
    for (const std::string& name : names) {
      const std::optional<LaneEnds> ends = ParseLaneName(name);
      if (!ends.has_value() || (!of_all && ends->source != source)) continue;
      lanes.push_back({.ends = *ends, .record = machine.FindQueue(name)});
      CHECK(lanes.back().record != nullptr);
    }
  };
  if (source == kStoppingTarget) {
    add(travel.outbox().stopping_lanes());
  } else {
    for (const auto& [shard, names] : travel.outbox().busy_lanes()) add(names);
    add(travel.outbox().ending_lanes());
  }
  const size_t count = std::min<size_t>(lanes.size(), limit);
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

void LaneListQuery::Merge(QueryResult* page, QueryResult* all) const {
  MergeShardPage(&page->lanes, limit, IsOlderLane, &all->lanes, &all->more);
}

}  // namespace holdfast
