#include "server/net/event_loop.h"

#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <iterator>
#include <utility>

#include "base/check.h"
#include "server/net/wake_batching.h"

namespace holdfast {
namespace {

constexpr size_t kScratchBytes = 64 << 10;

thread_local const EventLoop* current_loop = nullptr;
thread_local bool batches_wake_ups = false;

// A loop that this thread wakes after its round of tasks. It counts in that loop's wakers_.
struct LoopToWake {
  EventLoop* loop = nullptr;
  std::vector<Task> held = {};  // by PostInBatch

  void PassOn(std::vector<Task>* tasks) {
    std::ranges::move(held, std::back_inserter(*tasks));
    held.clear();
  }
};
thread_local std::vector<LoopToWake> loops_to_wake;

LoopToWake* FindLoopToWake(const EventLoop* loop) {
  if (!batches_wake_ups) return nullptr;
  const auto found = std::ranges::find(loops_to_wake, loop, &LoopToWake::loop);
  return found == loops_to_wake.end() ? nullptr : &*found;
}

template <class Clock>
int64_t Micros() {
  return std::chrono::duration_cast<std::chrono::microseconds>(Clock::now().time_since_epoch())
      .count();
}

}  // namespace

void BatchWakeUpsOfThisLoop() {
  CHECK(current_loop != nullptr);
  batches_wake_ups = true;
}

EventLoop::EventLoop(const std::string& name)
    : epoll_(epoll_create1(EPOLL_CLOEXEC)),
      wake_(eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK)),
      scratch_(kScratchBytes),
      thread_([this] { Run(); }) {
  pthread_setname_np(thread_.native_handle(), name.substr(0, 15).c_str());
}

EventLoop::~EventLoop() {
  Stop();
  // A posted task may have led here before its Post has returned.
  while (wakers_ > 0) std::this_thread::yield();
  close(wake_);
  close(epoll_);
}

void EventLoop::Stop() {
  if (!thread_.joinable()) return;
  CHECK(!IsCurrent());
  {
    absl::MutexLock lock(&mutex_);
    stopping_ = true;
    has_mail_ = true;
  }
  CHECK_EQ(eventfd_write(wake_, 1), 0);
  thread_.join();
}

void EventLoop::Post(Task task) {
  // While no other task waits, the loop's own ones keep their order without the lock.
  if (IsCurrent() && !has_mail_) return own_tasks_.push_back(std::move(task));
  LoopToWake* const noted = FindLoopToWake(this);
  bool wake = false;
  {
    absl::MutexLock lock(&mutex_);
    if (stopping_) return;
    if (tasks_.empty()) has_mail_ = true;
    if (noted != nullptr) noted->PassOn(&tasks_);  // one thread's tasks keep their order
    tasks_.push_back(std::move(task));
    // waiting_ stays set, so that other threads still wake the loop at once.
    if (waiting_ && batches_wake_ups) {
      if (noted != nullptr) return;
      ++wakers_;
      return loops_to_wake.push_back({.loop = this});
    }
    wake = std::exchange(waiting_, false);
    if (wake) ++wakers_;
  }
  if (!wake) return;
  CHECK_EQ(eventfd_write(wake_, 1), 0);
  --wakers_;
}

void EventLoop::PostInBatch(Task task) {
  if (!batches_wake_ups || IsCurrent()) return Post(std::move(task));
  LoopToWake* noted = FindLoopToWake(this);
  if (noted == nullptr) {
    ++wakers_;
    noted = &loops_to_wake.emplace_back(LoopToWake{.loop = this});
  }
  noted->held.push_back(std::move(task));
}

void EventLoop::RunAt(int64_t at_micros, Task task) {
  CHECK(IsCurrent());
  timers_.Add(at_micros, std::move(task));
}

bool EventLoop::IsCurrent() const { return current_loop == this; }
int64_t EventLoop::MonotonicMicros() const { return Micros<std::chrono::steady_clock>(); }
int64_t EventLoop::WallMicros() const { return Micros<std::chrono::system_clock>(); }

void EventLoop::Watch(int fd, Watcher* watcher) {
  CHECK(IsCurrent());
  epoll_event event = {};
  event.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET;
  event.data.ptr = watcher;
  CHECK_EQ(epoll_ctl(epoll_, EPOLL_CTL_ADD, fd, &event), 0);
}

void EventLoop::Unwatch(int fd, Watcher* watcher) {
  CHECK(IsCurrent());
  // -1 stands for a descriptor that a library has closed, which has also taken it out of epoll.
  if (fd != -1) CHECK_EQ(epoll_ctl(epoll_, EPOLL_CTL_DEL, fd, nullptr), 0);
  for (int i = event_; i < events_end_; ++i) {
    if (events_[static_cast<size_t>(i)].data.ptr == watcher) {
      events_[static_cast<size_t>(i)].data.ptr = nullptr;
    }
  }
  if (std::exchange(watcher->postponed_events_, 0) != 0) hang_ups_.erase(watcher->postponed_at_);
  if (!watcher->wants_turn_end_) return;
  std::replace(turn_ends_.begin(), turn_ends_.end(), watcher, static_cast<Watcher*>(nullptr));
  std::replace(ending_.begin(), ending_.end(), watcher, static_cast<Watcher*>(nullptr));
}

void EventLoop::AtTurnEnd(Watcher* watcher) {
  CHECK(IsCurrent());
  if (std::exchange(watcher->wants_turn_end_, true)) return;
  turn_ends_.push_back(watcher);
}

int EventLoop::TimeoutMillis() const {
  if (!own_tasks_.empty() || !turn_ends_.empty() || !hang_ups_.empty()) return 0;
  if (timers_.empty()) return -1;
  const int64_t ahead = timers_.next_micros() - MonotonicMicros();
  // Rounded up: never early.
  return static_cast<int>(std::clamp<int64_t>((ahead + 999) / 1000, 0, 60'000));
}

void EventLoop::Wait() {
  int timeout = TimeoutMillis();
  if (timeout != 0) {
    absl::MutexLock lock(&mutex_);
    if (has_mail_) timeout = 0;
    waiting_ = timeout != 0;
  }
  const int count = epoll_wait(epoll_, events_.data(), static_cast<int>(events_.size()), timeout);
  CHECK(count >= 0 || errno == EINTR);
  if (timeout != 0) {
    absl::MutexLock lock(&mutex_);
    waiting_ = false;
  }
  events_end_ = std::max(count, 0);
}

void EventLoop::RunEvents() {
  // The share grows with the backlog, so that new hang-ups cannot outrun it.
  size_t room = std::max(kHangUpsPerTurn, hang_ups_.size() / events_.size());
  event_ = 0;  // for Unwatch
  for (; room > 0 && !hang_ups_.empty(); --room) {
    Watcher* const watcher = hang_ups_.front();
    hang_ups_.pop_front();
    watcher->OnEvents(std::exchange(watcher->postponed_events_, 0));
  }
  for (; event_ < events_end_; ++event_) {
    const epoll_event event = events_[static_cast<size_t>(event_)];
    auto* const watcher = static_cast<Watcher*>(event.data.ptr);
    if (watcher == nullptr) continue;
    const bool hangs_up = (event.events & (EPOLLRDHUP | EPOLLHUP | EPOLLERR)) != 0;
    if (hangs_up && room == 0) {
      if (watcher->postponed_events_ == 0)
        watcher->postponed_at_ = hang_ups_.insert(hang_ups_.end(), watcher);
      watcher->postponed_events_ |= event.events;
      continue;
    }
    if (hangs_up) --room;
    watcher->OnEvents(event.events);
  }
}

bool EventLoop::RunTasks() {
  running_.swap(own_tasks_);
  if (has_mail_) {
    absl::MutexLock lock(&mutex_);
    if (running_.empty()) running_.swap(tasks_);
    std::ranges::move(tasks_, std::back_inserter(running_));
    tasks_.clear();
    has_mail_ = stopping_;
  }
  if (running_.empty()) return false;
  for (Task& task : running_) std::move(task)();
  running_.clear();
  return true;
}

void EventLoop::RunTurnEnds() {
  slow_steps_ = 0;
  ending_.swap(turn_ends_);
  for (size_t i = 0; i < ending_.size(); ++i) {
    if (ending_[i] == nullptr) continue;
    ending_[i]->wants_turn_end_ = false;
    std::exchange(ending_[i], nullptr)->OnTurnEnd();
  }
  ending_.clear();
}

bool EventLoop::IsEnding() {
  if (!has_mail_ || !own_tasks_.empty()) return false;
  absl::MutexLock lock(&mutex_);
  return stopping_ && tasks_.empty();
}

void EventLoop::WakeOthers() {
  while (!loops_to_wake.empty()) {
    // Taken out first, because a task that a stopping loop drops may post from its destructor.
    LoopToWake noted = std::move(loops_to_wake.back());
    loops_to_wake.pop_back();
    EventLoop* const other = noted.loop;
    bool sleeps = false;
    {
      absl::MutexLock lock(&other->mutex_);
      if (!other->stopping_) noted.PassOn(&other->tasks_);
      if (!other->tasks_.empty()) other->has_mail_ = true;
      sleeps = std::exchange(other->waiting_, false);
    }
    if (sleeps) CHECK_EQ(eventfd_write(other->wake_, 1), 0);
    --other->wakers_;
  }
}

void EventLoop::RunTurn() {
  Wait();
  RunEvents();
  const int64_t begin = MonotonicMicros();
  int64_t now = begin;
  for (int round = 0; round < kTaskRounds; ++round) {
    if ((round >= kTaskRoundsMin && now - begin >= kTaskMicros) || !RunTasks()) break;
    WakeOthers();
    now = MonotonicMicros();
  }
  timers_.RunDue(now);
  RunTurnEnds();
  WakeOthers();
}

void EventLoop::AfterTurn(BlockingTask task) {
  CHECK(IsCurrent() && after_turn_ == nullptr);
  after_turn_ = std::move(task);
}

void EventLoop::RunAfterTurn(Load load) {
  BlockingTask task = std::exchange(after_turn_, nullptr);
  if (events_end_ > 1 || !turn_ends_.empty() || !hang_ups_.empty()) load = Load::kBusy;
  {
    absl::MutexLock lock(&mutex_);
    if (!tasks_.empty() || !own_tasks_.empty()) load = Load::kBusy;
    is_away_ = true;
  }
  current_loop = nullptr;
  std::move(task)(load);
  WakeOthers();
  current_loop = this;
  absl::MutexLock lock(&mutex_);
  is_away_ = false;
  if (!has_stand_in_) return;
  CHECK_EQ(eventfd_write(wake_, 1), 0);
  const auto has_left = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) { return !has_stand_in_; };
  mutex_.Await(absl::Condition(&has_left));
}

void EventLoop::StandIn() {
  CHECK(current_loop == nullptr);
  const auto is_needed = [this] {
    absl::MutexLock lock(&mutex_);
    has_stand_in_ = is_away_ && !(stopping_ && tasks_.empty() && own_tasks_.empty());
    return has_stand_in_;
  };
  current_loop = this;
  while (is_needed()) {
    RunTurn();
    CHECK(after_turn_ == nullptr);
  }
  current_loop = nullptr;
}

void EventLoop::Run() {
  current_loop = this;
  epoll_event wake = {};
  wake.events = EPOLLIN | EPOLLET;
  CHECK_EQ(epoll_ctl(epoll_, EPOLL_CTL_ADD, wake_, &wake), 0);
  bool was_away = false;
  while (!IsEnding()) {
    RunTurn();
    const Load load = was_away ? Load::kBusy : Load::kIdle;
    was_away = after_turn_ != nullptr;
    if (was_away) RunAfterTurn(load);
  }
}

}  // namespace holdfast
