// Judges which jobs of one topic arrive in its subscribing queues, and in which order.
//
// It compares the committed rows with the topic's settings, and reads no statuses. A subscriber is
// *steady* for a job if all settings since the job's enqueue have it, with a filter that matches.
// It assumes one priority, no delays, unique bodies, and subscribers that have their queues' names.
//
// Thread-safety: thread-compatible. Ownership: what it is given outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_TOPIC_JUDGE_H_
#define HOLDFAST_TESTS_SIM_PUSH_TOPIC_JUDGE_H_

#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/push_sender.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/push/payload_book.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"

namespace holdfast::sim {

class TopicJudge {
 public:
  TopicJudge(std::string topic, RaftChecker* checker, RunStats* stats)
      : topic_(std::move(topic)), checker_(checker), stats_(stats) {}

  void Judge(const AppliedCommand& command);
  void OnRequest(const PushAttempt& attempt);
  // Names a job that is still in the topic, or a copy that has not arrived. Empty: there is none.
  std::string Missing() const;

 private:
  struct Event {
    JobId id = {};
    std::string group = {};
    std::map<std::string, std::string> attributes = {};
    size_t first_settings = 0;
    std::set<std::string> arrived = {};
    std::set<std::string> due = {};  // the steady queues when it left the topic
    bool needs_all = true;           // of those, or else any copy
    bool has_left = false;
  };

  static bool Wants(const PushSubscriber& subscriber, const Event& event);
  // How many of the settings since the event's enqueue would send it there.
  size_t CountWanting(const std::string& name, const Event& event) const;
  bool IsSteady(const std::string& name, const Event& event) const;
  void NoteCommand(const AppliedCommand& command);
  void OnEnqueue(JobId id, const PayloadView& payload);
  void OnLeave(Event* event);
  void OnArrival(const std::string& queue, const PayloadView& payload);
  void Expect(bool holds, const char* rule, const Event& event, const std::string& name) const;

  const std::string topic_;
  RaftChecker* const checker_;
  RunStats* const stats_;
  std::vector<PushSettings> settings_ = {PushSettings()};
  PayloadBook payloads_;
  std::set<std::string> targets_;        // all queues that have ever subscribed
  std::map<std::string, Event> events_;  // by body
  std::map<JobId, Event*> jobs_;         // of all queues; nullptr outside the topic
  std::map<std::pair<std::string, std::string>, JobId> latest_;  // by queue and group
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_TOPIC_JUDGE_H_
