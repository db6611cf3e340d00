// Decides whether suspended jobs wait for children that a recovery has lost.
//
// A child takes this path (queue/model/workflow.h), and enters each place before it leaves the one
// before. So linearizable reads in the same order cannot miss a child that exists:
//
//   lane of children ─▶ queue ─▶ purged jobs ─▶ lane of ended parents ─▶ lane of results ─▶ step
//
// An ended parent may also wait for its descendants in another lane, and then returns to the first.
//
// A first look reads only the parents' steps and the children's queues, which settles most healthy
// workflows. A second look follows the whole path for the rest.
//
// Bounds: 100 queries in flight, and 10,000 outbox entries of each lane. None reads a payload.
// Thread-safety: a function without state. It blocks as the engine does.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_LOST_CHILDREN_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_LOST_CHILDREN_H_

#include <cstdint>
#include <span>

#include "base/types.h"
#include "server/services/calls/blocking_engine.h"

namespace holdfast {

enum class ParentFate : uint8_t {
  kUnknown,   // a child may be moving, or a shard did not respond
  kResumes,   // it has enough children, or this suspension is over
  kStranded,  // only a kick brings back one of its children
};

struct SuspendedParent {
  JobId id = {};
  LogTime due = {};  // tells its suspensions apart
  uint32_t step_bytes = 0;
  ParentFate fate = ParentFate::kUnknown;
};

// Sets the fate of each parent, or leaves it unchanged if that cannot be told now.
// REQUIRES: they are in one queue.
void JudgeParents(BlockingEngine* engine, std::span<SuspendedParent> parents);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_LOST_CHILDREN_H_
