// Any bytes as an error message, a bound and a page token: nothing crashes, and the pattern of
// valid text is valid text on one line. Also as the queue summaries of another node.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>

#include "absl/strings/escaping.h"
#include "base/check.h"
#include "base/monotonic_time.h"
#include "base/utf8.h"
#include "proto/holdfast/manage/v1/node_queues.pb.h"
#include "server/api/message_filter.h"
#include "server/services/manage/inspection/failure_groups.h"
#include "server/services/manage/inspection/queue_summaries.h"

namespace holdfast {
namespace {

// An accepted summary has a name and all its counts, and nothing in it lies in the future.
void ReadAsQueueSummaries(const std::string& bytes) {
  manage::v1::SummarizeQueuesResponse response;
  if (!response.ParseFromString(bytes)) return;
  const MonotonicTime now;
  for (const manage::v1::QueueSummary& summary : response.queues()) {
    const auto queue = ReadQueueSummary(summary, now);
    if (!queue.has_value()) continue;
    CHECK(!queue->sample.name.empty() && queue->recent_minutes >= 1);
    CHECK(std::ranges::equal(queue->sample.jobs, summary.jobs()));
    for (const QueueProblem& problem : queue->problems) CHECK(problem.since <= now);
  }
  const auto points = ReadSummaryHistory(response, now);
  if (!points.has_value()) return;
  CHECK_EQ(points->size(), static_cast<size_t>(response.history_size()));
  for (const HistoryPoint& point : *points) CHECK(point.time <= now);
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string bytes(reinterpret_cast<const char*>(data), size);
  const std::string pattern = holdfast::ErrorPattern(bytes);
  CHECK_LE(pattern.size(), size + 16);  // " ... " and a label may precede a late code
  CHECK(pattern.find_first_of("\r\n") == std::string::npos);
  // Only short numbers can be status codes.
  size_t digits = 0;
  for (const char c : pattern) {
    digits = c >= '0' && c <= '9' ? digits + 1 : 0;
    CHECK_LE(digits, size_t{10});
  }
  CHECK(!holdfast::IsUtf8(bytes) || holdfast::IsUtf8(pattern));

  const std::string token = absl::WebSafeBase64Escape(bytes);
  if (const auto cursors = holdfast::ParseFailureCursors(token)) {
    for (const auto& cursor : *cursors) CHECK(holdfast::IsValidQueueName(cursor.queue));
  }
  holdfast::v1::JobFilter filter;
  filter.set_bound(token);
  holdfast::JobMatcher matcher;
  if (holdfast::JobMatcher::Parse(filter, "q", &matcher) == nullptr) {
    CHECK(matcher.bound().has_value() == (size > 0));
  }
  holdfast::ReadAsQueueSummaries(bytes);
  return 0;
}
