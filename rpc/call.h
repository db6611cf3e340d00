// One call that this process serves, as its handler sees it. The transport may be HTTP/2, gRPC's
// library or the JSON API.
//
// A call is bound to one event loop. The handler and the observer run there, and must not block.
// No method of Call runs a callback before it returns, so the caller may hold a lock.
//
// Ownership: a call, its request and its response live until the handler calls Finish, even if the
// client has gone. With an observer, the call and the request live until OnDone returns.
// Thread-safety: thread-safe, except where a method says otherwise.

#ifndef HOLDFAST_RPC_CALL_H_
#define HOLDFAST_RPC_CALL_H_

#include <grpcpp/support/status.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "rpc/connection.h"

namespace google::protobuf {
class Message;
}  // namespace google::protobuf

namespace holdfast {
class Executor;
}  // namespace holdfast

namespace holdfast::rpc {

using Message = google::protobuf::Message;
struct Method;

// An encoded message from the client, decompressed.
struct Received {
  // If the message exceeds the size limit, this holds only its first bytes.
  std::string_view bytes;
  size_t size = 0;
  // False: the message is compressed and far over the limit, and `size` is only a lower bound.
  bool is_size_exact = true;
};

// Receives the events of a call, on the call's loop.
class Observer {
 public:
  // Answers StartRead. nullptr: no more messages will come. The bytes are valid until it returns.
  virtual void OnRead(const Received* /*message*/) {}
  // Answers StartWrite. False: the client will never see the message.
  virtual void OnWriteDone(bool /*ok*/) {}
  // The handler's status will not reach the client: it cancelled, its deadline passed, the
  // connection broke, or Abort was called. At most once, possibly after Finish. The handler must
  // still call Finish.
  virtual void OnCancel() {}
  // The last event, after Finish.
  virtual void OnDone() = 0;

 protected:
  ~Observer() = default;
};

class Call {
 public:
  const Method& method() const { return *method_; }
  Connection& connection() const { return *connection_; }
  // For a handler that watches the connection after the call.
  const std::shared_ptr<Connection>& shared_connection() const { return connection_; }
  Executor* loop() const { return loop_; }
  // The client's deadline, by the loop's MonotonicMicros. INT64_MAX: it has none.
  int64_t deadline_micros() const { return deadline_micros_; }
  // True if the unary request was too large, and lacks Method::droppable_field and all after it.
  bool is_request_cut() const { return is_request_cut_; }
  // The first value of a request header with this lowercase name. "": there is none.
  virtual std::string_view Metadata(std::string_view name) const = 0;

  // The guard sets this before the handler runs, for example to the caller's identity.
  const std::shared_ptr<void>& guard_state() const { return guard_state_; }
  void set_guard_state(std::shared_ptr<void> state) { guard_state_ = std::move(state); }

  // REQUIRES: called before the handler returns. A stream must have an observer.
  void Observe(Observer* observer) { observer_ = observer; }

  // Ends the call, exactly once. With OK, a unary call sends its response.
  virtual void Finish(grpc::Status status) = 0;
  // Ends the call for the client now, with this error. The observer gets OnCancel. Only the first
  // Abort counts. REQUIRES: Observer::OnDone or Guard::OnEnd has not returned.
  virtual void Abort(grpc::Status status) = 0;
  // Whether the server cut the call or its connection off, for example at a limit. False if the
  // client cancelled, vanished or let its deadline pass. REQUIRES: called from OnCancel.
  bool was_ended_by_server() const { return aborted_by_server_ || connection_->closed_by_server; }

  // --- Streams. At most one read and one write may be in flight, and none starts after Finish.
  virtual void StartRead() = 0;
  virtual void StartWrite(std::string encoded) = 0;
  // Counts `bytes` of output, with the write in flight, against the transport's limit until the
  // next HoldOutput. Writes then need no further room. False: there is no room, and the earlier
  // count stays. Asking again and again makes the transport end the calls that do not read.
  // REQUIRES: called on the call's loop.
  virtual bool HoldOutput(size_t /*bytes*/) { return true; }
  // Shows a parsed message to the guard. If the result is not OK, the handler must not act on the
  // message. REQUIRES: called from OnRead, for every message of a client's stream.
  virtual grpc::Status Admit(const Message& message, size_t size_bytes) = 0;

 protected:
  ~Call() = default;

  const Method* method_ = nullptr;
  std::shared_ptr<Connection> connection_;
  Executor* loop_ = nullptr;
  Observer* observer_ = nullptr;
  bool aborted_by_server_ = false;
  bool is_request_cut_ = false;
  int64_t deadline_micros_ = INT64_MAX;

 private:
  std::shared_ptr<void> guard_state_;
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_CALL_H_
