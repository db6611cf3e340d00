// A node's sample of its queues, as it travels to the node that shows the overview.
//
// A summary has the rates and problems as its replica has computed them. The receiver never
// subtracts one replica's counts from another's, so a change of the source causes no false rate.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_QUEUE_SUMMARIES_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_QUEUE_SUMMARIES_H_

#include <cstddef>
#include <optional>
#include <vector>

#include "base/monotonic_time.h"
#include "proto/holdfast/manage/v1/node_queues.pb.h"
#include "server/services/metrics/monitor_snapshot.h"

namespace holdfast {

manage::v1::SummarizeQueuesResponse SummarizeOwnQueues(
    const MonitorSnapshot& snapshot, const manage::v1::SummarizeQueuesRequest& request,
    MonotonicTime now, size_t page_bytes = 1 << 20);

// Both return nullopt for a malformed message.
std::optional<QueueTrend> ReadQueueSummary(const manage::v1::QueueSummary& summary,
                                           MonotonicTime now);
std::optional<std::vector<HistoryPoint>> ReadSummaryHistory(
    const manage::v1::SummarizeQueuesResponse& response, MonotonicTime now);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_QUEUE_SUMMARIES_H_
