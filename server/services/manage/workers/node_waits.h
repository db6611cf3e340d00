// The waits that only one node knows, to and from their messages.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_WORKERS_NODE_WAITS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_WORKERS_NODE_WAITS_H_

#include <span>
#include <string>
#include <vector>

#include "proto/holdfast/manage/v1/waits.pb.h"
#include "server/services/manage/problems/problem_finder.h"
#include "server/services/metrics/queue_trends.h"
#include "server/services/push/push_monitor.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

void FillCompleteWaits(std::span<const CompleteWait> waits, manage::v1::NodeWaits* out);
// The pace of each of the queue's subscribers, and the waits of those that are down or on hold.
void FillSubscriberWaits(std::span<const PushSnapshot> shards, const std::string& queue,
                         manage::v1::NodeWaits* out);
// The problems that only this node can find, because it pushes their queues.
void FillPushProblems(std::span<const PushSnapshot> shards, const QueueTrends& trends,
                      manage::v1::NodeWaits* out);
void ReadPushProblems(const manage::v1::NodeWaits& waits, std::vector<FoundProblem>* problems);

// Adds one node's waits to those of the others. Completes of one queue and limit become one.
void MergeNodeWaits(const manage::v1::NodeWaits& waits, WorkerFacts* facts);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_WORKERS_NODE_WAITS_H_
