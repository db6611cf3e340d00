// A job that waits for the end of a database transaction (Client::EnqueuePending).
//
// The client renews the job until it is settled, or the last copy of its handle is destroyed. A job
// that nobody settles then runs at its timeout, because its transaction may have committed.
//
// Errors of both calls: NOT_FOUND if the job is no longer pending.
// Idempotency: a repeat is harmless.
// Thread-safety: thread-safe. Ownership: copyable. The client must outlive it.

#ifndef HOLDFAST_CLIENT_PENDING_HANDLE_H_
#define HOLDFAST_CLIENT_PENDING_HANDLE_H_

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "client/enqueue_options.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

class Client;
class PendingRenewer;

class PendingHandle {
 public:
  uint64_t id() const { return job_.job_id(); }

  // Lets the job run, after a commit. Its dedup key takes effect now, so it may be a duplicate.
  // If the cluster cannot be reached, the timeout releases the job.
  absl::StatusOr<EnqueuedJob> Release() const;
  // Removes the job, after a rollback. If the cluster cannot be reached, call it again.
  absl::Status Cancel() const;

 private:
  friend class Client;

  PendingHandle(Client* client, PendingRenewer* renewer, const v1::PendingJob& job,
                absl::Duration timeout);
  absl::StatusOr<EnqueuedJob> Settle(v1::PendingAction action) const;

  Client* client_;
  v1::PendingJob job_;
  std::shared_ptr<PendingRenewer> renewer_;  // its deleter only removes this job
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_PENDING_HANDLE_H_
