// A job that waits for the end of a database transaction (Client::EnqueuePending).
//
// It does not renew the job, and its destructor does nothing. A job that nobody settles runs when
// its timeout ends, because its transaction may have committed.
//
// Errors of all calls: NOT_FOUND if the job is no longer pending. Idempotency: a repeat is
// harmless. Thread-safety: thread-safe. Ownership: copyable. The client must outlive it.

#ifndef HOLDFAST_CLIENT_PENDING_HANDLE_H_
#define HOLDFAST_CLIENT_PENDING_HANDLE_H_

#include <cstdint>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/enqueue_options.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

class Client;

class PendingHandle {
 public:
  PendingHandle(Client* client, v1::PendingJob job) : client_(client), job_(std::move(job)) {}

  uint64_t id() const { return job_.job_id(); }

  // Starts the timeout again.
  absl::Status Renew() const { return Settle(v1::PENDING_ACTION_RENEW).status(); }
  // Lets the job run, after a commit. Its dedup key takes effect now, so it may be a duplicate.
  absl::StatusOr<EnqueuedJob> Release() const { return Settle(v1::PENDING_ACTION_RELEASE); }
  // Removes the job, after a rollback.
  absl::Status Cancel() const { return Settle(v1::PENDING_ACTION_CANCEL).status(); }

 private:
  absl::StatusOr<EnqueuedJob> Settle(v1::PendingAction action) const;

  Client* client_;
  v1::PendingJob job_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_PENDING_HANDLE_H_
