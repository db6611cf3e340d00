// The call Why: checks it, gathers the facts, and shows the caller what it may inspect.
//
// Bounds: 256 calls at once; further ones get OVERLOADED.
// Thread-safety: thread-safe. It does not block. Ownership: it outlives the engine's tasks.

#ifndef HOLDFAST_SERVER_SERVICES_MANAGE_WHY_CALL_H_
#define HOLDFAST_SERVER_SERVICES_MANAGE_WHY_CALL_H_

#include <atomic>

#include "proto/holdfast/manage/v1/waits.pb.h"
#include "rpc/service.h"
#include "server/engine/engine.h"
#include "server/services/manage/workers/cluster_workers.h"
#include "server/services/metrics/standby_metrics.h"

namespace holdfast {

class WhyCalls {
 public:
  // `standbys` may be nullptr.
  WhyCalls(Engine* engine, ClusterWorkers* workers, const StandbyMetrics* standbys)
      : engine_(engine), workers_(workers), standbys_(standbys) {}

  // Finishes the call. REQUIRES: the caller may inspect the request's queue, if it has one.
  void Answer(rpc::Call* call, const manage::v1::WhyRequest& request,
              manage::v1::WhyResponse* response);

 private:
  Engine* const engine_;
  ClusterWorkers* const workers_;
  const StandbyMetrics* const standbys_;
  std::atomic<int> calls_{0};
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_MANAGE_WHY_CALL_H_
