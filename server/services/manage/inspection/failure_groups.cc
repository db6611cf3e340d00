#include "server/services/manage/inspection/failure_groups.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/coding.h"
#include "base/monotonic_time.h"
#include "server/api/message_filter.h"
#include "server/api/message_job.h"
#include "server/services/manage/inspection/job_scan.h"

namespace holdfast {
namespace {

constexpr size_t kFailureQueuesMax = 20;
constexpr size_t kFailureGroupsShown = 200;
constexpr size_t kFailureGroupsCounted = 10'000;
constexpr size_t kRememberedGroupingsMax = 16;
constexpr uint64_t kLargeScanJobs = 5000;
constexpr absl::Duration kScanRestPerJob = absl::Microseconds(200);

struct GroupTally {
  const FailureCursor* cursor = nullptr;
  ErrorGroup error = {};
  uint64_t jobs = 0;
  LogTime first = LogTime::Never();
  LogTime last = {};
  JobId example = {};

  void Add(const JobView& view) {
    const LogTime time = view.job.state == JobState::kBuried ? view.job.due
                         : view.failures.empty()             ? view.job.created
                                                             : view.failures.back().time;
    ++jobs;
    first = std::min(first, time);
    if (time <= last) return;
    last = time;
    example = view.job.id;
  }
};

// A delayed job may only be scheduled for later.
v1::JobFilter FailedJobsFilter(const FailureCursor& cursor) {
  v1::JobFilter filter;
  filter.set_bound(cursor.bound);
  if (cursor.state == JobState::kDelayed) filter.set_min_failures(1);
  return filter;
}

void FillFailureGroup(const GroupTally& tally, LogDuration shift, manage::v1::FailureGroup* out) {
  out->set_queue(tally.cursor->queue);
  out->set_state(ToMessage(tally.cursor->state));
  out->set_type(tally.error.type);
  out->set_pattern(tally.error.pattern);
  out->set_jobs(tally.jobs);
  FillTime(tally.first, shift, out->mutable_first_time());
  FillTime(tally.last, shift, out->mutable_last_time());
  out->set_example_job_id(tally.example.value());
  *out->mutable_filter() = FailedJobsFilter(*tally.cursor);
  out->mutable_filter()->set_error_group(tally.error.Id());
}

void PutFailureCursor(std::string* bytes, const FailureCursor& cursor) {
  PutBytes(bytes, cursor.queue);
  PutFixed8(bytes, cursor.state == JobState::kDelayed ? 1 : 0);
  PutVarint(bytes, cursor.after.key);
  PutVarint(bytes, cursor.after.id);
  PutBytes(bytes, cursor.bound);
}

// The queues with the most failed jobs come first.
std::vector<std::string> QueuesWithFailures(const auth::Caller& caller, const QueueTrends& trends) {
  std::vector<std::pair<uint64_t, const std::string*>> ranked;
  for (const QueueTrend& queue : trends.queues) {
    const QueueSample& sample = queue.sample;
    const uint64_t jobs = sample.count(JobState::kBuried) +
                          std::min(sample.count(JobState::kDelayed), sample.totals.failures());
    if (jobs > 0 && caller.May(auth::Permission::kInspect, sample.name))
      ranked.emplace_back(jobs, &sample.name);
  }
  std::stable_sort(ranked.begin(), ranked.end(),
                   [](const auto& a, const auto& b) { return a.first > b.first; });
  std::vector<std::string> names;
  names.reserve(ranked.size());
  for (const auto& queue : ranked) names.push_back(*queue.second);
  return names;
}

Failure BadFailureToken() {
  return FailureOf(FieldError{"page_token", "was not returned by this method"});
}

}  // namespace

std::optional<std::vector<FailureCursor>> ParseFailureCursors(const std::string& token) {
  std::string bytes;
  if (!absl::WebSafeBase64Unescape(token, &bytes)) return std::nullopt;
  std::vector<FailureCursor> cursors;
  for (ByteReader reader(bytes); !reader.Done();) {
    std::string_view queue;
    std::string_view bound;
    uint8_t delayed = 0;
    SetKey after;
    reader.Bytes(&queue);
    reader.Fixed8(&delayed);
    reader.Varint(&after.key);
    reader.Varint(&after.id);
    reader.Bytes(&bound);
    if (!reader.ok() || !IsValidQueueName(queue) || cursors.size() == 2 * kFailureQueuesMax)
      return std::nullopt;
    cursors.push_back({std::string(queue), delayed != 0 ? JobState::kDelayed : JobState::kBuried,
                       after, std::string(bound)});
  }
  return cursors;
}

std::optional<Failure> FailureGroups::Group(const auth::Caller& caller, const QueueTrends& trends,
                                            const manage::v1::GroupFailuresRequest& request,
                                            manage::v1::GroupFailuresResponse* response) {
  uint32_t scan_limit = 0;
  if (auto violation = CheckScanLimit(request.scan_limit(), &scan_limit))
    return FailureOf(*violation);
  if (!request.page_token().empty()) {
    auto cursors = ParseFailureCursors(request.page_token());
    if (!cursors.has_value()) return BadFailureToken();
    // The token comes from the client, so it proves nothing.
    for (const FailureCursor& cursor : *cursors) {
      if (auto failure = caller.Check(auth::Permission::kInspect, cursor.queue)) return failure;
    }
    return Scan(*std::move(cursors), scan_limit, response);
  }
  if (!request.queue().empty()) {
    if (auto failure = QueryFailure(engine_->Ask(QueueQuery{request.queue()}))) return failure;
    return FirstPage({request.queue()}, scan_limit, response);
  }
  std::vector<std::string> queues = QueuesWithFailures(caller, trends);
  const size_t omitted = queues.size() - std::min(queues.size(), kFailureQueuesMax);
  queues.resize(queues.size() - omitted);
  std::optional<Failure> failure = FirstPage(queues, scan_limit, response);
  response->set_omitted_queues(omitted);
  return failure;
}

std::optional<Failure> FailureGroups::FirstPage(const std::vector<std::string>& queues,
                                                uint32_t scan_limit,
                                                manage::v1::GroupFailuresResponse* response) {
  std::vector<QueueQuery> queries;
  queries.reserve(queues.size());
  for (const std::string& queue : queues) queries.emplace_back(QueueQuery{queue});
  // Small sets come first, so that large ones get the part of the limit that they leave.
  std::multimap<uint64_t, FailureCursor> by_size;
  uint64_t jobs_hash = 0;
  uint64_t total = 0;
  for (const QueueResult& result : engine_->AskAll(queries)) {
    if (!result.status.ok()) return FailureOf(result.status);
    if (result.queues.empty()) continue;
    const QueueRecord& queue = result.queues.front();
    for (const JobState state : {JobState::kBuried, JobState::kDelayed}) {
      const uint64_t jobs = queue.counts[static_cast<size_t>(state)];
      if (jobs > 0) by_size.emplace(jobs, FailureCursor{.queue = queue.name, .state = state});
      jobs_hash += queue.hash_by_state[static_cast<size_t>(state)];
      total += jobs;
    }
  }
  const std::string question = absl::StrCat(scan_limit, " ", absl::StrJoin(queues, " "));
  for (const Remembered& old : remembered_) {
    if (old.question == question &&
        (old.jobs_hash == jobs_hash || MonotonicTime::Now() < old.reused_until)) {
      *response = old.response;
      return std::nullopt;
    }
  }
  std::vector<FailureCursor> cursors;
  cursors.reserve(by_size.size());
  for (auto& entry : by_size) cursors.push_back(std::move(entry.second));
  if (auto failure = Scan(std::move(cursors), scan_limit, response)) return failure;
  response->set_total_jobs(total);
  std::erase_if(remembered_, [&](const Remembered& old) { return old.question == question; });
  if (remembered_.size() == kRememberedGroupingsMax) remembered_.pop_front();
  const auto costly = static_cast<int64_t>(
      response->scanned_jobs() < kLargeScanJobs ? 0 : response->scanned_jobs());
  remembered_.push_back(
      {question, jobs_hash, MonotonicTime::Now() + kScanRestPerJob * costly, *response});
  return std::nullopt;
}

std::optional<Failure> FailureGroups::Scan(std::vector<FailureCursor> cursors, uint32_t scan_limit,
                                           manage::v1::GroupFailuresResponse* response) {
  std::vector<GroupTally> largest;
  std::string token;
  uint64_t ungrouped = 0;
  uint32_t scanned = 0;
  auto cursors_left = static_cast<uint32_t>(cursors.size());
  for (FailureCursor& cursor : cursors) {
    const uint32_t share = (scan_limit - scanned) / cursors_left--;
    if (share == 0) {
      PutFailureCursor(&token, cursor);
      continue;
    }
    JobMatcher matcher;
    if (JobMatcher::Parse(FailedJobsFilter(cursor), cursor.queue, &matcher) != nullptr)
      return BadFailureToken();
    // Retries are due soon, ahead of any backlog that is scheduled for later.
    const SetOrder order =
        cursor.state == JobState::kBuried ? SetOrder::kDescending : SetOrder::kAscending;
    std::map<std::string, GroupTally> groups;
    const JobScan scan = ScanJobs(
        engine_,
        {.queue = cursor.queue, .state = cursor.state, .after = cursor.after, .order = order},
        matcher, share, [&](JobView& view) {
          ++ungrouped;
          ErrorGroup error = ErrorGroupOf(view);
          const std::string id = error.Id();
          if (groups.size() < kFailureGroupsCounted || groups.contains(id)) {
            groups.try_emplace(id, GroupTally{&cursor, std::move(error)}).first->second.Add(view);
          }
          return true;
        });
    if (!scan.page.status.ok()) return FailureOf(scan.page.status);
    scanned += scan.scanned;
    cursor.after = scan.page.last;
    cursor.bound = BoundText(cursor.queue, BoundOf(scan.page));
    if (scan.page.more) PutFailureCursor(&token, cursor);
    for (auto& group : groups) largest.push_back(std::move(group.second));
    std::stable_sort(largest.begin(), largest.end(),
                     [](const GroupTally& a, const GroupTally& b) { return a.jobs > b.jobs; });
    largest.resize(std::min(largest.size(), kFailureGroupsShown));
  }
  const LogDuration shift = engine_->wall_shift();
  for (const GroupTally& group : largest) {
    FillFailureGroup(group, shift, response->add_groups());
    ungrouped -= group.jobs;
  }
  response->set_scanned_jobs(scanned);
  response->set_ungrouped_jobs(ungrouped);
  response->set_next_page_token(absl::WebSafeBase64Escape(token));
  return std::nullopt;
}

}  // namespace holdfast
