// Groups between the API and the engine.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_GROUP_H_
#define HOLDFAST_SERVER_API_MESSAGE_GROUP_H_

#include <string>
#include <string_view>

#include "base/types.h"
#include "proto/holdfast/v1/holdfast.pb.h"
#include "queue/model/command.h"
#include "queue/model/group_record.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"

namespace holdfast {

// A name that a job may have. REQUIRES: it is not empty.
Violation CheckGroupName(std::string_view field, std::string_view name);

// The command points into the request.
Violation ToCommand(const v1::UpdateGroupRequest& request, Command* out);
void FillOverrides(const GroupOverrides& overrides, v1::GroupOverrides* out);

// Without a queue in the request, the query has none either.
Violation ToGroupQuery(const v1::ListGroupsRequest& request, GroupListQuery* out);
// `shift`: as in FillTime.
void FillGroup(const JobGroupView& view, LogDuration shift, v1::JobGroup* out);
void FillGroups(const v1::ListGroupsRequest& request, const GroupListResult& result,
                LogDuration shift, v1::ListGroupsResponse* out);
// The token from which ToGroupQuery reads `after`.
std::string GroupPageToken(const v1::ListGroupsRequest& request, std::string_view after);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_GROUP_H_
