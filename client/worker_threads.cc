// The worker's threads: how they run handlers, and what follows if a handler never returns.

#include <cxxabi.h>

#include <atomic>
#include <cstdio>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/warnings/warning_table.h"
#include "client/handler_warnings.h"
#include "client/hook.h"
#include "client/worker.h"

namespace holdfast {
namespace {

// A cancelled handler may return early, so even Done does not show that the work is complete.
// A snooze without a delay is how a handler gives up, and would repeat a slow job forever.
Verdict AfterTimeout(Verdict verdict, absl::Duration timeout) {
  const bool snoozes = verdict.kind == Verdict::Kind::kReturn && verdict.delay.has_value();
  if (verdict.kind == Verdict::Kind::kBury || verdict.is_skip || snoozes) return verdict;
  FailureReason reason = verdict.reason.value_or(FailureReason());
  if (reason.stack.empty()) reason.stack = reason.message;
  reason.type = "Timeout";
  reason.message = absl::StrCat("the job ran longer than ", absl::FormatDuration(timeout));
  verdict.kind = Verdict::Kind::kFail;
  verdict.follow_ups.clear();
  return verdict.Because(std::move(reason));
}

}  // namespace

size_t Worker::stuck() const {
  const absl::MutexLock lock(&mutex_);
  return stuck_.size();
}

void Worker::ReplaceThreads() {
  for (const std::thread::id id : std::exchange(ended_threads_, {})) {
    std::thread thread = std::move(threads_.extract(id).mapped());
    mutex_.Unlock();  // The destructors of a handler's thread_local objects may call the worker.
    thread.join();
    mutex_.Lock();
  }
  try {
    for (; !ending_ && thread_error_.ok() && serving_ < options_.parallel; ++serving_) {
      std::thread thread([this] { RunHandlers(); });
      const std::thread::id id = thread.get_id();
      threads_.emplace(id, std::move(thread));
    }
  } catch (const std::system_error& error) {
    thread_error_ = absl::ResourceExhaustedError(
        absl::StrCat("could not start a thread for handlers: ", error.what()));
    Stop();
  }
}

void Worker::EnforceTimeouts(MonotonicTime now) {
  if (options_.job_timeout == absl::InfiniteDuration()) return;
  std::vector<std::shared_ptr<WorkItem>> hung;
  for (const auto& [lease, running] : running_) {
    const absl::Duration overdue = now - running.started - options_.job_timeout;
    if (overdue < absl::ZeroDuration()) continue;
    running.item->TimeOut();
    if (overdue >= options_.timeout_grace) hung.push_back(running.item);
  }
  if (stuck_.size() + hung.size() > options_.parallel) {
    thread_error_ = absl::AbortedError(
        absl::StrCat(stuck_.size() + hung.size(), " handlers are stuck; restart the worker"));
    Stop();
  }
  for (const std::shared_ptr<WorkItem>& item : hung) {
    std::fprintf(stderr, "holdfast: job %llu timed out, and its handler is stuck\n",
                 static_cast<unsigned long long>(item->job().id()));
    Finish(*item, Verdict::Failed());
    stuck_.insert(item.get());
    --serving_;
  }
}

std::shared_ptr<WorkItem> Worker::TakeItem() {
  const absl::MutexLock lock(&mutex_);
  while (startable_.empty() && !ending_) changed_.Wait(&mutex_);
  if (ending_) return nullptr;
  Held& held = running_.insert(unstarted_.extract(startable_.front())).position->second;
  startable_.pop_front();
  held.started = MonotonicTime::Now();
  return held.item;
}

void Worker::RunHandlers() {
  MarkHandlerThread(&options_.queues, client_->warnings());
  std::shared_ptr<WorkItem> item;
  try {
    for (item = TakeItem(); item != nullptr; item = TakeItem()) {
      Verdict verdict = Handle(*item);
      const absl::MutexLock lock(&mutex_);
      if (!Finish(*item, std::move(verdict))) break;
      item.reset();  // The wait for the next job may be long.
    }
  } catch (const abi::__forced_unwind&) {
    OnThreadEnd(item.get());
    throw;
  }
  OnThreadEnd(item.get());
}

void Worker::OnThreadEnd(const WorkItem* item) {
  const absl::MutexLock lock(&mutex_);
  if (stuck_.erase(item) == 0) {
    --serving_;
    const FailureReason exited = {.type = "ThreadExit", .message = "the handler ended its thread"};
    if (item != nullptr) Finish(*item, Verdict::Failed().Because(exited));
  }
  ended_threads_.push_back(std::this_thread::get_id());
  changed_.SignalAll();
}

Verdict Worker::Handle(const WorkItem& item) const {
  const auto handle = [&] { return Guard(item, [&] { return handler_(item); }); };
  if (!options_.middleware) return handle();
  // Only the last run counts, because middleware may repeat a handler that has failed.
  std::atomic<bool> has_failed{false};
  const auto next = [&] {
    Verdict inner = handle();
    has_failed.store(inner.kind == Verdict::Kind::kFail);
    return inner;
  };
  Verdict verdict = Guard(item, [&] { return options_.middleware(item, next); });
  const bool is_done = verdict.kind == Verdict::Kind::kDelete && !verdict.is_skip;
  if (has_failed.load() && is_done && !item.cancelled()) {
    client_->warnings()->Log(kWarnErrorSwallowed, item.job().queue(),
                             absl::StrCat("The handler of job ", item.job().id(), " failed."));
  }
  return verdict;
}

Verdict Worker::Guard(const WorkItem& item, const std::function<Verdict()>& run) const {
  FailureReason reason;
  try {
    return run();
  } catch (const abi::__forced_unwind&) {
    throw;  // From pthread_exit or pthread_cancel. Swallowing it would abort the process.
  } catch (...) {
    reason = DescribeException();
  }
  CallHook(options_.on_exception, item, reason.message);
  return Verdict::Failed().Because(std::move(reason));
}

bool Worker::Finish(const WorkItem& item, Verdict verdict) {
  if (stuck_.contains(&item)) return false;
  // After a lost lease, the handler may have given up halfway, or skipped the job to leave it to
  // another worker. The server would accept a late delete. After a timeout, Done fails anyway.
  const bool may_be_half_done = item.cancelled_.load() && verdict.kind == Verdict::Kind::kDelete &&
                                !verdict.ran_to_end && (verdict.is_skip || !item.timed_out());
  if (item.cancel_requested() || may_be_half_done) {
    verdict = Verdict::Snooze();
  } else if (item.timed_out()) {
    verdict = AfterTimeout(std::move(verdict), options_.job_timeout);
    if (verdict.kind == Verdict::Kind::kReturn) {
      client_->warnings()->Log(kWarnSnoozeAfterTimeout, item.job().queue(),
                               absl::StrCat("Job ", item.job().id(), " timed out."));
    }
  }
  WarnOfLostResult(item.job(), verdict, client_->warnings());
  if (verdict.kind == Verdict::Kind::kFail && !verdict.reason.has_value()) verdict.reason.emplace();
  if (verdict.reason.has_value() && verdict.reason->worker.empty()) {
    verdict.reason->worker = options_.name;
  }
  running_.erase(KeyOf(item.job().lease()));
  last_job_ = MonotonicTime::Now();
  Settle(item.job(), verdict);
  changed_.SignalAll();
  return true;
}

}  // namespace holdfast
