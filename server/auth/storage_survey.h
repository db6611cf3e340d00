// Adds up the jobs in the queues to which an identity may enqueue, and those on their way there,
// for its storage limits.
//
// Bounds: one query at a time. It rests nine times as long as a round took, and at least 0.5 s.
// Thread-safety: loop-bound. Ownership: it outlives the engine's threads.

#ifndef HOLDFAST_SERVER_AUTH_STORAGE_SURVEY_H_
#define HOLDFAST_SERVER_AUTH_STORAGE_SURVEY_H_

#include <memory>
#include <string>
#include <vector>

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
  void SurveyNextCaller();
  void AddOutbox();
  void AddPage(const std::string& after);

  Engine* const engine_;
  Executor* const loop_;
  std::vector<std::shared_ptr<Caller>> callers_;  // the last one is being surveyed
  StoredAmount found_;
  MonotonicTime started_;
  MonotonicTime next_round_;
  bool is_stopped_ = false;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_STORAGE_SURVEY_H_
