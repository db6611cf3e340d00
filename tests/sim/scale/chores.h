// The work that a leader does by itself, and calls to stopped shards. It judges:
//
//   leaders do their work    a batch's follow-up arrives in another shard, a schedule ticks, and a
//                            job is pushed, each within kPatience
//   every call is answered   a stopped shard may fail a command, but does not keep it forever
//
// Thread-safety: thread-compatible. Ownership: it outlives the cluster's last step.

#ifndef HOLDFAST_TESTS_SIM_SCALE_CHORES_H_
#define HOLDFAST_TESTS_SIM_SCALE_CHORES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "base/prng.h"
#include "base/types.h"
#include "queue/model/records.h"
#include "tests/sim/scale/cluster.h"

namespace holdfast::sim::scale {

class Chores {
 public:
  static constexpr int64_t kPatience = 3 * kSecond;

  explicit Chores(Cluster* cluster) : cluster_(cluster), world_(cluster->world()) {}

  // Begins each kind of work in `shard`. The batch's follow-up goes to `target`.
  void Begin(ShardId shard, ShardId target, Prng& random);
  // Gives a shard that is about to stop some jobs.
  void Stock(ShardId shard, NodeId at);
  // A queue of that shard, with or without those jobs.
  std::string QueueOf(ShardId shard, bool is_stocked) const;
  // Sends a command to a stopped shard at every node that serves.
  void Knock(ShardId shard);
  // Fails the run if one of those has no answer.
  void Finish();

  // Repeats the enqueue until it succeeds, and then calls `done`, which may be nullptr.
  void Enqueue(NodeId at, const std::string& queue, const std::function<void()>& done);

 private:
  std::string Name(ShardId shard, const char* stem) const;
  void BeginBatch(ShardId shard, ShardId target, Process& at);
  void BeginSchedule(ShardId shard, Process& at);
  void BeginPush(ShardId shard, Process& at);
  // After kPatience, the queue must have had a job, or have lost one to a push.
  void Expect(const std::string& queue, uint64_t QueueRecord::*total);

  Cluster* const cluster_;
  World& world_;
  std::map<std::string, int64_t> knocks_;  // without an answer, and since when
};

}  // namespace holdfast::sim::scale

#endif  // HOLDFAST_TESTS_SIM_SCALE_CHORES_H_
