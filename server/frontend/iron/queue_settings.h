// IronMQ's queue object, in terms of a queue's options and push settings:
//
//   message_timeout                default_lease
//   message_expiration             ttl, after which the job is deleted
//   dead_letter.queue_name         dead_letter_queue
//   dead_letter.max_reservations   retry.max_attempts
//   push.retries                   retry.max_attempts - 1
//   push.retries_delay             a fixed backoff, and the time to acknowledge a 202
//   push.rate_limit                max_rate
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_IRON_QUEUE_SETTINGS_H_
#define HOLDFAST_SERVER_FRONTEND_IRON_QUEUE_SETTINGS_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "queue/model/queue_options.h"
#include "server/api/failure.h"
#include "server/engine/codec/push_codec.h"
#include "server/frontend/iron/queue_requests.h"
#include "server/frontend/iron/route.h"
#include "server/services/push/settings/push_editor.h"

namespace holdfast::iron {

// Sets the options of a new pull queue.
void SetDefaults(QueueDraft* draft);
// The same for a queue that another has named. It works as a pull queue, but its type stays open.
void SetUntypedDefaults(QueueDraft* draft);
// Makes such a queue count as a new one, so that this change decides its type.
void TreatUntypedAsNew(QueueDraft* draft);
// REQUIRES: a new queue has its defaults.
std::optional<Failure> ApplyChange(const QueueChange& change, const Target& target,
                                   QueueDraft* draft);
// Gives a push queue from another protocol IronMQ's headers and its meaning of a 202, if `given`
// has all of its URLs. Returns false if there is another URL, whose receiver may rely on the
// present format. REQUIRES: the settings already have the given subscribers.
bool AdoptPushQueue(const std::vector<PushSubscriber>& given, const Target& target,
                    PushSettings* push);

// Appends the members of the queue object that come from its settings. `push` may be nullptr.
void AppendSettings(const Target& target, const QueueOptions& options, const PushSettings* push,
                    std::string* out);
std::string UrlOf(const PushSubscriber& subscriber, std::string_view project);

}  // namespace holdfast::iron

#endif  // HOLDFAST_SERVER_FRONTEND_IRON_QUEUE_SETTINGS_H_
