#include "client/pending_handle.h"

#include <utility>

#include "client/client.h"
#include "client/joint_calls.h"
#include "client/pending_renewer.h"

namespace holdfast {

PendingHandle::PendingHandle(Client* client, PendingRenewer* renewer, const v1::PendingJob& job,
                             absl::Duration timeout)
    : client_(client),
      job_(job),
      renewer_(renewer, [id = job.job_id()](PendingRenewer* owner) { owner->Remove(id); }) {
  renewer_->Add(job, timeout);
}

absl::StatusOr<EnqueuedJob> PendingHandle::Release() const {
  renewer_->Remove(id());
  return Settle(v1::PENDING_ACTION_RELEASE);
}

absl::Status PendingHandle::Cancel() const {
  absl::Status status = Settle(v1::PENDING_ACTION_CANCEL).status();
  if (status.ok() || absl::IsNotFound(status)) renewer_->Remove(id());
  return status;
}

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
