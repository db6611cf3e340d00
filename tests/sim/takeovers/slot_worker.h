// A basic worker with slots, together with the commands that nodes send for its Reserve calls. It
// cancels its call every few hundred milliseconds, and takes over at any node. Now and then it
// misses a response, sleeps through its grace, or dies.
//
// Each command goes through the call's own node, may be delayed, and may be repeated much later.
// So the commands of several calls commit in any order, as they do when a node freezes.
//
// Thread-safety: thread-compatible. Ownership: the surroundings and the queues outlive it.

#ifndef HOLDFAST_TESTS_SIM_TAKEOVERS_SLOT_WORKER_H_
#define HOLDFAST_TESTS_SIM_TAKEOVERS_SLOT_WORKER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/ended_lease.h"
#include "queue/model/job.h"
#include "server/engine/engine.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/schedule.h"

namespace holdfast::sim {

class SlotWorker {
 public:
  SlotWorker(uint64_t seed, const PatientClient::Surroundings& around,
             const std::vector<std::string>* queues);

  // It works until the run ends.
  void Connect();
  // True from the job's arrival until its settlement has returned, or the worker has died.
  bool Holds(const LeaseRef& lease) const { return held_.contains({lease.job, lease.token}); }

 private:
  struct Call {
    PatientClient node;  // sends only to the call's node
    Slot slot = 0;
    Holder holder = {};
    LeaseRefs leases = {};  // all that its node has adopted or reserved
    size_t awaited = 0;     // commands of its takeover
    bool is_read = true;    // the worker has not left it
  };

  void TakeOver(Call* call);
  void Reserve(Call* call);
  void Reserved(Call* call, const ExecuteResult& result);
  void Extend(Call* call, const LeaseRefs& leases);
  void Hear(Call* call, const EndedLease& notice);
  void Leave(Call* call);
  void Handle(const LeaseRef& lease);
  // Calls `done` after the first success. If several tries fail, the worker leaves the call.
  void Send(
      Call* call, const CommandBody& body, const std::function<void()>& done = [] {});
  void Try(Call* call, const CommandBody& body, int tries, const std::function<void()>& done);
  LogDuration DrawMillis(uint64_t low, uint64_t high);

  const PatientClient::Surroundings around_;
  const std::vector<std::string>& queues_;
  PatientClient client_;
  const size_t slots_;
  const LogDuration run_;
  const bool or_lease_;
  std::deque<Call> calls_;
  Holder previous_;  // of the last call whose first response has arrived
  std::set<std::pair<JobId, LeaseToken>> held_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_TAKEOVERS_SLOT_WORKER_H_
