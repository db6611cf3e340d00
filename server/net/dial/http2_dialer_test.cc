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
#include "server/net/tls/authority.h"
#include "server/net/tls/server_session.h"

namespace holdfast {
namespace {

constexpr int kDialPatienceMs = 60'000;
constexpr absl::Duration kDialPatience = absl::Milliseconds(kDialPatienceMs);
constexpr int64_t kNeverMicros = 3'600'000'000;

struct EndListener final : ClientStream::Listener {
  void OnRead(ClientStream*, std::string_view) override { ADD_FAILURE(); }
  void OnWritten(ClientStream*) override { written.Notify(); }
  void OnClosed(ClientStream*, const grpc::Status& end) override {
    status = end;
    closed.Notify();
  }

  grpc::Status status;
  absl::Notification written;
  absl::Notification closed;
};

class Http2DialerTest : public testing::Test {
 protected:
  ~Http2DialerTest() override {
    close(accepted_);
    close(listening_);
  }

  std::shared_ptr<ClientStream> Open() {
    connection_ = NewHttp2Dialer({&loop_, &other_loop_}, new_tls_session_)->Dial(options_);
    return connection_->Open("/s/M", listener_);
  }
  void Accept() {
    pollfd ready = {.fd = listening_, .events = POLLIN, .revents = 0};
    ASSERT_EQ(poll(&ready, 1, kDialPatienceMs), 1);
    accepted_ = accept(listening_, nullptr, nullptr);
  }
  // "": the dialer has closed its socket.
  std::string ReadSome() const {
    std::array<char, 4096> buffer = {};
    pollfd ready = {.fd = accepted_, .events = POLLIN, .revents = 0};
    EXPECT_EQ(poll(&ready, 1, kDialPatienceMs), 1);
    const ssize_t count = recv(accepted_, buffer.data(), buffer.size(), MSG_DONTWAIT);
    return {buffer.data(), count > 0 ? static_cast<size_t>(count) : 0};
  }
  std::string ReadToEnd() const {
    std::string all;
    for (std::string bytes = ReadSome(); !bytes.empty(); bytes = ReadSome()) all += bytes;
    return all;
  }
  // Answers the dialer as that node, and returns the first bytes that it can decrypt.
  std::string FirstSecretsFor(uint64_t node) {
    const CertificateAuthority authority = CertificateAuthority::Create("ours");
    const auto context_of = [&authority](uint64_t member) {
      const CertificateAuthority::Issued issued = authority.IssueForNode(member, {}, 30);
      const PemFile trusted = {"ca", authority.Export().cert_pem};
      return TlsContext::Make({{"cert", issued.cert_pem}, {"key", issued.key_pem}, trusted}, member)
          .value();
    };
    new_tls_session_ = [own = context_of(1)](NodeId to) { return NewMemberSession(own, to); };
    const auto server =
        NewServerSession({.context = context_of(node), .node_context = nullptr, .protocol = "h2"});
    stream_ = Open();
    Accept();
    for (std::string bytes = ReadSome(); !bytes.empty(); bytes = ReadSome()) {
      std::string wire;
      const std::string_view plaintext = server->Decrypt(bytes, &wire).plaintext;
      if (!plaintext.empty()) return std::string(plaintext);
      send(accepted_, wire.data(), wire.size(), MSG_NOSIGNAL);
    }
    return "";
  }
  std::string AwaitFailure() {
    if (!listener_->closed.WaitForNotificationWithTimeout(kDialPatience)) {
      return "it has not ended";
    }
    EXPECT_EQ(listener_->status.error_code(), grpc::StatusCode::UNAVAILABLE);
    EXPECT_EQ(connection_->Open("/s/M", listener_), nullptr);
    return listener_->status.error_message();
  }

  EventLoop loop_{"home"};
  EventLoop other_loop_{"other"};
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
  std::shared_ptr<ClientStream> stream_;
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

TEST_F(Http2DialerTest, DialedMemberGetsTheRequest) {
  EXPECT_THAT(FirstSecretsFor(2), testing::StartsWith("PRI * HTTP/2.0"));
  stream_->Close();
}

TEST_F(Http2DialerTest, AnotherMemberGetsNothing) {
  EXPECT_EQ(FirstSecretsFor(3), "");
  EXPECT_EQ(AwaitFailure(), "its certificate names node 3");
}

TEST_F(Http2DialerTest, AnotherLoopTakesOverFromABusyWriter) {
  stream_ = Open();
  Accept();
  ASSERT_NE(ReadSome(), "");
  other_loop_.Post([this] {
    stream_->Write({.head = "heartbeat", .body = {}});
    loop_.Post([this] { stream_->Hurry(); });
    EXPECT_TRUE(listener_->written.WaitForNotificationWithTimeout(kDialPatience));
  });
  other_loop_.Stop();
  stream_->Close();
  EXPECT_THAT(ReadToEnd(), testing::HasSubstr("heartbeat"));
}

}  // namespace
}  // namespace holdfast
