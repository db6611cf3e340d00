// One gRPC call on an HTTP/2 stream: its buffers, flow control and deadline.
//
// Bounds: the stream's window reopens only while the handler waits for a message. So a call holds
// at most one window and one message of input, and one message of output. All of it counts against
// the connection's accounts until the handler is done, even if the client resets the stream.
// Thread-safety: loop-bound.
// Ownership: shared by the session, until Close, and by the driver, until the handler is done.

#ifndef HOLDFAST_SERVER_NET_HTTP2_HTTP2_CALL_H_
#define HOLDFAST_SERVER_NET_HTTP2_HTTP2_CALL_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "rpc/call_driver.h"
#include "server/net/http2/buffer_pool.h"
#include "server/net/http2/grpc_headers.h"
#include "server/net/http2/http2_session.h"
#include "server/net/http2/message_reader.h"

namespace holdfast {

class Http2Call final : private rpc::Wire {
 public:
  Http2Call(std::shared_ptr<Http2Session> session, int32_t stream);
  ~Http2Call();

  void OnHeader(std::string_view name, std::string_view value);
  // The headers are complete.
  void Start(std::shared_ptr<Http2Call> self);
  void OnData(std::string_view bytes);
  void OnInputEnd();

  // Copies the next bytes of the outgoing message, and returns their count.
  size_t TakeOutput(uint8_t* out, size_t room);
  bool has_output() const { return has_output_; }

  // Looks for a near deadline and for a stalled transfer.
  void Tick(int64_t now_micros);
  void Expire();
  // Leaves the session. This destroys a call that has not started.
  void Close(rpc::CallDriver::Delivery delivery);

 private:
  static constexpr int64_t kNoDeadline = INT64_MAX;

  std::string_view Metadata(std::string_view name) const override {
    return headers_.Metadata(name);
  }
  Input Read(rpc::Received* message) override;
  void Release() override;
  bool Hold(size_t extra_bytes) override;
  bool HoldOutput(size_t bytes) override;
  void Write(std::string encoded) override;
  void End(const grpc::Status& status, std::string* response) override;
  void Break(const grpc::Status& status) override;

  Input AwaitInput();
  // Counts the call as if its reader held this much. False: there is no room.
  bool CountInputWith(size_t reader_bytes);
  // False: there is no room, and the call is aborted.
  bool CountInput();
  void FailForRoom();
  void Fail(grpc::Status status);
  void WatchDeadline(int64_t now_micros);
  bool IsPastHalfOfTimeout() const;
  void SubmitStatus(const grpc::Status& status);
  // False: the count has grown beyond the limit.
  bool CountOutput(size_t message_bytes);
  void DropOutput();

  const std::shared_ptr<Http2Session> session_;
  const int32_t stream_;
  GrpcRequestHeaders headers_;
  int64_t deadline_micros_ = kNoDeadline;
  size_t tick_bytes_ = 0;  // in and out since the last tick
  int slow_ticks_ = 0;
  bool has_timer_ = false;
  bool earns_reset_ = false;  // it was open at a tick, or the server broke it
  bool failed_ = false;
  bool closed_ = false;

  MessageReader reader_;
  BufferPool::Account* input_account_;
  size_t input_counted_ = 0;
  size_t message_bytes_ = 0;  // of the last message that was read
  size_t request_bytes_ = 0;  // of a unary call, which holds its parsed request
  size_t window_owed_ = 0;
  int silent_ticks_ = 0;  // inside a message
  bool awaits_input_ = false;
  bool input_ended_ = false;
  bool window_widened_ = false;

  std::string output_;
  BufferPool::Account* output_account_;
  size_t output_counted_ = 0;
  size_t output_held_ = 0;   // by the handler, with output_
  size_t output_taken_ = 0;  // including the prefix
  bool has_output_ = false;
  bool headers_submitted_ = false;
  const grpc::Status* status_ = nullptr;  // the driver's; set by End

  rpc::CallDriver driver_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP2_HTTP2_CALL_H_
