#include "server/services/manage/problems/problem_finder.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "queue/model/job_views.h"
#include "queue/tables/outbox.h"
#include "server/api/outcome_table.h"
#include "server/services/manage/inspection/wall_time.h"
#include "server/services/manage/problems/full_groups.h"
#include "server/services/manage/problems/suspended_groups.h"
#include "server/services/schedule/doubtful_schedules.h"
#include "server/services/why/contact_causes.h"
#include "server/services/why/transit_causes.h"
#include "server/services/why/wait_cause.h"

namespace holdfast {
namespace {

constexpr absl::Duration kFoundProblemsAreFreshFor = absl::Seconds(1);
constexpr absl::Duration kScheduleReadRestMax = absl::Minutes(1);
constexpr absl::Duration kSearchWaitsForStranded = absl::Milliseconds(500);
constexpr int64_t kScheduleReadRestFactor = 100;
constexpr LogDuration kWorkerIsBlockedAfter = LogDuration::Seconds(10);
constexpr LogDuration kOpenBatchIsForgottenAfter = LogDuration::Seconds(3600);
constexpr size_t kLanesWithDetailsMax = 10;
constexpr size_t kOpenBatchesFoundMax = 1000;
constexpr size_t kQueuesWithHeldGroupsMax = 1000;
constexpr size_t kQueuesWithSetAsideJobsMax = 20;
constexpr int kBatchPagesSearchedMax = 100;
constexpr size_t kQueuesWithLeasesReadMax = 100;
constexpr uint32_t kLeasesReadPerQueueMax = 200;
// A handler may block its worker's connection for a while.
constexpr LogDuration kSilenceIsReportedAfter = LogDuration::Seconds(60);

FoundProblem ProblemOfStuckWorker(const manage::v1::Worker& worker) {
  const uint32_t handlers = worker.abandoned_handlers();
  std::string message = NameOfWorker(worker) + " is stuck and should be restarted";
  if (handlers > 0) absl::StrAppend(&message, ": ", handlers, " of its handlers did not stop");
  return {.kind = ProblemKind::kWorkerStuck,
          .queues = std::vector<std::string>(worker.queues().begin(), worker.queues().end()),
          .message = std::move(message),
          .since = worker.stuck_time(),
          .node = worker.node_id()};
}

std::string AdviceOnRefusal(OutcomeCode refusal) {
  switch (refusal) {
    case OutcomeCode::kOk:
      return "the target's shard has not accepted them. Check holdfast cluster status";
    case OutcomeCode::kQueueFullJobs:
      return "the target is full. Add workers to it, or raise its max_jobs";
    case OutcomeCode::kQueueFullBytes:
      return "the target is full. Add workers to it, or raise its max_bytes";
    case OutcomeCode::kTooManyQueues:
      return "the cluster has no room to create the target. Delete queues that you do not need";
    default:
      return absl::StrCat("the target refuses them with ", std::string(AnswerFor(refusal).reason),
                          ". See the manual's list of errors");
  }
}

FoundProblem ProblemOfBlockedWorker(const CompleteWait& wait) {
  FoundProblem problem = {
      .kind = ProblemKind::kWorkerBlocked,
      .queues = {wait.queue},
      .message = absl::StrCat("workers cannot ", ActionOfCompletes(wait), " ", wait.jobs,
                              wait.jobs == 1 ? " job" : " jobs", " of queue '", wait.queue,
                              "' because ", LimitOfCompletes(wait))};
  FillWallTime(MonotonicTime::Now() - absl::Microseconds(wait.waited.micros()), &problem.since);
  return problem;
}

FoundProblem ProblemOfOpenBatch(const BatchRow& batch, LogDuration age) {
  FoundProblem problem = {
      .kind = ProblemKind::kBatchOpen,
      .queues = {batch.queue},
      .message = absl::StrCat("batch '", batch.name, "' of queue '", batch.queue,
                              "' has no pending jobs but is still open. Closing it sends its "
                              "follow-ups, and rejects further jobs. If no more will come, run: ",
                              CloseBatchCommand(batch))};
  FillWallTime(MonotonicTime::Now() - absl::Microseconds(age.micros()), &problem.since);
  return problem;
}

FoundProblem ProblemOfStuckWorkflows(const LaneView& lane) {
  const LaneEnds ends = EndsOf(lane);
  const bool of_children = ends.kind() == LaneKind::kChildren;
  // The results of purged children have no queue, so only a caller that may inspect all sees them.
  const std::string queue(of_children ? ends.target_queue() : ends.source_queue());
  const std::string jobs =
      of_children ? absl::StrCat(lane.entries == 1 ? " child" : " children",
                                 " cannot enter queue '", queue, "'")
                  : absl::StrCat(lane.entries == 1 ? " result" : " results", " from ",
                                 queue.empty() ? "purged jobs" : "queue '" + queue + "'",
                                 " cannot reach the parent jobs");
  FoundProblem problem = {
      .kind = ProblemKind::kOutboxStuck,
      .queues = {queue},
      .message = absl::StrCat(lane.entries, jobs, ": ", AdviceOnRefusal(lane.state.refusal))};
  if (ends.kind() == LaneKind::kEnding) {
    problem.message = absl::StrCat("the children of ", lane.entries, " ended ",
                                   lane.entries == 1 ? "parent" : "parents",
                                   " are not being cancelled, because the shard's leader cannot "
                                   "read the steps or write to its "
                                   "log. Run: holdfast cluster status");
  }
  FillWallTime(MonotonicTime::Now() - absl::Microseconds(lane.waited.micros()), &problem.since);
  return problem;
}

FoundProblem ProblemOfHeldGroups(const SuspendedGroups& held) {
  FoundProblem problem = {
      .kind = ProblemKind::kGroupSuspended,
      .queues = {held.queue},
      .message = absl::StrCat("queue '", held.queue, "' has ", held.groups,
                              held.groups == 1 ? " group" : " groups",
                              " whose ready jobs wait for a job that has been suspended for over "
                              "an hour. Run: holdfast why ",
                              held.job.value())};
  FillWallTime(MonotonicTime::Now() - absl::Microseconds(held.waited.micros()), &problem.since);
  return problem;
}

FoundProblem ProblemOfStrandedJobs(const StrandedJobs& stranded) {
  const bool is_one = stranded.jobs == 1;
  FoundProblem problem = {
      .kind = ProblemKind::kWorkflowStranded,
      .queues = {stranded.queue},
      .message = absl::StrCat(
          "queue '", stranded.queue, "' has ", stranded.may_be_more ? "at least " : "",
          stranded.jobs, is_one ? " suspended job that waits" : " suspended jobs that wait",
          " for a child or a result that a failover, recovery or restore has "
          "lost. A child whose result was lost will run a second time. To resume ",
          is_one ? "the job" : "the jobs", ", run \"",
          RetrySuspendedCommand(stranded.queue, stranded.ids), "\"")};
  FillWallTime(stranded.since, &problem.since);
  return problem;
}

constexpr LogDuration kStoppingIsStuckAfter = LogDuration::Seconds(3600);
constexpr uint32_t kStoppingLanesSearchedMax = 100;

FoundProblem ProblemOfStoppingJob(const LaneView& lane, JobId job, LogDuration waited) {
  FoundProblem problem = {
      .kind = ProblemKind::kWorkflowStranded,
      .queues = {std::string(EndsOf(lane).source_queue())},
      .message = absl::StrCat(
          "job ", job.value(),
          " has ended, but its parent or its cleanup has waited over an hour for a descendant that "
          "is lost or ignores its cancel. To end the wait, run \"holdfast jobs kick ",
          job.value(), "\"")};
  FillWallTime(MonotonicTime::Now() - absl::Microseconds(waited.micros()), &problem.since);
  return problem;
}

FoundProblem ProblemOfOldWorkers(const std::string& queue, uint64_t jobs) {
  FoundProblem problem = {
      .kind = ProblemKind::kWorkersTooOld,
      .queues = {queue},
      .message =
          absl::StrCat("queue '", queue, "' has ", jobs, jobs == 1 ? " workflow" : " workflows",
                       " that no connected worker can replay. Start a worker with a library of "
                       "version 0.4.0 or later")};
  FillWallTime(MonotonicTime::Now(), &problem.since);
  return problem;
}

FoundProblem ProblemOfStuckLane(const LaneFacts& facts) {
  const LaneView& lane = facts.view;
  if (EndsOf(lane).kind() != LaneKind::kJobs) return ProblemOfStuckWorkflows(lane);
  std::string advice = AdviceOnRefusal(lane.state.refusal);
  if (CauseOfLane(facts, LogTime(), [](std::string_view) { return true; }).kind ==
      WaitKind::kTooLarge) {
    advice = absl::StrCat("the first has ", facts.first->payload_size_bytes,
                          " bytes, more than the target's max_bytes. Raise that, or delete the job "
                          "with holdfast transit delete, so that it never runs");
  }
  const auto message = [&](const std::string& source, const std::string& target) {
    return absl::StrCat(lane.entries, lane.entries == 1 ? " job" : " jobs", " from ", source,
                        " cannot enter ", target, ": ", advice);
  };
  const std::string source = EndsOf(lane).source_queue().empty()
                                 ? "purged workflows"
                                 : absl::StrCat("queue '", lane.source, "'");
  const std::string target = absl::StrCat("queue '", lane.target, "'");
  FoundProblem problem = {
      .kind = ProblemKind::kOutboxStuck,
      .queues = {lane.target, lane.source},
      .message = message(source, target),
      .narrow_messages = {message("another queue", target), message(source, "another queue")}};
  FillWallTime(MonotonicTime::Now() - absl::Microseconds(lane.waited.micros()), &problem.since);
  return problem;
}

}  // namespace

std::string NameOfWorker(const manage::v1::Worker& worker) {
  const std::string& name = worker.identity().name();
  return absl::StrCat(name.empty() ? "the worker" : "worker ", name, " at ", worker.address());
}

ProblemFinder::Problems ProblemFinder::Find(absl::Duration patience) {
  absl::MutexLock lock(&mutex_);
  const MonotonicTime now = MonotonicTime::Now();
  if (is_idle_ && !stopped_ && now >= next_search_) {
    is_idle_ = false;
    started_ = now;
    loop_.Post([this] { Search(); });
  }
  if (!is_idle_ && !stopped_)
    mutex_.AwaitWithTimeout(absl::Condition(&is_idle_), patience - (now - started_));
  return found_;
}

void ProblemFinder::Stop() {
  {
    absl::MutexLock lock(&mutex_);
    stopped_ = true;
  }
  stranded_.Stop();
  loop_.Stop();
}

void ProblemFinder::Search() {
  const WorkerTrouble workers = stuck_workers_();
  std::vector<FoundProblem> found = workers.pushes;
  for (const manage::v1::Worker& worker : workers.stuck)
    found.push_back(ProblemOfStuckWorker(worker));
  for (const CompleteWait& wait : workers.waits.completes) {
    if (wait.waited > kWorkerIsBlockedAfter) found.push_back(ProblemOfBlockedWorker(wait));
  }
  std::vector<ShardId> answering;
  size_t detailed = 0;
  for (LaneView& lane : ReadLanes(&answering)) {
    if (lane.waited <= kLaneIsStuckAfter) continue;
    const bool may_be_too_large =
        lane.state.refusal == OutcomeCode::kQueueFullBytes && ++detailed <= kLanesWithDetailsMax;
    found.push_back(ProblemOfStuckLane(may_be_too_large ? ReadDetails(std::move(lane))
                                                        : LaneFacts{.view = std::move(lane)}));
  }
  ReadSchedulesAndBatchesIfDue(answering);
  found.insert(found.end(), schedules_.begin(), schedules_.end());
  found.insert(found.end(), batches_.begin(), batches_.end());
  found.insert(found.end(), groups_.begin(), groups_.end());
  found.insert(found.end(), stopping_.begin(), stopping_.end());
  found.insert(found.end(), old_workers_.begin(), old_workers_.end());
  found.insert(found.end(), lost_contacts_.begin(), lost_contacts_.end());
  if (details() != nullptr) {
    for (const StrandedJobs& jobs :
         stranded_.Find(queues_with_suspended_, kSearchWaitsForStranded)) {
      found.push_back(ProblemOfStrandedJobs(jobs));
    }
  }
  absl::MutexLock lock(&mutex_);
  found_ = std::make_shared<std::vector<FoundProblem>>(std::move(found));
  next_search_ = MonotonicTime::Now() + kFoundProblemsAreFreshFor;
  is_idle_ = true;
}

bool ProblemFinder::IsStopped() {
  absl::MutexLock lock(&mutex_);
  return stopped_;
}

std::vector<LaneView> ProblemFinder::ReadLanes(std::vector<ShardId>* answering) {
  const LaneListQuery query = {.stale = true};
  if (engine_ != nullptr) return engine_->Ask(query).lanes;
  const std::vector<ShardId> shards = shards_.list();
  const std::vector<QueryResult> results = shards_.ask(shards, query);
  std::vector<LaneView> lanes;
  for (size_t i = 0; i < results.size(); ++i) {
    if (results[i].status.ok()) answering->push_back(shards[i]);
    lanes.insert(lanes.end(), results[i].lanes.begin(), results[i].lanes.end());
  }
  std::ranges::sort(lanes, std::greater(), &LaneView::waited);
  lanes.resize(std::min<size_t>(lanes.size(), query.limit));
  return lanes;
}

std::vector<DoubtfulSchedule> ProblemFinder::ReadSchedules(std::span<const ShardId> shards) {
  if (engine_ != nullptr) {
    return FindDoubtfulSchedules([this](const auto& query) { return engine_->Ask(query); });
  }
  std::vector<DoubtfulSchedule> found;
  for (const ShardId& shard : shards) {
    if (found.size() == kDoubtfulSchedulesMax || IsStopped()) break;
    const auto ask = [&](const Query& query) {
      return std::move(shards_.ask({&shard, 1}, query).front());
    };
    for (DoubtfulSchedule& schedule : FindDoubtfulSchedules(ask)) {
      if (found.size() < kDoubtfulSchedulesMax) found.push_back(std::move(schedule));
    }
  }
  return found;
}

LaneFacts ProblemFinder::ReadDetails(LaneView lane) {
  LaneFacts facts = {.view = std::move(lane)};
  BlockingEngine* const engine = details();
  if (engine == nullptr) return facts;
  QueueResult target = engine->Ask(QueueQuery{.queue = facts.view.target, .stale = true});
  if (!target.queues.empty()) facts.target = std::move(target.queues.front());
  const JobListResult first = engine->Ask(FirstOutboxEntryQuery(facts.view));
  if (!first.jobs.empty()) facts.first = first.jobs.front().job;
  return facts;
}

// In a placed cluster, `shards` is one shard.
void ProblemFinder::AddOpenBatches(std::span<const ShardId> shards) {
  BatchListQuery query = {.only_running = true, .limit = 1000, .stale = true};
  for (int page = 0; page < kBatchPagesSearchedMax && !IsStopped(); ++page) {
    const BatchListResult result =
        engine_ != nullptr ? engine_->Ask(query) : std::move(shards_.ask(shards, query).front());
    for (const BatchRow& batch : result.batches) {
      if (batch.state == BatchState::kOpen && batch.counts.pending() == 0 &&
          batch.created + kOpenBatchIsForgottenAfter < result.now &&
          batches_.size() < kOpenBatchesFoundMax) {
        batches_.push_back(ProblemOfOpenBatch(batch, result.now - batch.created));
      }
    }
    if (!result.more || result.batches.empty()) return;
    query.after_queue = result.batches.back().queue;
    query.after_name = result.batches.back().name;
  }
}

// In a placed cluster, `shards` is one shard.
void ProblemFinder::AddHeldAndFullGroups(std::span<const ShardId> shards) {
  const auto ask = [&](const Query& query) {
    if (IsStopped()) return QueryResult();
    return std::move((engine_ != nullptr ? engine_->AskAll(std::vector<Query>{query})
                                         : shards_.ask(shards, query))
                         .front());
  };
  FullGroupSearch full;
  const auto note = [&](const QueueRecord& queue) {
    if (queue.flow->suspended > 0) queues_with_suspended_.push_back(queue.name);
    if (queue.flow->set_aside > 0) set_aside_.emplace_back(queue.name, queue.flow->set_aside);
    if (queue.counts[static_cast<int>(JobState::kReserved)] > 0 && queue.push == nullptr &&
        queues_with_reserved_.size() < kQueuesWithLeasesReadMax) {
      queues_with_reserved_.push_back(queue.name);
    }
    if (groups_.size() >= kQueuesWithHeldGroupsMax) return;
    std::string message = full.Describe(queue, ask);
    if (message.empty()) return;
    groups_.push_back(
        {.kind = ProblemKind::kGroupFull, .queues = {queue.name}, .message = std::move(message)});
    FillWallTime(MonotonicTime::Now(), &groups_.back().since);
  };
  for (const SuspendedGroups& held : FindSuspendedGroups(ask, note)) {
    if (groups_.size() < kQueuesWithHeldGroupsMax) groups_.push_back(ProblemOfHeldGroups(held));
  }
}

void ProblemFinder::FindGroups(std::span<const ShardId> shards) {
  // A group does not record when it became full, so keep the time at which this node noticed it.
  std::map<std::string, google::protobuf::Timestamp> full_since;
  for (const FoundProblem& known : std::exchange(groups_, {})) {
    if (known.kind == ProblemKind::kGroupFull) full_since[known.queues.front()] = known.since;
  }
  queues_with_suspended_.clear();
  if (engine_ != nullptr) AddHeldAndFullGroups({});
  for (const ShardId& shard : shards) AddHeldAndFullGroups({&shard, 1});
  for (FoundProblem& problem : groups_) {
    if (problem.kind != ProblemKind::kGroupFull) continue;
    const auto known = full_since.find(problem.queues.front());
    if (known != full_since.end()) problem.since = known->second;
  }
}

// Reports the oldest job of each lane. In a placed cluster, `shards` is one shard.
void ProblemFinder::AddStoppingJobs(std::span<const ShardId> shards) {
  if (details() == nullptr || IsStopped()) return;
  const LaneListQuery query = {
      .source = std::string(kStoppingTarget), .limit = kStoppingLanesSearchedMax, .stale = true};
  const LaneListResult list =
      engine_ != nullptr ? engine_->Ask(query) : std::move(shards_.ask(shards, query).front());
  for (const LaneView& lane : list.lanes) {
    if (stopping_.size() == kStoppingLanesSearchedMax || IsStopped()) return;
    JobListQuery oldest = FirstOutboxEntryQuery(lane);
    oldest.after = {};  // jobs leave this lane in any order
    const JobListResult page = details()->Ask(oldest);
    if (page.jobs.empty()) continue;
    const Job& job = page.jobs.front().job;
    const LogTime since = AsOutboxEntry(job).departure();
    if (since + kStoppingIsStuckAfter > page.now) continue;
    stopping_.push_back(ProblemOfStoppingJob(lane, job.id, page.now - since));
  }
}

void ProblemFinder::FindOldWorkers() {
  const std::vector<FoundProblem> before = std::exchange(old_workers_, {});
  // Jobs pile up where no worker can run them, so those queues come first.
  std::ranges::sort(set_aside_, [](const auto& a, const auto& b) { return a.second > b.second; });
  set_aside_.resize(std::min(set_aside_.size(), kQueuesWithSetAsideJobsMax));
  for (const auto& [queue, jobs] : std::exchange(set_aside_, {})) {
    if (!workers_of_ || IsStopped() || workers_of_(queue).knowing_waits > 0) continue;
    FoundProblem& problem = old_workers_.emplace_back(ProblemOfOldWorkers(queue, jobs));
    const auto known = std::ranges::find(before, problem.queues, &FoundProblem::queues);
    if (known != before.end()) problem.since = known->since;
  }
}

void ProblemFinder::FindLostContacts() {
  const std::vector<FoundProblem> before = std::exchange(lost_contacts_, {});
  std::vector<Job> jobs;
  std::map<JobId, std::string> queue_of;
  for (const std::string& queue : std::exchange(queues_with_reserved_, {})) {
    if (!contacts_of_ || details() == nullptr || IsStopped()) return;
    // The leases that end last matter most.
    const JobListResult page = details()->Ask(JobListQuery{.queue = queue,
                                                           .state = JobState::kReserved,
                                                           .after = {},
                                                           .limit = kLeasesReadPerQueueMax,
                                                           .stale = true,
                                                           .order = SetOrder::kDescending});
    for (const JobView& view : page.jobs) {
      if (!view.job.holder.has_slots() || view.job.holder.is_abandoned()) continue;
      jobs.push_back(view.job);
      queue_of[view.job.id] = queue;
    }
  }
  if (jobs.empty()) return;
  std::map<std::string, std::vector<LostContact>> by_queue;
  for (LostContact& lost : contacts_of_(std::move(jobs))) {
    if (lost.why == LostContact::Why::kSilent && lost.silent_for < kSilenceIsReportedAfter)
      continue;
    by_queue[queue_of[lost.job.id]].push_back(std::move(lost));
  }
  for (const auto& [queue, lost] : by_queue) {
    for (const WaitCause& cause : CausesOfLostContacts(lost)) {
      FoundProblem& problem = lost_contacts_.emplace_back(FoundProblem{
          .kind = ProblemKind::kWorkerNoContact,
          .queues = {queue},
          .message = absl::StrCat("in queue '", queue, "', ", cause.message,
                                  ". If it does not recover, run \"", cause.remedy.command, "\"")});
      FillWallTime(MonotonicTime::Now(), &problem.since);
      const auto known = std::ranges::find(before, problem.queues, &FoundProblem::queues);
      if (known != before.end()) problem.since = known->since;
    }
  }
}

void ProblemFinder::ReadSchedulesAndBatchesIfDue(std::span<const ShardId> shards) {
  const MonotonicTime begin = MonotonicTime::Now();
  if (begin < next_read_) return;
  // No new schedule can be doubtful, so they all share the time at which this node noticed one.
  google::protobuf::Timestamp since;
  FillWallTime(begin, &since);
  if (!schedules_.empty()) since = schedules_.front().since;
  schedules_.clear();
  for (DoubtfulSchedule& schedule : ReadSchedules(shards)) {
    schedules_.push_back({.kind = ProblemKind::kScheduleDoubtful,
                          .queues = {schedule.key.queue},
                          .message = std::move(schedule.message),
                          .since = since});
  }
  batches_.clear();
  if (engine_ != nullptr) AddOpenBatches({});
  for (const ShardId& shard : shards) AddOpenBatches({&shard, 1});
  FindGroups(shards);
  stopping_.clear();
  if (engine_ != nullptr) AddStoppingJobs({});
  for (const ShardId& shard : shards) AddStoppingJobs({&shard, 1});
  FindOldWorkers();
  FindLostContacts();
  const MonotonicTime end = MonotonicTime::Now();
  next_read_ = end + std::min((end - begin) * kScheduleReadRestFactor, kScheduleReadRestMax);
}

}  // namespace holdfast
