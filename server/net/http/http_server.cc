#include "server/net/http/http_server.h"

#include <unistd.h>

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/monotonic_time.h"

namespace holdfast {
namespace {

constexpr size_t kHttpBufferedBytesMax = 256 << 20;
constexpr int64_t kCheckDeadlinesMicros = 1'000'000;

}  // namespace

HttpServer::HttpServer(Options options, int listening_fd)
    : options_(std::move(options)), address_(AddressOf(listening_fd)) {
  environment_.loop = &loop_;
  environment_.tls = options_.tls;
  environment_.body_bytes_max = options_.body_bytes_max;
  environment_.buffered_bytes_max = kHttpBufferedBytesMax;
  environment_.on_response = options_.on_response;
  environment_.on_closed = [this](HttpConnection* connection) {
    loop_.Post([this, connection] { Release(connection); });
  };
  sweeper_ = std::make_shared<Sweeper<HttpConnection>>(
      &loop_, kCheckDeadlinesMicros, &HttpConnection::CheckDeadline, [this] {
        Sweeper<HttpConnection>::Items connections;
        for (const auto& entry : open_) connections.push_back(entry.second.connection);
        return connections;
      });
  listener_ = std::make_unique<Listener>(&loop_, listening_fd, [this](int fd) { Accept(fd); });
  loop_.Post([this] { listener_->Start(); });
}

HttpServer::~HttpServer() { Stop(MonotonicTime::Now()); }

void HttpServer::Stop(MonotonicTime deadline) {
  if (drained_.HasBeenNotified()) return;
  loop_.Post([this] {
    listener_.reset();
    for (const auto& entry : open_) entry.first->Drain();
    if (open_.empty()) drained_.Notify();
  });
  drained_.WaitForNotificationWithTimeout(deadline - MonotonicTime::Now());
  loop_.Post([this] {
    for (const auto& entry : open_) entry.first->Close();
  });
  drained_.WaitForNotification();
  loop_.Stop();
}

void HttpServer::Accept(int fd) {
  const Place place = options_.connections->Take() ? Place::kCounted : Place::kSpare;
  if (place == Place::kSpare) {
    if (spares_used_ == kSpareConnections) {
      close(fd);
      return;
    }
    ++spares_used_;
  }
  const auto connection = std::make_shared<HttpConnection>(
      &environment_, fd, [this, place](HttpRequest request, HttpRespond respond) {
        return Route(place, std::move(request), std::move(respond));
      });
  open_[connection.get()] = {.connection = connection, .place = place};
  using Requests = HttpConnection::Requests;
  connection->Start(place == Place::kSpare ? Requests::kOne : Requests::kMany);
  sweeper_->Start();
}

void HttpServer::Release(HttpConnection* connection) {
  if (open_.at(connection).place == Place::kSpare) {
    --spares_used_;
  } else {
    options_.connections->Return();
  }
  open_.erase(connection);
  if (listener_ == nullptr && open_.empty()) drained_.Notify();
}

HttpCancel HttpServer::Route(Place place, HttpRequest request, HttpRespond respond) const {
  for (const HttpRoute& route : options_.routes) {
    const bool monitors = route.kind == HttpRoute::Kind::kMonitoring;
    if (monitors ? request.path != route.path : !request.path.starts_with(route.path)) continue;
    if (monitors && !request.is_read()) {
      respond(WrongHttpMethod("GET, HEAD"));
      return nullptr;
    }
    if (!monitors && place == Place::kSpare) {
      respond(HttpError(503, absl::StrCat("This node serves ", options_.connections->Text(),
                                          ". Use another node or fewer connections.")));
      return nullptr;
    }
    return route.handler(std::move(request), std::move(respond));
  }
  std::string message = "There is no such path. This port serves:";
  for (const HttpRoute& route : options_.routes) absl::StrAppend(&message, " ", route.path);
  respond(HttpError(404, message));
  return nullptr;
}

}  // namespace holdfast
