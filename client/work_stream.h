// One Work stream: sends what it is given, in as few messages as possible, and reports what comes.
//
// Thread-safety: thread-safe. The callbacks run on gRPC's threads, never two at a time; on_ended
// is the last. Ownership: shared by its owner and, until on_ended has returned, by itself.

#ifndef HOLDFAST_CLIENT_WORK_STREAM_H_
#define HOLDFAST_CLIENT_WORK_STREAM_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "client/client_warnings.h"
#include "client/nodes.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"

namespace holdfast {

class WorkStream final : public grpc::ClientBidiReactor<v1::WorkRequest, v1::WorkResponse> {
 public:
  using OnResponse = std::function<void(const v1::WorkResponse&)>;
  using OnEnded = std::function<void(const grpc::Status&)>;

  // Checks the version of `node` first, and ends with that error if it fails. `node` must live
  // until on_ended is called. `rejecting`: says which warnings reject the subscription. nullptr:
  // none does.
  static std::shared_ptr<WorkStream> Open(const Node& node, const v1::Subscribe& subscribe,
                                          OnResponse on_response, OnEnded on_ended,
                                          const ClientWarnings* rejecting = nullptr);

  void Settle(const v1::Settlement& settlement);
  void AddCredits(uint32_t credits);
  // Replaces the list of queues from which no jobs are to come. It takes effect before the credits
  // that are added later.
  void Skip(const std::vector<std::string>& queues);
  // Asks for no more jobs on this stream.
  void StopPushing();
  void Report(const v1::WorkerHealth& health);
  // Sends what waits, then half-closes: the server answers what is open and ends the stream.
  void Close();
  void Cancel();
  // Whether the node names leaders, and the stream has one queue. REQUIRES: called by on_response.
  bool HasHint();

  void OnReadDone(bool ok) override;
  void OnWriteDone(bool ok) override;
  void OnDone(const grpc::Status& status) override;

 private:
  WorkStream(OnResponse on_response, OnEnded on_ended)
      : on_response_(std::move(on_response)),
        on_ended_(std::move(on_ended)),
        context_(std::make_unique<grpc::ClientContext>()) {}
  void CheckAndStart(const Node* node);
  void Start(const Node& node);
  void Flush() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const OnResponse on_response_;
  const OnEnded on_ended_;
  v1::NodeInfo info_;
  v1::WorkResponse response_;
  std::shared_ptr<WorkStream> self_;  // until OnDone

  absl::Mutex mutex_;
  // nullptr: the stream has ended. It holds the channel, which its last holder must not release on
  // a thread of gRPC's: so it is gone before on_ended lets the channel's owner go on.
  std::unique_ptr<grpc::ClientContext> context_ ABSL_GUARDED_BY(mutex_);
  // The same for GetNodeInfo, while that is in flight.
  std::unique_ptr<grpc::ClientContext> check_context_ ABSL_GUARDED_BY(mutex_);
  v1::WorkRequest sending_;  // the write under way
  v1::WorkRequest next_ ABSL_GUARDED_BY(mutex_);
  bool writing_ ABSL_GUARDED_BY(mutex_) = true;  // also until the stream has started
  bool closing_ ABSL_GUARDED_BY(mutex_) = false;
  bool closed_ ABSL_GUARDED_BY(mutex_) = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_WORK_STREAM_H_
