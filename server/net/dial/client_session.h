// The client's side of gRPC streams on one HTTP/2 connection, without the socket. nghttp2 parses
// and writes the frames. See https://github.com/grpc/grpc/blob/master/doc/PROTOCOL-HTTP2.md.
//
// Bounds: a stream's window reopens only while its reader waits for a message. So a stream holds at
// most one window and one message of input. Its one message of output is not copied.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_NET_DIAL_CLIENT_SESSION_H_
#define HOLDFAST_SERVER_NET_DIAL_CLIENT_SESSION_H_

#include <grpcpp/support/status.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "replication/transport/record.h"
#include "server/net/http2/message_reader.h"

struct nghttp2_session;

namespace holdfast {

class ClientSession {
 public:
  static constexpr uint32_t kStreamWindowBytes = 4 << 20;

  struct Options {
    std::string scheme;
    std::string authority;
    size_t message_bytes_max = 0;  // a larger one ends its stream
  };
  struct Event {
    int32_t stream = 0;
    std::string message;
    std::optional<grpc::Status> end;  // set: there is no message, and the stream is gone
  };
  using Streams = absl::InlinedVector<int32_t, 2>;

  explicit ClientSession(Options options);
  ~ClientSession();
  ClientSession(const ClientSession&) = delete;
  ClientSession& operator=(const ClientSession&) = delete;

  // Returns the new stream. 0: the session has failed, or the server takes no more streams.
  int32_t Open(std::string_view method);
  // These three require a stream that is not gone.
  // REQUIRES: TakeOutput has reported the previous message.
  void Write(int32_t stream, OutFrame message);
  // Asks for one message.
  void Read(int32_t stream);
  // The stream is gone, without an event.
  void Cancel(int32_t stream);

  void Ping();
  void Receive(std::string_view bytes);
  // Ends all streams with UNAVAILABLE and this text, after the messages that have arrived.
  void Fail(const std::string& why);
  bool has_failed() const { return has_failed_; }

  // Appends frames until `out` has `bytes_min`, or the windows allow no more. Returns the streams
  // whose messages it has completed.
  Streams TakeOutput(size_t bytes_min, std::string* out);
  // A message that was asked for, or the end of a stream that has no more.
  std::optional<Event> NextEvent();
  // Whether a stream has ended since the last NextEvent. TakeOutput can cause that too.
  bool has_new_end() const { return has_new_end_; }

 private:
  struct Callbacks;
  struct Call {
    MessageReader reader;
    size_t window_owed = 0;
    bool is_reading = false;

    OutFrame output;         // with gRPC's prefix
    size_t output_left = 0;  // bytes
    size_t next_range = 0;   // of output.body
    std::string_view piece;  // the rest of the head, or of the range before that

    std::string http_status;
    std::string grpc_status;
    std::string grpc_message;
    std::string grpc_details;
    std::optional<grpc::Status> end;
    bool is_closed = false;  // in HTTP/2, so it must not be reset
  };

  Call* Find(int32_t stream);
  // Only the first status of a call counts.
  void End(Call* call, grpc::Status status);
  std::optional<Event> EventOf(int32_t stream, Call* call);

  const Options options_;
  nghttp2_session* const frames_;
  std::map<int32_t, Call> calls_;
  bool has_failed_ = false;
  bool has_new_end_ = false;
  // During TakeOutput.
  std::string* out_ = nullptr;
  Streams written_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_DIAL_CLIENT_SESSION_H_
