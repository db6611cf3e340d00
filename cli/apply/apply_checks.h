// Finds the steps that a cluster would refuse, before the first one runs.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_APPLY_CHECKS_H_
#define HOLDFAST_CLI_APPLY_APPLY_CHECKS_H_

#include <string>

#include "absl/status/status.h"
#include "cli/apply/apply_plan.h"
#include "client/client.h"
#include "server/auth/permissions.h"

namespace holdfast {

// All permissions if the caller is anonymous, or the node does not say.
auth::Permissions FetchOwnPermissions(Client* client);

// PERMISSION_DENIED: the caller lacks a permission. The check is skipped if the node does not say
// which ones it has.
absl::Status CheckApplyPlan(const ApplyPlan& plan, Client* client);

// Puts `place` before the message, and keeps the code and the details. OK stays OK.
absl::Status AtFilePlace(const std::string& place, const absl::Status& status);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_APPLY_CHECKS_H_
