// Serves the beanstalkd protocol: listens, and spreads connections over event loops.
//
// Thread-safety: Dismiss and Stop from one thread; the rest is thread-safe.

#ifndef HOLDFAST_SERVER_FRONTEND_BEANSTALK_BEANSTALK_SERVER_H_
#define HOLDFAST_SERVER_FRONTEND_BEANSTALK_BEANSTALK_SERVER_H_

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/container/flat_hash_map.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "server/engine/engine.h"
#include "server/frontend/beanstalk/node_view.h"
#include "server/frontend/beanstalk/session.h"
#include "server/net/connection_limit.h"
#include "server/net/linger.h"
#include "server/net/listener.h"
#include "server/net/sweep.h"

namespace holdfast {

struct BeanstalkServerOptions {
  uint32_t job_bytes_max = 65535;  // a larger body is JOB_TOO_BIG
  uint32_t loops = 1;              // own threads for connections, [1, 64]
  // Connections live here instead. It runs until Stop has returned.
  EventLoop* loop = nullptr;
  // What stats tells as binlog-max-size.
  uint64_t binlog_bytes_max = 10'485'760;
  // Shared with other listeners; outlives the server. nullptr: no limit.
  ConnectionLimit* connections = nullptr;
  std::string grpc_address = {};  // where clients of gRPC are sent; empty: nowhere
  // Asked for stats. It answers until Stop has returned, as the engine. nullptr: there are none.
  beanstalk::OtherNodes* others = nullptr;
  beanstalk::BufferLimits buffers = {};  // raised to twice job_bytes_max if they are lower
  // These outlive the server.
  TlsAcceptor* tls = nullptr;              // nullptr: plaintext
  auth::Gatekeeper* gatekeeper = nullptr;  // nullptr: every client may do everything
  WorkerRegistry* workers = nullptr;       // nullptr: workers are not listed
};

class BeanstalkServer {
 public:
  // Serves on a listening socket (ListenOn), which it takes over. `engine` answers until Stop has
  // returned. What it answers later is dropped, but the server must outlive that too.
  BeanstalkServer(const BeanstalkServerOptions& options, int listening_fd, Engine* engine);
  // Stops if that was not done.
  ~BeanstalkServer();

  // Where it listens, in the form of ListenOn.
  const std::string& address() const { return address_; }
  // Every put is refused from now on.
  void Drain() { node_.draining = true; }
  // What clients of this node do, with at most `tubes_max` of their tubes.
  beanstalk::ClientTotals Clients(size_t tubes_max) const { return node_.Clients(tubes_max); }
  // Accepts no more connections or requests. Each connection closes after its replies in flight,
  // which gives its jobs back. Does not wait for that.
  void Dismiss();
  // Dismisses the connections, waits for them until the deadline, closes the rest, and ends its
  // threads.
  void Stop(MonotonicTime deadline = MonotonicTime::Now());

 private:
  // A loop and the connections on it.
  struct Reactor {
    std::unique_ptr<EventLoop> own;  // nullptr: another's
    EventLoop* loop = nullptr;
    absl::flat_hash_map<beanstalk::Session*, std::shared_ptr<beanstalk::Session>> sessions;
    std::shared_ptr<Sweeper<beanstalk::Session>> sweeper;  // looks for peers that have vanished
  };

  void AddReactor(EventLoop* loop, std::unique_ptr<EventLoop> own);
  void Accept(int fd);
  void Begin(const std::shared_ptr<Reactor>& reactor, int fd);
  void Refuse(int fd);

  const std::string address_;
  ConnectionLimit* const connections_;
  beanstalk::NodeView node_;
  std::vector<std::shared_ptr<Reactor>> reactors_;
  std::unique_ptr<Listener> listener_;  // on the first reactor
  size_t next_reactor_ = 0;             // that reactor's own
  // The latest connections beyond the limit, on that reactor too.
  std::array<std::unique_ptr<Linger>, 8> refused_;
  size_t next_refused_ = 0;
  std::atomic<bool> dismissed_{false};
  bool stopped_ = false;
  absl::Mutex mutex_;
  size_t open_sessions_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_BEANSTALK_BEANSTALK_SERVER_H_
