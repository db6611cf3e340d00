// Keeps the leases of one basic worker, so that the worker needs no timer. It takes them over from
// the previous call, extends and resumes them, and abandons them when the worker has left.
//
// Bounds: a command and a read for each slot. Thread-safety: loop-bound.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_LEASE_KEEPER_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_LEASE_KEEPER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <set>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "server/engine/engine.h"
#include "server/services/basic/basic_messages.h"
#include "server/services/basic/loop_tasks.h"
#include "server/services/basic/worker_slots.h"
#include "server/services/jobs/service.h"

namespace holdfast {

class LeaseKeeper {
 public:
  // All of these outlive it.
  LeaseKeeper(const CallEnvironment* environment, LoopTasks* tasks, WorkerSlots* slots)
      : environment_(environment), tasks_(tasks), slots_(slots) {}

  // Reports to the shards which leases the previous call's worker has. Advance then adopts them,
  // through `callers_engine`. All else is in the node's own name, also after a token has lapsed.
  void Open(const Holder& holder, const BasicSubscription& subscription,
            std::shared_ptr<Engine> callers_engine, ClientKey client);
  // Not OK if no shard has responded to the takeover, or if one has done only a part of it. A
  // stopped shard must not keep the worker from the others.
  absl::Status TakeoverStatus() const;
  // Not OK: the call must end, so that the worker makes a new one.
  const absl::Status& trouble() const { return trouble_; }
  // Another call has taken one of its leases.
  bool has_successor() const { return has_successor_; }

  void Hear(const EndedLease& notice);
  // The worker has left, and was last known to run at `alive_at`. Nothing else is due from now on.
  void Abandon(MonotonicTime alive_at);
  // Leaves the leases as they are.
  void Stop();

  void Advance(MonotonicTime now);
  // InfiniteFuture if only an event can give it work.
  MonotonicTime next_due() const;

 private:
  static constexpr MonotonicTime kNever = MonotonicTime::InfiniteFuture();

  bool takes_over() const { return environment_->Has(kLevelOfTakeovers); }
  uint64_t ShardOf(const LeaseRef& lease) const { return lease.job.value() % shards_; }
  // Each part is for one shard, and fits into a command.
  std::vector<LeaseRefs> Split(LeaseRefs leases) const;
  AdoptCommand AdoptionOf(const LeaseRefs& leases) const;
  void Touch(Engine* engine, const LeaseRefs& leases, CommandBody body, MonotonicTime now);
  void Look(const LeaseRef& lease, MonotonicTime now);
  void Judge(const LeaseRef& lease, const Job& job);
  void SendAbandonment();
  // True if the shard has responded, with so many items.
  bool Succeeded(uint64_t shard, const ExecuteResult& result, size_t items);
  void Failed(const LeaseRef& lease, WorkerSlots::Step step, MonotonicTime began);
  void Lose(const LeaseRef& lease);

  const CallEnvironment* const environment_;
  LoopTasks* const tasks_;
  WorkerSlots* const slots_;
  Holder holder_;
  uint32_t shards_ = 1;
  std::shared_ptr<Engine> callers_engine_;
  bool keeps_ = true;
  // The shards at which a command has succeeded, and failed.
  std::set<uint64_t> reached_;
  std::set<uint64_t> missed_;
  bool has_successor_ = false;
  absl::Status failure_;  // the last one
  absl::Status trouble_;
  MonotonicTime abandon_at_ = kNever;
  MonotonicTime alive_at_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_LEASE_KEEPER_H_
