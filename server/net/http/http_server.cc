#include "server/net/http/http_server.h"

#include <unistd.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/monotonic_time.h"
#include "server/net/http/http_connection.h"
#include "server/net/sweep.h"

namespace holdfast {

// The connections of one loop. Bound to that loop.
struct HttpServer::Home {
  struct Open {
    std::shared_ptr<void> usage;  // first, so that it outlives the connection
    std::shared_ptr<HttpConnection> connection;
    ConnectionLimit* limit = nullptr;
  };

  HttpConnection::Environment environment;
  absl::flat_hash_map<HttpConnection*, Open> open;
  std::shared_ptr<Sweeper<HttpConnection>> sweeper;
};

HttpServer::HttpServer(Options options, int listening_fd)
    : options_(std::move(options)),
      address_(AddressOf(listening_fd)),
      counted_handler_([this](HttpRequest&& request, HttpRespond&& respond) {
        return Route(Place::kCounted, std::move(request), std::move(respond));
      }),
      spare_handler_([this](HttpRequest&& request, HttpRespond&& respond) {
        return Route(Place::kSpare, std::move(request), std::move(respond));
      }),
      buffers_(options_.shares_buffers_with != nullptr
                   ? options_.shares_buffers_with->buffers_
                   : std::make_shared<ByteBudget>(options_.buffered_bytes_max)) {
  for (EventLoop* const loop : options_.loops) homes_.push_back(NewHome(loop));
  if (homes_.empty()) {
    own_loop_ = std::make_unique<EventLoop>("http");
    homes_.push_back(NewHome(own_loop_.get()));
  }
  EventLoop* const first = homes_.front()->environment.loop;
  listener_ = std::make_unique<Listener>(first, listening_fd, [this](int fd) { Accept(fd); });
  first->Post([this] { listener_->Start(); });
}

HttpServer::~HttpServer() { Stop(MonotonicTime::Now()); }

std::shared_ptr<HttpServer::Home> HttpServer::NewHome(EventLoop* loop) {
  auto home = std::make_shared<Home>();
  const std::weak_ptr<Home> weak = home;
  const auto on_closed = [loop, weak](HttpConnection* connection) {
    const std::shared_ptr<Home> alive = weak.lock();
    alive->open.at(connection).limit->Return();
    loop->Post([alive, connection] { alive->open.erase(connection); });
  };
  const auto error_form_of = [this](const HttpRequest& request) -> HttpErrorForm {
    for (const HttpRoute& route : options_.routes) {
      const HttpErrorForm form = route.ErrorFormFor(request);
      if (form != &HttpError && request.path.starts_with(route.path)) return form;
    }
    return &HttpError;
  };
  home->environment = {.loop = loop,
                       .tls = options_.tls,
                       .body_bytes_max = options_.body_bytes_max,
                       .buffers = buffers_.get(),
                       .error_form_of = error_form_of,
                       .on_response = options_.on_response,
                       .on_closed = on_closed};
  home->sweeper = std::make_shared<Sweeper<HttpConnection>>(
      loop, HttpConnection::kTickMicros, &HttpConnection::Tick, [weak] {
        Sweeper<HttpConnection>::Items connections;
        if (const std::shared_ptr<Home> alive = weak.lock()) {
          for (const auto& entry : alive->open) connections.push_back(entry.second.connection);
        }
        return connections;
      });
  return home;
}

void HttpServer::PostToConnections(const std::function<void(HttpConnection*)>& action) {
  for (const std::shared_ptr<Home>& home : homes_) {
    home->environment.loop->Post([home, action] {
      for (const auto& entry : home->open) action(entry.first);
    });
  }
}

void HttpServer::FinishHandOuts(MonotonicTime deadline) {
  rpc::Usage hand_outs;
  PostToConnections(
      [token = hand_outs.Token()](HttpConnection* connection) { connection->AwaitHandOut(token); });
  if (hand_outs.AwaitUnused(deadline - MonotonicTime::Now())) return;
  PostToConnections(&HttpConnection::AbortHandOut);
  hand_outs.AwaitUnused();
}

void HttpServer::Stop(MonotonicTime deadline) {
  if (homes_.empty()) return;
  absl::Notification refuses;
  homes_.front()->environment.loop->Post([this, &refuses] {
    listener_.reset();
    refuses.Notify();
  });
  refuses.WaitForNotification();
  PostToConnections(&HttpConnection::Drain);
  if (!usage_.AwaitUnused(deadline - MonotonicTime::Now())) {
    PostToConnections(&HttpConnection::Close);
    usage_.AwaitUnused();
  }
  homes_.clear();
}

void HttpServer::Accept(int fd) {
  const bool is_spare = !options_.connections->Take();
  if (is_spare && !spares_.Take()) {
    close(fd);
    return;
  }
  Home* const home = homes_[next_home_++ % homes_.size()].get();
  home->environment.loop->Post([this, home, fd, is_spare, usage = usage_.Token()] {
    const auto connection = std::make_shared<HttpConnection>(
        &home->environment, fd, is_spare ? &spare_handler_ : &counted_handler_);
    home->open[connection.get()] = {.usage = usage,
                                    .connection = connection,
                                    .limit = is_spare ? &spares_ : options_.connections};
    using Requests = HttpConnection::Requests;
    connection->Start(is_spare ? Requests::kOne : Requests::kMany);
    home->sweeper->Start();
  });
}

HttpCancel HttpServer::Route(Place place, HttpRequest&& request, HttpRespond&& respond) const {
  for (const HttpRoute& route : options_.routes) {
    const bool monitors = route.kind == HttpRoute::Kind::kMonitoring;
    if (monitors ? request.path != route.path : !request.path.starts_with(route.path)) continue;
    if (monitors && !request.is_read()) {
      respond(WrongHttpMethod("GET, HEAD"));
      return nullptr;
    }
    if (!monitors && place == Place::kSpare) {
      respond(route.ErrorFormFor(request)(
          503, absl::StrCat("This node serves ", options_.connections->Text(),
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
