// A node's latest view of the cluster. Copies are cheap, because they share the large parts.
//
// Thread-safety: a value.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_MONITOR_SNAPSHOT_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_MONITOR_SNAPSHOT_H_

#include <memory>
#include <vector>

#include "server/services/metrics/problem.h"
#include "server/services/metrics/queue_history.h"
#include "server/services/metrics/queue_trends.h"

namespace holdfast {

struct MonitorSnapshot {
  std::shared_ptr<const QueueTrends> trends = std::make_shared<QueueTrends>();
  std::shared_ptr<const QueueHistory> history = std::make_shared<QueueHistory>();
  std::vector<NodeProblem> node_problems = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_MONITOR_SNAPSHOT_H_
