// A leased job that goes back to its queue unless the program settles it.
//
//   absl::StatusOr<std::optional<JobHandle>> job = client.Reserve("mail", absl::Seconds(20));
//   if (job.ok() && job->has_value() && Send((*job)->body())) status = (*job)->Delete();
//
// It does not renew the lease. For long work, call Touch or use a Worker.
//
// Thread-safety: thread-compatible. Ownership: move-only. The client must outlive it.

#ifndef HOLDFAST_CLIENT_JOB_HANDLE_H_
#define HOLDFAST_CLIENT_JOB_HANDLE_H_

#include <cstdint>
#include <exception>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "client/verdict.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

class Client;

class JobHandle {
 public:
  // Takes over the lease in `job`.
  JobHandle(Client* client, v1::Job job);
  JobHandle(JobHandle&& other) noexcept;
  // Gives back the job that this handle held before.
  JobHandle& operator=(JobHandle&& other) noexcept;
  // Gives an unsettled job back, which can take as long as the client's timeout. If an exception
  // destroys the handle, the job counts as failed, so a job that always throws is not retried
  // forever.
  ~JobHandle();

  const v1::Job& job() const { return job_; }
  uint64_t id() const { return job_.id(); }
  const std::string& body() const { return job_.body(); }

  // Ends the lease as `verdict` says. Afterwards the handle holds no lease, even after an error:
  // a lease that could not be settled expires.
  // FAILED_PRECONDITION: the lease has ended or was settled. NOT_FOUND: the job is gone.
  // From feature level 10, a done job is deleted after its lease too, until it is handed out again.
  // If a verdict's follow-ups are refused, for example because the outbox stays full until the
  // client's timeout, the handle keeps its lease.
  // Idempotency: retries carry a request id.
  absl::Status Settle(const Verdict& verdict);
  // The work is done.
  absl::Status Delete() { return Settle(Verdict::Done()); }

  // Renews the lease for `length`, or for its original length if that is zero. Errors: as Settle.
  absl::Status Touch(absl::Duration length = absl::ZeroDuration());
  // Reports how far the job is, from 0 to 1, and renews the lease for its original length. A
  // lease that Touch has extended further keeps its end. Each call is logged, so make at most about
  // one a second. Errors: as Settle.
  absl::Status SetProgress(std::optional<double> fraction, std::string_view text = {});

 private:
  void GiveBack();

  Client* client_;  // nullptr: settled or moved from
  v1::Job job_;
  int exceptions_at_start_ = std::uncaught_exceptions();
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_JOB_HANDLE_H_
