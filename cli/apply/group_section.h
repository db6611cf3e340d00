// The overrides of a queue's groups in holdfast.yaml.
//
// A group's section defines its limits completely. Its pause changes only if the section has the
// key `paused`, so that a deployment does not undo what an operator did during an incident.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_GROUP_SECTION_H_
#define HOLDFAST_CLI_APPLY_GROUP_SECTION_H_

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/apply/apply_plan.h"
#include "cli/apply/yaml/yaml_node.h"
#include "proto/holdfast/v1/queue.pb.h"

namespace holdfast {

using OverridesByGroup = std::map<std::string, v1::GroupOverrides>;

struct GroupChanges {
  // New groups are last, because an update of another one may make room for them.
  std::vector<ApplyStep> updates;
  // For the groups that have limits, but no section. They leave the pauses.
  std::vector<ApplyStep> removals;
  YamlNode written = YamlNode::Map();  // the declared groups after the updates
  // How many groups have overrides after the updates, and how many of them the removals free.
  size_t overridden = 0;
  size_t freed = 0;
};

// `groups`: the value of that key. Errors: INVALID_ARGUMENT for a mistake in the file.
absl::StatusOr<GroupChanges> CompareGroups(const YamlNode& groups, const std::string& queue,
                                           OverridesByGroup stored);
// The value of the key `groups`. It has the limits, but no pauses, and writes 0 as `unlimited`.
YamlNode WriteGroupsKey(const OverridesByGroup& stored);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_GROUP_SECTION_H_
