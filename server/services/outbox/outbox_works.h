// The dispatcher, the batch finisher and the child canceller of one shard.
//
// Thread-safety: loop-bound with its shard, except for the constructor.
// Ownership: as for each of them.

#ifndef HOLDFAST_SERVER_SERVICES_OUTBOX_OUTBOX_WORKS_H_
#define HOLDFAST_SERVER_SERVICES_OUTBOX_OUTBOX_WORKS_H_

#include <string>
#include <utility>

#include "base/executor.h"
#include "server/engine/engine.h"
#include "server/engine/shard/leader_work.h"
#include "server/engine/shard/pacing/enqueue_gate.h"
#include "server/services/outbox/batch_finisher.h"
#include "server/services/outbox/child_canceller.h"
#include "server/services/outbox/outbox_dispatcher.h"

namespace holdfast {

class OutboxWorks {
 public:
  OutboxWorks(LeaderWorkHost* host, Engine* engine, const EnqueueGate* gate,
              std::string cluster_id = {})
      : loop_(host->loop()),
        dispatcher_(host, engine, std::move(cluster_id)),
        finisher_(host, gate),
        canceller_(host, engine) {}

  // These two may be called from any thread. They take effect on the loop, in order.
  void Start() {
    loop_->Post([this] {
      dispatcher_.Start();
      finisher_.Start();
      canceller_.Start();
    });
  }
  void Stop() {
    loop_->Post([this] {
      dispatcher_.Stop();
      finisher_.Stop();
      canceller_.Stop();
    });
  }

 private:
  Executor* const loop_;
  OutboxDispatcher dispatcher_;
  BatchFinisher finisher_;
  ChildCanceller canceller_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_OUTBOX_OUTBOX_WORKS_H_
