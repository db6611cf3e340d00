// Lists and deletes the jobs in the outbox (queue/tables/outbox.h) for a caller, whose permissions
// it checks. manage.proto has the contract of each call.
//
// Thread-safety: functions without state. They block, so they run on a CallThread.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_TRANSIT_CALLS_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_TRANSIT_CALLS_H_

#include <optional>

#include "proto/holdfast/manage/v1/waits.pb.h"
#include "server/api/failure.h"
#include "server/auth/caller.h"
#include "server/services/calls/blocking_engine.h"

namespace holdfast {

std::optional<Failure> ListTransitPairs(BlockingEngine* engine, const auth::Caller& caller,
                                        const manage::v1::ListTransitRequest& request,
                                        manage::v1::ListTransitResponse* response);
std::optional<Failure> ListJobsInTransit(BlockingEngine* engine, const auth::Caller& caller,
                                         const manage::v1::ListTransitJobsRequest& request,
                                         manage::v1::ListTransitJobsResponse* response);
// Takes at most about 5 s.
std::optional<Failure> DeleteJobsInTransit(BlockingEngine* engine, const auth::Caller& caller,
                                           const manage::v1::DeleteTransitJobsRequest& request,
                                           manage::v1::DeleteTransitJobsResponse* response);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_TRANSIT_CALLS_H_
