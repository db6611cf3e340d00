// How a dialed connection fails and closes. The tests of replication/transport cover its traffic.

#include "server/net/dial/http2_dialer.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <array>
#include <memory>
#include <string>
#include <string_view>

#include "absl/synchronization/notification.h"
#include "replication/transport/client_stream.h"
#include "server/net/event_loop.h"
#include "server/net/listener.h"
#include "server/net/tls.h"

namespace holdfast {
namespace {

constexpr int kDialPatienceMs = 60'000;
constexpr int64_t kNeverMicros = 3'600'000'000;

struct EndListener final : ClientStream::Listener {
  void OnRead(ClientStream*, std::string_view) override { ADD_FAILURE(); }
  void OnWritten(ClientStream*) override {}
  void OnClosed(ClientStream*, const grpc::Status& end) override {
    status = end;
    closed.Notify();
  }

  grpc::Status status;
  absl::Notification closed;
};

class Http2DialerTest : public testing::Test {
 protected:
  ~Http2DialerTest() override {
    close(accepted_);
    close(listening_);
  }

  std::shared_ptr<ClientStream> Open() {
    connection_ = NewHttp2Dialer({&loop_}, new_tls_session_)->Dial(options_);
    return connection_->Open("/s/M", listener_);
  }
  void Accept() {
    pollfd ready = {.fd = listening_, .events = POLLIN, .revents = 0};
    ASSERT_EQ(poll(&ready, 1, kDialPatienceMs), 1);
    accepted_ = accept(listening_, nullptr, nullptr);
  }
  // All that the dialer sends until it closes.
  std::string ReadToEnd() const {
    std::string bytes;
    std::array<char, 4096> buffer = {};
    pollfd ready = {.fd = accepted_, .events = POLLIN, .revents = 0};
    while (poll(&ready, 1, kDialPatienceMs) == 1) {
      const ssize_t count = read(accepted_, buffer.data(), buffer.size());
      if (count <= 0) return bytes;
      bytes.append(buffer.data(), static_cast<size_t>(count));
    }
    ADD_FAILURE() << "the dialer does not close its socket";
    return bytes;
  }
  std::string AwaitFailure() {
    if (!listener_->closed.WaitForNotificationWithTimeout(absl::Milliseconds(kDialPatienceMs))) {
      return "it has not ended";
    }
    EXPECT_EQ(listener_->status.error_code(), grpc::StatusCode::UNAVAILABLE);
    EXPECT_EQ(connection_->Open("/s/M", listener_), nullptr);
    return listener_->status.error_message();
  }

  EventLoop loop_{"dialer"};
  const int listening_ = ListenOn("127.0.0.1:0").value();
  int accepted_ = -1;
  Dialer::Options options_ = {.target = AddressOf(listening_),
                              .authority = "a:1",
                              .node = NodeId(2),
                              .message_bytes_max = 1000,
                              .keepalive_time_micros = kNeverMicros,
                              .keepalive_timeout_micros = kNeverMicros};
  NewTlsSession new_tls_session_;
  const std::shared_ptr<EndListener> listener_ = std::make_shared<EndListener>();
  std::shared_ptr<ClientConnection> connection_;
};

TEST_F(Http2DialerTest, SilentServerIsPingedAndGivenUp) {
  options_.keepalive_time_micros = 1000;
  options_.keepalive_timeout_micros = 500'000;
  Open();
  Accept();
  EXPECT_EQ(AwaitFailure(), "it does not answer a ping");
  EXPECT_THAT(ReadToEnd(), testing::HasSubstr(std::string("\0\0\x08\x06\0", 5)));
}

TEST_F(Http2DialerTest, HangUpEndsTheStreamAlsoWithoutARead) {
  Open();
  Accept();
  shutdown(accepted_, SHUT_WR);
  EXPECT_EQ(AwaitFailure(), "Socket closed");
}

TEST_F(Http2DialerTest, SocketClosesWithItsLastStream) {
  const std::shared_ptr<ClientStream> first = Open();
  const std::shared_ptr<ClientStream> second = connection_->Open("/s/M", listener_);
  Accept();
  first->Close();
  const std::shared_ptr<ClientStream> third = connection_->Open("/s/M", listener_);
  ASSERT_NE(third, nullptr);
  second->Close();
  third->Close();
  EXPECT_EQ(connection_->Open("/s/M", listener_), nullptr);
  ReadToEnd();
  EXPECT_EQ(listener_.use_count(), 1);
  EXPECT_FALSE(listener_->closed.HasBeenNotified());
}

TEST_F(Http2DialerTest, NameIsNeverLookedUpOnALoop) {
  options_.target = "localhost:1";
  Open();
  EXPECT_EQ(AwaitFailure(), "it is not an IP address with a port");
}

TEST_F(Http2DialerTest, MissingCertificateDoesNotFallBackToPlaintext) {
  new_tls_session_ = [](NodeId) { return absl::FailedPreconditionError("no certificate"); };
  Open();
  EXPECT_EQ(AwaitFailure(), "no certificate");
  pollfd ready = {.fd = listening_, .events = POLLIN, .revents = 0};
  EXPECT_EQ(poll(&ready, 1, 0), 0);
}

}  // namespace
}  // namespace holdfast
