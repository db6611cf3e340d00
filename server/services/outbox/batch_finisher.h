// Adds the follow-ups of a shard's ended batches while this node leads it.
//
// The machine cannot write payloads, so the leader puts the counts into them. A FinishBatchCommand
// compares and sets the batch's state, so a repeat changes nothing.
//
// Bounds: 256 commands and about 1 MiB in flight. Without ended batches it never sets a timer.
// Thread-safety: loop-bound with its shard, except for the constructor.
// Ownership: the loop must have run or dropped all its tasks before the finisher is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_OUTBOX_BATCH_FINISHER_H_
#define HOLDFAST_SERVER_SERVICES_OUTBOX_BATCH_FINISHER_H_

#include <cstddef>
#include <cstdint>

#include "absl/container/flat_hash_set.h"
#include "base/earliest_timer.h"
#include "base/executor.h"
#include "queue/model/job.h"
#include "queue/tables/batch_table.h"
#include "server/engine/shard/leader_work.h"
#include "server/engine/shard/pacing/enqueue_gate.h"

namespace holdfast {

class BatchFinisher final : private LeaderWork {
 public:
  // The batch has stored its follow-ups already, so they wait only once the reserve is used up.
  BatchFinisher(LeaderWorkHost* host, const EnqueueGate* gate)
      : host_(host), loop_(host->loop()), gate_(gate) {}

  void Start() { host_->Add(this); }
  // Commands in flight may still commit. REQUIRES: Start was called.
  void Stop() { host_->Remove(this); }

 private:
  void OnLeaderStart() override;
  void OnApplied() override;
  void OnLeaderStop() override { batches_ = nullptr; }

  void ScanIn(int64_t micros);
  void Scan();
  // False if the batch has to wait.
  bool Propose(const BatchNode& batch);

  LeaderWorkHost* const host_;
  Executor* const loop_;
  const EnqueueGate* const gate_;

  const BatchTable* batches_ = nullptr;  // nullptr: it does not lead
  size_t ended_ = 0;                     // after the last entry
  EarliestTimer timer_;
  int64_t rest_until_micros_ = 0;
  absl::flat_hash_set<BatchId> in_flight_;
  size_t in_flight_bytes_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_OUTBOX_BATCH_FINISHER_H_
