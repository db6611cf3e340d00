// Plays a script against a client's session: a server's frames, raw bytes, and the client's own
// steps. Every stream must end exactly once, and get only the messages that it asked for.
//
// Each step is four bytes (action, flags, stream, length) and that much payload.

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "server/net/dial/client_session.h"

namespace holdfast {
namespace {

constexpr size_t kMessageBytesMax = 200;
constexpr size_t kOpenStreamsMax = 4;

// Smaller numbers send a frame of that type.
enum Action : uint8_t { kRaw = 10, kOpen, kWrite, kRead, kCancel, kSend, kPing, kActions };

struct Wanted {
  bool is_reading = false;
  bool is_writing = false;
};

struct Step {
  uint8_t action;
  char flags;
  char stream;
  std::string payload;
};

std::string FrameOf(const Step& step) {
  return std::string{0,
                     0,
                     static_cast<char>(step.payload.size()),
                     static_cast<char>(step.action),
                     step.flags,
                     0,
                     0,
                     0,
                     step.stream} +
         step.payload;
}

class Player {
 public:
  void Play(const Step& step) {
    if (step.action <= kRaw) {
      session_.Receive(step.action == kRaw ? step.payload : FrameOf(step));
    } else if (step.action == kOpen) {
      const int32_t stream = streams_.size() < kOpenStreamsMax ? session_.Open("/f/Call") : 0;
      if (stream != 0) CHECK(streams_.try_emplace(stream).second);
    } else if (step.action == kSend) {
      std::string out;
      for (const int32_t stream : session_.TakeOutput(size_t{1} << (step.flags & 15), &out)) {
        CHECK(std::exchange(streams_.at(stream).is_writing, false));
      }
    } else if (step.action == kPing) {
      session_.Ping();
    } else if (streams_.contains(step.stream)) {
      PlayOnStream(step);
    }
    TakeEvents();
  }

  void Finish() {
    session_.Fail("the end");
    for (TakeEvents(); !streams_.empty(); TakeEvents()) {
      auto& [stream, wanted] = *streams_.begin();
      CHECK(!std::exchange(wanted.is_reading, true));
      session_.Read(stream);
    }
  }

 private:
  void PlayOnStream(const Step& step) {
    Wanted& wanted = streams_.at(step.stream);
    if (step.action == kCancel) {
      session_.Cancel(step.stream);
      streams_.erase(step.stream);
    } else if (step.action == kRead) {
      wanted.is_reading = true;
      session_.Read(step.stream);
    } else if (!std::exchange(wanted.is_writing, true)) {
      const auto body = std::make_shared<const std::string>(step.payload.size() << 8, 'x');
      session_.Write(step.stream,
                     {.head = step.payload, .body = {{body, 0, 0}, {body, 0, body->size()}}});
    }
  }

  void TakeEvents() {
    while (const std::optional<ClientSession::Event> event = session_.NextEvent()) {
      if (event->end.has_value()) {
        CHECK_EQ(streams_.erase(event->stream), 1u);
        continue;
      }
      CHECK(std::exchange(streams_.at(event->stream).is_reading, false));
      CHECK_LE(event->message.size(), kMessageBytesMax);
    }
  }

  ClientSession session_{
      {.scheme = "http", .authority = "a", .message_bytes_max = kMessageBytesMax}};
  std::map<int32_t, Wanted> streams_;
};

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  std::string_view script(reinterpret_cast<const char*>(data), size);
  holdfast::Player player;
  while (script.size() >= 4) {
    const holdfast::Step step = {
        .action = static_cast<uint8_t>(static_cast<uint8_t>(script[0]) % holdfast::kActions),
        .flags = script[1],
        .stream = script[2],
        .payload = std::string(script.substr(4, static_cast<uint8_t>(script[3])))};
    player.Play(step);
    script.remove_prefix(4 + step.payload.size());
  }
  player.Finish();
  return 0;
}
