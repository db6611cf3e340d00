// Requires that no request begins during a pause of its queue or group, or after its job's ttl.
//
// A pause binds a leader from the moment that it has applied the command.
//
// Thread-safety: thread-compatible. Ownership: the checker outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PAUSE_JUDGE_H_
#define HOLDFAST_TESTS_SIM_PUSH_PAUSE_JUDGE_H_

#include <map>
#include <string>
#include <utility>

#include "base/types.h"
#include "server/services/push/push_sender.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/raft_checker.h"

namespace holdfast::sim {

class PauseJudge {
 public:
  explicit PauseJudge(RaftChecker* checker) : checker_(checker) {}

  // REQUIRES: no replica has applied the command yet.
  void Note(const AppliedCommand& command);
  // `applied`: the time of the last entry that the sender has applied.
  void OnRequest(const PushAttempt& attempt, LogTime applied) const;

 private:
  // A queue and a group. Without a group, it stands for the whole queue.
  using Scope = std::pair<std::string, std::string>;

  LogTime PausedUntil(const Scope& scope, LogTime applied) const;

  RaftChecker* const checker_;
  std::map<Scope, std::map<LogTime, LogTime>> ends_;  // of pauses, by the time of each command
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PAUSE_JUDGE_H_
