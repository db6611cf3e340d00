// A listening socket, TCP or unix, on a loop.
//
// An address is HOST:PORT (HOST a name or a number, [..] round IPv6; port 0: any free one) or
// unix:PATH, where a socket that lies there already is replaced. [::] takes IPv4 too, also where
// the kernel has no IPv6.
//
// Bounds: a backlog of 1024 connections. When the process or the system has no descriptor left, the
// listener pauses for 100 ms, says so in the log, and tries again: connections wait in the backlog.
// Thread-safety: the functions from any thread; the class is loop-bound.

#ifndef HOLDFAST_SERVER_NET_LISTENER_H_
#define HOLDFAST_SERVER_NET_LISTENER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/log_limit.h"
#include "server/net/event_loop.h"

namespace holdfast {

// A listening, non-blocking socket; the caller closes it.
// Errors: INVALID_ARGUMENT for an address of neither form; UNAVAILABLE, with why, when it cannot
// be listened on.
absl::StatusOr<int> ListenOn(const std::string& address);
// The same for every address that HOST stands for, all on one port: `localhost` has one of IPv4 and
// one of IPv6, and 0.0.0.0 or [::] takes connections of both. At least one socket; addresses that
// cannot be listened on are left out. HOST:PORT only.
absl::StatusOr<std::vector<int>> ListenOnAll(const std::string& address);
// The addresses that HOST:PORT stands for, as numbers; at least one. Errors: those of ListenOn.
absl::StatusOr<std::vector<std::string>> ResolveListenAddress(const std::string& address);
// Where a socket listens, in the form above.
std::string AddressOf(int fd);
// The other end of a connected socket, in the same form. "": it has gone.
std::string PeerOf(int fd);

class Listener final : private EventLoop::Watcher {
 public:
  // Takes a connected, non-blocking socket.
  using Accept = std::function<void(int fd)>;

  // Takes over `fd`.
  Listener(EventLoop* loop, int fd, Accept accept)
      : loop_(loop), fd_(fd), accept_(std::move(accept)) {}
  // REQUIRES: on the loop if started.
  ~Listener();
  Listener(const Listener&) = delete;
  Listener& operator=(const Listener&) = delete;

  void Start();

 private:
  void OnEvents(uint32_t events) override;
  void OnTurnEnd() override { AcceptSome(); }
  void AcceptSome();
  void Pause(int error);

  EventLoop* const loop_;
  const int fd_;
  const Accept accept_;
  bool started_ = false;
  bool paused_ = false;  // a timer will go on
  LogLimit pauses_;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);  // for the timer
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_LISTENER_H_
