// Closes a socket without losing the bytes in transit. A closed socket answers input with a reset,
// which destroys what the peer has not received yet (RFC 9112, section 9.6). So this half-closes
// the socket, and discards input until the peer closes too.
//
// An idle peer does not notice the half-close. So the socket also closes when the peer has
// acknowledged everything and then stays quiet.
//
// Bounds: kMicrosMax, and kBytesMax of input.
// Thread-safety: loop-bound. Ownership: closes the socket. The loop outlives it.

#ifndef HOLDFAST_SERVER_NET_LINGER_H_
#define HOLDFAST_SERVER_NET_LINGER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "server/net/event_loop.h"

namespace holdfast {

class Linger final : private EventLoop::Watcher {
 public:
  static constexpr int64_t kMicrosMax = 5'000'000;
  static constexpr size_t kBytesMax = 32 << 20;

  struct Options {
    std::string last_bytes = {};  // sent before the half-close
    uint64_t sent_bytes = 0;      // earlier; a peer with much to read may stay quiet for longer
    // Never called by the constructor or the destructor. Must not destroy this object.
    std::function<void()> on_closed = nullptr;
  };

  // Takes over `fd`, a connected and non-blocking stream socket that the loop does not watch.
  Linger(EventLoop* loop, int fd, Options options);
  ~Linger();
  Linger(const Linger&) = delete;
  Linger& operator=(const Linger&) = delete;

  // Stops waiting. May be repeated.
  void Close();

 private:
  void OnEvents(uint32_t events) override;
  void OnTurnEnd() override;
  void SendLastBytes();
  void LookLater();
  void Look();

  EventLoop* const loop_;
  int fd_;
  Options options_;
  const int64_t deadline_micros_;
  int quiet_looks_ = 0;
  size_t discarded_bytes_ = 0;
  bool is_half_closed_ = false;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>();  // the timer holds it weakly
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_LINGER_H_
