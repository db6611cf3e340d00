// The groups of a queue as text for people and JSON for programs.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_QUEUES_GROUP_OUTPUT_H_
#define HOLDFAST_CLI_QUEUES_GROUP_OUTPUT_H_

#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "cli/flags/context.h"
#include "proto/holdfast/v1/queue.pb.h"

namespace holdfast {

nlohmann::json JobGroupJson(const v1::JobGroup& group);
// Such as "paused, max reserved 20". Empty if there are none.
std::string GroupOverridesText(const v1::GroupOverrides& overrides);

// A table. Below it, each group that waits has the reason and the commands that would free it.
// If `queue` is empty, each group shows its own. A group without one is a sum over several queues.
std::string JobGroupsText(const CliContext& context, const std::string& queue,
                          const std::vector<v1::JobGroup>& groups, absl::Time now);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_QUEUES_GROUP_OUTPUT_H_
