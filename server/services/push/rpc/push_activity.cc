#include "server/services/push/rpc/push_activity.h"

#include <algorithm>
#include <string>
#include <utility>

#include "queue/model/pending.h"
#include "server/api/message_job.h"
#include "server/services/push/rpc/push_messages.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

// A retry's delay counts from its command, so the job is always due a little after its status.
constexpr LogDuration kPushSettleLag = LogDuration::Seconds(1);

// nullptr: it is neither down nor on hold.
const SubscriberWait* WaitOfSubscriber(const std::string& name, const WorkerFacts& facts) {
  const auto found =
      std::ranges::find(facts.subscribers, SubscriberLabel(name), &SubscriberWait::name);
  return found == facts.subscribers.end() ? nullptr : &*found;
}

}  // namespace

bool FillSubscriberActivity(const std::string& name, const WorkerFacts& facts, LogTime now,
                            LogDuration shift, push::v1::SubscriberActivity* out) {
  const auto pace = std::ranges::find(facts.paces, SubscriberLabel(name), &SubscriberPace::name);
  if (pace == facts.paces.end()) return false;
  out->set_subscriber(name);
  out->set_limit(pace->limit);
  out->set_in_flight(pace->in_flight);
  out->set_paced(pace->is_paced && !pace->is_failing());
  if (pace->is_failing()) out->set_reason(pace->reason);
  out->set_unfinished_responses(pace->unfinished);
  const SubscriberWait* const wait = WaitOfSubscriber(name, facts);
  if (wait == nullptr) return true;
  out->set_reason(wait->reason);
  if (wait->down_for.has_value()) {
    FillTime(now + (LogDuration() - *wait->down_for), shift, out->mutable_down_time());
  } else {
    FillTime(now + wait->hold_left, shift, out->mutable_hold_end_time());
  }
  return true;
}

void FillPushProgress(const PushBacklog& backlog, const WorkerFacts& facts,
                      push::v1::PushProgress* out) {
  for (const SubscriberBacklog& subscriber : backlog.subscribers) {
    push::v1::SubscriberBacklog* const added = out->add_backlogs();
    added->set_subscriber(subscriber.name);
    added->set_jobs(subscriber.jobs);
    FillSpan(subscriber.lag, added->mutable_lag());
    added->set_missed_jobs(subscriber.missed_jobs);
    added->set_missed_reason(subscriber.missed_reason);
  }
  out->set_estimated(backlog.is_estimate);
  out->set_unmatched_jobs(facts.unmatched_jobs);
}

void FillPushStatuses(const PushReport& report, const WorkerFacts& facts, LogDuration shift,
                      push::v1::GetPushStatusResponse* out) {
  const Job& job = report.found.jobs.front().job;
  const LogTime now = report.found.now;
  for (SubscriberStatus status : report.statuses) {
    push::v1::PushStatus* const added = out->add_statuses();
    if (status.state == SubscriberState::kPending && !IsFinished(job)) {
      if (job.state == JobState::kDelayed && job.due != LogTime::Never() &&
          ReadyTimeOf(job) > status.due + kPushSettleLag) {
        status.due = ReadyTimeOf(job);
      }
      const SubscriberWait* const wait = WaitOfSubscriber(status.name, facts);
      if (wait != nullptr && !wait->down_for.has_value()) {
        status.due = std::max(status.due, now + wait->hold_left);
      }
      push::v1::SubscriberActivity activity;
      if (FillSubscriberActivity(status.name, facts, now, shift, &activity)) {
        *added->mutable_activity() = std::move(activity);
      }
    }
    FillPushStatus(status, shift, added);
  }
}

}  // namespace holdfast
