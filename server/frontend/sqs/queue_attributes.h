// SQS's queue attributes, as a view of a queue's options.
//
//   VisibilityTimeout        default_lease, and a label (server/api/visibility_timeout.h)
//   MessageRetentionPeriod   ttl and on_expiry
//   RedrivePolicy            dead_letter_queue and retry.max_attempts
//   FifoQueue                group_runs, and a name that ends in .fifo
//   the others               labels, such as holdfast:sqs:DelaySeconds
//
// Other protocols can write any label, so an invalid value reads as the default.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_QUEUE_ATTRIBUTES_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_QUEUE_ATTRIBUTES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/records.h"
#include "server/api/visibility_timeout.h"
#include "server/engine/codec/sqs_delay.h"
#include "server/frontend/sqs/wire/errors.h"

namespace holdfast::sqs {

// A delay above SQS's limit is a long one. It needs a node's flag.
inline constexpr int64_t kSendDelaySecondsMax = 900;
inline constexpr int64_t kLongDelaySecondsMax = kSqsDelaySecondsMax;
inline constexpr int64_t kPollSecondsMax = 20;
inline constexpr size_t kMessageBytesMax = 1 << 20;

// The attributes that sends and receives depend on.
struct QueueSettings {
  QueueRevision revision = {};
  int64_t visibility_seconds = 0;
  int64_t delay_seconds = 0;
  int64_t wait_seconds = 0;
  LogDuration retention = {};  // 0: no limit
  size_t message_bytes_max = 0;
  bool is_fifo = false;
  bool deduplicates_content = false;
  bool deduplicates_by_group = false;
};

// The facts outside a queue's record that its attributes show.
struct QueueContext {
  std::string arn_prefix = {};  // an ARN without the queue's name
  RetryPolicy default_retry = {};
  LogDuration wall_shift = {};
  bool shows_unenforced = false;
};

// What the node allows a client to set.
struct AttributeRules {
  int64_t delay_seconds_max = kSendDelaySecondsMax;
  bool stores_unenforced = false;
};

using GivenAttributes = std::vector<std::pair<std::string_view, std::string_view>>;
using ShownAttributes = std::vector<std::pair<std::string_view, std::string>>;

// False if its name does not fit SQS, or promises an order that its options do not keep.
bool IsSqsQueue(const QueueRecord& queue);
QueueSettings SettingsOf(const QueueRecord& queue);
// Whether the RedriveAllowPolicy of `target` accepts dead letters from `source`.
bool AcceptsLettersFrom(const QueueRecord& target, std::string_view source);

// The attributes with these names, or with `All`, as far as they are set.
std::optional<Error> ShowAttributes(const QueueRecord& queue, const QueueContext& context,
                                    const std::vector<std::string_view>& names,
                                    ShownAttributes* shown);

// Gives an empty record the name and the options of a new queue.
std::optional<Error> DraftQueue(std::string_view name, const GivenAttributes& given,
                                const AttributeRules& rules, QueueRecord* queue);
// Changes the queue's options, and may leave them half changed after an error. It does not check
// that a dead-letter queue exists.
std::optional<Error> ApplyAttributes(const GivenAttributes& given, const AttributeRules& rules,
                                     QueueRecord* queue);
// Makes the RedrivePolicy show its target with the region and the account of the serving node.
void ForgetTargetArn(QueueRecord* queue);
// Checks the attributes that depend on each other.
std::optional<Error> CheckCombination(const QueueRecord& queue);
// Rejects a long delay unless it leaves consumers a minute before the retention ends.
std::optional<Error> CheckLongDelay(int64_t delay_seconds, LogDuration retention);
// The first of the given attributes in which a queue differs from a draft.
// REQUIRES: their names are valid.
std::optional<std::string_view> FindDifference(const GivenAttributes& given,
                                               const QueueRecord& queue, const QueueRecord& draft,
                                               const QueueContext& context);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_QUEUE_ATTRIBUTES_H_
