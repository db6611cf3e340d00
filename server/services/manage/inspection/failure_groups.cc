#include "server/services/manage/inspection/failure_groups.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/coding.h"
#include "base/monotonic_time.h"
#include "server/api/message_filter.h"
#include "server/api/message_job.h"
#include "server/api/message_view.h"
#include "server/services/manage/inspection/job_scan.h"

namespace holdfast {
namespace {

constexpr size_t kFailureQueuesMax = 20;
// By their numbers in a page token.
constexpr JobState kFailureStates[] = {JobState::kBuried, JobState::kDelayed, JobState::kReady};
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
  out->set_origin_queue(tally.error.origin);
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
  PutFixed8(bytes,
            static_cast<uint8_t>(std::ranges::find(kFailureStates, cursor.state) - kFailureStates));
  PutVarint(bytes, cursor.after.key);
  PutVarint(bytes, cursor.after.id);
  PutBytes(bytes, cursor.bound);
  if (cursor.state == JobState::kReady) PutBytes(bytes, cursor.origin);
}

// Takes the queues with the most failed jobs.
FailureSources SourcesOfAll(const auth::Caller& caller, const QueueTrends& trends) {
  std::set<std::string_view> targets;
  for (const QueueTrend& queue : trends.queues) targets.insert(queue.sample.dead_letter_queue);
  struct Ranked {
    const std::string* name;
    uint64_t jobs;
    uint64_t letters;  // at most
  };
  std::vector<Ranked> ranked;
  for (const QueueTrend& queue : trends.queues) {
    const QueueSample& sample = queue.sample;
    const uint64_t jobs = sample.count(JobState::kBuried) +
                          std::min(sample.count(JobState::kDelayed), sample.totals.failures());
    const bool is_target = targets.contains(sample.name) || sample.holds_letters;
    const uint64_t letters = is_target ? sample.count(JobState::kReady) : 0;
    if (jobs + letters > 0 && caller.May(auth::Permission::kInspect, sample.name))
      ranked.push_back({&sample.name, jobs, letters});
  }
  std::ranges::stable_sort(ranked, std::ranges::greater(),
                           [](const Ranked& each) { return each.jobs + each.letters; });
  FailureSources sources = {.omitted_queues =
                                ranked.size() - std::min(ranked.size(), kFailureQueuesMax)};
  ranked.resize(ranked.size() - sources.omitted_queues);
  for (const Ranked& each : ranked) {
    if (each.jobs > 0) sources.queues.push_back(*each.name);
    if (each.letters > 0)
      sources.letters.push_back({.queue = *each.name, .state = JobState::kReady});
  }
  return sources;
}

JobListQuery QueryOfFailures(const FailureCursor& cursor) {
  // Retries are due soon, ahead of any backlog that is scheduled for later.
  const SetOrder order =
      cursor.state == JobState::kDelayed ? SetOrder::kAscending : SetOrder::kDescending;
  const bool of_letters = cursor.state == JobState::kReady;
  return {.queue = cursor.queue,
          .state = cursor.state,
          .after = cursor.after,
          .payload_bytes_max = of_letters ? 1u : 0u,  // the payload has the origin
          .stale = of_letters,
          .order = order};
}

// nullopt: the cursor is not about this job.
std::optional<ErrorGroup> ErrorGroupAt(const FailureCursor& cursor, const JobView& view) {
  if (cursor.state != JobState::kReady) return ErrorGroupOf(view);
  if (!cursor.origin.empty() && OriginOfLetter(view) != cursor.origin) return std::nullopt;
  return ErrorGroupOfLetter(view);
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
    std::string_view origin;
    uint8_t state = 0;
    SetKey after;
    reader.Bytes(&queue);
    reader.Fixed8(&state);
    reader.Varint(&after.key);
    reader.Varint(&after.id);
    reader.Bytes(&bound);
    if (state >= std::size(kFailureStates)) return std::nullopt;
    if (kFailureStates[state] == JobState::kReady) reader.Bytes(&origin);
    if (!reader.ok() || !IsValidQueueName(queue) ||
        cursors.size() == std::size(kFailureStates) * kFailureQueuesMax) {
      return std::nullopt;
    }
    cursors.push_back({std::string(queue), kFailureStates[state], after, std::string(bound),
                       std::string(origin)});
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
  if (request.queue().empty()) return FirstPage(SourcesOfAll(caller, trends), scan_limit, response);
  const QueueResult found = engine_->Ask(QueueQuery{request.queue()});
  if (auto failure = QueryFailure(found)) return failure;
  if (found.queues.empty()) return FailureOf(OutcomeCode::kQueueNotFound);
  return FirstPage(SourcesOf(caller, found.queues.front()), scan_limit, response);
}

FailureSources FailureGroups::SourcesOf(const auth::Caller& caller, const QueueRecord& queue) {
  FailureSources sources = {.queues = {queue.name}};
  // The ready jobs of an ordinary queue are not worth a scan.
  const FailureCursor own = {.queue = queue.name, .state = JobState::kReady};
  std::vector<JobListQuery> ends(2, QueryOfFailures(own));
  for (JobListQuery& end : ends) end.payload_bytes_max = 0;
  ends.front().order = SetOrder::kAscending;
  if (std::ranges::any_of(engine_->AskAll(ends), [](const JobListResult& end) {
        return !end.jobs.empty() && end.jobs.front().job.is_letter;
      })) {
    sources.letters.push_back(own);
  }
  const std::string& target = queue.options.dead_letter_queue;
  if (!target.empty() && target != queue.name && caller.May(auth::Permission::kInspect, target)) {
    sources.letters.push_back({.queue = target, .state = JobState::kReady, .origin = queue.name});
  }
  return sources;
}

std::optional<Failure> FailureGroups::FirstPage(const FailureSources& sources, uint32_t scan_limit,
                                                manage::v1::GroupFailuresResponse* response) {
  std::vector<QueueQuery> queries;
  queries.reserve(sources.queues.size() + sources.letters.size());
  for (const std::string& queue : sources.queues) queries.push_back({.queue = queue});
  for (const FailureCursor& each : sources.letters)
    queries.push_back({.queue = each.queue, .stale = true});
  const std::vector<QueueResult> results = engine_->AskAll(queries);
  // Small sets come first, so that large ones get the part of the limit that they leave.
  std::multimap<uint64_t, FailureCursor> by_size;
  uint64_t jobs_hash = 0;
  uint64_t total = 0;
  uint64_t omitted = sources.omitted_queues;
  const auto add = [&](const QueueResult& result, const FailureCursor& cursor) {
    if (result.queues.empty()) return;
    const auto state = static_cast<size_t>(cursor.state);
    const uint64_t jobs = result.queues.front().counts[state];
    if (jobs > 0) by_size.emplace(jobs, cursor);
    jobs_hash += result.queues.front().hash_by_state[state];
    total += jobs;
  };
  auto result = results.begin();
  for (const std::string& queue : sources.queues) {
    if (!result->status.ok()) return FailureOf(result->status);
    add(*result, {.queue = queue, .state = JobState::kBuried});
    add(*result++, {.queue = queue, .state = JobState::kDelayed});
  }
  for (const FailureCursor& cursor : sources.letters) {
    if (!result->status.ok()) ++omitted;
    add(*result++, cursor);
  }
  std::string question = absl::StrCat(scan_limit, " ", omitted);
  for (const std::string& queue : sources.queues) absl::StrAppend(&question, " ", queue);
  for (const FailureCursor& each : sources.letters)
    absl::StrAppend(&question, "\n", each.queue, " ", each.origin);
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
  response->set_omitted_queues(omitted);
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
    std::map<std::string, GroupTally> groups;
    const JobScan scan =
        ScanJobs(engine_, QueryOfFailures(cursor), matcher, share, [&](JobView& view) {
          std::optional<ErrorGroup> error = ErrorGroupAt(cursor, view);
          if (!error.has_value()) return true;
          ++ungrouped;
          const std::string id = error->Id();
          if (groups.size() < kFailureGroupsCounted || groups.contains(id)) {
            groups.try_emplace(id, GroupTally{&cursor, *std::move(error)}).first->second.Add(view);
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
