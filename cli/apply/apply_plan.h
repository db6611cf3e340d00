// Works out the calls that make a cluster match holdfast.yaml, without changing anything.
//
// A plan never deletes a queue: the server cannot do that on the condition that it is empty.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_APPLY_PLAN_H_
#define HOLDFAST_CLI_APPLY_APPLY_PLAN_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/warnings/warning_kind.h"
#include "cli/apply/applied_settings.h"
#include "cli/apply/section_diff.h"
#include "cli/apply/yaml/yaml_node.h"
#include "client/client.h"
#include "server/auth/permissions.h"

namespace holdfast {

// One call. Repeating it is harmless.
struct ApplyStep {
  enum class Action : uint8_t { kCreate, kUpdate, kDelete };
  // In the order of the calls. A new receiver may know only the queue's new secret, but a
  // subscriber's secret needs its subscriber.
  enum class Kind : uint8_t { kQueue, kGroup, kSecret, kPush, kSubscriberSecret, kSchedule };

  Action action = Action::kUpdate;
  Kind kind = Kind::kQueue;
  std::string queue = {};
  std::string name = {};   // of a group, a schedule or a subscriber
  std::string place = {};  // YamlNode::Place()
  std::vector<KeyDifference> differences = {};
  // What the caller needs besides `manage` for `queue`.
  std::vector<std::pair<auth::Permission, std::string>> permissions = {};
  std::function<absl::Status(Client*)> run = nullptr;
  // Has the node check the call without a change. May be empty.
  std::function<absl::Status(Client*)> rehearse = nullptr;
};

struct ApplyWarning {
  const WarningKind* kind = nullptr;
  std::string queue = {};
  std::string detail = {};  // begins with the place in the file, if there is one
};

struct ApplyPlan {
  // Options come first, so that they apply to the first pushed or scheduled job. Deletions are
  // last, except those of overrides in a queue that may need their room.
  std::vector<ApplyStep> steps;
  // Updates without a difference, for declared queues that have only default options. If an enqueue
  // created such a queue, it would disappear when idle, and the API does not show that.
  std::vector<ApplyStep> keeps;
  std::vector<std::string> notes;  // side effects, and what stays although the file lacks it
  std::vector<ApplyWarning> warnings;
  // By queue, where they differ from the stored ones. Store them after the last step, so that an
  // interrupted apply can still reset what it was about to.
  std::map<std::string, AppliedSettings> applied;
};

struct PruneOptions {
  bool prune = false;
  // Also prunes the undeclared queues whose names start with this.
  std::optional<std::string> prefix = std::nullopt;
  bool force = false;  // even if it deletes more than the file declares
};

// Which jobs get a queue's changed ttl.
enum class TtlReach : uint8_t { kLaterJobs, kAllJobs };

// `queues`: from ReadSetupFiles. Errors: INVALID_ARGUMENT for a mistake in the file;
// FAILED_PRECONDITION if it would delete too much; those of the reads.
absl::StatusOr<ApplyPlan> PlanApply(const std::vector<YamlNode>& queues,
                                    const PruneOptions& options, TtlReach ttl, Client* client);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_APPLY_PLAN_H_
