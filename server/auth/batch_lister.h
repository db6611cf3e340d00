// Lists only the batches whose queues match some patterns. Page tokens name the last batch of a
// page, so filtering a page afterwards would reveal the others.
//
// Bounds: one query for each pattern.
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_AUTH_BATCH_LISTER_H_
#define HOLDFAST_SERVER_AUTH_BATCH_LISTER_H_

#include <vector>

#include "server/auth/permissions.h"
#include "server/engine/engine.h"

namespace holdfast::auth {

// REQUIRES: the patterns are as Permissions::PatternsOf returns them, and the query names no queue.
void ListMatchingBatches(Engine* engine, const std::vector<QueuePattern>& patterns,
                         BatchListQuery query, QueryDone done);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_BATCH_LISTER_H_
