// The enqueues, reserves and deletes of single jobs that the threads of one Client share.
//
// gRPC's library spends far more on a call than on a job in it. Each caller still gets the result
// that a call of its own would have got. If the server refuses a shared call as a whole, one
// caller may be the cause, so each of them repeats its part alone.
//
// A Reserve for several jobs may get a run: jobs of one group that one worker must do in order. So
// reserves are shared only until the client sees its first job with a group.
//
// Thread-safety: thread-safe. Ownership: part of its client.

#ifndef HOLDFAST_CLIENT_JOINT_CALLS_H_
#define HOLDFAST_CLIENT_JOINT_CALLS_H_

#include <atomic>
#include <cstddef>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "client/enqueue_options.h"
#include "client/lone_enqueues.h"
#include "client/rounds.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

class Client;

class JointCalls {
 public:
  // A full round of such jobs has 1 MiB.
  static constexpr size_t kJobBytesMax = 4 << 10;

  explicit JointCalls(Client* client, RoundLimits limits = {})
      : client_(client), enqueues_(limits), reserves_(limits), deletes_(limits) {}

  // The result nullopt means that nothing was done, and that the caller must make its own call.
  std::optional<absl::StatusOr<EnqueuedJob>> Enqueue(const std::string& queue,
                                                     const v1::JobSpec& spec);
  // Does not wait for a job. The inner nullopt: no job is ready.
  std::optional<absl::StatusOr<std::optional<v1::Job>>> Reserve(const std::string& queue);
  std::optional<absl::Status> Delete(const v1::Job& job);

  // The callers on `queue` whose call has not left yet.
  size_t gathered(const std::string& queue) const {
    return enqueues_.gathered(queue) + reserves_.gathered(queue) + deletes_.gathered(queue);
  }

 private:
  using Reserved = absl::StatusOr<std::optional<v1::Job>>;

  // nullopt: the server refused the call of several `callers`, and no attempt was executed.
  template <class Response, class Request>
  std::optional<absl::StatusOr<Response>> CallFor(size_t callers, Request request);

  std::vector<std::optional<Reserved>> ReserveFor(size_t callers, const std::string& queue);

  Client* const client_;
  LoneEnqueues lone_;
  std::atomic<bool> has_seen_group_{false};
  Rounds<v1::JobSpec, std::optional<absl::StatusOr<EnqueuedJob>>> enqueues_;
  Rounds<std::monostate, std::optional<Reserved>> reserves_;
  Rounds<v1::Lease, std::optional<absl::Status>> deletes_;
};

// The job, or the error, in one result of an Enqueue.
absl::StatusOr<EnqueuedJob> EnqueuedJobOf(const v1::EnqueueResult& result);

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_JOINT_CALLS_H_
