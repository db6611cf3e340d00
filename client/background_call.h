// One unary call that runs while its owner does something else, and polls for the end.
//
// Thread-safety: thread-compatible. It must not be destroyed on a thread of gRPC's. Until it is
// done, it must not be destroyed under a lock that those threads take.

#ifndef HOLDFAST_CLIENT_BACKGROUND_CALL_H_
#define HOLDFAST_CLIENT_BACKGROUND_CALL_H_

#include "absl/status/status.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/grpc_deadline.h"
#include "client/status.h"
#include "grpcpp/grpcpp.h"

namespace holdfast {

template <class Response>
class BackgroundCall {
 public:
  // `start` passes its context, response and callback to a method of a stub's async().
  template <class Start>
  BackgroundCall(absl::Duration timeout, const Start& start) {
    context_.set_deadline(GrpcDeadline(timeout));
    start(&context_, &response_, [this](const grpc::Status& status) {
      status_ = FromGrpc(status);
      done_.Notify();
    });
  }
  // Cancels the call, and waits for its end.
  ~BackgroundCall() {
    if (!is_done()) context_.TryCancel();
    done_.WaitForNotification();
  }

  bool is_done() const { return done_.HasBeenNotified(); }
  // REQUIRES: is_done().
  const absl::Status& status() const { return status_; }
  const Response& response() const { return response_; }

 private:
  grpc::ClientContext context_;
  Response response_;
  absl::Status status_;
  absl::Notification done_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_BACKGROUND_CALL_H_
