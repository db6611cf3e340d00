// Reads the queues, overrides, schedules and push settings that a cluster has. Errors are those of
// the calls. Lists include only what the caller may inspect.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_STORED_SETUP_H_
#define HOLDFAST_CLI_APPLY_STORED_SETUP_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/apply/export_notes.h"
#include "cli/apply/group_section.h"
#include "cli/apply/yaml/yaml_node.h"
#include "client/client.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"

namespace holdfast {

inline std::string SchedulesMethodPath(const char* method) {
  return std::string("/holdfast.schedule.v1.Schedules/") + method;
}

using ScheduleNamesByQueue = std::map<std::string, std::set<std::string>>;

absl::StatusOr<std::vector<v1::Queue>> FetchStoredQueues(const std::string& prefix, Client* client);
absl::StatusOr<OverridesByGroup> FetchStoredOverrides(const v1::Queue& queue, Client* client);
absl::StatusOr<ScheduleNamesByQueue> FetchScheduleNames(Client* client);
// nullopt if there is no such schedule.
absl::StatusOr<std::optional<schedule::v1::Schedule>> FetchStoredSchedule(const std::string& queue,
                                                                          Client* client,
                                                                          const std::string& name);
// The schedule's section of the file. Null if there is no such schedule.
absl::StatusOr<YamlNode> FetchScheduleSection(const std::string& queue, Client* client,
                                              const std::string& name);
// With secrets. Without settings if the queue does not push.
absl::StatusOr<push::v1::GetPushResponse> FetchStoredPush(const v1::Queue& queue, Client* client);

// The whole file, for the queues whose names start with `prefix`. `notes` learns what it lacks.
absl::StatusOr<YamlNode> ExportStoredSetup(const std::string& prefix, Client* client,
                                           ExportNotes* notes);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_STORED_SETUP_H_
