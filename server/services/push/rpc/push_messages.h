// Push settings and statuses to and from the messages of holdfast.push.v1.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_RPC_PUSH_MESSAGES_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_RPC_PUSH_MESSAGES_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "server/api/failure.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {

// Sets what the request names, and checks the result. After a violation, `settings` is incomplete.
Violation ApplyPushUpdate(const push::v1::UpdatePushRequest& request, PushSettings* settings);
// Checks the request's subscriber, and gives it its default name if it has none.
Violation ReadPutSubscriber(const push::v1::PutSubscriberRequest& request, PushSubscriber* out);
// For a request's field `secret`.
Violation ReadPushSecretField(const std::string& text, std::string* key);

// These leave out the secrets that have ended. A secret without a key gets no text.
void FillPushSettings(const PushSettings& settings, LogTime now, LogDuration shift,
                      push::v1::PushSettings* out);
void FillPushSubscriber(const PushSubscriber& subscriber, LogTime now, LogDuration shift,
                        push::v1::Subscriber* out);
void FillPushSecrets(const std::vector<PushSecret>& secrets, LogTime now, LogDuration shift,
                     google::protobuf::RepeatedPtrField<push::v1::PushSecret>* out);

// `shift`: WallShift::Now().
void FillPushStatus(const SubscriberStatus& status, LogDuration shift, push::v1::PushStatus* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_RPC_PUSH_MESSAGES_H_
