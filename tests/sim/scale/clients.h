// Producers, workers and readers at any node.
//
// An *episode* has a few queues of its own, one or two workers that wait on them, and a few jobs
// that come at once or seconds later. Its queues are otherwise quiet, so no later job hides a
// missed wake-up. It ends when all its jobs are done. Besides the rules of Calls and JobJudge, in
// calm:
//
//   no worker waits beside a job    for more than kPromptly
//   a lost node can reserve again
//   holders hear of ended leases    within kPromptly, unless the leader changes
//   waiters hear of their job       within kPromptly, and wait as long as they asked for
//
// And at all times:
//
//   a lease is true when it is sent   it has not ended, and lasts about as long as the reply says
//
// Thread-safety: thread-compatible. Ownership: it outlives the cluster's last step.

#ifndef HOLDFAST_TESTS_SIM_SCALE_CLIENTS_H_
#define HOLDFAST_TESTS_SIM_SCALE_CLIENTS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "server/engine/engine.h"
#include "tests/sim/scale/calls.h"
#include "tests/sim/scale/cluster.h"
#include "tests/sim/scale/job_judge.h"

namespace holdfast::sim::scale {

class Clients {
 public:
  // What a worker does with a job's first lease. It deletes the job with any later one.
  enum class Habit : uint8_t {
    kDelete,
    kFollowUp,  // completes it with a job for another queue
    kExpire,
    kCancel,  // another client deletes the job
    kHold,    // for longer than kLostAfter
  };
  // What is not set here is drawn.
  struct Script {
    NodeId worker = {};
    std::optional<ShardId> shard = std::nullopt;
    std::optional<Habit> habit = std::nullopt;  // if set, there is one job, which comes at once
    std::string idle_queue = {};                // of a stopped shard. The workers wait on it, too
  };

  explicit Clients(Cluster* cluster);

  void BeginEpisode(uint64_t seed, const Script& script);
  // Whether all jobs are done and all calls are answered.
  bool IsIdle() const;
  // Breaks the rule that says why they are not.
  void FailAsStuck();

 private:
  struct Episode {
    Prng random;
    std::vector<std::string> queues = {};
    std::vector<size_t> keys = {};
    std::optional<Habit> habit = std::nullopt;
    std::string idle_queue = {};
  };
  struct Worker {
    Episode* episode = nullptr;
    NodeId node = {};
    uint64_t incarnation = 0;  // of the node, when the holder was opened. 0: there is none
    Holder holder = {};
    ReserveId reserve = {};
    int64_t asked_at = -1;      // -1: it does not wait
    int64_t beside_since = -1;  // a ready job; -1: it is not
    int notices_due = 0;
    bool has_left = false;
    std::set<std::pair<JobId, LeaseToken>> ended = {};
  };

  bool IsOver(const Episode& episode) const;
  // Calls `call` with a running node, now or when there is one.
  void AtAnyNode(Episode* episode, const std::function<void(Process&)>& call);
  RequestIdentity NewRequest();
  void Enqueue(Episode* episode, size_t key, const RequestIdentity& request);
  void LookUp(Episode* episode, size_t key);
  void Await(Episode* episode, size_t key);

  // nullptr: the worker has no holder at a running node.
  Engine* EngineOf(const Worker& worker) const;
  void Reserve(Worker* worker);
  void JudgeLeases(const ExecuteResult& result);
  void OnReserved(Worker* worker, Habit habit, const ExecuteResult& result);
  void OnGranted(Worker* worker, Habit habit, const Grant& grant, const PayloadRef& payload);
  void Work(Worker* worker, Habit habit, const HeldLease& lease);
  void Settle(Episode* episode, const HeldLease& lease, std::optional<size_t> follow_up,
              const RequestIdentity& request);
  void Cancel(Worker* worker, const HeldLease& lease, const RequestIdentity& request);
  void ExpectNotice(Worker* worker, const HeldLease& lease, int64_t span);
  void WatchWorkers();
  bool HasReadyJob(const Episode& episode) const;

  Cluster* const cluster_;
  World& world_;
  Calls calls_;
  JobJudge jobs_;
  std::deque<Episode> episodes_;
  std::deque<Worker> workers_;
  uint64_t requests_ = 0;
};

// A name that begins with `stem`, of a queue in that shard.
std::string QueueIn(ShardId shard, uint32_t shards, const std::string& stem);

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_CLIENTS_H_
