// A job that leaves a push queue for another queue gets a *receipt* in its payload. If it ever
// returns, the receipt says which subscribers have it, and under which id the others know it.
//
// A receipt has only hashes of the subscribers' names, because a name may be a secret URL.
//
// Bounds: a job keeps the receipts of its first push queue and of its latest three. A full receipt
// forgets former subscribers first.
// Thread-safety: functions without state. Ownership: views point into the arguments.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_PUSH_RECEIPTS_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_PUSH_RECEIPTS_H_

#include <optional>
#include <string_view>

#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {

// Adds the subscribers that are done to the queue's receipt. Only a new receipt takes `identity`.
void AddPushReceipt(std::string_view queue, const PushIdentity& identity,
                    const PushStatuses& statuses, Provenance* provenance);

// `payload` is encoded. A command with such a payload needs kLevelOfPushReceipts.
bool HasPushReceipts(std::string_view payload);
std::optional<PushReceipt> FindPushReceipt(const PayloadView& payload, std::string_view queue);
bool IsRecipient(const PushReceipt& receipt, std::string_view subscriber);

// The identity under which `queue` pushes the job: `own`, unless the job has been there before.
PushIdentity PushIdentityOf(const PayloadView& payload, std::string_view queue,
                            const PushIdentity& own);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_PUSH_RECEIPTS_H_
