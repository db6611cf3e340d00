#include "server/engine/routing/stall_watch.h"

#include <utility>

namespace holdfast {
namespace {

constexpr int64_t kProbeAgainMicros = 200'000;

}  // namespace

void StallWatch::Report() {
  if (is_stopped_ || since_micros_.has_value()) return;
  since_micros_ = executor_->MonotonicMicros();
  commits_ = false;
  executor_->Post([this] { Probe(); });
}

void StallWatch::OnNewLeader() { elected_micros_ = executor_->MonotonicMicros(); }

void StallWatch::Stop() {
  is_stopped_ = true;
  Recover();
}

void StallWatch::Probe() {
  if (is_stopped_) return;
  probe_([this](const absl::Status& status) {
    if (status.ok()) return Recover();
    executor_->RunAt(executor_->MonotonicMicros() + kProbeAgainMicros, [this] { Probe(); });
  });
}

void StallWatch::Recover() {
  since_micros_.reset();
  for (auto& [id, wake] : std::exchange(waiters_, {})) std::move(wake)();
}

bool StallWatch::IsStalledFor(int64_t micros) const {
  return since_micros_.has_value() && executor_->MonotonicMicros() - *since_micros_ >= micros;
}

bool StallWatch::CommitsNothingFor(int64_t micros) const {
  return IsStalledFor(micros) && !commits_ &&
         executor_->MonotonicMicros() - elected_micros_ >= micros;
}

void StallWatch::AwaitRecovery(ReserveId id, Task wake) {
  if (!since_micros_.has_value()) return std::move(wake)();
  waiters_.emplace(id, std::move(wake));
}

bool StallWatch::Cancel(ReserveId id) {
  auto waiter = waiters_.extract(id);
  if (waiter.empty()) return false;
  std::move(waiter.mapped())();
  return true;
}

uint64_t StallWatch::StartTimer(Task late) {
  timers_.emplace_hint(timers_.end(), ++timers_made_,
                       Timer{executor_->MonotonicMicros() + kPatienceMicros, std::move(late)});
  ScheduleTimers();
  return timers_made_;
}

void StallWatch::ScheduleTimers() {
  if (timers_.empty() || std::exchange(is_scheduled_, true)) return;
  executor_->RunAt(timers_.begin()->second.due_micros, [this] {
    const int64_t now = executor_->MonotonicMicros();
    while (!timers_.empty() && timers_.begin()->second.due_micros <= now) {
      std::move(timers_.extract(timers_.begin()).mapped().late)();
    }
    is_scheduled_ = false;
    ScheduleTimers();
  });
}

}  // namespace holdfast
