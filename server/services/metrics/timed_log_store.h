// A LogStore that measures the syncs of another one.
//
// Thread-safety: as LogStore; its own methods are thread-safe, and never wait for the disk.

#ifndef HOLDFAST_SERVER_SERVICES_METRICS_TIMED_LOG_STORE_H_
#define HOLDFAST_SERVER_SERVICES_METRICS_TIMED_LOG_STORE_H_

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/metrics_text.h"
#include "base/monotonic_time.h"
#include "server/services/metrics/sync_times.h"
#include "storage/log_store.h"

namespace holdfast {

inline constexpr absl::Duration kSlowSync = absl::Seconds(1);

class TimedLogStore final : public LogStore {
 public:
  explicit TimedLogStore(std::unique_ptr<LogStore> store) : store_(std::move(store)) {}

  // The longest sync since the last call, including one that has not returned yet.
  absl::Duration TakeSlowestSync();
  // For NodeStatus.slow_sync_ms, including a sync that has not returned yet.
  uint64_t RecentSlowSyncMillis() const;
  // How long the sync in flight has taken so far, or a longer one that has just ended.
  absl::Duration LatestSync() const;
  // See SyncTimes::Hang.
  bool Hangs() const;
  // The process has just stood still, as under SIGSTOP or in a paused virtual machine.
  void NoteResumed();
  void WriteMetrics(MetricsText* text) const;

  absl::Status Write(const LogBatch& batch, SyncMode sync) override;
  absl::Status Sync() override;
  absl::Status Seal() override;
  absl::Status ReadEntries(ShardId shard, LogIndex begin, LogIndex end, uint64_t bytes_max,
                           std::vector<StoredEntry>* entries) const override {
    return store_->ReadEntries(shard, begin, end, bytes_max, entries);
  }
  absl::StatusOr<Term> TermAt(ShardId shard, LogIndex index) const override {
    return store_->TermAt(shard, index);
  }
  ShardLog Describe(ShardId shard) const override { return store_->Describe(shard); }
  LogUsage Usage() const override { return store_->Usage(); }
  LogIndex LastBehind(ShardId shard, uint64_t bytes) const override {
    return store_->LastBehind(shard, bytes);
  }

 private:
  absl::Status Timed(absl::FunctionRef<absl::Status()> sync);
  absl::Duration Pending() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const std::unique_ptr<LogStore> store_;
  mutable absl::Mutex mutex_;
  SyncTimes times_ ABSL_GUARDED_BY(mutex_);
  absl::Duration slowest_ ABSL_GUARDED_BY(mutex_);
  absl::Duration last_slow_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime last_slow_ended_ ABSL_GUARDED_BY(mutex_);
  DurationHistogram syncs_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_METRICS_TIMED_LOG_STORE_H_
