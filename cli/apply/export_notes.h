// Names what a cluster stores about its queues that holdfast.yaml cannot carry to another cluster.
// Jobs and counters are not settings, and get no note. It also warns of URLs that look secret.
//
// Bounds: a line names at most ten queues, groups or schedules, and counts the others.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_APPLY_EXPORT_NOTES_H_
#define HOLDFAST_CLI_APPLY_EXPORT_NOTES_H_

#include <string>
#include <vector>

#include "cli/apply/yaml/yaml_node.h"
#include "client/client.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"

namespace holdfast {

class ExportNotes {
 public:
  // Call these for everything that the file gets. `section` is what it has for `settings`.
  void AddQueue(const v1::Queue& queue);
  void AddGroup(const std::string& name, const v1::GroupOverrides& overrides);  // QUEUE:GROUP
  void AddSchedule(const schedule::v1::Schedule& stored);
  void AddPush(const std::string& queue, const push::v1::PushSettings& settings,
               const YamlNode& section);

  // One sentence or two for each omission. Also asks the node for the cluster's own settings. If
  // that fails, a line says what could not be checked.
  std::vector<std::string> Lines(Client* client) const;

 private:
  // Names of queues, except for the groups and the schedules.
  std::vector<std::string> paused_;
  std::vector<std::string> paused_groups_;
  std::vector<std::string> paused_schedules_;
  std::vector<std::string> signing_;
  std::vector<std::string> with_kept_values_;
  std::vector<std::string> with_keys_in_paths_;
  std::vector<std::string> with_default_retry_;
  std::vector<std::string> with_unknown_fields_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_EXPORT_NOTES_H_
