// ListGroups over all queues. It lists the queues, and then asks those that have groups. So it
// sees only the queues that the engine lists for the caller.
//
// The order by backlog has one row for each name, with the sum over its queues. A list for one
// name, or with a filter on waits or overrides, keeps a row for each queue, because those differ by
// queue.
//
// Bounds: 10,000 queues, and about as much work as one ordered list of the largest size. Beyond
// that, a list by name has a page token. An ordered one leaves out the queues with the fewest jobs,
// and says that it is incomplete.
// Thread-safety: as Engine::Ask.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_GROUP_SURVEY_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_GROUP_SURVEY_H_

#include "base/types.h"
#include "proto/holdfast/v1/queue.pb.h"
#include "rpc/call.h"
#include "server/engine/engine.h"

namespace holdfast {

// All of them stay valid until the call is finished.
struct GroupSurveyCall {
  Engine* engine = nullptr;
  rpc::Call* call = nullptr;
  const v1::ListGroupsRequest* request = nullptr;
  v1::ListGroupsResponse* response = nullptr;
  LogDuration shift = {};  // as in FillTime
};

// Finishes the call. `query`: from ToGroupQuery.
void SurveyGroups(const GroupSurveyCall& call, GroupListQuery query);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_GROUP_SURVEY_H_
