#include "client/runs_probe.h"

#include <utility>

#include "base/grpc_deadline.h"
#include "client/status.h"

namespace holdfast {

RunsProbe::RunsProbe(const Node& node, const std::string& queue, absl::Duration timeout,
                     OnDone on_done)
    : on_done_(std::move(on_done)) {
  request_.set_name(queue);
  context_.set_deadline(GrpcDeadline(timeout));
  const auto report = [this](const grpc::Status& status) {
    on_done_(status.ok() ? absl::StatusOr<bool>(queue_.group_runs())
                         : absl::StatusOr<bool>(FromGrpc(status)));
    done_.Notify();
  };
  node.holdfast()->async()->GetQueue(&context_, &request_, &queue_, report);
}

RunsProbe::~RunsProbe() {
  if (!is_done()) context_.TryCancel();
  done_.WaitForNotification();
}

}  // namespace holdfast
