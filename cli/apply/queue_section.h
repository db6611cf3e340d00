// A queue's options in holdfast.yaml. The keys are derived from queue/model/option_table.h.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_QUEUE_SECTION_H_
#define HOLDFAST_CLI_APPLY_QUEUE_SECTION_H_

#include "absl/status/statusor.h"
#include "cli/apply/yaml/yaml_node.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "queue/model/feature_level.h"

namespace holdfast {

// Returns the queue as the server would store it. A partial retry policy is completed from
// `default_retry`. The keys `schedules`, `push` and `groups` are left to the caller. The other
// keys override the options of the key `sqs`.
absl::StatusOr<v1::Queue> ReadQueueSection(const YamlNode& section,
                                           const v1::RetryPolicy& default_retry);
// The options that differ from their defaults.
YamlNode WriteQueueSection(const v1::Queue& queue);

// The queue as files see it: without kAppliedLabel, and without a cancel mode that equals the
// default at the cluster's `level`.
v1::Queue ComparableQueue(v1::Queue queue, FeatureLevel level);

// Sets only the options that differ.
v1::UpdateQueueRequest QueueUpdateBetween(const v1::Queue& stored, const v1::Queue& wanted);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_QUEUE_SECTION_H_
