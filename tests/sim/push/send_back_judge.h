// Follows the events of a topic through its dead letter queue and back. However often an event
// returns, the subscribing queue gets one copy, no logged success is repeated, and all requests
// have one id. It ends only when all subscribers have it. A copy has only its producer's ttl.
//
// It assumes unique bodies, one job per enqueue, and subscribers that stay and share one filter.
//
// Thread-safety: thread-compatible. Ownership: what it is given outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_SEND_BACK_JUDGE_H_
#define HOLDFAST_TESTS_SIM_PUSH_SEND_BACK_JUDGE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "server/services/push/push_sender.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/push/payload_book.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"

namespace holdfast::sim {

class SendBackJudge {
 public:
  static constexpr size_t kWebhooks = 2;
  struct Queues {
    std::string topic;
    std::string letters;
    std::string copies;
  };

  // The seed decides the queues' names, and so their shards.
  SendBackJudge(uint64_t seed, RaftChecker* checker, RunStats* stats);

  // REQUIRES: no replica has applied the command yet.
  void Judge(const AppliedCommand& command);
  void OnRequest(const PushAttempt& attempt, const PushAnswer& answer);
  // Names an event that has not ended, or whose copy has not arrived. Empty: there is none.
  std::string Missing() const;

  const Queues& queues() const { return queues_; }
  // True once the pusher has logged a step.
  bool is_topic() const { return is_topic_; }
  // The jobs in the dead letter queue.
  const std::set<JobId>& letters() const { return letters_; }

 private:
  struct Event {
    Job first = {};                     // as it was enqueued
    LogDuration ttl = {};               // its producer's; 0: none
    LogDuration copy_ttl = {};          // as logged
    std::set<std::string> served = {};  // the webhooks that have responded with 200
    std::set<std::string> logged = {};  // the subscribers whose success was ever logged
    bool is_copied = false;
    bool has_copy_arrived = false;
    bool has_ended = false;
  };
  // One job of the topic.
  struct Stay {
    Event* event = nullptr;
    std::set<std::string> logged_before = {};
  };

  void OnNewJob(const Job& row, const std::string& queue, const AppliedCommand& command);
  void OnStep(const SettlePushCommand& step, LogTime now);
  void Expect(bool holds, const char* rule, const Event& event) const;

  const Queues queues_;
  RaftChecker* const checker_;
  RunStats* const stats_;
  PayloadBook payloads_;
  std::map<std::string, Event> events_;  // by body
  std::map<JobId, Stay> stays_;
  std::set<JobId> seen_;  // in any queue
  std::set<JobId> letters_;
  bool is_topic_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_SEND_BACK_JUDGE_H_
