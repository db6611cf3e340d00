// An EnqueueStream with one message in flight, which the calling thread drives.
//
// A node executes what has arrived on a cancelled stream, but not on an expired one. So the stream
// expires before any request id does, and a node that wakes late cannot add a job twice.
//
// Thread-safety: thread-compatible. Ownership: keeps its channel alive.

#ifndef HOLDFAST_CLIENT_KEPT_STREAM_H_
#define HOLDFAST_CLIENT_KEPT_STREAM_H_

#include <memory>
#include <optional>

#include "base/monotonic_time.h"
#include "client/nodes.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"

namespace holdfast {

class KeptStream {
 public:
  explicit KeptStream(const Node& node);
  // Cancels the stream, without waiting for the node.
  ~KeptStream();
  KeptStream(const KeptStream&) = delete;
  KeptStream& operator=(const KeptStream&) = delete;

  bool LeadsTo(const Node& node) const { return channel_ == node.channel(); }
  // True: it expires too soon for another message.
  bool IsOld(MonotonicTime now) const { return now >= old_at_; }

  // Returns what Enqueue would have. nullopt: the stream has failed or was silent, so the outcome
  // is unknown and the stream must be dropped. REQUIRES: only the queue, jobs, id and
  // per_job_results are set.
  std::optional<grpc::Status> Send(const v1::EnqueueRequest& request, MonotonicTime deadline,
                                   v1::EnqueueResponse* response);

 private:
  // The tag of a new operation.
  void* Begin();
  // False: an operation has failed, or is still running at the deadline.
  bool AwaitAll(MonotonicTime deadline);

  const grpc::Channel* const channel_;
  const MonotonicTime old_at_;
  grpc::CompletionQueue completions_;
  grpc::ClientContext context_;
  std::unique_ptr<
      grpc::ClientAsyncReaderWriter<v1::EnqueueStreamRequest, v1::EnqueueStreamResponse>>
      stream_;
  v1::EnqueueStreamRequest sent_;
  v1::EnqueueStreamResponse received_;
  int running_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_KEPT_STREAM_H_
