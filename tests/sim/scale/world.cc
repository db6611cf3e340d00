#include "tests/sim/scale/world.h"

#include <algorithm>
#include <cinttypes>
#include <utility>

#include "absl/synchronization/mutex.h"
#include "base/check.h"
#include "tests/sim/ledger.h"

namespace holdfast::sim::scale {

World::World(std::FILE* trace) : trace_(trace) {
  // It would keep a graph of the mutexes of all nodes.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
}

void World::Schedule(int64_t at, Loop* loop, Task task) {
  if (free_places_.empty()) {
    free_places_.push_back(waiting_.size());
    waiting_.emplace_back();
  }
  const size_t place = free_places_.back();
  free_places_.pop_back();
  waiting_[place] = {loop, std::move(task)};
  timers_.emplace(std::max(at, now_), ++numbers_, place);
}

void World::RunDue() {
  while (!due_.empty() && !result_.violation.has_value()) {
    Event event = std::move(due_.front());
    due_.pop_front();
    if (event.task == nullptr) continue;
    if (Loop* const loop = event.loop; loop != nullptr && loop->stalled_until_ != 0) {
      loop->held_.push_back(std::move(event.task));
      if (now_ < loop->stalled_until_) continue;
      loop->stalled_until_ = 0;
      for (; !loop->held_.empty(); loop->held_.pop_back()) {
        due_.push_front({loop, std::move(loop->held_.back())});
      }
      continue;
    }
    ++result_.stats.steps;
    current_ = event.loop;
    std::exchange(event.task, nullptr)();
    current_ = nullptr;
  }
}

bool World::Advance(int64_t span) {
  const int64_t end = now_ + span;
  for (RunDue(); !result_.violation.has_value(); RunDue()) {
    if (timers_.empty() || std::get<0>(timers_.top()) > end) {
      now_ = end;
      return true;
    }
    now_ = std::get<0>(timers_.top());
    for (; !timers_.empty() && std::get<0>(timers_.top()) == now_; timers_.pop()) {
      free_places_.push_back(std::get<2>(timers_.top()));
      due_.push_back(std::exchange(waiting_[free_places_.back()], {}));
    }
  }
  return false;
}

bool World::AdvanceUntil(const std::function<bool()>& is_done, int64_t span) {
  for (const int64_t end = now_ + span; now_ < end && Advance(100 * kMillisecond);) {
    if (is_done()) return !result_.violation.has_value();
  }
  return false;
}

void World::Forget(const Loop* loop) {
  // They are destroyed after the search, because their destructors may post.
  std::vector<Event> forgotten;
  const auto take = [loop, &forgotten](Event& event) {
    if (event.loop == loop) forgotten.push_back(std::exchange(event, {}));
  };
  std::ranges::for_each(due_, take);
  std::ranges::for_each(waiting_, take);
}

void World::Fail(std::string_view rule, const std::string& what) {
  if (result_.violation.has_value()) return;
  result_.violation = {std::string(rule), absl::StrCat("at ", now_ / kMillisecond, " ms: ", what)};
}

void World::Note(uint64_t value) {
  result_.hash = Mix(result_.hash, value + static_cast<uint64_t>(now_));
}

RunResult World::Result() {
  result_.stats.runs = 1;
  result_.stats.simulated_micros = static_cast<uint64_t>(now_);
  return result_;
}

void World::Print(const std::string& line) {
  std::fprintf(trace_, "%6" PRId64 ".%03" PRId64 "  %s\n", now_ / 1000, now_ % 1000, line.c_str());
  std::fflush(trace_);  // a failed CHECK may follow
}

void Loop::Post(Task task) {
  if (has_ended_) return;
  if (lag_ == 0) return world_->due_.push_back({this, std::move(task)});
  busy_until_ = std::max(busy_until_, world_->now() + DrawUpTo(random_, lag_));
  world_->Schedule(busy_until_, this, std::move(task));
}

void Loop::RunAt(int64_t at_micros, Task task) {
  CHECK(IsCurrent());
  if (!has_ended_) world_->Schedule(at_micros - kUptime, this, std::move(task));
}

void Loop::PostAfter(int64_t span, Task task) {
  if (!has_ended_) world_->Schedule(world_->now() + span, this, std::move(task));
}

void Loop::Stall(int64_t span) {
  stalled_until_ = std::max(stalled_until_, world_->now() + span);
  PostAfter(span, [] {});
}

void Loop::End() {
  if (std::exchange(has_ended_, true)) return;
  held_.clear();
  world_->Forget(this);
}

}  // namespace holdfast::sim::scale
