// Where a workflow's time went: a span for each node of its tree, and the bars that show them.
//
// A row has only the time at which it was stored. So a call has a start and an end, but a step that
// the workflow ran itself has no start. The kind of a span says how much is known.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_CLI_JOBS_WORKFLOW_TIMELINE_H_
#define HOLDFAST_CLI_JOBS_WORKFLOW_TIMELINE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "cli/jobs/workflow_tree.h"

namespace holdfast {

enum class TimelineSpanKind : uint8_t {
  kJob,            // of a job or a call, including its waits for workers and retries
  kTimer,          // of a sleep or a timer
  kSincePrevious,  // from the job's previous event until the step was stored
  kInstant,        // only one moment is known
};

struct TimelineSpan {
  TimelineSpanKind kind = TimelineSpanKind::kInstant;
  absl::Time begin = {};
  absl::Time end = {};   // not before `begin`
  bool is_open = false;  // it goes on, and `end` is now
};

// nullopt: no time is known.
std::optional<TimelineSpan> TimelineSpanOf(const WorkflowNode& node, absl::Time now);
// From the start of the tree until the end of its last span.
TimelineSpan WholeTimelineOf(const WorkflowNode& tree, absl::Time now);

// "job", "timer", "since_previous" or "instant".
const char* TimelineSpanWord(TimelineSpanKind kind);
// One printable line that explains the bars of this kind.
std::string TimelineLegend(TimelineSpanKind kind);
// The span's place in `whole`, in at most 40 columns. Even the shortest span takes one.
std::string TimelineBar(const TimelineSpan& span, const TimelineSpan& whole);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_WORKFLOW_TIMELINE_H_
