#include "server/services/manage/inspection/dead_letter_census.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/shell_command.h"
#include "base/warnings/warning_table.h"
#include "server/api/message_view.h"
#include "server/services/manage/inspection/job_scan.h"
#include "server/services/why/wait_words.h"

namespace holdfast {
namespace {

constexpr uint32_t kCensusJobsMax = 10'000;
constexpr size_t kRememberedCensusesMax = 16;
constexpr absl::Duration kPartialCensusIsFreshFor = absl::Seconds(5);

}  // namespace

void DeadLetterCensus::WarnOfQueue(const auth::Caller& caller, const std::string& queue,
                                   CallWarnings* warnings) {
  if (!caller.May(auth::Permission::kInspect, queue)) return;
  const QueueResult found = engine_->Ask(QueueQuery{.queue = queue, .stale = true});
  if (found.queues.empty()) return;
  const std::string& target = found.queues.front().options.dead_letter_queue;
  if (target.empty() || !caller.May(auth::Permission::kInspect, target)) return;
  const Count* const count = CountLettersIn(target);
  if (count == nullptr) return;
  const auto letters = count->by_origin.find(queue);
  if (letters == count->by_origin.end()) return;
  const bool may_be_shared = count->is_partial || count->by_origin.size() > 1;
  const bool is_one = letters->second == 1;
  warnings->Add(
      kWarnDeadLettersElsewhere, queue,
      absl::StrCat(count->is_partial ? "At least " : "", CountOf(letters->second, "dead letter"),
                   is_one ? " waits in " : " wait in ", target,
                   ". The command \"holdfast jobs move --queue ", ShellWord(target),
                   " --to-origin\" runs ", is_one ? "it" : "them", " again",
                   may_be_shared ? ", and also any dead letters of other queues there." : "."));
}

const DeadLetterCensus::Count* DeadLetterCensus::CountLettersIn(const std::string& queue) {
  const QueueResult found = engine_->Ask(QueueQuery{.queue = queue, .stale = true});
  if (found.queues.empty()) return nullptr;
  const QueueRecord& record = found.queues.front();
  constexpr auto kReady = static_cast<size_t>(JobState::kReady);
  Count count = {
      .queue = queue, .jobs_hash = record.hash_by_state[kReady], .time = MonotonicTime::Now()};
  const auto old = std::ranges::find(remembered_, queue, &Count::queue);
  if (old != remembered_.end()) {
    const bool is_fresh = old->is_partial && record.counts[kReady] > 0 &&
                          count.time - old->time < kPartialCensusIsFreshFor;
    if (is_fresh || old->jobs_hash == count.jobs_hash) return &*old;
    remembered_.erase(old);
  }
  // The origin is part of the payload. The scan chooses the size of its pages.
  const JobListQuery query = {.queue = queue,
                              .after = {},
                              .payload_bytes_max = 1,
                              .stale = true,
                              .order = SetOrder::kDescending};
  const JobScan scan = ScanJobs(engine_, query, JobMatcher(), kCensusJobsMax, [&](JobView& view) {
    const std::string_view origin = OriginOfLetter(view);
    if (!origin.empty()) ++count.by_origin[std::string(origin)];
    return true;
  });
  if (!scan.page.status.ok()) return nullptr;
  count.is_partial = scan.page.more;
  if (remembered_.size() == kRememberedCensusesMax) remembered_.pop_front();
  return &remembered_.emplace_back(std::move(count));
}

}  // namespace holdfast
