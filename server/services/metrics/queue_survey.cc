#include "server/services/metrics/queue_survey.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "queue/group_queries.h"
#include "queue/history_queries.h"
#include "queue/model/group_rules.h"
#include "queue/model/history.h"
#include "server/services/metrics/hand_outs.h"
#include "server/services/why/approvals.h"

namespace holdfast {
namespace {

constexpr size_t kQueuesPerSlice = 256;
constexpr size_t kColdReadsMax = 256;
constexpr size_t kGroupSearchesMax = 16;
constexpr int kPrioritiesSurveyed = 8;
constexpr size_t kJobsPerPriority = 4;
constexpr absl::Duration kSurveyPatience = absl::Seconds(2);

// Shared with another thread, which may answer after the survey has given up.
template <class T>
struct Awaited {
  T value;
  absl::Notification done;
};

}  // namespace

void QueueSurvey::Note(const Sighting& job, LogTime now, Row* row) {
  row->needs_workers |= !job.may_be_approval;
  row->sample.awaits_answers = !row->needs_workers;
  if (job.since.has_value()) {
    row->sample.oldest_ready = std::max(row->sample.oldest_ready, now - *job.since);
  } else if (!row->came_back.has_value()) {
    row->came_back = job.stay;
  }
}

void QueueSurvey::ReadAge(const Machine& machine, const QueueRecord& queue, LogTime now, Row* row) {
  constexpr auto kReady = static_cast<size_t>(JobState::kReady);
  if (queue.counts[kReady] == 0) return;
  const SetRef ready = machine.StateSet(queue.id, JobState::kReady);
  bool cold = false;
  machine.Front(ready, &cold);
  // Jobs with a group lie behind all others in the set, so its front says nothing about them.
  const bool has_groups = !queue.groups.empty();
  cold |= has_groups && !machine.IsFullyHot(ready);
  const GroupQueries groups(machine);
  const auto note = [&](const Job& job) {
    if (HasGroup(job) && groups.FindHot(job.group)->state.overrides->paused) return;
    Note({{job.id, job.token}, ReadySince(job), MayBeApproval(job)}, now, row);
  };
  const uint64_t paused_jobs = queue.groups->overridden.paused_jobs;
  if (paused_jobs > 0) {
    const GroupQueries::NextJobs next = groups.NextInTurn(queue.id, 1, now);
    std::ranges::for_each(next.jobs, note);
    cold = !next.missing.empty();
    row->may_hide_groups = WaitingGroups(*queue.groups) >
                           queue.groups->waiting[static_cast<size_t>(GroupWait::kPaused)];
  }
  if (cold) row->cold_hash = queue.hash_by_state[kReady] + paused_jobs;
  // The oldest jobs soon all belong to paused groups, so look past them.
  const size_t depth = paused_jobs > 0 ? 64 * kJobsPerPriority : kJobsPerPriority;
  const auto survey = [&](SetKey from) {
    for (int i = 0; i < kPrioritiesSurveyed; ++i) {
      const std::vector<Job> jobs = machine.HotRange(ready, from, depth);
      std::ranges::for_each(jobs, note);
      if (jobs.size() < kJobsPerPriority) return;
      from = {.key = ReadyKeyOf(jobs.front()).key + 1, .id = 0};
    }
  };
  survey(SetKey::Min());
  if (has_groups) survey({.key = kGroupedReadyKeys, .id = 0});
}

QueueSurvey::Slice QueueSurvey::ReadSlice(NodeEngine* engine, ShardId id,
                                          const std::string& after) {
  Shard* const shard = engine->shard(id);
  LeaderClient* const client = engine->leader_client(id);
  const bool leads = engine->leaders()->NodeOf(id) == engine->options().node;
  Slice slice = {.now = {}, .rows = {}, .role = client->role()};
  slice.is_covered = !slice.role.is_placed || slice.role.has_copy || leads;
  if (!slice.is_covered) return slice;
  slice.now = shard->queries()->TimeNow();
  const Machine& machine = shard->machine();
  const HistoryQueries histories(machine);
  for (std::string& name : machine.ListQueues(after, kQueuesPerSlice)) {
    const QueueRecord& queue = *machine.FindQueue(name);
    Row& row = slice.rows.emplace_back();
    QueueSample& sample = row.sample;
    sample.name = std::move(name);
    sample.id = queue.id;
    sample.shard = id;
    sample.sees_workers = leads || !slice.role.is_placed;
    sample.jobs = std::to_array(queue.counts);
    sample.suspended_jobs = queue.flow->suspended;
    sample.set_aside_jobs = queue.flow->set_aside;
    sample.bytes = queue.bytes;
    sample.ready_hash = queue.hash_by_state[static_cast<size_t>(JobState::kReady)];
    sample.waiting_workers = client->WaitersFor(queue.name);
    sample.groups = queue.groups->groups;
    sample.waiting_groups = WaitingGroups(*queue.groups);
    sample.stopped_groups = queue.groups->waiting[static_cast<size_t>(GroupWait::kBuried)];
    sample.overridden_groups = queue.groups->overridden.groups;
    sample.paused_groups = queue.groups->overridden.paused;
    sample.paused_jobs = queue.groups->overridden.paused_jobs;
    sample.waits_for_groups = sample.waiting_groups > 0 && OfferedJobs(queue) == 0;
    sample.paused = queue.paused_until > slice.now;
    sample.dead_letter_queue = queue.options.dead_letter_queue;
    sample.pause_reason = queue.pause_reason;
    sample.held = queue.held_until > slice.now;
    sample.pushes = queue.push != nullptr;
    sample.age = slice.now - queue.created;
    if (queue.paused_since != LogTime()) sample.paused_for = slice.now - queue.paused_since;
    if (const RateLimit& rate = queue.options.max_rate; !rate.none()) {
      sample.token_interval = LogDuration::Micros(rate.period.micros() / rate.jobs);
    }
    sample.alert_age = queue.options.alert_age;
    sample.totals = {.enqueued = queue.total_enqueued,
                     .deleted = queue.total_deleted,
                     .timeouts = queue.total_timeouts,
                     .failed = queue.total_failed,
                     .buried = queue.total_buried,
                     .done = histories.DoneJobs(queue.id),
                     .expired = queue.flow->total_expired,
                     .unread_messages = queue.flow->total_unread_messages};
    if (const JobTimes* times = histories.FindTimes(queue.id)) {
      sample.times = std::make_shared<JobTimes>(*times);
    }
    if (const QueueRecord* history = histories.FindHistory(queue.name)) {
      sample.finished_jobs = TotalsOfHistory(*history).jobs;
      sample.finished_bytes = TotalsOfHistory(*history).bytes;
    }
    row.needs_workers = sample.times != nullptr || !MayHoldApprovals(queue);
    ReadAge(machine, queue, slice.now, &row);
  }
  return slice;
}

std::optional<QueueSurvey::Sighting> QueueSurvey::ColdHead(const QueueSample& queue,
                                                           uint64_t hash) {
  if (const auto known = memory_.cold_heads.find(hash); known != memory_.cold_heads.end())
    return known->second;
  JobListQuery query;
  query.queue = queue.name;
  query.in_turn = queue.paused_jobs > 0;
  query.stale = true;
  const QueryResult found = Read(std::move(query));
  if (found.jobs.empty()) return std::nullopt;
  const Job& job = found.jobs.front().job;
  return Sighting{{job.id, job.token}, ReadySince(job), MayBeApproval(job)};
}

QueryResult QueueSurvey::Read(Query query) {
  if (reads_left_ == 0 || cancelled_) return {};
  --reads_left_;
  const auto answer = std::make_shared<Awaited<QueryResult>>();
  engine_->router()->Ask(std::move(query), [answer](QueryResult result) {
    answer->value = std::move(result);
    answer->done.Notify();
  });
  if (answer->done.WaitForNotificationWithTimeout(kSurveyPatience)) return std::move(answer->value);
  reads_left_ = 0;
  return {};
}

QueueSurvey::GroupSearch QueueSurvey::SearchWaitingGroups(GroupSearch search, LogTime now,
                                                          Row* row) {
  const std::string& queue = row->sample.name;
  QueryResult page = Read(
      GroupListQuery{.queue = queue, .after = search.after, .only_waiting = true, .stale = true});
  search.after = page.more ? page.last_group : "";
  if (!search.oldest.empty()) {
    const QueryResult known = Read(
        GroupListQuery{.queue = queue, .name = std::exchange(search.oldest, {}), .stale = true});
    page.groups.insert(page.groups.end(), known.groups.begin(), known.groups.end());
  }
  std::erase_if(page.groups, [](const JobGroupView& group) {
    return group.overrides.paused || group.next_job == JobId();
  });
  if (page.groups.empty()) return search;
  search.oldest = std::ranges::min_element(page.groups, {}, &JobGroupView::next_created)->name;
  // A delay does not count as waiting, and only the job itself has it.
  const QueryResult first =
      Read(JobListQuery{.queue = queue, .after = {}, .stale = true, .group = search.oldest});
  for (const JobView& view : first.jobs) {
    Note({{view.job.id, view.job.token}, ReadySince(view.job), MayBeApproval(view.job)}, now, row);
  }
  return search;
}

void QueueSurvey::CompleteAge(LogTime now, Row* row, Memory* next) {
  if (row->cold_hash.has_value()) {
    if (const std::optional<Sighting> head = ColdHead(row->sample, *row->cold_hash)) {
      next->cold_heads[*row->cold_hash] = *head;
      Note(*head, now, row);
    }
  }
  if (row->may_hide_groups && next->searches.size() < kGroupSearchesMax) {
    const std::string& queue = row->sample.name;
    next->searches[queue] = SearchWaitingGroups(memory_.searches[queue], now, row);
  }
  if (!row->came_back.has_value()) return;
  const auto seen = memory_.first_seen.find(*row->came_back);
  const LogTime since = seen == memory_.first_seen.end() ? now : seen->second;
  next->first_seen[*row->came_back] = since;
  Note({*row->came_back, since}, now, row);
}

// The options cannot show this: the queue that names this one may be on other nodes, and a dead
// letter queue may also be an ordinary queue, whose own jobs need their workers. It reads no
// payload, because a damaged one would stop the node.
void QueueSurvey::CheckForLetters(QueueSample* queue, Memory* next) {
  if (queue->count(JobState::kReady) == 0 || queue->count(JobState::kReserved) > 0 ||
      queue->waiting_workers > 0 || queue->pushes || queue->paused) {
    return;
  }
  const auto known = memory_.letters.find(queue->name);
  LetterCheck check = known == memory_.letters.end() ? LetterCheck() : known->second;
  for (const SetOrder order : {SetOrder::kAscending, SetOrder::kDescending}) {
    if (check.ready_hash == queue->ready_hash) break;
    const QueryResult end =
        Read(JobListQuery{.queue = queue->name, .after = {}, .stale = true, .order = order});
    if (end.jobs.empty()) break;  // The last result stands.
    const bool is_letter = end.jobs.front().job.is_letter;
    if (!is_letter || order == SetOrder::kDescending) check = {queue->ready_hash, is_letter};
  }
  queue->holds_letters = check.holds_letters;
  next->letters[queue->name] = check;
}

std::optional<QueueSurvey::Result> QueueSurvey::Run(size_t queues_max) {
  Result result;
  std::vector<QueueSample>& queues = result.queues;
  Memory next;
  reads_left_ = kColdReadsMax;
  for (uint32_t i = 0; i < engine_->options().shards; ++i) {
    const ShardId shard(i);
    const size_t first = queues.size();
    for (std::string after;; after = queues.back().name) {
      if (cancelled_ || queues.size() > queues_max) return std::nullopt;
      const auto slice = std::make_shared<Awaited<Slice>>();
      engine_->loop(engine_->LoopIndexOf(shard))->Post([slice, after, shard, engine = engine_] {
        slice->value = ReadSlice(engine, shard, after);
        slice->done.Notify();
      });
      if (!slice->done.WaitForNotificationWithTimeout(kSurveyPatience)) return std::nullopt;
      for (Row& row : slice->value.rows) {
        CompleteAge(slice->value.now, &row, &next);
        row.sample.has_moved_here = !memory_.covered.empty() && !memory_.covered[i];
        queues.push_back(std::move(row.sample));
      }
      if (slice->value.rows.size() == kQueuesPerSlice) continue;
      next.covered.push_back(slice->value.is_covered);
      result.roles.push_back(std::move(slice->value.role));
      break;
    }
    // The replica may have been dropped between two slices.
    next.covered.back() ? result.shards.push_back(shard) : queues.resize(first);
  }
  if (std::ranges::none_of(result.roles, &ShardRole::is_placed)) {
    result.shards.clear();
    result.roles.clear();
  }
  for (QueueSample& queue : queues) CheckForLetters(&queue, &next);
  memory_ = std::move(next);
  return result;
}

}  // namespace holdfast
