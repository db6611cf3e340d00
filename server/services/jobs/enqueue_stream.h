// One EnqueueStream call: reads messages of jobs, has them enqueued, and acknowledges whatever is
// done by the time the previous acknowledgement has left.
//
// Invariants: at most one read and one write are under way; messages are given to the engine in
// the order read; the stream is finished only when the engine owes it no answer, by the last
// thread that acts for it.
// Bounds: kMessagesMax messages or kBytesMax bytes in work, or kResultsMax results that the client
// does not read; then reading stops, so that the client's writes wait. Once unread acknowledgements
// take kUnreadBytesMax, as errors soon do, they count toward kMessagesMax.
// Thread-safety: thread-safe (its loop and the engine's meet here). Ownership: deletes itself in
// OnDone.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_ENQUEUE_STREAM_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_ENQUEUE_STREAM_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "proto/holdfast/v1/enqueue.pb.h"
#include "rpc/call.h"
#include "server/api/call_warnings.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"
#include "server/services/jobs/call_registry.h"
#include "server/services/jobs/result_order.h"
#include "server/services/jobs/service.h"

namespace holdfast {

// JobSpec.restored passes dedup keys and guards, and chooses the webhook-id. So it needs `manage`.
// Also for the unary call.
grpc::Status CheckRestoredJobs(const rpc::Call* call, const std::string& queue,
                               const google::protobuf::RepeatedPtrField<v1::JobSpec>& jobs);

class EnqueueStreamCall final : private rpc::Observer, private LastingCall {
 public:
  static constexpr uint32_t kMessagesMax = 64;
  static constexpr uint64_t kBytesMax = 8 << 20;
  // What one message carries at most, so that it fits into a client's default message limit.
  static constexpr size_t kResultsPerMessageMax = 10'000;
  static constexpr size_t kResultsMax = 100'000;
  static constexpr size_t kUnreadBytesMax = 1 << 20;

  static void Start(const CallEnvironment& environment, rpc::Call* call);

 private:
  // What its acknowledgement needs of a message.
  struct Message {
    uint64_t number = 0;  // of order_
    uint64_t sequence = 0;
    size_t bytes = 0;
    uint32_t jobs = 0;
    bool has_batch = false;
  };
  // A message that is done, acknowledged with the next write.
  struct Done {
    std::string encoded;  // a field of an EnqueueStreamResponse
    size_t results = 0;
  };
  // What to do next, decided under the lock and done without it: the engine may call
  // back at once.
  struct Next {
    bool read = false;
    bool write = false;
  };

  EnqueueStreamCall(const CallEnvironment& environment, rpc::Call* call)
      : environment_(environment), call_(call), rejects_(GuardsOfEnqueue(call)) {}

  // Parses a message, and submits or refuses it. False: the stream is finished. True: it has
  // raised acting_.
  bool Take(const rpc::Received& received);
  std::string Acknowledge(const Message& message, const std::string& queue,
                          const ExecuteResult& result, std::string_view groups) const;
  void Complete(const Message& message, std::string&& acknowledgement);
  // Whatever happens: lock, ++acting_, change, Decide, unlock, Act.
  Next Decide() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Act(Next next);
  // True: everything is over, and the caller is the one to Finish.
  bool DecideFinish() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void WriteAcknowledgements();

  void OnRead(const rpc::Received* received) override;
  void OnWriteDone(bool ok) override;
  void OnCancel() override;
  void OnDone() override;
  void Drain(MonotonicTime deadline) override;

  const CallEnvironment environment_;
  rpc::Call* const call_;
  const Rejections rejects_;

  absl::Mutex mutex_;
  int acting_ ABSL_GUARDED_BY(mutex_) = 0;  // threads that are not done with this call
  bool reading_ ABSL_GUARDED_BY(mutex_) = false;
  bool writing_ ABSL_GUARDED_BY(mutex_) = false;
  bool window_told_ ABSL_GUARDED_BY(mutex_) = false;
  bool read_all_ ABSL_GUARDED_BY(mutex_) = false;  // half-closed, or broken
  bool broken_ ABSL_GUARDED_BY(mutex_) = false;    // nothing can be written any more
  bool draining_ ABSL_GUARDED_BY(mutex_) = false;
  bool finished_ ABSL_GUARDED_BY(mutex_) = false;
  uint64_t bytes_in_flight_ ABSL_GUARDED_BY(mutex_) = 0;
  // Messages without an acknowledgement that may leave. By queue.
  ResultOrder<Done> order_ ABSL_GUARDED_BY(mutex_);
  std::vector<Done> done_ ABSL_GUARDED_BY(mutex_);
  size_t results_ ABSL_GUARDED_BY(mutex_) = 0;       // of done_
  size_t unread_bytes_ ABSL_GUARDED_BY(mutex_) = 0;  // of done_
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_ENQUEUE_STREAM_H_
