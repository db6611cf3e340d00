// Judges each request that a pusher sends by the log and by the earlier requests, and each answer
// to an acknowledgement.
//
// A leader that was deposed without knowing it may still send the jobs that it holds. So a request
// is judged by the log as of its hand-out, and by what its own reign has heard.
//
// Thread-safety: thread-compatible. Ownership: what it is given outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PUSH_REQUEST_JUDGE_H_
#define HOLDFAST_TESTS_SIM_PUSH_PUSH_REQUEST_JUDGE_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/types.h"
#include "queue/model/outcome.h"
#include "server/services/push/push_sender.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/push/push_history.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class PushRequestJudge {
 public:
  PushRequestJudge(PushHistory* history, PatientClient::Surroundings around)
      : history_(history), around_(std::move(around)) {}

  Reign NewReign() { return Reign(++reigns_); }
  // Adds the request to the history. `now`: its leader's. nullptr: it had no hand-out.
  PushTry* OnRequest(const PushAttempt& attempt, Reign reign, LogTime now);
  void OnAnswer(PushTry* request, const PushAnswer& answer);
  // The pusher has had its turn to read the answer.
  void OnAnswerRead(const PushTry& request);
  // An operator is about to end its hold.
  void OnResume(const std::string& subscriber);
  // The leader that heard this success has had ample time to log it.
  void ExpectLogged(const PushTry& request) const;
  void OnAcknowledged(const PushTry& request, OutcomeCode code) const;

 private:
  // What one reign has seen of one subscriber.
  struct Contact {
    uint32_t in_flight = 0;
    SimTime held_until{0};
    uint32_t unanswered = 0;  // requests in a row
    SimTime unanswered_since{0};
  };

  void JudgeSettings(const PushTry& request, const PushedJob& job) const;
  void JudgeRepeat(const PushTry& request, const PushedJob& job) const;
  void JudgeAttempts(const PushTry& request, const PushedJob& job, LogTime now) const;
  void JudgeOrder(const PushTry& request, const PushedJob& job) const;
  void JudgeRate(const PushTry& request, const PushedJob& job);
  void JudgePace(const PushTry& request, const PushedJob& job);
  void Expect(bool holds, const char* rule, const PushTry& request) const;

  PushHistory* const history_;
  const PatientClient::Surroundings around_;
  uint64_t reigns_ = 0;
  std::map<std::pair<Reign, std::string>, Contact> contacts_;
  // The hand-outs that led to a request, in queues with a rate.
  std::map<std::pair<std::string, QueueId>, std::set<std::pair<LogTime, JobId>>> rated_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PUSH_REQUEST_JUDGE_H_
