// Follows each job through the committed commands, and judges what the log says of its pushes by
// what the receivers really answered.
//
// A pusher cannot know of a change of settings that is logged just before its own command. So a
// step may rest on any settings that the queue has had since the job's last hand-out.
//
// It does not model workers, a ttl, the default retry policy, or a change of the retry policy.
//
// Thread-safety: thread-compatible. Ownership: what it is given outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_LOG_JUDGE_H_
#define HOLDFAST_TESTS_SIM_PUSH_LOG_JUDGE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "server/engine/codec/push_codec.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/push_history.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"

namespace holdfast::sim {

class PushLogJudge {
 public:
  PushLogJudge(PushHistory* history, RaftChecker* checker, RunStats* stats)
      : history_(history), checker_(checker), stats_(stats) {}

  // REQUIRES: no replica has applied the command yet.
  void Judge(const AppliedCommand& command);
  // Names a copy that has not arrived yet. Empty: there is none.
  std::string MissingCopy() const;

 private:
  void On(const EnqueueCommand& command);
  void On(const DeliverCommand& command);
  void On(const ConfigureQueueCommand& command);
  void On(const PurgeQueueCommand& command);
  void On(const DeleteQueueCommand& command);
  void On(const SettlePushCommand& command);
  template <class Body>
  void On(const Body& /*command*/) {}

  PushedQueue& QueueNamed(std::string_view name);
  void AddCopy(const AddressedJob& copy, PushedJob* job);
  void JudgeStatus(const SubscriberStatus& status, const PushedJob& job) const;
  void JudgeLastAnswers(const PushStatuses& statuses, const PushedJob& job) const;
  void JudgeChange(const AppliedCommand::JobChange& change);
  void AddJob(const Job& row, const std::string& queue);
  void JudgeDone(const PushedJob& job) const;
  void JudgeGivingUp(const PushedJob& job) const;
  void JudgeHandOut(const Grant& grant);
  void Expect(bool holds, const char* rule, const PushedJob& job,
              std::string_view subscriber = "") const;

  PushHistory* const history_;
  RaftChecker* const checker_;
  RunStats* const stats_;
  std::map<uint64_t, std::string> payloads_;  // by digest
  // By target and body. A queue may only get a job that is in here.
  std::multiset<std::pair<std::string, std::string>> copies_due_;
  std::set<std::string, std::less<>> copy_targets_;
  const AppliedCommand* applied_ = nullptr;  // during Judge
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_LOG_JUDGE_H_
