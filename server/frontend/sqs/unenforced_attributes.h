// Policy, KmsMasterKeyId and SqsManagedSseEnabled. Holdfast neither enforces policies nor encrypts
// messages, so these attributes have no effect. A node stores and shows them only with
// --sqs-unenforced-attributes, for tools that wait until they read back what they have set.
//
// A policy may be longer than a label. It continues in holdfast:sqs:Policy.2, Policy.3 and so on.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_UNENFORCED_ATTRIBUTES_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_UNENFORCED_ATTRIBUTES_H_

#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

#include "queue/model/records.h"
#include "server/frontend/sqs/queue_attributes.h"
#include "server/frontend/sqs/wire/errors.h"

namespace holdfast::sqs {

// SQS documents 8 KiB, but does not say whether white space counts.
inline constexpr size_t kAccessPolicyBytesMax = 20 << 10;
inline constexpr size_t kKmsKeyIdBytesMax = 2048;

// For a node without the flag: an error if `given` asks for a policy or for encryption.
std::optional<Error> RejectUnenforced(const GivenAttributes& given);

// Stores these three attributes, and ignores the others. An empty value removes one. As in SQS, one
// kind of encryption replaces the other. After an error, the queue is unchanged.
std::optional<Error> StoreUnenforced(const GivenAttributes& given, QueueRecord* queue);

// The value of one of the three. Its default, if the labels hold no valid value.
std::string UnenforcedTextOf(std::string_view name, const QueueRecord& queue);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_UNENFORCED_ATTRIBUTES_H_
