// Logs when a queue's problem begins and ends. Pauses and holds are not logged.
//
// Bounds: for each kind, 10 warnings per Observe, the oldest job first, and 100 open warnings.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_WARNINGS_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_WARNINGS_H_

#include <map>
#include <set>
#include <string>

#include "server/services/metrics/problem.h"
#include "server/services/metrics/queue_trends.h"

namespace holdfast {

class QueueWarnings {
 public:
  void Observe(const QueueTrends& trends);
  // Forgets the warnings that are now up to other nodes, so that no recovery is logged for them.
  void ForgetMoved(const QueueTrends& before, const QueueTrends& now);

 private:
  std::map<ProblemKind, std::set<std::string>> warned_;  // the names of the queues
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_QUEUE_WARNINGS_H_
