// Reads a queue's option group_runs in the background.
//
// Thread-safety: thread-compatible. It must not be destroyed on a thread of gRPC's.

#ifndef HOLDFAST_CLIENT_RUNS_PROBE_H_
#define HOLDFAST_CLIENT_RUNS_PROBE_H_

#include <functional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "client/nodes.h"
#include "grpcpp/grpcpp.h"

namespace holdfast {

class RunsProbe {
 public:
  using OnDone = std::function<void(const absl::StatusOr<bool>& has_runs)>;

  // Calls `on_done` once, on a thread of gRPC's.
  RunsProbe(const Node& node, const std::string& queue, absl::Duration timeout, OnDone on_done);
  // Cancels the call, and waits until `on_done` has returned.
  ~RunsProbe();

  bool is_done() const { return done_.HasBeenNotified(); }

 private:
  const OnDone on_done_;
  grpc::ClientContext context_;
  v1::GetQueueRequest request_;
  v1::Queue queue_;
  absl::Notification done_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_RUNS_PROBE_H_
