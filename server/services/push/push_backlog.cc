#include "server/services/push/push_backlog.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/status/statusor.h"
#include "queue/model/job.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/push_filter.h"
#include "server/services/push/push_intake.h"
#include "server/services/push/push_plan.h"

namespace holdfast {
namespace {

constexpr size_t kBacklogPageRowsMax = 1000;
constexpr size_t kBacklogPageStatusesMax = 20'000;
constexpr uint64_t kBacklogPagePayloadBytes = 1 << 20;
constexpr JobState kBacklogStates[] = {JobState::kDelayed, JobState::kReady, JobState::kReserved};

// No record has the time of a kick, and the time before it was no wait for the subscriber.
LogTime DueTimeForSubscriber(const Job& job, const SubscriberStatus& status, LogTime now) {
  if (status.due != LogTime()) return status.due;
  if (job.kicks == 0) return std::min(job.created + job.delay, now);
  return status.put_off_since != LogTime() ? status.put_off_since : now;
}

bool IsScheduledForLater(const Job& job) {
  return IsSuspended(job) ||
         (job.state == JobState::kDelayed && job.reserves == 0 && job.note_bytes == 0);
}

void CountMissedJob(const SubscriberStatus& status, SubscriberBacklog* sum) {
  ++sum->missed_jobs;
  if (status.last_try < sum->missed_at) return;
  sum->missed_at = status.last_try;
  sum->missed_reason = ReasonOfPushFailure(status.status_code, status.message);
}

// Sends all its queries at once, so that few jobs change their state between two of them.
class BacklogCensus : public std::enable_shared_from_this<BacklogCensus> {
 public:
  BacklogCensus(QueueRecord queue, PushSettings settings, PushBacklogDone done)
      : queue_(std::move(queue)), settings_(std::move(settings)), done_(std::move(done)) {}

  void Start(Engine* engine) {
    if (!settings_.subscribers.empty()) Plan();
    results_.resize(queries_.size());
    unanswered_ = queries_.size() + 1;
    for (size_t i = 0; i < queries_.size(); ++i) {
      engine->Ask(queries_[i], [self = shared_from_this(), i](QueryResult result) {
        self->results_[i] = std::move(result);
        self->Answered();
      });
    }
    Answered();
  }

 private:
  struct PageTally {
    uint64_t listed = 0;
    std::vector<SubscriberBacklog> subscribers = {};
  };

  uint64_t JobsIn(JobState state) const { return queue_.counts[static_cast<size_t>(state)]; }

  void Plan() {
    const std::vector<PushSubscriber>& all = settings_.subscribers;
    if (queue_.groups->overridden.paused > 0) {
      queries_.emplace_back(GroupListQuery{
          .queue = queue_.name, .limit = kBacklogPageRowsMax, .only_overridden = true});
    }
    JobListQuery page = {.queue = queue_.name, .after = {}, .with_notes = true};
    page.limit =
        static_cast<uint32_t>(std::min(kBacklogPageRowsMax, kBacklogPageStatusesMax / all.size()));
    if (std::ranges::any_of(all, HasFilter)) page.payload_bytes_max = kBacklogPagePayloadBytes;
    for (const JobState state : kBacklogStates) {
      page.state = state;
      page.order = SetOrder::kAscending;
      queries_.emplace_back(page);
      page.order = SetOrder::kDescending;
      if (JobsIn(state) > page.limit || queue_.bytes > kBacklogPagePayloadBytes)
        queries_.emplace_back(page);
    }
    if (std::ranges::any_of(all, [](const PushSubscriber& each) { return each.url.empty(); })) {
      queries_.emplace_back(LaneListQuery{.source = queue_.name});
    }
  }

  void Answered() {
    if (--unanswered_ > 0) return;
    for (const PushSubscriber& each : settings_.subscribers) {
      backlog_.subscribers.push_back({.name = each.name});
    }
    for (const QueryResult& result : results_) {
      if (!result.status.ok()) return done_(std::nullopt);
      for (const JobGroupView& group : result.groups) {
        if (group.overrides.paused) paused_groups_.insert(group.name);
      }
      for (const LaneView& lane : result.lanes) CountCopies(lane);
    }
    for (const JobState state : kBacklogStates) CountState(state);
    done_(std::move(backlog_));
  }

  void CountCopies(const LaneView& lane) {
    for (size_t place = 0; place < settings_.subscribers.size(); ++place) {
      if (settings_.subscribers[place].queue != lane.target) continue;
      SubscriberBacklog& sum = backlog_.subscribers[place];
      sum.jobs += lane.entries;
      sum.due_jobs += lane.entries;
      sum.lag = std::max(sum.lag, lane.waited);
    }
  }

  void CountState(JobState state) {
    std::vector<PageTally> pages;
    uint64_t unread = JobsIn(state);
    for (size_t i = 0; i < queries_.size(); ++i) {
      const auto* const query = std::get_if<JobListQuery>(&queries_[i]);
      if (query == nullptr || query->state != state) continue;
      const QueryResult& page = results_[i];
      PageTally& tally = pages.emplace_back(PageTally{.listed = page.jobs.size()});
      tally.subscribers.resize(settings_.subscribers.size());
      for (const JobView& view : page.jobs) CountJob(view, page.now, &tally);
      unread = page.more && tally.listed > 0 ? unread - std::min(unread, tally.listed) : 0;
    }
    if (unread == 0 || pages.empty()) return;
    backlog_.is_estimate = true;
    for (size_t place = 0; place < settings_.subscribers.size(); ++place) {
      for (const auto count : {&SubscriberBacklog::jobs, &SubscriberBacklog::due_jobs,
                               &SubscriberBacklog::missed_jobs}) {
        const uint64_t front =
            unread * (pages.front().subscribers[place].*count) / pages.front().listed;
        const uint64_t back =
            unread * (pages.back().subscribers[place].*count) / pages.back().listed;
        // Jobs that are scheduled for later lie at the back, and must not look like a backlog.
        backlog_.subscribers[place].*count +=
            state == JobState::kDelayed ? std::min(front, back) : (front + back) / 2;
      }
    }
  }

  void CountJob(const JobView& view, LogTime now, PageTally* page) {
    if (IsScheduledForLater(view.job)) return;
    PushStatuses statuses = AlignStatuses(StoredStatusesOf(view), settings_, view.job);
    if (!view.payload.bytes.empty())
      ApplyPushReceipt(queue_.name, settings_, view.payload.bytes, &statuses);
    ApplyPushFilters(settings_, view.payload.bytes, &statuses);
    if (settings_.mode == PushMode::kUnicast &&
        std::ranges::count(statuses.subscribers, SubscriberState::kAccepted,
                           &SubscriberStatus::state) > 0) {
      return;
    }
    const bool is_new = seen_.insert(view.job.id.value()).second;
    const bool is_paused = paused_groups_.contains(view.group);
    for (size_t place = 0; place < statuses.subscribers.size(); ++place) {
      const SubscriberStatus& status = statuses.subscribers[place];
      // In unicast, another subscriber may still take the job.
      if (status.state == SubscriberState::kFailed && settings_.mode == PushMode::kMulticast) {
        ++page->subscribers[place].missed_jobs;
        if (is_new) CountMissedJob(status, &backlog_.subscribers[place]);
      }
      if (status.state != SubscriberState::kPending) continue;
      const LogTime due = DueTimeForSubscriber(view.job, status, now);
      const auto add_to = [&](SubscriberBacklog* sum) {
        ++sum->jobs;
        if (is_paused || due > now) return;
        ++sum->due_jobs;
        sum->lag = std::max(sum->lag, now - due);
      };
      add_to(&page->subscribers[place]);
      if (is_new) add_to(&backlog_.subscribers[place]);
    }
  }

  const QueueRecord queue_;
  const PushSettings settings_;
  const PushBacklogDone done_;
  std::vector<Query> queries_;
  std::vector<QueryResult> results_;  // each callback writes only its own
  std::atomic<size_t> unanswered_ = 0;

  // For the thread that gets the last result.
  absl::flat_hash_set<std::string> paused_groups_;
  absl::flat_hash_set<uint64_t> seen_;  // pages may overlap
  PushBacklog backlog_;
};

}  // namespace

void ReadPushBacklog(Engine* engine, const QueueRecord& queue, const PushBacklogDone& done) {
  if (queue.push == nullptr) return done(std::nullopt);
  absl::StatusOr<PushSettings> settings = DecodePushSettings(queue.push->settings);
  if (!settings.ok()) return done(std::nullopt);
  std::make_shared<BacklogCensus>(queue, *std::move(settings), done)->Start(engine);
}

}  // namespace holdfast
