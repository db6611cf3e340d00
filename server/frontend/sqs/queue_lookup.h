// Reads queues for a call. If a read fails, each function ends the call and does not run `then`.
//
// Thread-safety: `then` runs on any thread. The call lives until it returns.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_QUEUE_LOOKUP_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_QUEUE_LOOKUP_H_

#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "queue/model/records.h"
#include "server/frontend/sqs/call.h"
#include "server/frontend/sqs/queue_attributes.h"

namespace holdfast::sqs {

Error NoSuchQueue();

// Reads any queue, without a check of permissions. nullptr: it is missing or its name does not fit.
void LookUpQueue(const CallPtr& call, const std::string& name,
                 std::function<void(const QueueRecord*, const QueueContext&)> then);
// Reads the call's queue, which must exist and be an SQS queue.
void WithQueue(const CallPtr& call,
               std::function<void(const QueueRecord&, const QueueContext&)> then);
// The same, and puts its settings into the cache.
void LoadSettings(const CallPtr& call, std::function<void(const QueueSettings&)> then);

struct QueueScan {
  std::string prefix = {};
  std::string after = {};              // exclusive
  std::string dead_letter_queue = {};  // only the queues that have this one. Empty: any
  size_t limit = 1;
  // Also finds queues that the caller may not know, and those that SQS cannot name.
  bool sees_all = false;
};
// Finds names in byte order. It reads a page at a time, and stops if the client hangs up.
void ScanQueues(const CallPtr& call, QueueScan scan,
                std::function<void(std::vector<std::string>)> then);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_QUEUE_LOOKUP_H_
