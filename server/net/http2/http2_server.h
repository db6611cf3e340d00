// Serves gRPC over HTTP/2 on event loops. Each connection stays on one loop, with all its calls.
//
// Thread-safety: Take from one thread at a time. Stop after the last Take, and not on a loop.
// Ownership: everything in Options outlives it, and the loops run until Stop returns.

#ifndef HOLDFAST_SERVER_NET_HTTP2_HTTP2_SERVER_H_
#define HOLDFAST_SERVER_NET_HTTP2_HTTP2_SERVER_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "base/monotonic_time.h"
#include "rpc/method_table.h"
#include "rpc/usage.h"
#include "server/net/connection_limit.h"
#include "server/net/event_loop.h"
#include "server/net/http2/buffer_pool.h"
#include "server/net/tls.h"

namespace holdfast {

class Http2Server {
 public:
  enum class Room : uint8_t { kWithinLimit, kBeyondLimit };
  // A connection beyond the limit gets a GOAWAY at this age. Its open streams may continue.
  static constexpr int kBeyondLimitAgeMs = 1000;

  struct Options {
    const rpc::MethodTable* table = nullptr;
    std::vector<EventLoop*> loops;  // not empty
    TlsAcceptor* tls = nullptr;
    size_t pool_bytes = 256 << 20;  // for each of the BufferPools
    size_t calls_max = SIZE_MAX;    // that fill the pool of requests
  };

  explicit Http2Server(Options options);
  ~Http2Server();

  // Takes over a connected socket and counts it against `limit`, which may be nullptr.
  // False: the limit is reached, and the caller keeps the socket.
  bool Take(int fd, ConnectionLimit* limit, Room room);
  // Blocks until every handler has finished. At the deadline, it cancels the remaining calls.
  void Stop(MonotonicTime deadline);

 private:
  class Connection;
  struct LoopConnections;

  void PostToConnections(void (Connection::*action)());

  const Options options_;
  BufferPools pools_;
  std::vector<std::shared_ptr<LoopConnections>> loops_;
  size_t next_loop_ = 0;
  rpc::Usage usage_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP2_HTTP2_SERVER_H_
