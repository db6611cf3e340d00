// Groups between the API and the engine.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_GROUP_H_
#define HOLDFAST_SERVER_API_MESSAGE_GROUP_H_

#include <string_view>

#include "base/types.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"

namespace holdfast {

// A name that a job may have. REQUIRES: it is not empty.
Violation CheckGroupName(std::string_view field, std::string_view name);

Violation ToGroupQuery(const v1::ListGroupsRequest& request, GroupListQuery* out);
// `shift`: as in FillTime.
void FillGroups(const v1::ListGroupsRequest& request, const GroupListResult& result,
                LogDuration shift, v1::ListGroupsResponse* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_GROUP_H_
