// A connection to another node: joins a ClientSession to a socket, and calls the listeners.
//
// The home loop connects, reads, keeps the connection alive and closes it. Any of the node's loops
// sends: a write leaves in a later task of the loop that made it, so the writes of one round of
// tasks share a system call and no other thread wakes up.
//
// Bounds: those of ClientSession, and about twice kUnsentBytesMax of output.
// Thread-safety: thread-safe. Listeners are called without its lock.
// Ownership: by shared_ptr. It keeps itself alive while its socket is open.

#ifndef HOLDFAST_SERVER_NET_DIAL_DIALED_CONNECTION_H_
#define HOLDFAST_SERVER_NET_DIAL_DIALED_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "replication/transport/client_stream.h"
#include "server/net/dial/client_session.h"
#include "server/net/dial/dialed_socket.h"
#include "server/net/dial/http2_dialer.h"
#include "server/net/event_loop.h"

namespace holdfast {

class DialedConnection final : public ClientConnection,
                               public std::enable_shared_from_this<DialedConnection>,
                               private EventLoop::Watcher {
 public:
  static constexpr size_t kUnsentBytesMax = 128 << 10;

  struct Parts {
    EventLoop* home = nullptr;
    std::vector<EventLoop*> loops;  // all that may send
    NewTlsSession new_tls_session;  // empty: plaintext
  };

  DialedConnection(Dialer::Options options, Parts parts);

  std::shared_ptr<ClientStream> Open(
      std::string_view method, const std::shared_ptr<ClientStream::Listener>& listener) override;

 private:
  class Handle;
  // A copy keeps both alive during a call of the listener.
  struct OpenStream {
    std::shared_ptr<ClientStream> stream;
    std::shared_ptr<ClientStream::Listener> listener;
  };

  void Write(int32_t stream, OutFrame message);
  void Hurry(int32_t stream);
  void Read(int32_t stream);
  void Cancel(int32_t stream);

  // --- On any of the loops.
  void SendSoon() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  void Send() ABSL_LOCKS_EXCLUDED(mutex_);
  void DeliverSoon() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  // --- On the home loop.
  void Start();
  absl::Status Connect();
  void OnEvents(uint32_t events) override;
  void OnTurnEnd() override;
  void Receive() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);
  // Calls the listeners, sends what that has caused, and closes a socket that is no longer needed.
  void Deliver() ABSL_LOCKS_EXCLUDED(mutex_);
  void CloseIfUnused() ABSL_LOCKS_EXCLUDED(mutex_);
  void LookAt(int64_t at_micros);
  void LookForSilence();

  const Dialer::Options options_;
  const Parts parts_;

  absl::Mutex mutex_;
  ClientSession session_ ABSL_GUARDED_BY(mutex_);
  std::unique_ptr<DialedSocket> socket_ ABSL_GUARDED_BY(mutex_);  // nullptr: not yet, or closed
  std::map<int32_t, OpenStream> streams_ ABSL_GUARDED_BY(mutex_);
  bool has_started_ ABSL_GUARDED_BY(mutex_) = false;
  EventLoop* sender_ ABSL_GUARDED_BY(mutex_) = nullptr;  // it will take all output; nullptr: none
  bool will_deliver_ ABSL_GUARDED_BY(mutex_) = false;

  // Of the home loop.
  std::shared_ptr<DialedConnection> self_;
  bool is_readable_ = false;
  bool has_hung_up_ = false;
  int64_t heard_at_micros_ = 0;
  int silent_looks_ = 0;  // since the ping
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_DIAL_DIALED_CONNECTION_H_
