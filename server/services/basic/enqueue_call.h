// One Enqueue or EnqueueMany of the basic API. Each is one command.
//
// Thread-safety: call these on the call's loop.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_ENQUEUE_CALL_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_ENQUEUE_CALL_H_

#include "proto/holdfast/basic/v1/basic.pb.h"
#include "rpc/call.h"
#include "server/services/jobs/service.h"

namespace holdfast {

void StartBasicEnqueue(const CallEnvironment& environment, rpc::Call* call,
                       const basic::v1::EnqueueRequest* request,
                       basic::v1::EnqueueResponse* response);
// FEATURE_LEVEL_TOO_LOW below kLevelOfGuards, where a shard could add only some of the jobs.
void StartBasicEnqueue(const CallEnvironment& environment, rpc::Call* call,
                       const basic::v1::EnqueueManyRequest* request,
                       basic::v1::EnqueueManyResponse* response);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_ENQUEUE_CALL_H_
