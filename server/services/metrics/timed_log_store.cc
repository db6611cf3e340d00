#include "server/services/metrics/timed_log_store.h"

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast {

absl::Status TimedLogStore::Write(const LogBatch& batch, SyncMode sync) {
  if (sync == SyncMode::kLater) return store_->Write(batch, sync);
  return Timed([&] { return store_->Write(batch, sync); });
}

absl::Status TimedLogStore::Sync() {
  return Timed([this] { return store_->Sync(); });
}

absl::Status TimedLogStore::Seal() {
  return Timed([this] { return store_->Seal(); });
}

absl::Status TimedLogStore::Timed(absl::FunctionRef<absl::Status()> sync) {
  {
    absl::MutexLock lock(&mutex_);
    times_.began = MonotonicTime::Now();
  }
  absl::Status status = sync();
  absl::MutexLock lock(&mutex_);
  const MonotonicTime now = MonotonicTime::Now();
  const absl::Duration took = times_.Pending(now);
  times_ = {.last = took, .last_ended = now, .resumed = times_.resumed};
  slowest_ = std::max(slowest_, took);
  if (took >= kSlowSync) {
    last_slow_ = took;
    last_slow_ended_ = now;
  }
  syncs_.Add(kLatencyBounds, absl::ToInt64Microseconds(took));
  return status;
}

absl::Duration TimedLogStore::Pending() const { return times_.Pending(MonotonicTime::Now()); }

absl::Duration TimedLogStore::TakeSlowestSync() {
  absl::MutexLock lock(&mutex_);
  return std::max(std::exchange(slowest_, absl::ZeroDuration()), Pending());
}

uint64_t TimedLogStore::RecentSlowSyncMillis() const {
  absl::MutexLock lock(&mutex_);
  absl::Duration slow = Pending();
  if (MonotonicTime::Now() - last_slow_ended_ < absl::Minutes(1)) slow = std::max(slow, last_slow_);
  return slow < kSlowSync ? 0 : static_cast<uint64_t>(absl::ToInt64Milliseconds(slow));
}

absl::Duration TimedLogStore::LatestSync() const {
  absl::MutexLock lock(&mutex_);
  const bool is_recent = MonotonicTime::Now() - times_.last_ended < absl::Milliseconds(500);
  return std::max(Pending(), is_recent ? times_.last : absl::ZeroDuration());
}

bool TimedLogStore::Hangs() const {
  absl::MutexLock lock(&mutex_);
  return times_.Hang(MonotonicTime::Now());
}

void TimedLogStore::NoteResumed() {
  absl::MutexLock lock(&mutex_);
  times_.resumed = MonotonicTime::Now();
}

void TimedLogStore::WriteMetrics(MetricsText* text) const {
  absl::MutexLock lock(&mutex_);
  text->Histogram("holdfast_log_sync_duration_seconds",
                  "Time to write and sync a batch of the log.")
      .Buckets(kLatencyBounds, syncs_);
  text->Gauge("holdfast_log_sync_pending_seconds", "How long the sync in flight has taken so far.")
      .Micros(absl::ToInt64Microseconds(Pending()));
}

}  // namespace holdfast
