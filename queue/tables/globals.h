// The values that a shard has once: log time, settings, feature level, the default retry policy,
// and the counters that ids come from.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TABLES_GLOBALS_H_
#define HOLDFAST_QUEUE_TABLES_GLOBALS_H_

#include <cstdint>
#include <utility>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "queue/model/queue_options.h"
#include "queue/model/records.h"

namespace holdfast {

class Globals {
 public:
  // Job ids are `sequence * shards + shard`. REQUIRES: shard < shards.
  Globals(ShardId shard, uint32_t shards);
  // REQUIRES: the row's level is at most kNewestLevel.
  void Restore(const GlobalsRow& row);

  const GlobalsRow& row() const { return row_; }
  LogTime now() const { return row_.now; }
  const Settings& settings() const { return row_.settings; }
  // The policy that decides about a queue's failed jobs: its own, or the shard's default.
  const RetryPolicy& RetryPolicyOf(const QueueOptions& options) const {
    return PolicyOr(options.retry, row_.default_retry);
  }
  FeatureLevel level() const { return FeatureLevel(row_.machine_version); }
  LeaseToken token_floor() const { return row_.token_floor; }

  // REQUIRES: now >= now().
  void AdvanceTo(LogTime now);
  void PutSettings(const Settings& settings);
  void PutDefaultRetry(const RetryPolicy& retry);
  // Does nothing if the level is already as high. `default_retry`: for a shard of the first level.
  void RaiseLevel(FeatureLevel level, const RetryPolicy& default_retry);

  JobId next_job_id() const { return JobId(row_.next_sequence * shards_ + shard_); }
  JobId DrawJobId();
  // Takes an id that a job brings with it, and skips all ids below. False, and nothing changes, if
  // the id belongs to another shard or is not above all ids drawn so far.
  bool TakeJobId(JobId id);
  // True if this shard has ever given a job this id.
  bool HasDrawn(JobId id) const;
  // Consecutive jobs of this shard have consecutive numbers.
  uint64_t SequenceOf(JobId id) const { return id.value() / shards_; }
  QueueId DrawQueueId();
  SessionId DrawSessionId();
  // For a catalog row or a schedule; never 0.
  uint64_t DrawVersion();

  // True if the row has changed since the last call.
  bool TakeChanged() { return std::exchange(changed_, false); }

 private:
  const uint64_t shard_;
  const uint64_t shards_;
  GlobalsRow row_;
  bool changed_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_GLOBALS_H_
