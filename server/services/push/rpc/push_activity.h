// Adds what only a shard's leader knows about subscribers to the responses of the push service.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_RPC_PUSH_ACTIVITY_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_RPC_PUSH_ACTIVITY_H_

#include <string>

#include "base/types.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "server/services/push/push_backlog.h"
#include "server/services/push/push_calls.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

// False, without a change, if the leader has not reported a subscriber with that name.
bool FillSubscriberActivity(const std::string& name, const WorkerFacts& facts, LogTime now,
                            LogDuration shift, push::v1::SubscriberActivity* out);

void FillPushProgress(const PushBacklog& backlog, const WorkerFacts& facts,
                      push::v1::PushProgress* out);

// A pending subscriber's due time includes its hold, and the delay of the job.
void FillPushStatuses(const PushReport& report, const WorkerFacts& facts, LogDuration shift,
                      push::v1::GetPushStatusResponse* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_RPC_PUSH_ACTIVITY_H_
