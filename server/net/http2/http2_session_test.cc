// Frames in, frames out (RFC 9113), under simulated time and without a socket.

#include "server/net/http2/http2_session.h"

#include <google/protobuf/wrappers.pb.h>
#include <nghttp2/nghttp2.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "base/testing/simulated_executor.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using google::protobuf::BytesValue;
using Fields = std::map<std::string, std::string>;

constexpr size_t kSessionPoolBytes = 256 << 10;
constexpr size_t kFrameHeadBytes = 9;
constexpr uint8_t kEnd = NGHTTP2_FLAG_END_STREAM;

std::string BigEndian(size_t value, int bytes) {
  std::string text;
  for (int i = bytes - 1; i >= 0; --i) text += static_cast<char>(value >> (8 * i));
  return text;
}

uint32_t FromBigEndian(std::string_view bytes) {
  uint32_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<uint8_t>(byte);
  return value;
}

std::string Frame(uint8_t type, uint8_t flags, uint32_t stream, const std::string& payload) {
  return BigEndian(payload.size(), 3) + BigEndian(type, 1) + BigEndian(flags, 1) +
         BigEndian(stream, 4) + payload;
}

// The headers of a call to Echo, with `changed` added or replaced. Each text has under 127 bytes.
std::string Headers(uint32_t stream, Fields changed = {}) {
  changed.insert({{":method", "POST"},
                  {":scheme", "http"},
                  {":authority", "a"},
                  {":path", "/test/Echo"},
                  {"content-type", "application/grpc"}});
  std::string block;
  for (const auto& [name, value] : changed) {
    block.append(BigEndian(name.size(), 2)).append(name);
    block.append(BigEndian(value.size(), 1)).append(value);
  }
  return Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, stream, block);
}

std::string GrpcMessage(const std::string& text) {
  BytesValue message;
  message.set_value(text);
  return BigEndian(message.ByteSizeLong(), 5) + message.SerializeAsString();
}

std::string Data(uint32_t stream, const std::string& bytes, uint8_t flags = kEnd) {
  return Frame(NGHTTP2_DATA, flags, stream, bytes);
}

std::string WindowUpdate(uint32_t stream, size_t bytes) {
  return Frame(NGHTTP2_WINDOW_UPDATE, 0, stream, BigEndian(bytes, 4));
}

std::string CancelFrame(uint32_t stream) {
  return Frame(NGHTTP2_RST_STREAM, 0, stream, BigEndian(NGHTTP2_CANCEL, 4));
}

std::string PingFrame(uint8_t flags = 0) { return Frame(NGHTTP2_PING, flags, 0, "12345678"); }

// Echo and Fetch answer at once. Hold keeps its call until the client gives up, and Count also
// reads it.
class EchoService final : public rpc::Service, public rpc::Observer {
 public:
  EchoService() : Service("test", rpc::Audience::kClients) {
    Serve("Echo", &EchoService::Echo);
    Serve("Fetch", &EchoService::Fetch);
    Serve("Hold", &EchoService::Hold);
    ServeStream("Count", [this](rpc::Call* call) {
      Hold(call, nullptr, nullptr);
      call->StartRead();
    });
    ReuseResponses();
  }

  rpc::Call* held() const { return held_; }

  int calls = 0;
  int cancelled = 0;
  int messages = 0;

 private:
  void Echo(rpc::Call* call, const BytesValue* request, BytesValue* response) {
    ++calls;
    response->MergeFrom(*request);
    call->Finish({});
  }
  void Fetch(rpc::Call* call, const BytesValue*, BytesValue* response) {
    ++calls;
    response->set_value(std::string(8000, 'x'));
    call->Finish({});
  }
  void Hold(rpc::Call* call, const BytesValue*, BytesValue*) {
    held_ = call;
    call->Observe(this);
  }
  void OnRead(const rpc::Received* message) override {
    if (message == nullptr || cancelled > 0) return;
    ++messages;
    held_->StartRead();
  }
  void OnCancel() override {
    ++cancelled;
    held_->Finish(grpc::Status::CANCELLED);
  }
  void OnDone() override {}

  rpc::Call* held_ = nullptr;
};

// Decodes everything that the session sends.
class FrameRecorder final : public Http2Session::Socket {
 public:
  struct Reply {
    Fields fields;  // headers and trailers
    std::string data;
    std::vector<uint32_t> resets;
  };

  FrameRecorder() { CHECK_EQ(nghttp2_hd_inflate_new(&hpack_), 0); }
  ~FrameRecorder() { nghttp2_hd_inflate_del(hpack_); }
  FrameRecorder(const FrameRecorder&) = delete;
  FrameRecorder& operator=(const FrameRecorder&) = delete;

  void Send(std::string_view bytes) override {
    // nghttp2 hands over one whole frame at a time.
    const std::string_view payload = bytes.substr(kFrameHeadBytes);
    CHECK_EQ(FromBigEndian(bytes.substr(0, 3)), payload.size());
    const uint32_t stream = FromBigEndian(bytes.substr(5, 4));
    if (bytes[3] == NGHTTP2_DATA) replies[stream].data += payload;
    if (bytes[3] == NGHTTP2_HEADERS) Decode(payload, &replies[stream].fields);
    if (bytes[3] == NGHTTP2_PING) ++pings;
    if (bytes[3] == NGHTTP2_RST_STREAM) replies[stream].resets.push_back(FromBigEndian(payload));
    if (bytes[3] == NGHTTP2_GOAWAY) {
      last_streams.push_back(FromBigEndian(payload.substr(0, 4)));
      error = FromBigEndian(payload.substr(4, 4));
    }
  }
  size_t Unsent() const override { return blocked ? SIZE_MAX : 0; }
  void Finish() override { finished = true; }

  std::map<uint32_t, Reply> replies;
  std::vector<uint32_t> last_streams;  // of each GOAWAY
  uint32_t error = NGHTTP2_NO_ERROR;   // of the last GOAWAY
  int pings = 0;
  bool blocked = false;
  bool finished = false;

 private:
  void Decode(std::string_view block, Fields* fields) {
    for (int flags = 0; (flags & NGHTTP2_HD_INFLATE_FINAL) == 0;) {
      nghttp2_nv field = {};
      const ssize_t used = nghttp2_hd_inflate_hd2(
          hpack_, &field, &flags, reinterpret_cast<const uint8_t*>(block.data()), block.size(), 1);
      CHECK_GE(used, 0);
      block.remove_prefix(static_cast<size_t>(used));
      if ((flags & NGHTTP2_HD_INFLATE_EMIT) == 0) continue;
      (*fields)[std::string(field.name, field.name + field.namelen)].assign(
          field.value, field.value + field.valuelen);
    }
    nghttp2_hd_inflate_end_headers(hpack_);
  }

  nghttp2_hd_inflater* hpack_ = nullptr;
};

// A session after its handshake. At its end, no call and no counted byte may remain.
struct OpenSession {
  OpenSession() {
    table.Add(&service);
    Send(NGHTTP2_CLIENT_MAGIC + Frame(NGHTTP2_SETTINGS, 0, 0, ""));
  }
  ~OpenSession() {
    if (connection().end == rpc::ConnectionEnd::kOpen) Run([this] { session->OnClosed(); });
    EXPECT_EQ(session.use_count(), 1);
    for (auto* const account : {&session->accounts().requests, &session->accounts().responses}) {
      size_t held = 0;
      EXPECT_TRUE(account->Set(&held, kSessionPoolBytes / 2));
    }
  }

  rpc::Connection& connection() const { return *session->parts().connection; }
  void Run(Task task) {
    loop.Run(std::move(task));
    events.RunUntilIdle();
  }
  void Send(const std::string& bytes) {
    Run([&] { EXPECT_TRUE(session->Receive(bytes)); });
  }
  void Tick(int count) {
    for (int i = 0; i < count; ++i) {
      events.RunFor(Http2Session::kTickMicros);
      Run([this] { session->Tick(); });
    }
  }
  // "": the call has no trailers yet.
  std::string StatusOf(uint32_t stream) { return peer.replies[stream].fields["grpc-status"]; }

  EchoService service;
  rpc::MethodTable table{{.message_bytes_max = kSessionPoolBytes}};
  BufferPools pools{kSessionPoolBytes};
  EventQueue events;
  SimulatedExecutor loop{&events};
  FrameRecorder peer;
  std::shared_ptr<Http2Session> session = std::make_shared<Http2Session>(
      Http2Session::Parts{.table = &table,
                          .pools = &pools,
                          .loop = &loop,
                          .socket = &peer,
                          .connection = std::make_shared<rpc::Connection>()});
};

TEST(Http2SessionTest, InterleavedCallsSurviveAnySplit) {
  const std::string first = GrpcMessage("first");
  const std::string bytes = Headers(1) + Data(1, first.substr(0, 3), 0) + Headers(3) +
                            Data(3, GrpcMessage("second")) + Data(1, first.substr(3));
  for (size_t piece = 1; piece <= bytes.size(); ++piece) {
    OpenSession open;
    for (size_t at = 0; at < bytes.size(); at += piece) open.Send(bytes.substr(at, piece));
    ASSERT_EQ(open.peer.replies[1].data, first) << piece;
    ASSERT_EQ(open.peer.replies[3].data, GrpcMessage("second")) << piece;
    ASSERT_EQ(open.StatusOf(1) + open.StatusOf(3), "00") << piece;
  }
}

TEST(Http2SessionTest, CallSeesNothingOfTheMessagesBeforeIt) {
  OpenSession open;
  uint32_t stream = 1;
  for (const size_t size : {100, 0, 2000, 0, 50, 20}) {
    const std::string message = GrpcMessage(std::string(size, 'x'));
    open.Send(Headers(stream) + Data(stream, message));
    EXPECT_EQ(open.peer.replies[stream].data, message);
    stream += 2;
  }
}

std::string ManyCalls(uint32_t count) {
  std::string bytes;
  for (uint32_t i = 0; i < count; ++i)
    bytes += Headers(2 * i + 1) + Data(2 * i + 1, GrpcMessage("x"));
  return bytes;
}

TEST(Http2SessionTest, TurnEndsAfterItsShareOfCalls) {
  constexpr int kShare = Http2Session::kCallsPerTurn;
  const std::string bytes = ManyCalls(10 * kShare);
  OpenSession open;
  for (size_t at = 0; at < bytes.size();) {
    const int before = open.service.calls;
    open.Run([&] { at += open.session->ReceiveTurn(std::string_view(bytes).substr(at)); });
    ASSERT_GT(open.service.calls, before);
    ASSERT_LE(open.service.calls, before + 2 * kShare);
  }
  EXPECT_EQ(open.service.calls, 10 * kShare);
}

TEST(Http2SessionTest, LargeMessageNeedsOneTurn) {
  const std::string message = GrpcMessage(std::string(32'000, 'x'));
  const std::string bytes =
      Headers(1) + Data(1, message.substr(0, 16'384), 0) + Data(1, message.substr(16'384));
  OpenSession open;
  open.Run([&] { EXPECT_EQ(open.session->ReceiveTurn(bytes), bytes.size()); });
  EXPECT_EQ(open.peer.replies[1].data, message);
}

TEST(Http2SessionTest, TurnAfterAPauseTakesAllInput) {
  const std::string bytes = ManyCalls(5 * Http2Session::kCallsPerTurn);
  OpenSession open;
  open.events.RunFor(10 * Http2Session::kTickMicros);
  open.Run([&] { EXPECT_EQ(open.session->ReceiveTurn(bytes), bytes.size()); });
}

// Without ticks there is no timer, as in a process that was paused.
TEST(Http2SessionTest, StreamReadsNoMessageAfterItsDeadline) {
  OpenSession open;
  open.Send(Headers(1, {{":path", "/test/Count"}, {"grpc-timeout", "5S"}}) +
            Data(1, GrpcMessage("early"), 0));
  open.events.RunFor(6'000'000);
  open.Send(Data(1, GrpcMessage("late"), 0));
  EXPECT_EQ(open.service.messages, 1);
  EXPECT_EQ(open.StatusOf(1), std::to_string(grpc::DEADLINE_EXCEEDED));
}

TEST(Http2SessionTest, BadCallFailsAloneAndNeverReachesItsHandler) {
  const std::string good = GrpcMessage("x");
  const std::string huge = BigEndian(UINT32_MAX, 5) + std::string(1000, 'x');
  Fields many;
  for (int i = 0; i < 500; ++i) many["m" + std::to_string(i)] = "";
  const struct {
    const char* name;
    Fields fields;
    std::string body;
    const char* http;
    grpc::StatusCode code;
  } cases[] = {
      {"method", {{":method", "PUT"}}, good, "405", grpc::INTERNAL},
      {"content type", {{"content-type", "application/grpc-web"}}, good, "415", grpc::INTERNAL},
      {"path", {{":path", "/test/None"}}, good, "200", grpc::UNIMPLEMENTED},
      {"encoding", {{"grpc-encoding", "br"}}, good, "200", grpc::UNIMPLEMENTED},
      {"timeout unit", {{"grpc-timeout", "5x"}}, good, "200", grpc::INTERNAL},
      {"timeout sign", {{"grpc-timeout", "-5S"}}, good, "200", grpc::INTERNAL},
      {"timeout over", {{"grpc-timeout", "0m"}}, good, "200", grpc::DEADLINE_EXCEEDED},
      {"metadata", many, good, "200", grpc::INVALID_ARGUMENT},
      {"no message", {}, "", "200", grpc::INTERNAL},
      {"half a message", {}, good.substr(0, 6), "200", grpc::INTERNAL},
      {"undeclared compression", {}, "\x01" + good.substr(1), "200", grpc::INTERNAL},
      {"not protobuf", {}, BigEndian(1, 5) + "\xff", "200", grpc::INVALID_ARGUMENT},
      {"4 GiB", {}, huge, "200", grpc::INVALID_ARGUMENT},
  };
  for (const auto& each : cases) {
    SCOPED_TRACE(each.name);
    OpenSession open;
    open.Send(Headers(1, each.fields) + Data(1, each.body));
    EXPECT_EQ(open.peer.replies[1].fields[":status"], each.http);
    EXPECT_EQ(open.StatusOf(1), std::to_string(each.code));
    EXPECT_EQ(open.service.calls, 0);
    open.Send(Headers(3) + Data(3, good));
    EXPECT_EQ(open.StatusOf(3), "0");
  }
}

TEST(Http2SessionTest, BadFrameEndsTheConnectionAndItsCalls) {
  const std::string odd_index = Frame(NGHTTP2_HEADERS, NGHTTP2_FLAG_END_HEADERS, 3, "\xff\x7f");
  const struct {
    const char* name;
    std::string bytes;
    uint32_t error;
  } cases[] = {
      {"DATA on stream 0", Data(0, "x"), NGHTTP2_PROTOCOL_ERROR},
      {"DATA on an idle stream", Data(5, "x"), NGHTTP2_PROTOCOL_ERROR},
      {"even stream", Headers(2), NGHTTP2_PROTOCOL_ERROR},
      {"stray CONTINUATION", Frame(NGHTTP2_CONTINUATION, 0, 1, ""), NGHTTP2_PROTOCOL_ERROR},
      {"empty window", WindowUpdate(0, 0), NGHTTP2_PROTOCOL_ERROR},
      {"window overflow", WindowUpdate(0, INT32_MAX), NGHTTP2_FLOW_CONTROL_ERROR},
      {"short PING", Frame(NGHTTP2_PING, 0, 0, "1234"), NGHTTP2_FRAME_SIZE_ERROR},
      {"large frame", Data(1, std::string((16 << 10) + 1, 'x')), NGHTTP2_FRAME_SIZE_ERROR},
      {"unknown HPACK index", odd_index, NGHTTP2_COMPRESSION_ERROR},
  };
  for (const auto& each : cases) {
    SCOPED_TRACE(each.name);
    OpenSession open;
    open.Send(Headers(1, {{":path", "/test/Hold"}}) + Data(1, GrpcMessage("x"), 0));
    open.Send(each.bytes);
    EXPECT_EQ(open.peer.error, each.error);
    EXPECT_TRUE(open.peer.finished);
    open.Run([&] { open.session->OnClosed(); });
    EXPECT_EQ(open.service.cancelled, 1);
  }
}

TEST(Http2SessionTest, ResetCancelsTheHandler) {
  OpenSession open;
  open.Send(Headers(1, {{":path", "/test/Hold"}}) + Data(1, GrpcMessage("x")));
  EXPECT_EQ(open.service.cancelled, 0);
  open.Send(CancelFrame(1));
  EXPECT_EQ(open.service.cancelled, 1);
  EXPECT_FALSE(open.peer.finished);
}

// Leaves 10 of the 20,000 resets that a new connection may send.
void SpendMostResets(OpenSession* open) {
  std::string bytes = Headers(1);
  for (int i = 0; i < 19'990; ++i) bytes += CancelFrame(1);
  open->Send(bytes);
}

// Ordinary timeouts used to count as a flood, which closed the connection.
TEST(Http2SessionTest, OnlyEarlyResetsCountAsAFlood) {
  const struct {
    const char* name;
    const char* path;
    int64_t reset_after_micros;
    bool is_flood;
  } cases[] = {
      {"after the deadline", "/test/Hold", 11'000, false},
      {"just before the deadline", "/test/Hold", 9000, false},
      {"after the response", "/test/Echo", 1, false},
      {"long before the deadline", "/test/Hold", 1000, true},
  };
  for (const auto& each : cases) {
    OpenSession open;
    SpendMostResets(&open);
    for (uint32_t stream = 3; stream < 100 && !open.peer.finished; stream += 2) {
      open.Run([&] {
        open.session->Receive(Headers(stream, {{":path", each.path}, {"grpc-timeout", "10m"}}) +
                              Data(stream, GrpcMessage("x")));
        open.loop.RunAt(open.loop.MonotonicMicros() + each.reset_after_micros,
                        [&open, stream] { open.session->Receive(CancelFrame(stream)); });
      });
      open.events.RunFor(20'000);
    }
    EXPECT_EQ(open.peer.finished, each.is_flood) << each.name;
  }
}

TEST(Http2SessionTest, TinyTimeoutDoesNotExcuseAFloodOfResets) {
  for (const char* const timeout : {"0u", "1u"}) {
    OpenSession open;
    SpendMostResets(&open);
    for (uint32_t stream = 3; stream < 100 && !open.peer.finished; stream += 2) {
      open.Send(Headers(stream, {{"grpc-timeout", timeout}}) + CancelFrame(stream));
    }
    EXPECT_TRUE(open.peer.finished) << timeout;
  }
}

TEST(Http2SessionTest, TickAllowsResetsOfTheOpenCallsAndTwoThousandMore) {
  OpenSession open;
  SpendMostResets(&open);
  std::string resets;
  for (uint32_t stream = 3; stream < 100; stream += 2) {
    open.Send(Headers(stream));
    resets += CancelFrame(stream);
  }
  open.Tick(1);
  for (int i = 0; i < 2010; ++i) resets += CancelFrame(1);
  open.Send(resets);
  EXPECT_FALSE(open.peer.finished);
  open.Send(CancelFrame(1));
  EXPECT_TRUE(open.peer.finished);
}

TEST(Http2SessionTest, DeadlineIsKeptInEveryUnit) {
  for (const char* const timeout : {"2M", "120S", "120000m", "120000000u"}) {
    SCOPED_TRACE(timeout);
    OpenSession open;
    open.Send(Headers(1, {{":path", "/test/Hold"}, {"grpc-timeout", timeout}}) +
              Data(1, GrpcMessage("x")));
    open.Tick(119);
    EXPECT_EQ(open.StatusOf(1), "");
    open.Tick(1);
    EXPECT_EQ(open.StatusOf(1), std::to_string(grpc::DEADLINE_EXCEEDED));
    EXPECT_EQ(open.service.cancelled, 1);
  }
}

TEST(Http2SessionTest, StalledMessageIsGivenUpAfterAMinute) {
  OpenSession open;
  open.Send(Headers(1) + Data(1, GrpcMessage("x").substr(0, 6), 0));
  open.Tick(60);
  EXPECT_EQ(open.StatusOf(1), "");
  open.Tick(1);
  EXPECT_EQ(open.StatusOf(1), std::to_string(grpc::UNAVAILABLE));
}

TEST(Http2SessionTest, ResponseWaitsForTheSocketAndTheWindow) {
  const std::string message = GrpcMessage("0123456789");
  OpenSession open;
  open.Send(Frame(NGHTTP2_SETTINGS, 0, 0,
                  BigEndian(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 2) + BigEndian(3, 4)));
  open.peer.blocked = true;
  open.Send(Headers(1) + Data(1, message));
  EXPECT_EQ(open.peer.replies[1].data, "");
  open.peer.blocked = false;
  open.Run([&] { open.session->OnSent(); });
  EXPECT_EQ(open.peer.replies[1].data, message.substr(0, 3));
  EXPECT_EQ(open.StatusOf(1), "");
  open.Send(WindowUpdate(1, message.size()));
  EXPECT_EQ(open.peer.replies[1].data, message);
  EXPECT_EQ(open.StatusOf(1), "0");
}

TEST(Http2SessionTest, ManyUnreadSmallResponsesAreDroppedWhileThePoolIsFull) {
  OpenSession open;
  open.Send(Frame(NGHTTP2_SETTINGS, 0, 0,
                  BigEndian(NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 2) + BigEndian(0, 4)));
  const auto fetch = [&](uint32_t stream) {
    open.Send(Headers(stream, {{":path", "/test/Fetch"}}) + Data(stream, GrpcMessage("x")));
  };
  uint32_t stream = 1;
  for (; stream < 100; stream += 2) fetch(stream);
  EXPECT_TRUE(open.peer.replies[1].resets.empty());
  for (int tick = 0; tick < 5; ++tick, stream += 2) {
    fetch(stream);
    open.Tick(1);
  }
  EXPECT_EQ(open.peer.replies[1].resets, std::vector<uint32_t>{NGHTTP2_CANCEL});
}

TEST(Http2SessionTest, ConnectionMayBufferHalfOfThePool) {
  const std::string piece(16'000, 'x');
  OpenSession open;
  open.Send(Headers(1) + Data(1, BigEndian(kSessionPoolBytes, 5), 0));
  for (int i = 0; i < 8; ++i) open.Send(Data(1, piece, 0));
  EXPECT_EQ(open.StatusOf(1), "");
  open.Send(Data(1, piece, 0));
  EXPECT_EQ(open.StatusOf(1), std::to_string(grpc::RESOURCE_EXHAUSTED));
}

TEST(Http2SessionTest, TwentyIdlePingsATickAreAnswered) {
  OpenSession open;
  for (int tick = 0; tick < 2; ++tick) {
    open.Tick(1);
    for (int i = 0; i < 20; ++i) open.Send(PingFrame());
  }
  EXPECT_EQ(open.peer.pings, 40);
  EXPECT_FALSE(open.peer.finished);
  open.Send(PingFrame());
  EXPECT_EQ(open.peer.error, NGHTTP2_ENHANCE_YOUR_CALM);
  EXPECT_TRUE(open.peer.finished);
}

TEST(Http2SessionTest, GoAwayServesCallsInFlightAndNoLaterOnes) {
  OpenSession open;
  open.Run([&] { open.session->GoAway(); });
  open.Send(Headers(1));
  open.Send(PingFrame(NGHTTP2_FLAG_ACK));
  EXPECT_EQ(open.peer.last_streams, (std::vector<uint32_t>{INT32_MAX, 1}));
  open.Send(Headers(3) + Data(3, GrpcMessage("late")));
  EXPECT_FALSE(open.peer.finished);
  open.Send(Data(1, GrpcMessage("in flight")));
  EXPECT_EQ(open.StatusOf(1), "0");
  EXPECT_EQ(open.service.calls, 1);
  EXPECT_TRUE(open.peer.finished);
}

TEST(Http2SessionTest, ProbesShareOnePingAndEndAtTheNextBytes) {
  OpenSession open;
  int heard = 0;
  for (int i = 0; i < 2; ++i) open.Run([&] { open.connection().probe([&] { ++heard; }); });
  open.Tick(3);
  EXPECT_EQ(open.peer.pings, 1);
  EXPECT_EQ(heard, 0);
  open.Run([&] {
    open.session->OnHeard();
    EXPECT_EQ(heard, 0) << "it must run in its own task";
    EXPECT_EQ(open.connection().heard_micros, open.loop.MonotonicMicros());
  });
  open.Run([&] { open.session->OnHeard(); });
  EXPECT_EQ(heard, 2);
  open.Run([&] { open.connection().probe([&] { ++heard; }); });
  EXPECT_EQ(open.peer.pings, 2);
}

TEST(Http2SessionTest, ProbeOutlivesItsSession) {
  const auto heard = std::make_shared<bool>(false);
  std::shared_ptr<rpc::Connection> connection;
  {
    OpenSession open;
    connection = open.session->parts().connection;
    open.Run([&] { connection->probe([heard] { *heard = true; }); });
  }
  connection->probe([heard] { *heard = true; });
  EXPECT_FALSE(*heard);
  EXPECT_EQ(heard.use_count(), 1);
}

TEST(Http2SessionTest, OnlyAnUnannouncedCloseOfADirectClientIsBroken) {
  using End = rpc::ConnectionEnd;
  const auto settings = [](const std::map<size_t, size_t>& values) {
    std::string payload;
    for (const auto& [id, value] : values) payload += BigEndian(id, 2) + BigEndian(value, 4);
    return Frame(NGHTTP2_SETTINGS, 0, 0, payload);
  };
  const std::string goaway = Frame(NGHTTP2_GOAWAY, 0, 0, std::string(8, '\0'));
  const struct {
    const char* name;
    std::string bytes;
    End of_socket;
    End end;
  } cases[] = {
      {"no settings", Headers(1), End::kBroken, End::kBroken},
      {"the C core", settings({{2, 0}, {3, 0}, {4, 4'194'303}}), End::kBroken, End::kBroken},
      {"GOAWAY", goaway, End::kBroken, End::kOrderly},
      {"GOAWAY, then silence", goaway, End::kTimedOut, End::kTimedOut},
      {"protocol error", Data(0, "x"), End::kBroken, End::kOrderly},
      {"nginx", settings({{1, 0}, {2, 0}, {4, INT32_MAX}}), End::kBroken, End::kOrderly},
      {"HAProxy", settings({{2, 0}, {3, 100}}), End::kBroken, End::kOrderly},
      {"other proxies", Headers(1, {{"x-forwarded-for", "a"}}), End::kBroken, End::kOrderly},
  };
  for (const auto& each : cases) {
    OpenSession open;
    open.Send(each.bytes);
    open.Tick(1);
    open.Run([&] {
      open.session->OnClosed(each.of_socket);
      EXPECT_EQ(open.connection().end_micros, open.loop.MonotonicMicros());
    });
    EXPECT_EQ(open.connection().end, each.end) << each.name;
  }
}

TEST(Http2SessionTest, HeldOutputCountsUntilTheCallEnds) {
  constexpr size_t kShare = kSessionPoolBytes / 2;
  OpenSession open;
  open.Send(Headers(1, {{":path", "/test/Count"}}));
  BufferPool::Account& account = open.session->accounts().responses;
  open.Run([&] {
    EXPECT_TRUE(open.service.held()->HoldOutput(kShare));
    EXPECT_FALSE(open.service.held()->HoldOutput(kShare + 1));
  });
  EXPECT_EQ(account.bytes(), kShare);
  open.Tick(1);
  EXPECT_TRUE(account.is_under_pressure());
  open.Tick(1);
  EXPECT_FALSE(account.is_under_pressure());
  open.Send(CancelFrame(1));
  EXPECT_EQ(account.bytes(), 0u);
}

}  // namespace
}  // namespace holdfast
