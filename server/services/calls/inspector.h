// The reads of the Holdfast service that are too slow for the engine's loops, or need other
// nodes.
//
// Thread-safety: thread-safe. No method blocks.

#ifndef HOLDFAST_SERVER_SERVICES_CALLS_INSPECTOR_H_
#define HOLDFAST_SERVER_SERVICES_CALLS_INSPECTOR_H_

#include <cstddef>
#include <functional>
#include <vector>

#include "proto/holdfast/v1/holdfast.pb.h"
#include "rpc/call.h"
#include "server/engine/engine.h"

namespace holdfast {

class Inspector {
 public:
  struct HeldJob {
    Holder holder;
    v1::Job* message = nullptr;  // part of the call's response, with its lease
    bool with_worker = true;
    bool with_log = false;  // of one job at most
  };
  using Found = std::function<void(const JobListResult& page, size_t scanned)>;

  // Runs `query` with the request's filter. Either calls `found`, or finishes the call with an
  // error.
  virtual void FindJobs(rpc::Call* call, const v1::ListJobsRequest* request, JobListQuery query,
                        Found found) = 0;
  // Fills in the workers and the log that the nodes know, and finishes the call.
  virtual void NameHolders(rpc::Call* call, std::vector<HeldJob> jobs) = 0;
  // Answers a ListQueues with an order or a search, and finishes the call.
  virtual void RankQueues(rpc::Call* call, const v1::ListQueuesRequest* request,
                          v1::ListQueuesResponse* response) = 0;

 protected:
  ~Inspector() = default;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_CALLS_INSPECTOR_H_
