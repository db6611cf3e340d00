// Follows each job through the committed commands, and judges what the log says of its pushes by
// what the receivers really answered.
//
// A pusher cannot know of a change of settings that is logged just before its own command. So a
// step may rest on any settings that the queue has had since the job's last hand-out.
//
// It does not model workers, a ttl, the default retry policy, or a change of the retry policy.
//
// Thread-safety: thread-compatible. Ownership: what it is given outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PUSH_LOG_JUDGE_H_
#define HOLDFAST_TESTS_SIM_PUSH_PUSH_LOG_JUDGE_H_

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
#include "tests/sim/push/payload_book.h"
#include "tests/sim/push/push_history.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"

namespace holdfast::sim {

class PushLogJudge {
 public:
  PushLogJudge(PushHistory* history, RaftChecker* checker, RunStats* stats)
      : history_(history), checker_(checker), stats_(stats) {}

  // REQUIRES: no replica has applied the command yet.
  void Judge(const AppliedCommand& command);
  // Names a copy or a returning letter that has not arrived yet. Empty: there is none.
  std::string MissingCopy() const;

 private:
  void On(const MoveCommand& command);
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
  PayloadBook payloads_;
  // The origins of the letters that are on their way back, by target and body.
  std::map<std::pair<std::string, std::string>, const PushedJob*> returns_due_;
  // By target and body. A queue may only get a job that is in here.
  std::multiset<std::pair<std::string, std::string>> copies_due_;
  std::set<std::string, std::less<>> copy_targets_;
  const AppliedCommand* applied_ = nullptr;  // during Judge
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PUSH_LOG_JUDGE_H_
