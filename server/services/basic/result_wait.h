// One Wait of the basic API.
//
// An empty result is a valid one. So a result that is not kept, or was lost, gives NOT_FOUND.
//
// Thread-safety: call it on the call's loop.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_RESULT_WAIT_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_RESULT_WAIT_H_

#include "proto/holdfast/basic/v1/basic.pb.h"
#include "rpc/call.h"
#include "server/services/jobs/service.h"

namespace holdfast {

void StartResultWait(const CallEnvironment& environment, rpc::Call* call,
                     const basic::v1::WaitRequest& request, basic::v1::WaitResponse* response);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_RESULT_WAIT_H_
