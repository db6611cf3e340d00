// Finds the shards of a command and puts their answers together: what frontends talk to.
//
//   queue name ── XXH3-64 mod S ──▶ shard          job id ── mod S ──▶ shard
//
// queue/model/command_traits.h has the route of each command.
//
// A reserve over queues of several shards asks each for its best jobs, reserves the best of them,
// and starts again when it lost the race; one with a request id looks first for what it was
// answered before (multi_reserve.h).
//
// Thread-safety: thread-safe. Ownership: the shards, their loops and the holder table outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_ROUTING_ROUTER_H_
#define HOLDFAST_SERVER_ENGINE_ROUTING_ROUTER_H_

#include <atomic>
#include <cstdint>
#include <memory>
#include <optional>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "server/engine/engine.h"
#include "server/engine/routing/holder_shards.h"
#include "server/engine/routing/leader_client.h"
#include "server/engine/routing/multi_reserve.h"
#include "server/engine/routing/queue_turns.h"
#include "server/engine/routing/wait_limits.h"
#include "server/engine/shard/holder_registry.h"
#include "server/engine/shard/pacing/admission.h"
#include "server/engine/shard/pacing/enqueue_gate.h"
#include "server/engine/shard/shard.h"

namespace holdfast {

class Router final : public Engine {
 public:
  Router(std::vector<LeaderClientOnLoop> shards, HolderRegistry* holders,
         const Admission::Limits& limits, const EngineInfo& info, const EnqueueGate* gate);
  ~Router() override;

  void Enqueue(std::string_view queue, EnqueueEncoder command, ExecuteDone done,
               ClientKey client) override;
  void Execute(const Command& command, ExecuteDone done, ClientKey client) override;
  ReserveId Reserve(ReserveRequest request, ExecuteDone done) override;
  void CancelReserve(ReserveId id) override;
  using Engine::Ask;
  void Ask(Query query, QueryDone done) override;
  WaitId WaitForJob(JobWait wait, QueryDone done) override;
  void CancelWait(WaitId id) override;
  Holder OpenHolder(LeasesAtClose leases, LeaseEndedFn ended,
                    EndsHeard heard = EndsHeard::kUnsettled, StreamDigest digest = {}) override;
  void CloseHolder(Holder holder, LeasesAtClose leases) override;
  EngineInfo Info() const override;

  void SetLevel(FeatureLevel level) { level_.store(level, std::memory_order_relaxed); }
  void SetServing(bool serving) { serving_.store(serving, std::memory_order_relaxed); }
  // Commands that were taken and are not answered.
  int64_t in_flight() const { return admission_.commands(); }
  // Waiting reserves and waits for jobs end, new ones do not wait; commands in flight go on.
  void Drain();

 private:
  // One shard's share of a command, and the places of its items in the whole.
  struct ShardPart {
    uint32_t shard = 0;
    std::vector<size_t> places;
    std::string command;
  };

  uint32_t ShardOfQueue(std::string_view queue) const;
  uint32_t ShardOf(JobId job) const { return static_cast<uint32_t>(job.value() % shards_.size()); }
  uint32_t ShardOf(const LeaseRef& lease) const { return ShardOf(lease.job); }
  // Admits the submission and gives it to its shard, or refuses it.
  void Send(uint32_t shard, Submission&& submission, ClientKey client = {});
  void Submit(uint32_t shard, std::string command, ExecuteDone done, ClientKey client = {});
  template <class Part>
  void Split(const Command& whole, const std::vector<uint32_t>& shard_of_item, const Part& part,
             ExecuteDone done, ClientKey client);
  void SubmitParts(std::vector<ShardPart> parts, ExecuteDone done, ClientKey client);
  // `body` is the command's, and `refs` are the jobs or leases that it is about.
  template <class Body, class Refs>
  void ToShardsOf(const Command& command, const Body& body, Refs Body::*refs, ExecuteDone done,
                  ClientKey client);
  // Submits a command that can add jobs. If they are all for one `queue`, it counts as an enqueue.
  void SubmitAdding(uint32_t shard, const Command& command, std::string_view queue,
                    ExecuteDone done, ClientKey client);
  // Whether a shard of the command's leases refuses new jobs.
  template <class Body>
  bool IsAnyShardFull(const Body& body) const;
  void ToAllShards(const Command& command, ExecuteDone done, ClientKey client);
  // Notes that `holder` asks `shard` for leases. Returns `done`, extended to end leases that are
  // granted after the holder has closed.
  ExecuteDone Leasing(const Holder& holder, uint32_t shard, ExecuteDone done);
  // Tells the shard that the holder has closed, at most `tries` times: nobody else would retry, and
  // the jobs would be back only when their leases expire. Doing it again changes nothing.
  void ReleaseLeases(uint32_t shard, Holder holder, LeasesAtClose leases, int tries);
  void GiveBack(const std::vector<Grant>& grants, const RequestIdentity& reserve);
  ExecuteDone WithoutEndedLeases(ExecuteDone done);
  // A reserve over several shards, or with a request id.
  void ReserveInSteps(ReserveId id, ReserveRequest request, ExecuteDone done);
  // nullopt: every shard.
  std::optional<uint32_t> ShardOfRoute(const QueryRoute& route) const;
  // Sends `share` to every shard, and merges their results into that of `query`.
  void AskAllShards(const Query& query, const Query& share, QueryDone done);

  const std::vector<LeaderClientOnLoop> shards_;
  HolderRegistry* const holders_;
  HolderShards holder_shards_;
  Admission admission_;
  WaitLimits wait_limits_;
  QueueTurns queue_turns_;
  const EngineInfo info_;
  const EnqueueGate* const gate_;
  std::atomic<bool> serving_{false};
  std::atomic<FeatureLevel> level_{info_.level};
  std::atomic<bool> draining_{false};
  std::atomic<uint64_t> reserves_{0};
  std::atomic<uint64_t> waits_{0};

  absl::Mutex mutex_;
  absl::flat_hash_map<ReserveId, std::shared_ptr<MultiReserve>> multi_reserves_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_ROUTING_ROUTER_H_
