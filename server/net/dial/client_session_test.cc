// A client's session against scripted frames.

#include "server/net/dial/client_session.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/coding.h"

namespace holdfast {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

enum FrameType : uint8_t { kData = 0, kHeaders = 1, kReset = 3, kSettings = 4, kGoAway = 7 };
constexpr uint8_t kWindowUpdate = 8;
constexpr uint8_t kEndHeaders = 4;
constexpr uint8_t kEndHeadersAndStream = 5;
constexpr size_t kTestMessageBytesMax = 8 << 20;

struct RawFrame {
  uint8_t type = 0;
  uint8_t flags = 0;
  int32_t stream = 0;
  std::string payload;
};

std::string Number(size_t value) {
  std::string bytes;
  PutBigEndian32(&bytes, static_cast<uint32_t>(value));
  return bytes;
}

std::string Literal(const std::string& name, const std::string& value) {
  return std::string{0, static_cast<char>(name.size())} + name + static_cast<char>(value.size()) +
         value;
}

std::string Framed(const std::string& message) { return '\0' + Number(message.size()) + message; }

class ClientSessionTest : public testing::Test {
 protected:
  ClientSessionTest() {
    std::string preface;
    session_.TakeOutput(SIZE_MAX, &preface);
  }

  void Hear(const RawFrame& frame) {
    session_.Receive(Number(frame.payload.size()).substr(1) + static_cast<char>(frame.type) +
                     static_cast<char>(frame.flags) + Number(static_cast<size_t>(frame.stream)) +
                     frame.payload);
  }
  void Accept(const std::string& http_status = "200") {
    Hear({kSettings, 0, 0, ""});
    Hear({kHeaders, kEndHeaders, stream_, Literal(":status", http_status)});
  }
  void HearData(const std::string& bytes) {
    for (size_t at = 0; at < bytes.size(); at += 16384) {
      Hear({kData, 0, stream_, bytes.substr(at, 16384)});
    }
  }
  // The payloads of the stream's frames of this type.
  std::string Sent(uint8_t type) {
    std::string out;
    written_ = session_.TakeOutput(SIZE_MAX, &out);
    std::string payloads;
    for (size_t at = 0; at < out.size();) {
      uint32_t size = 0;
      ByteReader('\0' + out.substr(at, 3)).BigEndian32(&size);
      const bool is_ours = out.substr(at + 5, 4) == Number(static_cast<size_t>(stream_));
      if (is_ours && out[at + 3] == static_cast<char>(type)) payloads += out.substr(at + 9, size);
      at += 9 + size;
    }
    return payloads;
  }
  ClientSession::Event Next() {
    std::optional<ClientSession::Event> event = session_.NextEvent();
    EXPECT_TRUE(event.has_value());
    return std::move(event).value_or(ClientSession::Event());
  }
  grpc::Status End() { return Next().end.value_or(grpc::Status::CANCELLED); }

  ClientSession session_{
      {.scheme = "http", .authority = "a:1", .message_bytes_max = kTestMessageBytesMax}};
  const int32_t stream_ = session_.Open("/s/M");
  ClientSession::Streams written_;
};

TEST_F(ClientSessionTest, MessageWaitsForTheWindowAndArrivesWhole) {
  const auto body = std::make_shared<const std::string>(std::string(100'000, 'b') + "tail");
  session_.Write(stream_, {.head = "head", .body = {{body, 0, 0}, {body, 4, 100'000}}});
  std::string sent = Sent(kData);
  EXPECT_EQ(sent.size(), 65'535u);
  EXPECT_THAT(written_, IsEmpty());
  Accept();
  Hear({kWindowUpdate, 0, 0, Number(1 << 20)});
  Hear({kWindowUpdate, 0, stream_, Number(1 << 20)});
  sent += Sent(kData);
  EXPECT_EQ(sent, Framed("head" + body->substr(4)));
  EXPECT_THAT(written_, ElementsAre(stream_));
  EXPECT_EQ(body.use_count(), 1);
}

TEST_F(ClientSessionTest, OutputStopsAtItsLimit) {
  session_.Write(stream_, {.head = std::string(60'000, 'h'), .body = {}});
  std::string out;
  EXPECT_THAT(session_.TakeOutput(1000, &out), IsEmpty());
  EXPECT_EQ(out.size(), 9u + 16384);
}

TEST_F(ClientSessionTest, StatusFollowsTheMessagesThatWereNotReadYet) {
  Accept();
  HearData(Framed("one") + Framed(""));
  Hear({kHeaders, kEndHeadersAndStream, stream_,
        Literal("grpc-status", "9") + Literal("grpc-message", "caf%C3%a9 %zz 100%") +
            Literal("grpc-status-details-bin", "ZGV0YWlscw")});
  session_.Fail("the socket closed afterwards");
  for (const char* const expected : {"one", ""}) {
    EXPECT_FALSE(session_.NextEvent().has_value());
    session_.Read(stream_);
    const ClientSession::Event event = Next();
    EXPECT_FALSE(event.end.has_value());
    EXPECT_EQ(event.message, expected);
  }
  const grpc::Status status = End();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::FAILED_PRECONDITION);
  EXPECT_EQ(status.error_message(), "café %zz 100%");
  EXPECT_EQ(status.error_details(), "details");
  EXPECT_FALSE(session_.NextEvent().has_value());
}

TEST_F(ClientSessionTest, WindowReopensOnlyWhileTheReaderWaits) {
  Accept();
  Hear({kSettings, 1, 0, ""});
  const std::string message(ClientSession::kStreamWindowBytes, 'm');
  const std::string bytes = Framed(message);
  HearData(bytes.substr(0, message.size()));
  EXPECT_FALSE(session_.NextEvent().has_value());
  EXPECT_EQ(Sent(kWindowUpdate), "");
  session_.Read(stream_);
  EXPECT_FALSE(session_.NextEvent().has_value());
  EXPECT_EQ(Sent(kWindowUpdate), Number(message.size()));
  HearData(bytes.substr(message.size()));
  EXPECT_TRUE(Next().message == message);
}

TEST_F(ClientSessionTest, OversizedMessageEndsTheStreamBeforeItIsBuffered) {
  Accept();
  session_.Read(stream_);
  HearData('\0' + Number(kTestMessageBytesMax + 1) + std::string(16'000, 'x'));
  EXPECT_THAT(End().error_message(), HasSubstr("too large"));
  EXPECT_NE(Sent(kReset), "");
}

TEST_F(ClientSessionTest, ErrorPageOfAProxyIsNoMessage) {
  session_.Read(stream_);
  Accept("502");
  HearData(Framed("bad gateway"));
  const grpc::Status status = End();
  EXPECT_EQ(status.error_code(), grpc::StatusCode::UNAVAILABLE);
  EXPECT_THAT(status.error_message(), HasSubstr("HTTP status 502"));
}

TEST_F(ClientSessionTest, EndWithoutAStatusIsNoSuccess) {
  Accept();
  Hear({kData, 1, stream_, ""});
  EXPECT_EQ(End().error_code(), grpc::StatusCode::UNAVAILABLE);
}

TEST_F(ClientSessionTest, ResetEndsTheStream) {
  Accept();
  Hear({kReset, 0, stream_, Number(8)});
  EXPECT_THAT(End().error_message(), HasSubstr("reset (CANCEL)"));
  EXPECT_EQ(Sent(kReset), "");
}

TEST_F(ClientSessionTest, GoAwayKeepsAcceptedStreamsAndEndsTheOthers) {
  Accept();
  const int32_t late = session_.Open("/s/M");
  Hear({kGoAway, 0, 0, Number(static_cast<size_t>(stream_)) + Number(0)});
  Sent(kData);
  EXPECT_TRUE(session_.has_new_end());
  EXPECT_EQ(Next().stream, late);
  std::string out;
  session_.TakeOutput(SIZE_MAX, &out);
  EXPECT_EQ(out, "");  // a reset of a stream that the server never saw would end the connection
  EXPECT_EQ(session_.Open("/s/M"), 0);
  session_.Read(stream_);
  HearData(Framed("still here"));
  EXPECT_EQ(Next().message, "still here");
}

TEST_F(ClientSessionTest, GoAwayWithAnErrorGivesItsReason) {
  Accept();
  Hear({kGoAway, 0, 0, Number(static_cast<size_t>(stream_)) + Number(11) + "too_many_pings\n"});
  EXPECT_THAT(End().error_message(), HasSubstr("ENHANCE_YOUR_CALM 'too_many_pings\\n'"));
}

TEST_F(ClientSessionTest, AnswerInAnotherProtocolSaysWhatToCheck) {
  session_.Receive("HTTP/1.1 400 Bad Request\r\n\r\n");
  Sent(kData);
  EXPECT_THAT(End().error_message(), HasSubstr("gRPC port"));
  EXPECT_TRUE(session_.has_failed());
}

}  // namespace
}  // namespace holdfast
