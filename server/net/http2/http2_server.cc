#include "server/net/http2/http2_server.h"

#include <algorithm>
#include <memory>
#include <string_view>
#include <unordered_set>
#include <utility>

#include "server/net/http2/http2_session.h"
#include "server/net/stream.h"
#include "server/net/sweep.h"
#include "server/net/turn_queue.h"
#include "server/net/wake_batching.h"

namespace holdfast {
namespace {

// Ticks without input. Counting ticks spares the clients of a node that was paused.
constexpr int kHttp2PingAfterTicks = 30;
constexpr int kHttp2CloseAfterTicks = 40;
// How long bytes may go without acknowledgement.
constexpr int kHttp2UnacknowledgedMs = 10'000;
constexpr int kHttp2TicksPerLook = VanishedPeer::kLookEveryMicros / Http2Session::kTickMicros;

}  // namespace

// Bound to its loop.
struct Http2Server::LoopConnections {
  EventLoop* loop = nullptr;
  std::unordered_set<std::shared_ptr<Connection>> connections;
  std::shared_ptr<Sweeper<Connection>> sweeper;
  std::shared_ptr<TurnQueue> backlogs;
};

// Joins a socket to a session, and closes it if the client falls silent.
class Http2Server::Connection final : public std::enable_shared_from_this<Connection>,
                                      private Stream::Handler,
                                      private Http2Session::Socket {
 public:
  Connection(Http2Server* server, LoopConnections* home, int fd, ConnectionLimit* limit, Room room,
             std::shared_ptr<void> usage)
      : usage_(std::move(usage)),
        server_(server),
        home_(home),
        limit_(limit),
        room_(room),
        stream_(home->loop, fd, this, server->options_.tls) {}

  void Start() {
    home_->connections.insert(shared_from_this());
    home_->sweeper->Start();
    stream_.Start();
    stream_.LimitUnacknowledged(kHttp2UnacknowledgedMs);
    if (room_ == Room::kWithinLimit) return;
    home_->loop->RunAt(home_->loop->MonotonicMicros() + kBeyondLimitAgeMs * 1000,
                       [weak = weak_from_this()] {
                         if (const auto self = weak.lock()) self->GoAway();
                       });
  }

  void Tick() {
    if (++silent_ticks_ > kHttp2CloseAfterTicks) return Close();
    if (session_ == nullptr) return;
    const bool is_busy = session_->parts().connection->busy_calls > 0;
    // A busy client may leave its receive window closed, which the kernel's limit counts too.
    if (std::exchange(is_busy_, is_busy) != is_busy) {
      stream_.LimitUnacknowledged(is_busy ? 0 : kHttp2UnacknowledgedMs);
    }
    if (is_busy && silent_ticks_ >= kHttp2PingAfterTicks) {
      silent_ticks_ = kHttp2PingAfterTicks - kHttp2TicksPerLook;
    }
    if (silent_ticks_ == kHttp2PingAfterTicks) session_->Ping();
    session_->Tick();
    if (silent_ticks_ % kHttp2TicksPerLook == 0) stream_.LookForPeer();
  }

  void GoAway() {
    if (session_ == nullptr) return stream_.Finish();
    session_->GoAway();
  }

  void Close() { stream_.Close(); }

 private:
  // At the first input, when the TLS handshake is over.
  void OpenSession() {
    auto peer = std::make_shared<rpc::Connection>();
    peer->peer = stream_.peer();
    peer->may_be_node = stream_.may_be_node();
    peer->beyond_limit = room_ == Room::kBeyondLimit;
    if (const TlsPeer* const tls = stream_.tls_peer()) {
      peer->tls = true;
      peer->certificate_names = tls->names;
      peer->certificate_expires_seconds = tls->expires_seconds;
      peer->node_id = tls->node_id;
    }
    session_ = std::make_shared<Http2Session>(Http2Session::Parts{.table = server_->options_.table,
                                                                  .pools = &server_->pools_,
                                                                  .loop = home_->loop,
                                                                  .socket = this,
                                                                  .connection = std::move(peer),
                                                                  .usage = usage_});
  }

  void CloseSession() {
    if (session_ == nullptr) return;
    const bool timed_out = stream_.timed_out() || silent_ticks_ > kHttp2CloseAfterTicks;
    std::exchange(session_, nullptr)
        ->OnClosed(timed_out ? rpc::ConnectionEnd::kTimedOut : rpc::ConnectionEnd::kBroken);
  }

  size_t OnInput(std::string_view bytes) override {
    if (session_ == nullptr) OpenSession();
    silent_ticks_ = 0;
    // The stream reads nothing new until we have taken all that it has offered.
    if (!has_backlog_) session_->OnHeard();
    // The stream also offers its input whenever it has sent its output.
    const size_t taken = awaits_turn_ ? 0 : session_->ReceiveTurn(bytes);
    has_backlog_ = taken < bytes.size();
    if (taken > 0 && has_backlog_) AwaitTurn();
    return taken;
  }
  void AwaitTurn() {
    awaits_turn_ = true;
    home_->backlogs->Add([weak = weak_from_this()] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      self->awaits_turn_ = false;
      self->stream_.Resume();
    });
  }
  void OnSent() override {
    if (session_ != nullptr) session_->OnSent();
  }
  void OnPeerDone() override {}
  void OnInputEnd() override { Close(); }
  void OnHalfClosed() override { CloseSession(); }
  void OnClosed() override {
    CloseSession();
    if (limit_ != nullptr) limit_->Return();
    home_->loop->Post([self = shared_from_this()] { self->home_->connections.erase(self); });
  }

  void Send(std::string_view bytes) override { stream_.Write(bytes); }
  size_t Unsent() const override { return stream_.unsent(); }
  void Finish() override { stream_.Finish(); }

  const std::shared_ptr<void> usage_;
  Http2Server* const server_;
  LoopConnections* const home_;
  ConnectionLimit* const limit_;
  const Room room_;
  int silent_ticks_ = 0;
  bool awaits_turn_ = false;
  bool has_backlog_ = false;
  bool is_busy_ = false;  // at the last tick
  Stream stream_;
  std::shared_ptr<Http2Session> session_;
};

Http2Server::Http2Server(Options options)
    : options_(std::move(options)),
      // One connection needs room for the largest message, compressed and decompressed.
      pools_(std::max(options_.pool_bytes, 5 * options_.table->options().message_bytes_max),
             options_.calls_max) {
  for (EventLoop* const loop : options_.loops) {
    const auto home = std::make_shared<LoopConnections>();
    home->loop = loop;
    home->backlogs = std::make_shared<TurnQueue>(loop);
    home->sweeper = std::make_shared<Sweeper<Connection>>(
        loop, Http2Session::kTickMicros, &Connection::Tick, [weak = std::weak_ptr(home)] {
          Sweeper<Connection>::Items connections;
          if (const std::shared_ptr<LoopConnections> alive = weak.lock()) {
            connections.assign(alive->connections.begin(), alive->connections.end());
          }
          return connections;
        });
    loops_.push_back(home);
    loop->Post(BatchWakeUpsOfThisLoop);
  }
}

Http2Server::~Http2Server() { Stop(MonotonicTime::Now()); }

bool Http2Server::Take(int fd, ConnectionLimit* limit, Room room) {
  if (limit != nullptr && !limit->Take()) return false;
  LoopConnections* const home = loops_[next_loop_++ % loops_.size()].get();
  home->loop->Post([this, home, fd, limit, room, usage = usage_.Token()] {
    std::make_shared<Connection>(this, home, fd, limit, room, usage)->Start();
  });
  return true;
}

void Http2Server::PostToConnections(void (Connection::*action)()) {
  for (const std::shared_ptr<LoopConnections>& home : loops_) {
    home->loop->Post([home, action] {
      for (const auto& connection : home->connections) (*connection.*action)();
    });
  }
}

void Http2Server::Stop(MonotonicTime deadline) {
  PostToConnections(&Connection::GoAway);
  if (!usage_.AwaitUnused(deadline - MonotonicTime::Now())) {
    PostToConnections(&Connection::Close);
    usage_.AwaitUnused();
  }
  loops_.clear();
}

}  // namespace holdfast
