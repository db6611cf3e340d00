// How many jobs of a queue could run at once. docs/autoscaling.md has the rules.
//
// Thread-safety: thread-safe. It does not block.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_WORKERS_WORKER_DEMAND_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_WORKERS_WORKER_DEMAND_H_

#include "proto/holdfast/manage/v1/manage.pb.h"
#include "rpc/call.h"
#include "server/engine/engine.h"

namespace holdfast {

// Asks the queue's leader, and finishes the call. REQUIRES: the caller may inspect the queue.
void AnswerWorkerDemand(Engine* engine, rpc::Call* call,
                        const manage::v1::GetDemandRequest& request,
                        manage::v1::GetDemandResponse* response);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_WORKERS_WORKER_DEMAND_H_
