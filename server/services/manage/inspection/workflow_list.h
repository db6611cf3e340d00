// Answers ListWorkflows. Workflows have no index, so it scans the sets in which they can be. Small
// sets come first, so that a backlog of plain jobs cannot hide the workflows of another queue.
//
// Bounds: 5,000 queues, 200 of their sets, and 10,000 jobs.
// Thread-safety: as BlockingEngine.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_WORKFLOW_LIST_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_WORKFLOW_LIST_H_

#include <optional>

#include "proto/holdfast/manage/v1/manage.pb.h"
#include "server/api/failure.h"
#include "server/auth/caller.h"
#include "server/services/calls/blocking_engine.h"

namespace holdfast {

// REQUIRES: the caller may inspect the queue that the request names.
std::optional<Failure> ListRootWorkflows(BlockingEngine* engine, const auth::Caller& caller,
                                         const manage::v1::ListWorkflowsRequest& request,
                                         manage::v1::ListWorkflowsResponse* response);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_INSPECTION_WORKFLOW_LIST_H_
