// Finds the groups that have reached their limit on jobs.
//
// Bounds: no query for a queue without group_max_jobs and overrides, and otherwise at most two. Of
// the groups with overrides, it checks the 1,000 largest. One search skips further queues after
// about 500,000 groups, or 5,000 queries.
// Thread-safety: thread-compatible. It blocks as `ask` does.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_FULL_GROUPS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_FULL_GROUPS_H_

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "server/engine/engine.h"

namespace holdfast {

class FullGroupSearch {
 public:
  // A problem's message, which names up to 3 full groups of the queue. Empty: it found none.
  std::string Describe(const QueueRecord& queue, absl::FunctionRef<QueryResult(const Query&)> ask);

 private:
  uint64_t spent_ = 0;  // in groups
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_PROBLEMS_FULL_GROUPS_H_
