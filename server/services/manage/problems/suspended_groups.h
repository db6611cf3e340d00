// Finds the groups whose ready jobs wait behind a job that has been suspended for over an hour.
// A suspension with a timer does not count, because it ends by itself, as a sleep does.
//
// Bounds: 100 pages of queues, and 200 pages of groups, of which one queue gets 10.
// Thread-safety: a function without state. It blocks as `ask` does.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_SUSPENDED_GROUPS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_SUSPENDED_GROUPS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "base/types.h"
#include "server/engine/engine.h"

namespace holdfast {

// Those of one queue.
struct SuspendedGroups {
  std::string queue = {};
  uint64_t groups = 0;
  JobId job = {};  // the one that has been suspended longest
  LogDuration waited = {};
};

// Also calls `visit` for each queue.
std::vector<SuspendedGroups> FindSuspendedGroups(absl::FunctionRef<QueryResult(const Query&)> ask,
                                                 absl::FunctionRef<void(const QueueRecord&)> visit);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_SUSPENDED_GROUPS_H_
