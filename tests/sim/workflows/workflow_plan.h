// The queues, limits and handlers of one run with workflows.
//
// Each job's body is the number of its *routine*: a handler that is data. Routines form trees.
// A cleanup's body also has the id of the aborted job.
//
// Plain values.

#ifndef HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_PLAN_H_
#define HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_PLAN_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "queue/model/queue_options.h"
#include "tests/sim/profile.h"
#include "tests/sim/schedule.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

struct Routine {
  enum class Kind : uint8_t {
    kStep,
    kSleep,
    kCalls,   // awaits its children in order
    kMap,     // awaits all of them at once
    kWindow,  // a map with at most kWindowChildren open
    kRace,    // awaits the first of its children, a timer and a message
  };
  struct Statement {
    Kind kind = Kind::kStep;
    std::string name = {};
    std::vector<const Routine*> children = {};
    LogDuration delay = {};  // of a sleep or a race's timer; 0: none
    bool catches = false;    // a failed child counts as kCaughtValue, and a step stores an error
    bool receives = false;
    bool is_eager = false;  // it starts and cancels children without a suspension
  };

  uint64_t number = 0;
  std::string queue = {};
  std::string step = {};  // its parent's name for it
  std::string group = {};
  LogDuration ttl = {};
  bool waits_on_failure = false;
  uint32_t failures = 0;  // it fails so often in a run, after its last statement
  size_t padding = 0;     // of its result
  std::vector<Statement> statements = {};
  bool needs_waits = false;  // false: straight code, which 0.3.0 could run
  std::string key = {};      // of a root that its first message starts
  const Routine* cleanup = nullptr;
  const Routine* next = nullptr;  // it restarts as this one instead of returning

  // A routine's value mixes its number with the values of its steps and children, in order.
  uint64_t ValueOfStep(const Statement& statement) const;
  std::string ResultOf(uint64_t value) const;
};
inline constexpr uint64_t kCaughtValue = 404;
inline constexpr size_t kWindowChildren = 2;
// The number with which a result or a body begins.
uint64_t LeadingNumber(std::string_view text);
// The text after the first space. Empty if it has none.
std::string_view SecondWord(std::string_view text);

struct WorkflowPlan {
  std::map<std::string, QueueOptions> queues;
  std::string approvals;         // the only queue without workers
  std::deque<Routine> routines;  // by number
  std::vector<const Routine*> roots;
  size_t round_max = 1000;       // children of one suspension
  uint64_t outbox_jobs_max = 0;  // 0: the default
  uint64_t full_shards = 0;      // bit n: the disks of shard n fill up
  uint64_t full_at_child = 0;    // when there are so many, so that some are still at work
  bool loses_transfers = false;  // as a forced recovery does
  bool has_waits = false;        // false: all clients are those of 0.3.0
};

WorkflowPlan DrawWorkflowPlan(const Schedule& schedule, Workload workload);

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_WORKFLOWS_WORKFLOW_PLAN_H_
