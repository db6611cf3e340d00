#include "server/services/push/job_waker.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "queue/model/command.h"
#include "queue/model/job_note.h"
#include "queue/model/job_views.h"
#include "queue/model/outcome.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {
namespace {

constexpr uint32_t kWakePageJobs = 256;
constexpr uint32_t kWakePassesMax = 60;
constexpr int64_t kWakePassEveryMicros = 1'000'000;
constexpr LogDuration kWakeGainMin = LogDuration::Seconds(1);
constexpr LogDuration kWakeDelay = LogDuration::Micros(1);  // 0 would leave the job as it is

// True if a pusher has delayed the job, for longer than a subscriber's retry delay requires.
bool IsPutAside(const JobView& view, LogTime now) {
  const PushStatuses statuses = StoredStatusesOf(view);
  const auto is_from_pusher = [&view](const SubscriberStatus& status) {
    return status.token == view.job.token || status.put_off_since != LogTime();
  };
  const auto could_go = [&view, now](const SubscriberStatus& status) {
    return status.state == SubscriberState::kPending &&
           std::max(status.due, now) + kWakeGainMin < view.job.due;
  };
  return std::ranges::any_of(statuses.subscribers, is_from_pusher) &&
         std::ranges::any_of(statuses.subscribers, could_go);
}

bool WaitsForFormerSubscriber(const JobView& view, const PushSettings& settings, LogTime now) {
  const auto is_awaited = [&settings](const SubscriberStatus& status) {
    return status.state <= SubscriberState::kAccepted &&
           std::ranges::count(settings.subscribers, status.name, &PushSubscriber::name) == 0;
  };
  return now + kWakeGainMin < view.job.due &&
         std::ranges::any_of(StoredStatusesOf(view).subscribers, is_awaited);
}

}  // namespace

JobWaker::JobWaker(Parts parts) : parts_(std::move(parts)) {}

void JobWaker::Start(std::shared_ptr<const PushSettings> settings) {
  Start();
  remaining_ = std::move(settings);
}

void JobWaker::Start() {
  if (!is_active()) remaining_ = nullptr;
  passes_left_ = kWakePassesMax;
  is_restart_due_ = true;
  next_micros_ = 0;
}

void JobWaker::Pump() {
  if (!is_active() || open_calls_ > 0) return;
  const int64_t now = parts_.loop->MonotonicMicros();
  if (is_at_end_ && !is_restart_due_) {
    // The first pass cannot see the jobs whose delay was still on its way to the log.
    passes_left_ = has_missed_ || passes_left_ == kWakePassesMax ? passes_left_ - 1 : 0;
    next_micros_ = now + kWakePassEveryMicros;
    is_restart_due_ = true;
  }
  if (now < next_micros_) return;
  if (std::exchange(is_restart_due_, false)) {
    state_ = JobState::kDelayed;
    after_ = {};
    is_at_end_ = has_missed_ = false;
  }
  ++open_calls_;
  parts_.engine->Ask(JobListQuery{.queue = parts_.queue,
                                  .state = state_,
                                  .after = after_,
                                  .limit = kWakePageJobs,
                                  .with_notes = true},
                     parts_.calls->Await([this](const JobListResult& page) { OnPage(page); }));
}

void JobWaker::OnPage(const JobListResult& page) {
  --open_calls_;
  if (!is_active()) return;
  has_missed_ |= !page.status.ok();
  is_at_end_ = page.jobs.empty() || (remaining_ == nullptr &&
                                     page.jobs.back().job.due > page.now + kHoldMax + kWakeGainMin);
  for (const JobView& view : page.jobs) {
    after_ = ListKeyOf(view.job);
    const bool is_freed =
        remaining_ != nullptr && WaitsForFormerSubscriber(view, *remaining_, page.now);
    if (state_ == JobState::kDelayed) {
      if (is_freed || IsPutAside(view, page.now)) LogStep(view, PushStep::kNote, kWakeDelay);
    } else if (is_freed && AsReserved(view.job).awaits_ack()) {
      // The other subscribers keep their time to acknowledge, because that is in their statuses.
      LogStep(view, PushStep::kRetry, LogDuration());
    }
  }
  if (is_at_end_ && remaining_ != nullptr && state_ == JobState::kDelayed) {
    state_ = JobState::kReserved;
    after_ = {};
    is_at_end_ = false;
  }
}

void JobWaker::LogStep(const JobView& view, PushStep step, LogDuration delay) {
  const std::string statuses = view.note.value_or(JobNote()).statuses;
  auto settled = [this](const ExecuteResult& result) {
    --open_calls_;
    has_missed_ |= !result.status.ok() || result.outcome.code != OutcomeCode::kOk;
  };
  ++open_calls_;
  parts_.engine->Execute({.request = {},
                          .body = SettlePushCommand{.held = {view.job.id, view.job.token},
                                                    .revision = view.job.releases,
                                                    .step = step,
                                                    .delay = delay,
                                                    .statuses = statuses}},
                         parts_.calls->Await(std::move(settled)), kNoClient);
}

}  // namespace holdfast
