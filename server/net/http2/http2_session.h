// The server's side of one HTTP/2 connection, without the socket: bytes in, calls, bytes out.
// nghttp2 parses and writes the frames. docs/internals/frontend.md lists the limits.
//
// Thread-safety: loop-bound.
// Ownership: shared by the socket's owner and the calls, whose handlers may outlast the socket.

#ifndef HOLDFAST_SERVER_NET_HTTP2_HTTP2_SESSION_H_
#define HOLDFAST_SERVER_NET_HTTP2_HTTP2_SESSION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/executor.h"
#include "rpc/connection.h"
#include "rpc/method_table.h"
#include "server/net/http2/buffer_pool.h"

struct nghttp2_session;

namespace holdfast {

class Http2Call;

class Http2Session : public std::enable_shared_from_this<Http2Session> {
 public:
  static constexpr int64_t kTickMicros = 1'000'000;
  static constexpr uint64_t kCallsPerTurn = 32;

  class Socket {
   public:
    virtual void Send(std::string_view bytes) = 0;
    virtual size_t Unsent() const = 0;
    // Closes later, when everything is sent.
    virtual void Finish() = 0;

   protected:
    ~Socket() = default;
  };

  struct Parts {
    const rpc::MethodTable* table = nullptr;
    BufferPools* pools = nullptr;
    Executor* loop = nullptr;
    Socket* socket = nullptr;  // used until OnClosed
    std::shared_ptr<rpc::Connection> connection;
    std::shared_ptr<void> usage = nullptr;  // kept until the last call is done
  };

  struct Accounts {
    BufferPool::Account requests;
    BufferPool::Account responses;
    BufferPool::Account nodes;
    BufferPool::Account probes;
  };

  explicit Http2Session(Parts parts);
  // REQUIRES: OnClosed was called.
  ~Http2Session();

  // --- For the socket's owner.
  // New bytes have arrived, whether or not Receive can take them yet.
  void OnHeard();
  // False: nothing was taken, because the client must read first.
  bool Receive(std::string_view bytes);
  // Receives bytes until about kCallsPerTurn calls have started, and returns their count. The owner
  // offers the rest in a later turn, so that a connection with many calls cannot delay the others.
  // 0: as false from Receive.
  size_t ReceiveTurn(std::string_view bytes);
  // The socket has sent everything.
  void OnSent();
  // Call it every kTickMicros.
  void Tick();
  void Ping();
  // Asks the client to start no more calls here. Finishes the socket after the last call.
  void GoAway();
  // Cancels all calls. Only the destructor may follow. `end`: as far as the socket can tell.
  void OnClosed(rpc::ConnectionEnd end = rpc::ConnectionEnd::kBroken);

  // --- For the calls.
  const Parts& parts() const { return parts_; }
  nghttp2_session* frames() const { return frames_; }
  Accounts& accounts() { return accounts_; }
  // Sends the call's output as the client's windows allow.
  void SubmitData(int32_t stream);
  // Flushes in a later task, so that the responses of one turn share a write.
  void FlushSoon();
  // Moves queued frames to the socket. REQUIRES: not inside a callback of nghttp2.
  void Flush();
  // The call gets no more events of its stream.
  void Forget(int32_t stream) {
    found_ = {};
    calls_.erase(stream);
  }
  // A call has ended in a way that may make the client reset its stream, such as a timeout. So one
  // more reset is no sign of a flood.
  void AllowReset();
  // Ends the call at this time if it is still open. The timer cannot be cancelled.
  void ExpireAt(int32_t stream, int64_t at_micros);

 private:
  struct Callbacks;
  enum class Phase : uint8_t { kOpen, kGoAwayAnnounced, kGoAwaySent };

  Http2Call* Find(int32_t stream) const;
  void Probe(std::function<void()> heard);
  void SubmitGoAway(uint32_t code, std::string_view why);
  void SendFinalGoAway();
  // Closes the connection without waiting for its calls.
  void Fail(uint32_t code, std::string_view why);

  const Parts parts_;
  Accounts accounts_;
  nghttp2_session* frames_ = nullptr;  // nullptr: closed
  absl::flat_hash_map<int32_t, std::shared_ptr<Http2Call>> calls_;
  // The last result of Find, which is asked for each header of a call.
  mutable std::pair<int32_t, Http2Call*> found_ = {};
  std::vector<std::function<void()>> probes_;  // that wait for the client's next bytes
  Phase phase_ = Phase::kOpen;
  uint64_t calls_ever_ = 0;
  int64_t ticked_micros_;
  int64_t resets_left_;
  int idle_pings_ = 0;  // since the last tick or data
  bool flush_posted_ = false;
  bool awaits_socket_ = false;
  bool failed_ = false;
  // The client has sent a GOAWAY, or it is a proxy. Proxies close idle connections without one.
  bool may_close_ = false;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP2_HTTP2_SESSION_H_
