#include "cli/jobs/workflow_timeline.h"

#include <algorithm>
#include <cmath>
#include <cstddef>

#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

constexpr int kTimelineColumns = 40;

struct TimelineStyle {
  const char* word;
  const char* mark;
  const char* meaning;
};

const TimelineStyle& TimelineStyleOf(TimelineSpanKind kind) {
  static constexpr TimelineStyle kStyles[] = {
      {"job", "█", "a job or a call, including its waits for workers and retries"},
      {"timer", "░", "a sleep or a timer"},
      {"since_previous", "·",
       "from the job's previous event until the step was stored; its start is not recorded"},
      {"instant", "|", "a moment without a known duration"},
  };
  return kStyles[static_cast<size_t>(kind)];
}

void ExtendTimeline(const WorkflowNode& node, absl::Time now, TimelineSpan* whole) {
  if (const auto span = TimelineSpanOf(node, now)) whole->end = std::max(whole->end, span->end);
  for (const WorkflowNode& step : node.steps) ExtendTimeline(step, now, whole);
}

}  // namespace

std::optional<TimelineSpan> TimelineSpanOf(const WorkflowNode& node, absl::Time now) {
  // The clocks of two shards, or of a shard and this machine, may differ.
  const auto span = [](TimelineSpanKind kind, absl::Time begin, absl::Time end) {
    return TimelineSpan{.kind = kind, .begin = begin, .end = std::max(begin, end)};
  };
  if (!node.start.has_value()) {
    if (!node.end.has_value()) return std::nullopt;
    if (!node.since.has_value()) return span(TimelineSpanKind::kInstant, *node.end, *node.end);
    return span(TimelineSpanKind::kSincePrevious, *node.since, *node.end);
  }
  const auto kind = node.delay.has_value() ? TimelineSpanKind::kTimer : TimelineSpanKind::kJob;
  if (node.end.has_value()) return span(kind, *node.start, *node.end);
  if (node.wait_end.has_value()) return span(kind, *node.start, std::min(*node.wait_end, now));
  if (node.state == "cancelled" || node.state == "failed" || node.state == "done") {
    return span(TimelineSpanKind::kInstant, *node.start, *node.start);
  }
  TimelineSpan open = span(kind, *node.start, now);
  open.is_open = true;
  return open;
}

TimelineSpan WholeTimelineOf(const WorkflowNode& tree, absl::Time now) {
  const absl::Time begin = tree.start.value_or(now);
  TimelineSpan whole = {.kind = TimelineSpanKind::kJob, .begin = begin, .end = begin};
  ExtendTimeline(tree, now, &whole);
  return whole;
}

const char* TimelineSpanWord(TimelineSpanKind kind) { return TimelineStyleOf(kind).word; }

std::string TimelineLegend(TimelineSpanKind kind) {
  return absl::StrCat(TimelineStyleOf(kind).mark, " ", TimelineStyleOf(kind).meaning, "\n");
}

std::string TimelineBar(const TimelineSpan& span, const TimelineSpan& whole) {
  const absl::Duration length = std::max(whole.end - whole.begin, absl::Microseconds(1));
  const auto column = [&whole, length](absl::Time time) {
    const double share = std::clamp(absl::FDivDuration(time - whole.begin, length), 0.0, 1.0);
    return static_cast<int>(std::lround(share * kTimelineColumns));
  };
  const int begin = std::min(column(span.begin), kTimelineColumns - 1);
  const int end = std::max(column(span.end), begin + 1);
  std::string bar(static_cast<size_t>(begin), ' ');
  for (int at = begin; at < end; ++at) bar += TimelineStyleOf(span.kind).mark;
  return bar;
}

}  // namespace holdfast
