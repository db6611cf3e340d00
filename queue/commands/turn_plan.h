// Plans what a reserve does in a queue that has groups, without changing anything.
//
// Which rows a reserve reads depends on the rows before them: a turn names a group, and the group
// its next job. So one function both finds the cold rows and decides, and the reserve only carries
// out its steps. The steps follow from the state alone, whatever is in memory.
//
// Bounds: TurnRoom.
// Thread-safety: a function without state.

#ifndef HOLDFAST_QUEUE_COMMANDS_TURN_PLAN_H_
#define HOLDFAST_QUEUE_COMMANDS_TURN_PLAN_H_

#include <cstddef>
#include <cstdint>

#include "absl/container/inlined_vector.h"
#include "base/types.h"
#include "queue/machine_parts.h"
#include "queue/model/job.h"
#include "queue/paging/cold_rows.h"
#include "queue/tables/queue_state.h"

namespace holdfast {

// How many steps a plan may have.
struct TurnRoom {
  uint64_t hand_outs = 0;
  uint64_t detours = 0;     // all other steps
  bool knows_waits = true;  // as in a ReserveCommand
  bool takes_runs = true;   // false: one job of a run at a time
};
// The queues of one reserve share this many detours, and one more for each job that it asks for.
inline constexpr size_t kTurnDetoursMax = 1000;

struct TurnStep {
  enum class Kind : uint8_t {
    kHandOut,
    kExpire,  // the job's ttl has ended, or it is a deferred letter
    kSetAside,
    kReview,  // the group's turn is out of date; there is no job
  };
  Kind kind = Kind::kHandOut;
  GroupId group = {};  // 0: the job has none
  JobId job = {};
  SetKey first = {};  // GroupState::first for what remains of the group
};
using TurnSteps = absl::InlinedVector<TurnStep, 1>;

// The steps that fit the room. Any beginning of them can be carried out alone. They are valid
// only if nothing was added to `needs`. REQUIRES: the queue has groups.
TurnSteps PlanTurns(const QueueState& queue, TurnRoom room, LogTime now,
                    const MachineParts& machine, Needs* needs);

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_COMMANDS_TURN_PLAN_H_
