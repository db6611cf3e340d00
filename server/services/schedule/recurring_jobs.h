// Recurring jobs on one node: the Schedules service, and a ticker for each shard.
//
// Thread-safety: call the methods from one thread. Ownership: destroy it after NodeEngine::Stop.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_RECURRING_JOBS_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_RECURRING_JOBS_H_

#include <cstddef>
#include <memory>
#include <vector>

#include "base/types.h"
#include "rpc/service.h"

namespace holdfast {

class Engine;
class NodeEngine;
class Ticker;

class RecurringJobs {
 public:
  // `engine` executes the service's calls.
  RecurringJobs(NodeEngine* node, Engine* engine, size_t body_bytes_max);
  ~RecurringJobs();

  rpc::Service* service() const { return service_.get(); }

  // REQUIRES: NodeEngine::Start has succeeded.
  void Start();
  // Looks for due ticks at once, after the test clock has jumped. REQUIRES: between Start and Stop.
  void ScanNow();
  // As Ticker::HasDueTick. REQUIRES: called on the shard's loop, after Start.
  bool HasDueTick(ShardId shard) const;
  // Ends the ticks on this node. The next leader continues them.
  // REQUIRES: called at most once, before NodeEngine::Stop.
  void Stop();

 private:
  NodeEngine* const node_;
  const std::unique_ptr<rpc::Service> service_;
  std::vector<std::unique_ptr<Ticker>> tickers_;  // by shard
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_RECURRING_JOBS_H_
