// Sends the lone jobs of a steady producer on kept streams, which cost far less than calls.
//
// A stream is only a shortcut within one attempt. If it fails or is silent, the job goes to the
// same node as a call, with the same request id. Some jobs go as calls anyway, for leader hints.
//
// Bounds: 16 streams and 1000 queues. Further jobs go as calls.
// Thread-safety: thread-safe. A stream has one caller at a time.

#ifndef HOLDFAST_CLIENT_LONE_ENQUEUES_H_
#define HOLDFAST_CLIENT_LONE_ENQUEUES_H_

#include <cstdint>
#include <list>
#include <map>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/functional/function_ref.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "client/kept_stream.h"
#include "client/nodes.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

struct LoneEnqueueLimits {
  // Streams begin after so many successes in a row, which were at most `gap_max` apart.
  uint64_t streak_min = 10;
  absl::Duration gap_max = absl::Seconds(2);
  // A queue makes a call once both have passed since its last one.
  uint64_t jobs_per_hint = 10;
  absl::Duration time_per_hint = absl::Seconds(1);
  // Also at most half of the attempt's time.
  absl::Duration silence_max = absl::Milliseconds(500);
  absl::Duration rest_after_failure = absl::Seconds(5);
};

class LoneEnqueues {
 public:
  explicit LoneEnqueues(const LoneEnqueueLimits& limits = {}) : limits_(limits) {}

  // One attempt of Enqueue. On a stream, `context` only gives the deadline and gets no call.
  // Otherwise `call` sends the request to `node` with `context`, and fills the response.
  // UNKNOWN: also if a stream may have added the job, and the call that repeated it did nothing.
  // REQUIRES: the request has an id, and suits KeptStream::Send.
  grpc::Status Send(const Node& node, grpc::ClientContext* context,
                    const v1::EnqueueRequest& request, v1::EnqueueResponse* response,
                    absl::FunctionRef<grpc::Status()> call);

 private:
  using Streams = std::list<KeptStream>;
  struct NextHint {
    MonotonicTime time;
    uint64_t jobs_left = 0;
  };

  // One stream, or none if the job should go as a call.
  Streams Take(const Node& node, const std::string& queue, MonotonicTime now);
  bool IsHintDue(const std::string& queue, MonotonicTime now) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const LoneEnqueueLimits limits_;
  absl::Mutex mutex_;
  Streams idle_ ABSL_GUARDED_BY(mutex_);
  uint64_t streams_ ABSL_GUARDED_BY(mutex_) = 0;  // idle or taken
  std::map<std::string, NextHint> hints_ ABSL_GUARDED_BY(mutex_);
  uint64_t streak_ ABSL_GUARDED_BY(mutex_) = 0;
  MonotonicTime last_job_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime rests_until_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_LONE_ENQUEUES_H_
