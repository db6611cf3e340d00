// Finds the warnings and guards of a plan before its first change, with the server's rules.
//
// The server sees one call at a time, so it could warn of a state that a later step ends, and
// reject a plan halfway. This class judges the state after the last step. Like the server, it warns
// only of what changes. A failed read leaves out a warning, but fails the check of a guard.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_APPLY_APPLY_REVIEW_H_
#define HOLDFAST_CLI_APPLY_APPLY_REVIEW_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/apply/applied_settings.h"
#include "cli/apply/apply_plan.h"
#include "cli/apply/group_section.h"
#include "cli/apply/yaml/yaml_node.h"
#include "client/client.h"
#include "proto/holdfast/push/v1/push.pb.h"
#include "proto/holdfast/schedule/v1/schedule.pb.h"
#include "queue/model/queue_options.h"
#include "server/api/setting_warnings.h"

namespace holdfast {

// The server's codes that ApplyReview finds or the plan itself shows, separated by commas. The
// calls of a plan accept them.
std::string ReviewedWarningCodes();

class ApplyReview {
 public:
  explicit ApplyReview(Client* client) : client_(client) {}

  // Call this for a declared queue before its other parts. `stored` is empty for a new queue.
  void AddQueue(const YamlNode& section, const v1::Queue& stored,
                const v1::UpdateQueueRequest& update);
  // `groups`: the value of that key.
  void AddGroups(const YamlNode& groups, const std::string& queue, const OverridesByGroup& stored,
                 const PruneOptions& pruning);
  // For a schedule that `step` creates or changes.
  void AddSchedule(const ApplyStep& step, const std::optional<schedule::v1::Schedule>& stored,
                   const schedule::v1::PutScheduleRequest& request);
  // For stored schedules that the file lacks, and that the plan does not delete.
  void AddKeptSchedules(const std::string& queue, const std::set<std::string>& names);
  // Finds what subscribers lose. The file may change the filters that an apply has set, and correct
  // the URL of an unnamed subscriber that an apply has added.
  void AddPush(const YamlNode& section, const push::v1::PushSettings& stored,
               const push::v1::UpdatePushRequest& request, const AppliedSettings& applied,
               const PruneOptions& pruning);
  // For each step that changes what `section` declares.
  void AddStep(const ApplyStep& step, const YamlNode& section, const AppliedSettings& applied);

  // Adds the warnings that depend on several queues, and returns all. Call it once.
  absl::StatusOr<std::vector<ApplyWarning>> Finish();

 private:
  struct NewSchedule {
    std::string place;
    schedule::v1::PutScheduleRequest request;
  };

  void Add(const std::string& place, const SettingWarnings& found, const std::string& queue);
  // Warns if `node` is a limit of 0. It may be nullptr.
  void AddZeroLimit(const YamlNode* node, const std::string& queue);
  void AddOmitted(const YamlNode& section, const std::vector<std::string>& keys,
                  const std::string& queue);
  void ReviewNamesake(const NewSchedule& added);
  // Compares the queue's new schedules with its first 100 kept ones.
  absl::Status ReviewTwins(const std::string& queue, const std::set<std::string>& kept);

  Client* const client_;
  std::map<std::string, QueueOptions> options_;  // of the declared queues, after the plan
  std::set<std::string> newly_ordered_;
  std::map<std::string, std::vector<std::string>> kept_schedules_;  // their queues, by name
  std::map<std::string, std::set<std::string>> kept_names_;         // the same, by queue
  std::map<std::string, std::vector<std::string>>
      omitted_;  // by queue, a sentence for each section
  std::vector<NewSchedule> new_schedules_;
  std::vector<ApplyWarning> warnings_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_APPLY_REVIEW_H_
