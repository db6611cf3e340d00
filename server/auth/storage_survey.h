// Adds up the jobs in the queues to which an identity may enqueue, and those on their way there,
// for its storage limits.
//
// Bounds: one query at a time. It rests nine times as long as a round took, and at least 0.5 s.
// In a placed cluster it also rests 10 ms for each identity and remote shard, up to 30 s.
// Thread-safety: loop-bound. Ownership: it outlives the engine's threads.

#ifndef HOLDFAST_SERVER_AUTH_STORAGE_SURVEY_H_
#define HOLDFAST_SERVER_AUTH_STORAGE_SURVEY_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "base/executor.h"
#include "base/monotonic_time.h"
#include "server/auth/caller.h"
#include "server/engine/engine.h"

namespace holdfast::auth {

class StorageSurvey {
 public:
  StorageSurvey(Engine* engine, Executor* loop) : engine_(engine), loop_(loop) {}

  bool IsDue() const { return callers_.empty() && MonotonicTime::Now() >= next_round_; }
  // REQUIRES: IsDue().
  void Start(std::vector<std::shared_ptr<Caller>> callers);
  void Stop() { is_stopped_ = true; }

 private:
  void CountRemoteShards();
  void SurveyNextCaller();
  void AddOutbox();
  void AddPage(const std::string& after);

  Engine* const engine_;
  Executor* const loop_;
  std::vector<std::shared_ptr<Caller>> callers_;  // the last one is being surveyed
  StoredAmount found_;
  MonotonicTime started_;
  MonotonicTime next_round_;
  MonotonicTime next_count_;
  int64_t remote_shards_ = 0;  // those of which this node has no replica
  absl::Duration rest_min_;
  bool is_stopped_ = false;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_STORAGE_SURVEY_H_
