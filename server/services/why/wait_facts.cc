#include "server/services/why/wait_facts.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/mutant.h"
#include "queue/model/caps.h"
#include "queue/model/feature_level.h"
#include "queue/model/group_rules.h"
#include "queue/model/job.h"
#include "queue/model/workflow.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/engine.h"
#include "server/engine/open_calls.h"

namespace holdfast {
namespace {

constexpr uint32_t kFirstGroupsExamined = 16;
constexpr uint32_t kReservedJobsExamined = 100;
constexpr size_t kLaterCallsExamined = 16;

// Whether the child that `parent` awaits, or its result, can be in the lane. `shard`: the parent's.
bool MayHoldChild(const LaneView& lane, const std::string& shard, const WaitFacts& parent) {
  const LaneEnds ends = EndsOf(lane);
  const std::string& queue = parent.awaited.call.queue;
  if (ends.kind() == LaneKind::kResults) {
    return lane.target == shard && (lane.source == queue || ends.source_queue().empty());
  }
  // Departures are unique, so a burst of them runs a little ahead of the clock.
  const LogTime departed = SuspendedSince(parent.job->job) + LogDuration::Seconds(1);
  return lane.source == shard && ends.target_queue() == queue && lane.state.arrived < departed;
}

// A worker wrote the note, so it may hold any bytes.
std::vector<std::string> NamesInNote(const std::string& note) {
  std::vector<std::string> names;
  for (const auto line : absl::StrSplit(note, '\n', absl::SkipEmpty())) {
    names.emplace_back(line.substr(0, kStepNameBytesMax));
    if (names.size() == kWaitDetailsMax) break;
  }
  return names;
}

// Takes the next page of a suspended job's rows.
void NoteAwaitedEvents(const std::vector<std::string>& rows, const Job& job, WaitFacts* facts) {
  if (job.flow.needs_waits == 0) return;
  for (const std::string& row : rows) {
    const StepView step = DecodeStepRow(row).value_or(StepView());
    if (step.kind == StepKind::kTimer && step.time + step.delay == job.due) {
      facts->awaited_timer = step.name;
    } else if (step.kind == StepKind::kNote && step.name == "receives") {
      facts->awaited_messages = NamesInNote(std::string(step.result.value));
    }
  }
}

// Runs its steps one after another. A step may plan further ones, and ends by calling Next.
class WaitInquiry : public std::enable_shared_from_this<WaitInquiry> {
 public:
  WaitInquiry(WaitSources sources, WaitSubject subject, uint32_t depth,
              absl::AnyInvocable<void(WaitFacts) &&> done)
      : sources_(std::move(sources)), depth_(depth), done_(std::move(done)) {
    facts_.subject = std::move(subject);
  }

  void Start() {
    facts_.queue_name = facts_.subject.queue;
    facts_.subject.job == JobId() ? PlanQueue() : PlanJob();
    Next();
  }

 private:
  void Next() {
    if (steps_.empty() && after_steps_ && facts_.status.ok()) std::exchange(after_steps_, {})();
    if (steps_.empty()) return std::move(done_)(std::move(facts_));
    const std::function<void()> step = std::move(steps_.front());
    steps_.pop_front();
    step();
  }

  // `take` also gets a result that has failed.
  template <class Asked, class Take>
  void PlanAny(Asked query, Take take) {
    steps_.emplace_back([this, query = std::move(query), take = std::move(take)] {
      sources_.engine->Ask(query, [self = shared_from_this(), take](typename Asked::Result result) {
        take(result);
        self->Next();
      });
    });
  }

  // For the subject's shard. A failure ends the inquiry.
  template <class Asked, class Take>
  void Plan(Asked query, Take take) {
    PlanAny(std::move(query), [this, take = std::move(take)](auto& result) {
      if (result.status.ok()) return take(result);
      facts_.status = result.status;
      steps_.clear();
      if (facts_.queue_name.empty()) PlanQueueOfUnreadJob();
    });
  }

  void PlanQueueOfUnreadJob() {
    const JobQuery query = {.job = facts_.subject.job, .stale = true, .with_payload = false};
    PlanAny(query, [this](const JobResult& result) {
      if (!result.jobs.empty()) facts_.queue_name = result.jobs.front().queue;
    });
  }

  void PlanJob() {
    const JobQuery query = {
        .job = facts_.subject.job, .with_finished = true, .with_note = true, .with_payload = false};
    Plan(query, [this](JobResult& result) {
      facts_.now = result.now;
      if (result.jobs.empty()) return PlanOutboxEntry();
      const JobView& view = facts_.job.emplace(std::move(result.jobs.front()));
      facts_.queue_name = view.queue;
      if (view.job.ending == Ending::kNone) return PlanQueue();
      if (view.job.ending == Ending::kMoved || view.job.ending == Ending::kLetter ||
          view.job.flow.awaits_descendants != 0) {
        PlanOutboxEntry();
      }
      if (!view.batch.empty()) PlanBatches({.queue = view.queue, .name = view.batch});
    });
  }

  void PlanOutboxEntry() {
    const JobQuery query = {
        .job = facts_.subject.job, .with_payload = false, .with_outbox_entry = true};
    PlanAny(query, [this](JobResult& result) {
      if (result.jobs.empty() || !IsOutboxEntry(result.jobs.front().job)) return;
      facts_.now = result.now;
      const JobView& view = facts_.job.emplace(std::move(result.jobs.front()));
      const LaneEnds ends = ParseLaneName(view.queue).value_or(LaneEnds());
      facts_.queue_name =
          ends.kind() == LaneKind::kChildren ? ends.target_queue() : ends.source_queue();
      // A purged job has no queue whose permissions could apply.
      if (facts_.queue_name.empty()) return facts_.job.reset();
      PlanLanes(
          {.source = std::string(ends.source_queue())},
          [name = view.queue](const LaneView& lane) { return LaneName(EndsOf(lane)) == name; });
    });
  }

  void PlanQueue() {
    Plan(QueueQuery{.queue = facts_.queue_name}, [this](QueueResult& result) {
      facts_.now = std::max(facts_.now, result.now);
      if (result.queues.empty())
        return facts_.job.has_value() ? facts_.job.reset() : PlanWaitedLanes();
      const QueueRecord& queue = facts_.queue.emplace(std::move(result.queues.front()));
      facts_.is_closed_topic = queue.push != nullptr && HasPushSubscribers(queue.push->settings) &&
                               sources_.engine->Info().level >= kLevelOfClosedTopics;
      facts_.job.has_value() ? PlanDetailsOfJob(*facts_.job, queue) : PlanDetailsOfQueue(queue);
    });
  }

  void PlanDetailsOfJob(const JobView& view, const QueueRecord& queue) {
    const Job& job = view.job;
    if (IsSuspended(job)) {
      if (depth_ < kDepthMax && sources_.may_inspect(queue.name)) PlanSteps();
    } else if (job.state == JobState::kReady) {
      if (HasGroup(job)) PlanGroups({.queue = queue.name, .name = view.group});
      if (queue.groups->ready == 0) PlanReady(kJobsAheadCountedMax);
      PlanReserved(queue);
      PlanWorkers(JobId());
    } else if (job.state == JobState::kReserved) {
      PlanWorkers(job.id);
    } else if (job.state == JobState::kDelayed) {
      if (HasGroup(job) && queue.groups->overridden.paused > 0) {
        PlanGroups({.queue = queue.name, .name = view.group});
      }
      if (queue.push != nullptr || IsSetAside(job)) PlanWorkers(JobId());
      if (job.kin.steps > 0 && !IsSleeping(job)) PlanLastStep(job);
    } else if (job.awaits_outbox) {
      PlanWaitedLanes();
    }
  }

  // docs/reference/workflows.md describes the note. Its text begins with the attempt.
  void PlanLastStep(const Job& job) {
    const StepListQuery query = {.job = job.id, .first = job.kin.steps - 1U};
    Plan(query, [this, attempt = absl::StrCat(job.attempts, " ")](const StepListResult& result) {
      if (result.step_rows.empty()) return;
      const StepView step = DecodeStepRow(result.step_rows.front()).value_or(StepView());
      facts_.has_skipped_patch = step.kind == StepKind::kNote && step.name == "patch_skipped" &&
                                 step.result.value.starts_with(attempt);
    });
  }

  void PlanSteps() {
    const StepListQuery query = {.job = facts_.subject.job, .first = calls_.rows()};
    Plan(query, [this](const StepListResult& result) {
      if (result.jobs.empty() || !IsSuspended(result.jobs.front().job)) return;
      const Job& job = facts_.job->job = result.jobs.front().job;
      facts_.status = calls_.Add(result.step_rows);
      if (!facts_.status.ok()) return;
      NoteAwaitedEvents(result.step_rows, job, &facts_);
      if (calls_.rows() < job.kin.steps) return result.step_rows.empty() ? void() : PlanSteps();
      if (job.kin.open_children == 0) return;
      open_ = calls_.Open();
      if (open_.empty()) return PlanLossOfChild();
      facts_.awaited.call = open_.front();
      // With more open calls than the job waits for, it may not need the lost one.
      if (depth_ == 0 && open_.size() <= job.kin.open_children) {
        after_steps_ = [this] { PlanLaterCall(1); };
      }
      if (sources_.may_inspect(open_.front().queue))
        PlanChildInQueue([this] { PlanAbsentChild(); });
    });
  }

  // A child goes from a lane to its queue, to another lane and to its parent. A search in that
  // order cannot miss one that is moving.
  void PlanAbsentChild() {
    PlanChildInLanes(
        [this] { PlanChildInQueue([this] { PlanStoppingChild(facts_.awaited.call.queue); }); });
  }

  // A child that has ended may wait for its descendants, in a lane that no list shows.
  void PlanStoppingChild(const std::string& source) {
    const JobListQuery query = {.queue = LaneName({.target = kStoppingTarget, .source = source}),
                                .state = kHiddenState,
                                .after = {},
                                .limit = 1000};
    PlanAny(query, [this, source](const JobListResult& stopping) {
      for (const JobView& view : stopping.jobs) {
        if (ParentOf(view.job) == facts_.subject.job) return PlanChild(view.job.id);
      }
      if (!stopping.status.ok() || stopping.more) return;
      const std::string purged = ShardEnd(ShardOfLaneEnd(source, sources_.engine->Info().shards));
      if (source != purged) return PlanStoppingChild(purged);
      PlanChildInLanes([this] { PlanLossOfChild(); });
    });
  }

  // The oldest child may be slow, while a later one is lost. Follows the first that is absent.
  void PlanLaterCall(size_t place) {
    if (facts_.awaited.is_missing || place == open_.size() || place > kLaterCallsExamined) return;
    if (!sources_.may_inspect(open_[place].queue)) return PlanLaterCall(place + 1);
    PlanAny(QueryForChild(open_[place]), [this, place](const JobResult& result) {
      if (!result.status.ok()) return;
      if (!result.jobs.empty()) return PlanLaterCall(place + 1);
      after_steps_ = [this, oldest = std::exchange(facts_.awaited, {.call = open_[place]})] {
        if (!facts_.awaited.is_missing) facts_.awaited = oldest;
      };
      PlanAbsentChild();
    });
  }

  JobKeyQuery QueryForChild(const OpenCalls::Call& call) const {
    return {.queue = call.queue,
            .dedup_key = ChildKey(facts_.subject.job, call.name),
            .with_payload = false};
  }

  void PlanChildInQueue(std::function<void()> if_absent) {
    const JobKeyQuery query = QueryForChild(facts_.awaited.call);
    PlanAny(query, [this, if_absent = std::move(if_absent)](const JobResult& result) {
      if (result.status.ok()) {
        return result.jobs.empty() ? if_absent() : PlanChild(result.jobs.front().job.id);
      }
      facts_.awaited.child = std::make_shared<WaitFacts>(
          WaitFacts{.status = result.status, .queue_name = facts_.awaited.call.queue});
    });
  }

  void PlanChild(JobId child) {
    steps_.emplace_back([this, child] {
      const auto take = [self = shared_from_this()](WaitFacts facts) {
        self->facts_.awaited.child = std::make_shared<WaitFacts>(std::move(facts));
        self->Next();
      };
      std::make_shared<WaitInquiry>(sources_, WaitSubject{.job = child}, depth_ + 1, take)->Start();
    });
  }

  void PlanChildInLanes(std::function<void()> if_absent) {
    PlanAny(LaneListQuery(), [this, if_absent = std::move(if_absent)](const LaneListResult& list) {
      const std::string shard =
          ShardEnd(ShardOfLaneEnd(facts_.queue_name, sources_.engine->Info().shards));
      for (const LaneView& lane : list.lanes) {
        if (!MayHoldChild(lane, shard, facts_)) continue;
        facts_.awaited.lane = lane;
        return;
      }
      if (list.status.ok() && !list.more) if_absent();
    });
  }

  void PlanLossOfChild() {
    Plan(JobQuery{.job = facts_.subject.job, .with_payload = false}, [this](const JobResult& now) {
      const Job& before = facts_.job->job;
      facts_.awaited.is_missing = !now.jobs.empty() && now.jobs.front().job.due == before.due &&
                                  now.jobs.front().job.kin == before.kin;
    });
  }

  void PlanDetailsOfQueue(const QueueRecord& queue) {
    PlanReady(1);
    PlanReserved(queue);
    if (queue.flow->suspended > queue.flow->timed) {
      const SetKey after = {.key = SuspendedAreDueAfter(facts_.now).micros(), .id = kJobIdEnd};
      PlanFirst(JobListQuery{.queue = queue.name, .state = JobState::kDelayed, .after = after},
                &facts_.first_suspended);
    }
    PlanFirst(JobListQuery{.queue = queue.name, .state = JobState::kDelayed, .after = {}},
              &facts_.first_delayed);
    PlanFirst(JobListQuery{.queue = queue.name, .state = JobState::kBuried, .after = {}},
              &facts_.first_buried);
    if (WaitingGroups(*queue.groups) > 0) PlanWaitingGroups();
    const uint64_t cap = queue.options.group_max_jobs;
    if (cap != 0 && LiveJobsOf(queue) >= cap) {
      PlanFullGroups(
          {.queue = queue.name, .limit = kWaitDetailsMax, .order = GroupOrder::kBacklog});
    }
    if (queue.groups->overridden.groups > 0) {
      PlanFullGroups({.queue = queue.name, .only_overridden = true});
    }
    PlanBatches({.queue = queue.name, .only_running = true, .limit = 1000});
    PlanWorkers(JobId());
  }

  void PlanReady(uint32_t limit) {
    Plan(JobListQuery{.queue = facts_.queue_name, .after = {}, .limit = limit},
         [this](const JobListResult& result) {
           for (const JobView& view : result.jobs) facts_.ready.push_back(view.job);
         });
  }

  void PlanReserved(const QueueRecord& queue) {
    if (queue.push != nullptr) return;
    const JobListQuery query = {.queue = queue.name,
                                .state = JobState::kReserved,
                                .after = {},
                                .limit = kReservedJobsExamined};
    PlanAny(query, [this](const JobListResult& result) {
      for (const JobView& view : result.jobs) facts_.reserved.push_back(view.job);
    });
  }

  template <class Asked>
  void PlanFirst(Asked query, std::optional<Job>* first) {
    PlanAny(std::move(query), [first](const JobResult& result) {
      if (!result.jobs.empty()) *first = result.jobs.front().job;
    });
  }

  // A search for waiting groups would take longer in a larger queue. So this reads the groups of
  // the jobs that most likely hold one, and then the first few by name. Others are only counted.
  void PlanWaitingGroups() {
    for (const JobState state :
         {JobState::kReady, JobState::kBuried, JobState::kDelayed, JobState::kReserved}) {
      // The oldest ready job is likely to be in a paused or a slow group.
      if (state == JobState::kReady && facts_.queue->groups->overridden.groups == 0) continue;
      const JobListQuery first = {
          .queue = facts_.queue_name, .state = state, .after = {}, .limit = 1};
      PlanAny(first, [this, state](const JobListResult& result) {
        if (!result.jobs.empty() && !result.jobs.front().group.empty()) {
          PlanGroups({.queue = facts_.queue_name, .name = result.jobs.front().group});
        }
        if (state == JobState::kReserved) PlanFirstGroupsIfNeeded();
      });
    }
  }

  void PlanFullGroups(GroupListQuery query) {
    Plan(std::move(query), [this](GroupListResult& result) {
      std::vector<JobGroupView>& full = facts_.full_groups;
      for (JobGroupView& view : result.groups) {
        const uint64_t limit = MaxJobsOf(view.overrides, facts_.queue->options);
        if (limit != 0 && view.jobs() >= limit && full.size() < kWaitDetailsMax &&
            std::ranges::count(full, view.name, &JobGroupView::name) == 0) {
          full.push_back(std::move(view));
        }
      }
    });
  }

  void PlanFirstGroupsIfNeeded() {
    steps_.emplace_back([this] {
      if (facts_.groups.size() < WaitingGroups(*facts_.queue->groups)) {
        PlanGroups({.queue = facts_.queue_name, .limit = kFirstGroupsExamined});
      }
      Next();
    });
  }

  // The steps point into `groups` and `lanes`, so their elements must never move.
  void PlanGroups(GroupListQuery query) {
    if (MutantIs(Mutant::kWhyMissesGroups)) return;
    Plan(std::move(query), [this](GroupListResult& result) {
      facts_.groups.reserve(kWaitDetailsMax);
      for (JobGroupView& view : result.groups) {
        const auto is_same = [&view](const GroupFacts& group) {
          return group.view.name == view.name;
        };
        const bool waits =
            view.wait != GroupWait::kNone && view.counts[static_cast<int>(JobState::kReady)] > 0;
        if ((!waits && !facts_.job.has_value()) || facts_.groups.size() == kWaitDetailsMax ||
            std::ranges::any_of(facts_.groups, is_same)) {
          continue;
        }
        GroupFacts& group = facts_.groups.emplace_back(GroupFacts{.view = std::move(view)});
        if (group.view.holding_job == JobId()) continue;
        PlanFirst(JobQuery{.job = group.view.holding_job, .with_payload = false}, &group.holding);
      }
    });
  }

  void PlanBatches(BatchListQuery query) {
    Plan(std::move(query),
         [this](BatchListResult& result) { facts_.batches = std::move(result.batches); });
  }

  void PlanWorkers(JobId job) {
    steps_.emplace_back([this, job] {
      sources_.ask_workers(facts_.queue_name, job,
                           [self = shared_from_this()](WorkerFacts workers) {
                             self->facts_.workers = std::move(workers);
                             if (MutantIs(Mutant::kWhyMissesCompletes))
                               self->facts_.workers.completes.clear();
                             self->PlanWaitedLanes();
                             self->Next();
                           });
    });
  }

  // A queue's own lanes, and those that take the room which the subject needs in the outbox.
  void PlanWaitedLanes() {
    std::vector<std::string> targets;
    for (const CompleteWait& wait : facts_.workers.completes) {
      if (wait.limit != CompleteLimit::kOutbox) continue;
      targets.insert(targets.end(), wait.targets.begin(), wait.targets.end());
    }
    const std::string& own = facts_.subject.queue;
    if (facts_.queue.has_value() && facts_.queue->flow->waiting_letters > 0) {
      targets.push_back(facts_.queue->options.dead_letter_queue);
    }
    // A pushed job may wait for the room that earlier copies take.
    const bool pushes = facts_.queue.has_value() && facts_.queue->push != nullptr;
    const std::string source = pushes ? facts_.queue_name : own;
    if (targets.empty() && source.empty()) return;
    PlanLanes({.stale = true}, [targets, own, source](const LaneView& lane) {
      return lane.source == source || (!own.empty() && EndsOf(lane).target_queue() == own) ||
             std::ranges::count(targets, lane.target) > 0;
    });
  }

  // A list over all shards has the lanes of those that respond, even if it fails.
  void PlanLanes(LaneListQuery query, std::function<bool(const LaneView&)> is_wanted) {
    if (MutantIs(Mutant::kWhyMissesTransit)) return;
    PlanAny(std::move(query), [this, is_wanted = std::move(is_wanted)](LaneListResult& result) {
      for (LaneView& lane : result.lanes) {
        if (facts_.lanes.size() < kWaitDetailsMax && is_wanted(lane)) {
          facts_.lanes.push_back({.view = std::move(lane)});
        }
      }
      for (LaneFacts& lane : facts_.lanes) PlanDetailsOfLane(&lane);
    });
  }

  void PlanDetailsOfLane(LaneFacts* lane) {
    if (EndsOf(lane->view).kind() != LaneKind::kJobs) return;
    PlanAny(QueueQuery{.queue = lane->view.target, .stale = true}, [lane](QueueResult& result) {
      if (!result.queues.empty()) lane->target = std::move(result.queues.front());
    });
    PlanFirst(FirstOutboxEntryQuery(lane->view), &lane->first);
  }

  const WaitSources sources_;
  const uint32_t depth_;  // below the job that was asked about
  absl::AnyInvocable<void(WaitFacts) &&> done_;
  WaitFacts facts_;
  OpenCalls calls_;
  std::vector<OpenCalls::Call> open_;
  std::deque<std::function<void()>> steps_;
  std::function<void()> after_steps_;  // may plan further ones
};

}  // namespace

JobListQuery FirstOutboxEntryQuery(const LaneView& lane) {
  // Storage still has the tombstones of the outbox entries that have arrived.
  return {.queue = LaneName(EndsOf(lane)),
          .state = kHiddenState,
          .after = {lane.state.arrived.micros(), kJobIdEnd},
          .stale = true};
}

void ReadWaitFacts(WaitSources sources, WaitSubject subject,
                   absl::AnyInvocable<void(WaitFacts) &&> done) {
  std::make_shared<WaitInquiry>(std::move(sources), std::move(subject), 0, std::move(done))
      ->Start();
}

}  // namespace holdfast
