// SQS's tags, which are a queue's labels without the reserved ones.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_QUEUE_TAGS_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_QUEUE_TAGS_H_

#include <cstddef>
#include <optional>
#include <string_view>
#include <vector>

#include "queue/model/records.h"
#include "server/frontend/sqs/queue_attributes.h"
#include "server/frontend/sqs/wire/errors.h"

namespace holdfast::sqs {

inline constexpr size_t kTagsMax = 50;

inline bool IsTag(std::string_view label) { return !label.starts_with(kReservedLabelPrefix); }

// After an error, the queue is unchanged.
std::optional<Error> AddTags(const GivenAttributes& tags, QueueRecord* queue);
// Ignores keys that are not tags of the queue.
void RemoveTags(const std::vector<std::string_view>& keys, QueueRecord* queue);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_QUEUE_TAGS_H_
