#include "client/pending_handle.h"

#include "client/client.h"
#include "client/joint_calls.h"

namespace holdfast {

absl::StatusOr<EnqueuedJob> PendingHandle::Settle(v1::PendingAction action) const {
  v1::SettlePendingRequest request;
  *request.add_jobs() = job_;
  request.set_action(action);
  const auto response = client_->Call(&v1::Holdfast::Stub::SettlePending, std::move(request));
  if (!response.ok()) return response.status();
  if (response->results().empty()) return absl::InternalError("the response has no result");
  return EnqueuedJobOf(response->results(0));
}

}  // namespace holdfast
