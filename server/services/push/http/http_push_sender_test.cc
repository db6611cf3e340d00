// The test plays the receiver and the proxy, on loopback. tests/api/push has TLS.

#include "server/services/push/http/http_push_sender.h"

#include <arpa/inet.h>
#include <curl/curl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"
#include "server/config/push_proxy.h"
#include "server/engine/codec/payload_codec.h"
#include "server/net/http_client/push_url.h"

namespace holdfast {
namespace {

constexpr char kNoContent[] = "HTTP/1.1 204 No Content\r\n\r\n";
constexpr char kClosing[] = "HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n";
// More than the buffers of a loopback connection hold.
constexpr size_t kLargePushBytes = 16 << 20;
// Debian 13's libcurl reads and writes in each step, whatever the driver asks for. It loses more
// early responses, and those pushes must fail.
constexpr bool kDriverOrdersSteps = LIBCURL_VERSION_MAJOR < 8;

sockaddr_in LoopbackAddress(uint32_t last_byte, uint16_t port) {
  sockaddr_in address = {};
  address.sin_family = AF_INET;
  address.sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + last_byte);
  address.sin_port = htons(port);
  return address;
}

// Holds a port of 127.0.0.N. It refuses connections until it is silenced.
class DeadAddress {
 public:
  DeadAddress(uint32_t last_byte, uint16_t wanted_port)
      : address_(LoopbackAddress(last_byte, wanted_port)) {
    socklen_t size = sizeof(address_);
    CHECK_EQ(bind(fds_[0], address(), size), 0);
    CHECK_EQ(getsockname(fds_[0], address(), &size), 0);
  }
  DeadAddress(const DeadAddress&) = delete;
  ~DeadAddress() {
    for (const int fd : fds_) close(fd);
  }

  uint16_t port() const { return ntohs(address_.sin_port); }
  // Fills the backlog, so that the kernel drops further SYNs.
  void Silence() {
    CHECK_EQ(listen(fds_[0], 0), 0);
    for (int i = 0; i < 3; ++i) {
      const int result = connect(fds_.emplace_back(NewSocket()), address(), sizeof(address_));
      CHECK(result == 0 || errno == EINPROGRESS);
    }
  }

 private:
  static int NewSocket() { return socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0); }
  sockaddr* address() { return reinterpret_cast<sockaddr*>(&address_); }

  sockaddr_in address_;
  std::vector<int> fds_ = {NewSocket()};
};

// A blocking socket.
class ReceiverSocket {
 public:
  explicit ReceiverSocket(int fd) : fd_(fd) { CHECK_GE(fd, 0); }
  ReceiverSocket(const ReceiverSocket&) = delete;
  ~ReceiverSocket() { close(fd_); }

  // Listens on 127.0.0.1.
  ReceiverSocket() : ReceiverSocket(socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)) {
    sockaddr_in address = LoopbackAddress(1, 0);
    socklen_t size = sizeof(address);
    CHECK_EQ(bind(fd_, reinterpret_cast<sockaddr*>(&address), size), 0);
    CHECK_EQ(getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    CHECK_EQ(listen(fd_, 64), 0);
    port = ntohs(address.sin_port);
  }

  std::string Url(const std::string& host = "127.0.0.1") const {
    return absl::StrCat("http://", host, ":", port, "/");
  }
  int Accept() const { return accept4(fd_, nullptr, nullptr, SOCK_CLOEXEC); }
  bool HasCaller() const {
    pollfd state = {.fd = fd_, .events = POLLIN, .revents = 0};
    return poll(&state, 1, 0) == 1;
  }
  // Reads until the text ends with `end`. Empty if the connection ends first.
  std::string ReadTo(const std::string& end) const {
    std::string text;
    for (char byte = 0; !text.ends_with(end); text += byte) {
      if (recv(fd_, &byte, 1, 0) != 1) return "";
    }
    return text;
  }
  std::string ReadHead() const { return ReadTo("\r\n\r\n"); }
  std::string ReadBytes(size_t count) const {
    std::string bytes(count, '\0');
    if (recv(fd_, bytes.data(), count, MSG_WAITALL) != static_cast<ssize_t>(count)) return "";
    return bytes;
  }
  void Write(const std::string& text) const { send(fd_, text.data(), text.size(), MSG_NOSIGNAL); }
  void AwaitInput() const {
    char byte = 0;
    CHECK(recv(fd_, &byte, 1, MSG_PEEK) == 1);
  }
  void EndOutput() const { shutdown(fd_, SHUT_WR); }
  void Serve() const {
    CHECK(!ReadHead().empty());
    Write(kNoContent);
  }

  uint16_t port = 0;

 private:
  const int fd_;
};

class LoopbackNames final : public NameResolver {
 public:
  explicit LoopbackNames(std::atomic<int>* lookups) : lookups_(lookups) {}

  void Resolve(const std::string& host, Done done) override {
    ++*lookups_;
    using Texts = std::vector<std::string>;
    if (host == "silent.test") return;
    if (host == "several.test") return std::move(done)(Texts{"::1", "127.0.0.1"});
    if (host == "pair.test") return std::move(done)(Texts{"127.0.0.2", "127.0.0.1"});
    if (host.ends_with("one.test") || host == "one.test.")
      return std::move(done)(Texts{"127.0.0.1"});
    if (host == "refused.test") return std::move(done)(Texts{"::1"});
    std::move(done)(absl::UnavailableError("Domain name not found"));
  }

 private:
  std::atomic<int>* const lookups_;
};

class HttpPushSenderTest : public testing::Test {
 protected:
  HttpPushSenderTest() { Restart("only,127.0.0.1"); }

  void Restart(const std::string& allowed, size_t connections_max = 8) {
    sender_ = std::make_unique<HttpPushSender>(HttpPushSender::Options{
        .allowed = PushAllowList::Parse(allowed).value(),
        .places = &places_,
        .connections_max = connections_max,
        .make_names = [this] { return std::make_unique<LoopbackNames>(&lookups_); },
        .proxy = proxy_});
  }

  std::future<PushAnswer> Push(const std::string& url, const std::string& body = "") {
    const auto bytes = std::make_shared<std::string>();
    AppendPayload(bytes.get(), {.attributes = {}, .dedup_key = {}, .body = body});
    std::promise<PushAnswer> answer;
    std::future<PushAnswer> future = answer.get_future();
    sender_->Send(
        {.settings = std::make_shared<PushSettings>(PushSettings{
             .subscribers = {{.name = "s", .url = url, .headers = headers_}}, .timeout = timeout_}),
         .payload = {bytes, *bytes}},
        [answer = std::move(answer)](PushAnswer got) mutable { answer.set_value(std::move(got)); });
    return future;
  }

  // The node does nothing while `action` runs.
  void WhileNodeWaits(const std::function<void()>& action) {
    std::promise<void> done;
    const std::future<void> ended = done.get_future();
    sender_->Send({.settings = std::make_shared<PushSettings>(
                       PushSettings{.subscribers = {{.name = "s", .url = "none"}}})},
                  [&action, done = std::move(done)](const PushAnswer&) mutable {
                    action();
                    done.set_value();
                  });
    ended.wait();
  }

  // Returns the receiver's end of a connection that has carried one push.
  std::unique_ptr<ReceiverSocket> Kept(const ReceiverSocket& listener) {
    std::future<PushAnswer> answer = Push(listener.Url());
    auto connection = std::make_unique<ReceiverSocket>(listener.Accept());
    connection->Serve();
    EXPECT_EQ(answer.get().status_code, 204u);
    return connection;
  }

  // The receiver sends `response`, and closes. Returns the answer in a few words.
  std::string Outcome(const std::string& response) {
    std::future<PushAnswer> future = Push(listener_.Url());
    {
      const ReceiverSocket connection(listener_.Accept());
      connection.ReadHead();
      connection.Write(response);
    }
    const PushAnswer answer = future.get();
    return absl::StrCat(answer.status_code, " ", answer.text.substr(0, 100),
                        answer.is_cut ? " cut" : "", answer.is_json ? " json" : "",
                        answer.retry_after ? " later" : "");
  }

  // Makes listener_ the proxy. The receivers are on port 81, where nothing ever connects.
  void UseProxy(const std::string& allowed, bool sends_names = false,
                const std::string& exempt = "") {
    proxy_ = {.url = ParsePushUrl(listener_.Url("me:p%40ss@one.test")).value(),
              .sends_names = sends_names,
              .exempt = ProxyExemptions::Parse(exempt).value()};
    Restart(allowed);
  }

  std::optional<PushProxy> proxy_;
  std::vector<PushHeader> headers_;
  ConnectionLimit places_{100, "the test"};
  std::atomic<int> lookups_ = 0;
  LogDuration timeout_ = LogDuration::Seconds(120);
  ReceiverSocket listener_;
  std::unique_ptr<HttpPushSender> sender_;
};

TEST_F(HttpPushSenderTest, ConnectionIsKeptAndItsEndIsNoFailure) {
  std::unique_ptr<ReceiverSocket> kept = Kept(listener_);
  std::future<PushAnswer> answer = Push(listener_.Url());
  const std::string head = kept->ReadHead();
  kept.reset();
  std::optional<ReceiverSocket> fresh(listener_.Accept());
  EXPECT_EQ(fresh->ReadHead(), head);
  // A new connection has no second chance.
  fresh.reset();
  EXPECT_THAT(answer.get().text, testing::EndsWith("closed the connection without an answer"));
  Kept(listener_).reset();
  Kept(listener_);
}

// The receiver has worked on the request, so a silent repeat would hide a try.
TEST_F(HttpPushSenderTest, LateEndOfAKeptConnectionIsAFailure) {
  std::unique_ptr<ReceiverSocket> kept = Kept(listener_);
  timeout_ = LogDuration::Millis(800);
  std::future<PushAnswer> answer = Push(listener_.Url());
  timeout_ = LogDuration::Millis(200);
  Push(listener_.Url("silent.test")).wait();
  kept.reset();
  EXPECT_EQ(answer.get().status_code, 0u);
  EXPECT_FALSE(listener_.HasCaller());
}

TEST_F(HttpPushSenderTest, BytesBetweenRequestsEndTheConnection) {
  const std::unique_ptr<ReceiverSocket> kept = Kept(listener_);
  kept->Write(kNoContent);
  EXPECT_EQ(kept->ReadHead(), "");
}

TEST_F(HttpPushSenderTest, EarlyRefusalEndsTheRequestButEarlySuccessGetsTheWholeBody) {
  const std::string body(kLargePushBytes, 'x');
  std::future<PushAnswer> answer = Push(listener_.Url(), body);
  const ReceiverSocket refuses(listener_.Accept());
  refuses.Write("HTTP/1.1 413 No\r\nContent-Length: 3\r\n\r\nbig");
  EXPECT_EQ(answer.get().text, "big");

  answer = Push(listener_.Url(), body);
  const ReceiverSocket accepts(listener_.Accept());
  accepts.Serve();
  EXPECT_TRUE(accepts.ReadBytes(body.size()) == body);
  EXPECT_EQ(answer.get().status_code, 204u);
}

// The body leaves with the head, so this holds with every libcurl.
TEST_F(HttpPushSenderTest, EarlySuccessThatClosesCountsIfTheBodyHasLeft) {
  const std::string body(1000, 'x');
  std::future<PushAnswer> answer = Push(listener_.Url(), body);
  const ReceiverSocket connection(listener_.Accept());
  connection.ReadHead();
  connection.AwaitInput();
  connection.Write(kClosing);
  EXPECT_EQ(answer.get().status_code, 200u);
  EXPECT_EQ(connection.ReadBytes(body.size()), body);
}

// libcurl stops writing at such a response. The job must not count as done with half of its body.
TEST_F(HttpPushSenderTest, EarlySuccessThatClosesCountsOnlyWithTheWholeBody) {
  const std::string body(kLargePushBytes, 'x');
  bool has_all = false;
  // The node gives up if this thread takes nothing for a second. Only that excuses a short body.
  bool may_have_stalled = true;
  for (int pushes = 0; pushes < 5 && may_have_stalled; ++pushes) {
    const auto begin = std::chrono::steady_clock::now();
    std::future<PushAnswer> answer = Push(listener_.Url(), body);
    const ReceiverSocket reads(listener_.Accept());
    reads.ReadHead();
    WhileNodeWaits([&] { reads.Write(kClosing); });
    // libcurl has a timer that ends 200 ms after it began to connect.
    answer.wait_for(std::chrono::milliseconds(250));
    has_all = reads.ReadBytes(body.size()) == body;
    may_have_stalled =
        !has_all && std::chrono::steady_clock::now() - begin >= std::chrono::seconds(1);
    EXPECT_EQ(answer.get().status_code, has_all ? 200u : 0u);
  }
  EXPECT_TRUE(has_all || !kDriverOrdersSteps);

  std::future<PushAnswer> answer = Push(listener_.Url(), body);
  const ReceiverSocket waits(listener_.Accept());
  waits.ReadHead();
  waits.Write(kClosing);
  EXPECT_THAT(answer.get().text, testing::EndsWith("but did not take the whole request"));
}

TEST_F(HttpPushSenderTest, ReceiverMayCloseWithoutReadingTheBody) {
  for (const char* const framing :
       {"Content-Length: 2\r\n\r\nok", "Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n\r\n"}) {
    std::future<PushAnswer> answer = Push(listener_.Url(), std::string(kLargePushBytes, 'x'));
    std::optional<ReceiverSocket> connection(listener_.Accept());
    connection->ReadHead();
    connection->ReadBytes(kLargePushBytes / 16);  // libcurl's first timers are over then
    connection->AwaitInput();                     // so that closing sends a reset
    // libcurl loses the response if the reset comes just before one of its writes.
    WhileNodeWaits([&] {
      connection->Write(absl::StrCat("HTTP/1.1 200 OK\r\n", framing));
      connection.reset();
    });
    const PushAnswer result = answer.get();
    const bool may_be_lost = !kDriverOrdersSteps && absl::StrContains(framing, "chunked");
    EXPECT_TRUE(result.text == "ok" || (may_be_lost && result.status_code == 0)) << result.text;
  }
}

TEST_F(HttpPushSenderTest, SuccessThatIsCutOffBeforeTheRequestEndsHasFailed) {
  for (const char* const framing :
       {"Content-Length: 3\r\n\r\nok", "Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n"}) {
    std::future<PushAnswer> answer = Push(listener_.Url(), std::string(kLargePushBytes, 'x'));
    std::optional<ReceiverSocket> connection(listener_.Accept());
    connection->ReadHead();
    connection->ReadBytes(kLargePushBytes / 16);
    WhileNodeWaits([&] {
      connection->Write(absl::StrCat("HTTP/1.1 200 OK\r\n", framing));
      connection->EndOutput();
      connection.reset();
    });
    EXPECT_THAT(answer.get().text, testing::StartsWith("the response with status 200 did not end"));
  }
}

// The node used to hang up on a long or slow stream, and frameworks then cancel the handler.
TEST_F(HttpPushSenderTest, ResponseIsReadToItsEnd) {
  std::future<PushAnswer> future = Push(listener_.Url());
  const ReceiverSocket connection(listener_.Accept());
  connection.ReadHead();
  connection.Write(absl::StrCat("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n",
                                absl::Hex(kLargePushBytes), "\r\n",
                                std::string(kLargePushBytes, 'x'), "\r\n"));
  EXPECT_EQ(future.wait_for(std::chrono::seconds(0)), std::future_status::timeout);
  connection.Write("0\r\n\r\n");
  const PushAnswer answer = future.get();
  EXPECT_EQ(answer.text, std::string(1024, 'x'));
  EXPECT_TRUE(answer.is_cut);
  future = Push(listener_.Url());
  connection.Serve();
  EXPECT_EQ(future.get().status_code, 204u);
}

TEST_F(HttpPushSenderTest, UntidyResponsesCountAndUnfinishedOnesDoNot) {
  const std::string ok = "HTTP/1.1 200 OK\r\n";
  const std::string end = "Connection: close\r\nContent-Length: 2\r\n\r\nok";
  const std::string chunked = ok + "Connection: close\r\nTransfer-Encoding: chunked\r\n\r\n";
  const std::pair<std::string, const char*> cases[] = {
      {"HTTP/1.1 200\r\n" + end, "200 ok"},
      {"HTTP/1.0 200 OK\nA: b\n\nabc", "200 abc"},
      {ok + "Content-Type : Application/JSON; x\r\n" + end, "200 ok json"},
      {ok + "Content-Encoding: br\r\n" + end, "200 ok"},
      {chunked + "1\r\na\r\n2;x\r\nbc\r\n0\r\nRetry-After: 1\r\n\r\n", "200 abc"},
      {"HTTP/1.1 100 Go\r\n\r\nHTTP/1.1 103 Hint\r\nRetry-After: 1\r\n\r\n" + ok + end, "200 ok"},
      {"HTTP/1.1 429 Slow\r\nretry-after: 5\r\n" + end, "429 ok later"},
      {"HTTP/1.1 401 Who\r\nWWW-Authenticate: Negotiate\r\nWWW-Authenticate: NTLM\r\n" + end,
       "401 ok"},
      {"HTTP/1.1 308 Moved\r\nLocation: /jobs/?key=1\r\n\r\n",
       "308 did not follow the redirect to /jobs/"},
      {"HTTP/1.1 101 Switching\r\n\r\n", "101  cut"},
      {"HTTP/1.1 500 No\r\nContent-Length: 3\r\n\r\nab", "500 ab cut"},
      {ok + "Content-Length: 3\r\n\r\nab",
       "0 the response with status 200 did not end: .* closed the connection"},
      {chunked + "1\r\na\r\n",
       "0 the response with status 200 did not end: .* closed the connection"},
      {chunked + "1\r\na\r\nzz\r\n", "0 the response with status 200 did not end: .*"},
      // This reaches a function of third_party/curl_stand_ins.sh.
      {ok + "Transfer-Encoding: br\r\n" + end, "0 the answer is not HTTP/1.1: .*|200 ok"},
      {ok + "Content-", "0 .* closed the connection without an answer"},
      {ok + "A: " + std::string(70'000, 'b') + "\r\n" + end,
       "0 the head of the answer has more than .*"},
      {"HTTP/1.1 000 No\r\n\r\n", "0 the answer is not HTTP/1.1: .*"},
      {"HTTP/x 500 No\r\n\r\n", "0 the answer is not HTTP/1.1: .*"},
      {"SSH-2.0-x\r\n\r\n", "0 the answer is not HTTP/1.1: .*"}};
  for (const auto& [response, expected] : cases) {
    EXPECT_THAT(Outcome(response), testing::MatchesRegex(expected)) << response.substr(0, 200);
  }
}

TEST_F(HttpPushSenderTest, RequestLeavesAsItWasWritten) {
  headers_ = {{"X-Empty", ""}, {"Content-Type", " "}};
  const std::string body(2 << 20, 'x');
  for (const char* const host : {"one.test.", "my_one.test", "[::ffff:127.0.0.1]"}) {
    std::future<PushAnswer> answer = Push(listener_.Url(host) + "a/../b/./%zz[]|%2f?", body);
    const ReceiverSocket connection(listener_.Accept());
    const std::string head = connection.ReadHead();
    EXPECT_THAT(head,
                testing::StartsWith(absl::StrCat(
                    "POST /a/../b/./%zz[]|%2f? HTTP/1.1\r\nHost: ", host, ":", listener_.port,
                    "\r\nContent-Length: 2097152\r\nX-Empty:\r\nContent-Type:\r\nUser-Agent: ")));
    EXPECT_THAT(head, testing::Not(testing::ContainsRegex("Expect|Accept|form-urlencoded")));
    EXPECT_TRUE(connection.ReadBytes(body.size()) == body);
    connection.Write(kNoContent);
    EXPECT_EQ(answer.get().status_code, 204u);
  }
}

TEST_F(HttpPushSenderTest, OneDeadlineCoversEachStep) {
  timeout_ = LogDuration::Millis(20);
  EXPECT_EQ(Push(listener_.Url("silent.test")).get().text,
            "could not resolve silent.test: timeout after 20ms");
  for (const std::string& url : {listener_.Url(), "https" + listener_.Url().substr(4)}) {
    const PushAnswer answer = Push(url).get();
    EXPECT_THAT(answer.text, testing::EndsWith("timeout after 20ms"));
    EXPECT_FALSE(answer.is_unsent);
  }
  EXPECT_EQ(places_.CountOpen(), 0u);
}

TEST_F(HttpPushSenderTest, EachResolvedAddressIsJudgedAndTried) {
  EXPECT_EQ(Push(listener_.Url("refused.test")).get().text,
            absl::StrCat("not sent: [::1]:", listener_.port,
                         " is a loopback address that the node's --push-allow does not list"));
  EXPECT_EQ(Push(listener_.Url("absent.test")).get().text,
            "could not resolve absent.test: Domain name not found");
  // The test holds this port of ::1 without listening, if the machine has IPv6.
  const int closed = socket(AF_INET6, SOCK_STREAM | SOCK_CLOEXEC, 0);
  sockaddr_in6 address = {};
  address.sin6_family = AF_INET6;
  address.sin6_addr = in6addr_loopback;
  address.sin6_port = htons(listener_.port);
  const bool is_held = bind(closed, reinterpret_cast<sockaddr*>(&address), sizeof(address)) == 0;
  Restart(is_held ? "only,localhost" : "only,127.0.0.1");
  std::future<PushAnswer> answer = Push(listener_.Url("several.test"));
  ReceiverSocket(listener_.Accept()).Serve();
  EXPECT_EQ(answer.get().status_code, 204u);
  EXPECT_EQ(lookups_, 3);
  if (closed >= 0) close(closed);
}

TEST_F(HttpPushSenderTest, FailureNamesEachAddress) {
  const DeadAddress first(1, 0);
  const DeadAddress second(2, first.port());
  Restart("only,localhost");
  EXPECT_EQ(Push(absl::StrCat("http://pair.test:", first.port())).get().text,
            absl::StrCat("could not connect to 127.0.0.2:", first.port(),
                         ": Connection refused; 127.0.0.1:", first.port(), ": Connection refused"));
}

// With this timeout, libcurl alone would wait for minutes.
TEST_F(HttpPushSenderTest, SilentAddressIsGivenUpSoon) {
  DeadAddress silent(2, listener_.port);
  silent.Silence();
  Restart("only,localhost");
  std::future<PushAnswer> answer = Push(listener_.Url("pair.test"));
  ReceiverSocket(listener_.Accept()).Serve();
  EXPECT_EQ(answer.get().status_code, 204u);
}

// libcurl closes such a socket without its callback, and the next one gets the same number.
TEST_F(HttpPushSenderTest, SocketThatNeverConnectedIsForgotten) {
  DeadAddress silent(1, 0);
  silent.Silence();
  timeout_ = LogDuration::Millis(50);
  for (int i = 0; i < 3; ++i) {
    EXPECT_EQ(
        Push(absl::StrCat("http://127.0.0.1:", silent.port())).get().text,
        absl::StrCat("could not connect to 127.0.0.1:", silent.port(), ": timeout after 50ms"));
  }
  timeout_ = LogDuration::Seconds(120);
  const std::unique_ptr<ReceiverSocket> kept = Kept(listener_);
  EXPECT_EQ(places_.CountOpen(), 1u);
}

TEST_F(HttpPushSenderTest, ProxyIsAskedForTheJudgedAddressesInTurn) {
  UseProxy("only,127.0.0.0/8:81");
  std::future<PushAnswer> answer = Push("http://pair.test:81/secret");
  const ReceiverSocket refuses(listener_.Accept());
  EXPECT_THAT(refuses.ReadHead(), testing::StartsWith("CONNECT 127.0.0.2:81 HTTP/1.1\r\n"));
  refuses.Write("HTTP/1.1 503 No\r\nContent-Length: 0\r\n\r\n");
  const ReceiverSocket tunnel(listener_.Accept());
  const std::string connect = tunnel.ReadHead();
  EXPECT_THAT(connect, testing::StartsWith("CONNECT 127.0.0.1:81 HTTP/1.1\r\n"));
  EXPECT_THAT(connect, testing::HasSubstr("\r\nProxy-Authorization: Basic bWU6cEBzcw==\r\n"));
  EXPECT_THAT(connect, testing::Not(testing::ContainsRegex("secret|webhook")));
  tunnel.Write("HTTP/1.1 200 Open\r\n\r\n");
  const std::string head = tunnel.ReadHead();
  EXPECT_THAT(head, testing::StartsWith("POST /secret HTTP/1.1\r\nHost: pair.test:81\r\n"));
  EXPECT_THAT(head, testing::Not(testing::HasSubstr("Proxy")));
  tunnel.Write(kNoContent);
  EXPECT_EQ(answer.get().status_code, 204u);
  answer = Push("http://pair.test:81/");
  tunnel.Serve();
  EXPECT_EQ(answer.get().status_code, 204u);

  answer = Push("https://pair.test:81/secret");
  const ReceiverSocket demands(listener_.Accept());
  demands.ReadHead();
  demands.Write("HTTP/1.1 407 Who\r\nProxy-Authenticate: Basic\r\nContent-Length: 0\r\n\r\n");
  EXPECT_THAT(answer.get().text,
              testing::MatchesRegex(
                  "the proxy one.test:[0-9]+ refused a tunnel to 127.0.0.[12]:81 with status 407"));
}

// Without a tunnel, the proxy's own error would pass for the receiver's response.
TEST_F(HttpPushSenderTest, UrlWithAnAddressGetsATunnelToo) {
  UseProxy("only,127.0.0.1:81");
  std::future<PushAnswer> future = Push("http://127.0.0.1:81/");
  const ReceiverSocket proxy(listener_.Accept());
  EXPECT_THAT(proxy.ReadHead(), testing::StartsWith("CONNECT 127.0.0.1:81 HTTP/1.1\r\n"));
  proxy.Write("HTTP/1.1 500 Unable to connect\r\nContent-Length: 0\r\n\r\n");
  const PushAnswer answer = future.get();
  EXPECT_EQ(answer.status_code, 0u);
  EXPECT_THAT(answer.text, testing::EndsWith("refused a tunnel to 127.0.0.1:81 with status 500"));
}

TEST_F(HttpPushSenderTest, ProxyGetsANameOnlyIfAllItsAddressesAreAllowed) {
  UseProxy("only,127.0.0.1:81", /*sends_names=*/true);
  for (const char* const url : {"http://pair.test:81/", "https://127.0.0.2:81/"}) {
    EXPECT_THAT(Push(url).get().text, testing::StartsWith("not sent: 127.0.0.2:81 is a loopback"));
  }
  EXPECT_FALSE(listener_.HasCaller());
  headers_ = {{"proxy-authorization", "Basic b3RoZXI="}};
  std::future<PushAnswer> answer = Push("http://one.test:81/a?b");
  const ReceiverSocket forwards(listener_.Accept());
  const std::string head = forwards.ReadHead();
  EXPECT_THAT(head, testing::StartsWith("POST http://one.test:81/a?b HTTP/1.1\r\n"));
  EXPECT_THAT(head, testing::HasSubstr("bWU6cEBzcw=="));
  EXPECT_THAT(head, testing::Not(testing::HasSubstr("b3RoZXI=")));
  forwards.Write("HTTP/1.1 407 Who\r\nContent-Length: 0\r\n\r\n");
  EXPECT_EQ(answer.get().text, absl::StrCat("the proxy one.test:", listener_.port,
                                            " refused the request with status 407"));

  answer = Push("https://one.test:81/");
  EXPECT_THAT(ReceiverSocket(listener_.Accept()).ReadHead(),
              testing::StartsWith("CONNECT one.test:81 HTTP/1.1\r\n"));
  EXPECT_THAT(answer.get().text, testing::HasSubstr(" opened no tunnel to one.test:81: "));
}

TEST_F(HttpPushSenderTest, ExemptHostIsReachedDirectly) {
  UseProxy("only,127.0.0.1", /*sends_names=*/false, "one.test");
  const ReceiverSocket receiver;
  std::future<PushAnswer> answer = Push(receiver.Url("one.test"));
  ReceiverSocket(receiver.Accept()).Serve();
  EXPECT_EQ(answer.get().status_code, 204u);
  EXPECT_FALSE(listener_.HasCaller());
}

TEST_F(HttpPushSenderTest, ReceiverThatHangsLeavesRoomForOthers) {
  std::vector<std::future<PushAnswer>> hanging;
  hanging.reserve(6);
  for (int i = 0; i < 6; ++i) hanging.push_back(Push(listener_.Url()));
  EXPECT_TRUE(Push(listener_.Url()).get().is_unsent);
  const ReceiverSocket others[3];
  const std::unique_ptr<ReceiverSocket> oldest = Kept(others[0]);
  const std::unique_ptr<ReceiverSocket> second = Kept(others[1]);
  const std::unique_ptr<ReceiverSocket> third = Kept(others[2]);
  EXPECT_EQ(oldest->ReadHead(), "");
  EXPECT_EQ(places_.CountOpen(), 8u);

  sender_->Stop();
  for (std::future<PushAnswer>& answer : hanging) EXPECT_TRUE(answer.get().is_unsent);
  EXPECT_TRUE(Push(listener_.Url()).get().is_unsent);
  EXPECT_EQ(places_.CountOpen(), 0u);
}

TEST_F(HttpPushSenderTest, StopTellsWhichRequestsHadLeft) {
  std::future<PushAnswer> unresolved = Push(listener_.Url("silent.test"));
  std::future<PushAnswer> written = Push(listener_.Url());
  const ReceiverSocket connection(listener_.Accept());
  EXPECT_NE(connection.ReadHead(), "");
  connection.Write("HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n");
  sender_->Stop();
  EXPECT_TRUE(written.get().was_interrupted);
  EXPECT_FALSE(unresolved.get().was_interrupted);
}

}  // namespace
}  // namespace holdfast
