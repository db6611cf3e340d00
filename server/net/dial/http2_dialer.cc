#include "server/net/dial/http2_dialer.h"

#include <atomic>
#include <cstddef>
#include <utility>

#include "base/check.h"
#include "replication/transport/client_stream.h"
#include "server/net/dial/dialed_connection.h"

namespace holdfast {
namespace {

class Http2Dialer final : public Dialer {
 public:
  Http2Dialer(std::vector<EventLoop*> loops, NewTlsSession new_tls_session)
      : loops_(std::move(loops)), new_tls_session_(std::move(new_tls_session)) {
    CHECK(!loops_.empty());
  }

  std::shared_ptr<ClientConnection> Dial(Options options) override {
    return std::make_shared<DialedConnection>(
        std::move(options), DialedConnection::Parts{.home = loops_[dials_++ % loops_.size()],
                                                    .loops = loops_,
                                                    .new_tls_session = new_tls_session_});
  }

 private:
  const std::vector<EventLoop*> loops_;
  const NewTlsSession new_tls_session_;
  std::atomic<size_t> dials_ = 0;
};

}  // namespace

std::shared_ptr<Dialer> NewHttp2Dialer(std::vector<EventLoop*> loops,
                                       NewTlsSession new_tls_session) {
  return std::make_shared<Http2Dialer>(std::move(loops), std::move(new_tls_session));
}

}  // namespace holdfast
