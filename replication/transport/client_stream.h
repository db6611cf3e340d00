// The dialing side of gRPC streams, as the transport needs it. server/net/dial implements it.
//
// No method calls a listener before it returns, so the caller may hold a lock.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_REPLICATION_TRANSPORT_CLIENT_STREAM_H_
#define HOLDFAST_REPLICATION_TRANSPORT_CLIENT_STREAM_H_

#include <grpcpp/support/status.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/types.h"
#include "replication/transport/record.h"

namespace holdfast {

// One bidirectional stream. At most one read and one write may be in flight. Once the stream has
// ended, its methods do nothing.
class ClientStream {
 public:
  // OnRead and OnClosed come in order, from one thread. OnWritten may come from another one.
  class Listener {
   public:
    virtual ~Listener() = default;
    // Answers Read. The bytes are valid until it returns.
    virtual void OnRead(ClientStream* stream, std::string_view message) = 0;
    // Answers Write. The message may still be lost if the connection breaks.
    virtual void OnWritten(ClientStream* stream) = 0;
    // Follows the last message. UNAVAILABLE without details: the connection failed.
    virtual void OnClosed(ClientStream* stream, const grpc::Status& status) = 0;
  };

  virtual ~ClientStream() = default;

  virtual void Write(OutFrame message) = 0;
  // The thread that called Write may be busy with other work. This lets the calling thread send the
  // message instead.
  virtual void Hurry() = 0;
  virtual void Read() = 0;
  // Cancels the stream, and releases the listener without OnClosed. A call of the listener that has
  // begun on another thread may still finish.
  virtual void Close() = 0;
};

// One connection. It connects for its first stream, and closes after its last.
class ClientConnection {
 public:
  virtual ~ClientConnection() = default;

  // Keeps the listener until the stream has ended. nullptr: the connection takes no more streams.
  // The first call always succeeds.
  virtual std::shared_ptr<ClientStream> Open(
      std::string_view method, const std::shared_ptr<ClientStream::Listener>& listener) = 0;
};

class Dialer {
 public:
  struct Options {
    std::string target;     // HOST:PORT, with a number for the host
    std::string authority;  // the address as it was configured, for proxies
    NodeId node;            // with TLS, the other end must prove that it is this node
    size_t message_bytes_max = 0;
    // After this much silence, the connection is pinged.
    int64_t keepalive_time_micros = 0;
    // It fails if the ping, or any other byte, is not acknowledged within this time.
    int64_t keepalive_timeout_micros = 0;
  };

  virtual ~Dialer() = default;

  virtual std::shared_ptr<ClientConnection> Dial(Options options) = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_TRANSPORT_CLIENT_STREAM_H_
