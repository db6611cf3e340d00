// SQS's visibility timeout, which is one setting with the queue's default lease.
//
// A queue that SQS has configured also keeps the timeout in a label. A lease cannot be 0, and nodes
// of version 0.2 read only the label. The label decides, so a writer of the lease must update it.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_VISIBILITY_TIMEOUT_H_
#define HOLDFAST_SERVER_API_VISIBILITY_TIMEOUT_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/types.h"
#include "queue/model/queue_options.h"

namespace holdfast {

inline constexpr int64_t kVisibilitySecondsPreset = 30;
inline constexpr int64_t kVisibilitySecondsMax = 43'200;

// Rounds up, to at most kVisibilitySecondsMax.
int64_t VisibilitySecondsOfLease(LogDuration lease);
// The timeout that SQS clients get.
int64_t VisibilitySecondsOf(const QueueOptions& options);

std::optional<std::string_view> VisibilityLabelOf(const QueueOptions& options);
// nullopt removes the label.
void PutVisibilityLabel(std::optional<int64_t> seconds, QueueOptions* options);

// Makes the timeout of `after` follow its lease. It adds no label unless SQS has configured
// `before`, the queue's current options.
void MatchVisibilityToLease(std::string_view queue, const QueueOptions& before,
                            QueueOptions* after);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_VISIBILITY_TIMEOUT_H_
