// Decides whether a producer may cancel a child by its parent and step.
//
// A dedup key is the producer's own choice, but anyone can guess a parent's id and a step's name,
// and a cancelled child fails its parent. So the workflow must be the caller's: it may enqueue to
// the root's queue, or may work on or manage the queue of one of the child's ancestors.
//
// Bounds: one read for each ancestor, at most kDepthMax. Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_CHILD_ACCESS_H_
#define HOLDFAST_SERVER_AUTH_CHILD_ACCESS_H_

#include <memory>

#include "server/auth/caller.h"
#include "server/engine/engine.h"

namespace holdfast::auth {

// Passes the result of a query for one job on to `done`, unless it has a child of a foreign
// workflow, which gives PERMISSION_DENIED. A child whose ancestor has ended is not found, as its
// cancel is on the way. Further errors: those of the reads. `engine` is not confined.
void RejectForeignChild(Engine* engine, std::shared_ptr<const Caller> caller, QueryResult found,
                        QueryDone done);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_CHILD_ACCESS_H_
