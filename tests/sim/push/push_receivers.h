// The web applications that a run's pushes go to. Each has its own mix of answers: it succeeds,
// fails, hangs, asks for a pause, or answers 202 and acknowledges early, in time, late or never.
// Some are serial: requests wait in a backlog, and still run after their sender has given up.
//
// Thread-safety: thread-compatible. Ownership: what it is given outlives it.

#ifndef HOLDFAST_TESTS_SIM_PUSH_PUSH_RECEIVERS_H_
#define HOLDFAST_TESTS_SIM_PUSH_PUSH_RECEIVERS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "base/prng.h"
#include "server/engine/codec/push_codec.h"
#include "server/services/push/push_sender.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/push/push_history.h"
#include "tests/sim/push/push_reply.h"
#include "tests/sim/push/push_request_judge.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class PushReceivers {
 public:
  enum class Outage : uint8_t { kRefuses, kHangs, kAsksForAnHour };

  // A healthy web server whose jobs all take the same time, and what it has seen.
  struct SteadyServer {
    SimTime job{0};
    bool is_serial = false;
    std::multiset<SimTime> ends = {};  // of the requests that wait or run
    size_t most_open = 0;
    std::set<std::pair<JobId, std::string>> runs = {};  // with the subscriber
    uint64_t repeats = 0;
    std::set<Reign> senders = {};
  };

  PushReceivers(const PushHistory* history, const PushRequestJudge* judge, PatientClient* client)
      : history_(history), judge_(judge), client_(client), random_(client->random()) {}

  // A subscriber with a new name and a new receiver.
  PushSubscriber Add();
  // A run has one such server.
  void StartSteadyServer(SimTime job, bool is_serial) {
    steady_ = {.job = job, .is_serial = is_serial};
  }
  PushSubscriber AddAtSteadyServer();
  const SteadyServer& steady_server() const { return steady_; }
  void TakeDown(const std::string& name, Outage outage, SimTime span);
  // Ends all outages. From now on the receivers fail only the jobs that they always fail.
  void Heal();

  PushReply Receive(PushTry* request);
  // True for a few requests, which the sender then does not send.
  bool RunsOutOfConnections() { return !is_healed_ && random_.Chance(1, 60); }
  // No acknowledgement is planned or in flight.
  bool idle() const { return acknowledging_ == 0; }

 private:
  // The shares are of 100 requests.
  struct Receiver {
    uint64_t fails = 0;
    uint64_t hangs = 0;
    uint64_t holds = 0;
    uint64_t accepts = 0;  // of the remaining ones
    SimTime latency_max{0};
    bool rejects_some_jobs = false;  // always, if their attempts are limited
    bool is_serial = false;
    bool is_steady = false;  // it is a path of the steady server
    SimTime busy_until{0};
    Outage outage = Outage::kRefuses;
    SimTime down_until{0};
  };

  // May take longer than the timeout.
  PushReply Answer(const Receiver& receiver, PushTry* request, SimTime latency);
  PushReply AnswerSteadily(const PushTry& request);
  PushReply Accept(PushTry* request, SimTime latency);
  void Acknowledge(PushTry* request, SimTime after);
  SimTime Draw(SimTime longest);

  const PushHistory* const history_;
  const PushRequestJudge* const judge_;
  PatientClient* const client_;
  Prng& random_;
  std::map<std::string, Receiver> receivers_;
  SteadyServer steady_;
  size_t acknowledging_ = 0;
  bool is_healed_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PUSH_PUSH_RECEIVERS_H_
