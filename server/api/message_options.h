// Queue options to and from holdfast.v1.Queue, for each row of queue/model/option_table.h.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_API_MESSAGE_OPTIONS_H_
#define HOLDFAST_SERVER_API_MESSAGE_OPTIONS_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "proto/holdfast/v1/queue.pb.h"
#include "queue/model/queue_options.h"
#include "server/api/failure.h"

namespace holdfast {

// The option bits that a mask path names; 0: none.
uint32_t OptionFieldsOfPath(std::string_view path);
// The bits of the options that are set in the message.
uint32_t PopulatedOptionFields(const v1::Queue& queue);

// Checks all options in the message, and copies those that are set.
Violation ReadQueueOptions(const v1::Queue& queue, QueueOptions* out);
// `field`: where the policy is, for violations.
Violation ReadRetryPolicy(const std::string& field, const v1::RetryPolicy& policy,
                          RetryPolicy* out);
// For a policy without backoff_min. The result has that of `in_force`, and also its longest wait
// and its multiplier unless `given` sets them. REQUIRES: ReadRetryPolicy accepts `given`.
RetryPolicy WithInheritedBackoff(const v1::RetryPolicy& given, const RetryPolicy& in_force);
// Without a limit and a wait, the other values mean nothing, and the cluster has no policy.
inline RetryPolicy AsDefaultPolicy(const RetryPolicy& policy) {
  return policy.max_attempts == 0 && policy.backoff_min == LogDuration() ? RetryPolicy() : policy;
}
// An empty message means no limit, and leaves `out` alone.
Violation ReadRateLimit(const std::string& field, const v1::RateLimit& rate, RateLimit* out);
// REQUIRES: !rate.none().
void FillRateLimit(const RateLimit& rate, v1::RateLimit* out);

// kUnmatchedLabel does not count, because it is independent of the others.
bool HasReservedLabels(const v1::Queue& queue);
// Copies the labels with kReservedLabelPrefix, or only kUnmatchedLabel if
// HasReservedLabels(*wanted). It overwrites none.
void KeepReservedLabels(const v1::Queue& stored, v1::Queue* wanted);
// Copies kUnmatchedLabel, unless `wanted` has it.
void KeepUnmatchedLabel(const v1::Queue& stored, v1::Queue* wanted);

// The inverse of ReadQueueOptions. Leaves `retry_policy` unset if the queue has none.
void FillQueueOptions(const QueueOptions& options, v1::Queue* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_OPTIONS_H_
