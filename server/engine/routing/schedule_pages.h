// Merges the shards' answers to a ScheduleListQuery into one page.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_SCHEDULE_PAGES_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_SCHEDULE_PAGES_H_

#include <cstdint>

#include "server/engine/engine.h"

namespace holdfast {

// Adds a shard's page to `all`, which starts empty. `all` stays in order and without gaps, within
// `limit` and kRowPageBytesMax. Sets only `schedules` and `more`.
void MergeSchedulePage(QueryResult* page, uint32_t limit, QueryResult* all);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_SCHEDULE_PAGES_H_
