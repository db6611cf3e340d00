// A workflow as a tree of steps, put together from ListSteps and Peek.
//
// The calls see different moments, so a running workflow may have moved on between two nodes.
//
// Bounds: at most `nodes_max` nodes, and for each one Peek and about 200 rows of steps.
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_CLI_JOBS_WORKFLOW_TREE_H_
#define HOLDFAST_CLI_JOBS_WORKFLOW_TREE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/client.h"
#include "proto/holdfast/v1/job.pb.h"
#include "proto/holdfast/v1/settle.pb.h"

namespace holdfast {

enum class WorkflowNodeKind : uint8_t {
  kJob,
  kValue,
  kCall,
  kSleep,
  kMap,
  kTimer,
  kChoice,
  // These are events, whose names may repeat or equal those of steps.
  kMessage,
  kReceive,
  kRestart,
  kOnAbort,
};
inline bool IsWorkflowEvent(WorkflowNodeKind kind) { return kind >= WorkflowNodeKind::kMessage; }

// The job at the top, one of the steps below it, or a map: the steps NAME[0], NAME[1] and so on.
struct WorkflowNode {
  WorkflowNodeKind kind = WorkflowNodeKind::kJob;
  std::string name = {};
  // A job's state or outcome, "sleeping", "in_transit", or "open" if nothing more is known.
  // Also "waiting", "retrying", "registered", and for a message "arrived" or "repeat".
  std::string state = {};
  std::string queue = {};
  uint64_t job_id = 0;
  std::optional<absl::Time> start = std::nullopt;
  std::optional<absl::Time> end = std::nullopt;
  std::optional<absl::Duration> delay = std::nullopt;  // of a sleep or a timer
  uint64_t due_micros = 0;                             // of a timer
  // When a sleep or a timer was over, or a job was buried. For a sleep, it is an upper bound.
  std::optional<absl::Time> wait_end = std::nullopt;
  // Of a step without a start: the time of its job's previous event.
  std::optional<absl::Time> since = std::nullopt;
  std::string message_id = {};
  uint32_t restarts = 0;
  uint32_t unread_messages = 0;
  std::optional<v1::WorkResult> result = std::nullopt;
  std::optional<v1::FailureReport> failure = std::nullopt;
  bool is_reset = false;                      // the step runs again when its job does
  bool has_dropped_steps = false;             // a repeat of this call starts over
  bool is_denied = false;                     // the caller may not inspect the child's queue
  bool is_unread = false;                     // a limit or an error kept its steps from being read
  std::map<std::string, size_t> counts = {};  // of a map's items, by state
  std::vector<WorkflowNode> steps = {};
  size_t omitted_steps = 0;  // excludes the done items of a map, which `counts` covers
};

struct WorkflowTreeOptions {
  size_t nodes_max = 500;
  // False: maps are collapsed, and a job shows at most 100 steps.
  bool all = false;
  uint32_t result_bytes_max = 0;  // 0: whole results
};

// Finds a job or its record, with as much of its result as `options` allow.
absl::StatusOr<v1::Job> FetchWorkflowJob(uint64_t id, const WorkflowTreeOptions& options,
                                         Client* client);
// Reads the tree below `job`, level by level. Where steps must be left out, it prefers failed ones,
// then unfinished ones. After an error, `*tree` has what was read before.
absl::Status ReadWorkflowTree(const v1::Job& job, const WorkflowTreeOptions& options,
                              Client* client, WorkflowNode* tree);
// One node for each step and event, in the order of their first rows. Ended calls have their
// outcome as the state, and the others "open". The messages that the job last awaited come at the
// end.
std::vector<WorkflowNode> FoldStepRows(const std::vector<v1::Step>& rows);
// Sets `wait_end` and `since` of the job's steps. REQUIRES: none of them has been left out yet.
void PlaceStepsInTime(WorkflowNode* job);

// As ErrorText, but cut to fit the cell of a table. Not yet safe for a terminal.
std::string ShortErrorText(const std::string& type, const std::string& message);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_WORKFLOW_TREE_H_
