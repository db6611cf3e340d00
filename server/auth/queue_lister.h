// Lists only the queues that match some patterns. It asks for each pattern's range of names, so
// other tenants' queues cost nothing and never show in a page token.
//
// Thread-safety: as Engine::Ask.

#ifndef HOLDFAST_SERVER_AUTH_QUEUE_LISTER_H_
#define HOLDFAST_SERVER_AUTH_QUEUE_LISTER_H_

#include <vector>

#include "server/auth/permissions.h"
#include "server/engine/engine.h"

namespace holdfast::auth {

// REQUIRES: the patterns are from Permissions::PatternsOf.
void ListMatchingQueues(Engine* engine, const std::vector<QueuePattern>& patterns,
                        QueueListQuery query, QueryDone done);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_QUEUE_LISTER_H_
