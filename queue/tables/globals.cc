#include "queue/tables/globals.h"

#include "base/check.h"

namespace holdfast {

Globals::Globals(ShardId shard, uint32_t shards) : shard_(shard.value()), shards_(shards) {
  CHECK_GT(shards_, 0u);
  CHECK_LT(shard_, shards_);
}

void Globals::Restore(const GlobalsRow& row) {
  row_ = row;
  CHECK_LE(level(), kNewestLevel);
}

void Globals::AdvanceTo(LogTime now) {
  CHECK_GE(now, row_.now);
  if (now > row_.now) changed_ = true;
  row_.now = now;
}

void Globals::PutSettings(const Settings& settings) {
  row_.settings = settings;
  changed_ = true;
}

void Globals::PutDefaultRetry(const RetryPolicy& retry) {
  row_.default_retry = retry;
  changed_ = true;
}

void Globals::RaiseLevel(FeatureLevel level, const RetryPolicy& default_retry) {
  if (level <= this->level()) return;
  if (this->level() == kFirstLevel) row_.default_retry = default_retry;
  row_.machine_version = level.value();
  changed_ = true;
}

JobId Globals::DrawJobId() {
  changed_ = true;
  return JobId(row_.next_sequence++ * shards_ + shard_);
}

bool Globals::TakeJobId(JobId id) {
  const uint64_t sequence = id.value() / shards_;
  if (id.value() >= kJobIdEnd || id.value() % shards_ != shard_ || sequence < row_.next_sequence) {
    return false;
  }
  row_.next_sequence = sequence + 1;
  changed_ = true;
  return true;
}

bool Globals::HasDrawn(JobId id) const {
  if (id.value() % shards_ != shard_) return false;
  const uint64_t sequence = id.value() / shards_;
  return sequence > 0 && sequence < row_.next_sequence;
}

QueueId Globals::DrawQueueId() {
  changed_ = true;
  return QueueId(row_.next_queue++);
}

uint64_t Globals::DrawVersion() {
  changed_ = true;
  return ++row_.last_version;
}

SessionId Globals::DrawSessionId() {
  changed_ = true;
  return SessionId(row_.next_session++);
}

}  // namespace holdfast
