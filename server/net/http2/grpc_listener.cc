#include "server/net/http2/grpc_listener.h"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <spdlog/spdlog.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cstdlib>
#include <utility>

#include "absl/synchronization/notification.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

int PortOf(const std::string& address) {
  return std::atoi(address.c_str() + address.rfind(':') + 1);
}

template <class Task>
void RunOn(EventLoop* loop, Task task) {
  absl::Notification done;
  loop->Post([&] {
    task();
    done.Notify();
  });
  done.WaitForNotification();
}

}  // namespace

absl::StatusOr<std::unique_ptr<GrpcListener>> GrpcListener::Open(const std::string& address,
                                                                 ConnectionLimit* connections) {
  ASSIGN_OR_RETURN(std::vector<int> fds, ListenOnAll(address));
  return std::unique_ptr<GrpcListener>(new GrpcListener(std::move(fds), connections));
}

GrpcListener::GrpcListener(std::vector<int> fds, ConnectionLimit* connections)
    : fds_(std::move(fds)),
      address_(AddressOf(fds_.front())),
      port_(PortOf(address_)),
      connections_(connections) {}

GrpcListener::~GrpcListener() { Stop(); }

void GrpcListener::Start(Http2Server* server) {
  server_ = server;
  RunOn(&loop_, [this] {
    for (const int fd : std::exchange(fds_, {})) {
      listeners_.push_back(
          std::make_unique<Listener>(&loop_, fd, [this](int accepted) { Accept(accepted); }));
      listeners_.back()->Start();
    }
  });
}

void GrpcListener::Stop() {
  for (const int fd : std::exchange(fds_, {})) close(fd);
  if (listeners_.empty()) return;
  RunOn(&loop_, [this] { listeners_.clear(); });
}

void GrpcListener::Accept(int fd) {
  const std::string peer = PeerOf(fd);
  if (peer.empty()) {  // gone already
    close(fd);
    return;
  }
  if (server_->Take(fd, connections_, Http2Server::Room::kWithinLimit)) return;
  if (const uint64_t events = overflows_.Count(); events > 0) {
    spdlog::warn(
        "refused the connection from {} to {}: this node serves {}. Only other nodes and operators "
        "can still connect. {} connections were refused since the last such message",
        peer, address_, connections_->Text(), events);
  }
  if (!server_->Take(fd, &beyond_limit_, Http2Server::Room::kBeyondLimit)) close(fd);
}

}  // namespace holdfast
