// Plays a script against a session: frames, raw bytes, time, and a socket that stops taking output.
// Afterwards, every call must be gone and every byte returned to its pool.
//
// Each step is four bytes (action, flags, stream, length) and that much payload.

#include <google/protobuf/stubs/logging.h>
#include <google/protobuf/wrappers.pb.h>

#include <cstddef>
#include <cstdint>
#include <iterator>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "base/check.h"
#include "base/executor.h"
#include "base/timer_heap.h"
#include "rpc/health_service.h"
#include "rpc/reflection_service.h"
#include "server/net/http2/http2_session.h"

namespace holdfast {
namespace {

using google::protobuf::BytesValue;
using google::protobuf::UInt32Value;

constexpr size_t kPoolBytes = 256 << 10;
constexpr const char* kPaths[] = {"/f/Later", "/grpc.health.v1.Health/Check",
                                  "/grpc.health.v1.Health/Watch",
                                  "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo"};

// Smaller numbers send a frame of that type.
enum Action : uint8_t {
  kOpen = 10,
  kMessage,
  kRaw,
  kRun,
  kTick,
  kToggleSocket,
  kGoAway,
  kAbortCalls,
  kActions
};

struct ManualLoop final : Executor {
  void Post(Task task) override { tasks.Add(now, std::move(task)); }
  void RunAt(int64_t at_micros, Task task) override { tasks.Add(at_micros, std::move(task)); }
  bool IsCurrent() const override { return true; }
  int64_t MonotonicMicros() const override { return now; }
  int64_t WallMicros() const override { return now; }
  void Advance(int64_t micros) { tasks.RunDue(now += micros); }

  TimerHeap tasks;
  int64_t now = 0;
};

struct FakeSocket final : Http2Session::Socket {
  void Send(std::string_view) override {}
  size_t Unsent() const override { return blocked ? SIZE_MAX : 0; }
  void Finish() override { finished = true; }

  bool blocked = false;
  bool finished = false;
};

struct SlowService final : rpc::Service {
  SlowService() : Service("f", rpc::Audience::kClients) { Serve("Later", &SlowService::Later); }
  void Later(rpc::Call* call, const UInt32Value* size, BytesValue* response) {
    response->mutable_value()->resize(size->value() % kPoolBytes);
    call->loop()->RunAt(call->loop()->MonotonicMicros() + 1, [call] { call->Finish({}); });
  }
};

struct CountingGuard final : rpc::Guard {
  grpc::Status OnCall(rpc::Call* call) override {
    CHECK(open.insert(call).second);
    const std::string refusal(call->Metadata("refuse"));
    return refusal.empty() ? grpc::Status()
                           : grpc::Status(grpc::StatusCode::UNKNOWN, refusal, refusal);
  }
  grpc::Status OnMessage(rpc::Call* call, const rpc::Message&, size_t) override {
    CHECK(open.contains(call));
    return {};
  }
  void OnEnd(rpc::Call* call, const rpc::Message*, const grpc::Status&) override {
    CHECK_EQ(open.erase(call), 1u);
  }

  std::set<rpc::Call*> open;
};

std::string Frame(uint8_t type, char flags, char stream, const std::string& payload) {
  return std::string{0,
                     static_cast<char>(payload.size() >> 8),
                     static_cast<char>(payload.size()),
                     static_cast<char>(type),
                     flags,
                     0,
                     0,
                     0,
                     stream} +
         payload;
}

// A literal field in HPACK.
std::string Field(const std::string& name, const std::string& value) {
  return std::string{0, static_cast<char>(name.size())} + name + static_cast<char>(value.size()) +
         value;
}

std::string BytesOf(uint8_t action, char flags, char stream, const std::string& payload) {
  if (action == kRaw) return payload;
  if (action == kMessage) {
    const std::string prefix = {static_cast<char>(flags >> 1 & 1), 0, 0, 0,
                                static_cast<char>(payload.size())};
    return Frame(0, static_cast<char>(flags & 1), stream, prefix + payload);
  }
  if (action != kOpen) return Frame(action, flags, stream, payload);
  return Frame(1, 4, stream,
               Field(":method", "POST") + Field(":scheme", "http") + Field(":authority", "a") +
                   Field(":path", kPaths[static_cast<uint8_t>(flags) % std::size(kPaths)]) +
                   Field("content-type", "application/grpc") + payload);
}

void Play(std::string_view script, const rpc::MethodTable& table, const CountingGuard& guard,
          BufferPools* pools) {
  ManualLoop loop;
  FakeSocket socket;
  const auto session = std::make_shared<Http2Session>(
      Http2Session::Parts{.table = &table,
                          .pools = pools,
                          .loop = &loop,
                          .socket = &socket,
                          .connection = std::make_shared<rpc::Connection>()});
  session->Receive("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + Frame(4, 0, 0, ""));
  while (script.size() >= 4 && !socket.finished) {
    const auto action = static_cast<uint8_t>(static_cast<uint8_t>(script[0]) % kActions);
    const std::string payload(script.substr(4, static_cast<uint8_t>(script[3])));
    if (action <= kRaw) {
      session->Receive(BytesOf(action, script[1], script[2], payload));
    } else if (action == kRun) {
      loop.Advance(1);
    } else if (action == kTick) {
      loop.Advance(Http2Session::kTickMicros);
      session->Tick();
    } else if (action == kToggleSocket) {
      if (std::exchange(socket.blocked, !socket.blocked)) session->OnSent();
    } else if (action == kGoAway) {
      session->GoAway();
    } else {
      for (rpc::Call* const call : guard.open) call->Abort(grpc::Status::CANCELLED);
    }
    script.remove_prefix(4 + payload.size());
  }
  session->OnClosed();
  loop.Advance(Http2Session::kTickMicros);
  CHECK_EQ(session.use_count(), 1);
  CHECK(guard.open.empty());
  for (BufferPool::Account* const account :
       {&session->accounts().requests, &session->accounts().responses}) {
    size_t held = 0;
    CHECK(account->Set(&held, kPoolBytes / 2));
  }
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const google::protobuf::LogSilencer silencer;
  holdfast::CountingGuard guard;
  holdfast::rpc::MethodTable table({.guard = &guard, .message_bytes_max = 200});
  holdfast::SlowService slow;
  holdfast::rpc::HealthService health(&table);
  holdfast::rpc::ReflectionService reflection(&table, "v1");
  table.Add(&slow);
  table.Add(&health);
  table.Add(&reflection);
  holdfast::BufferPools pools(holdfast::kPoolBytes);
  holdfast::Play({reinterpret_cast<const char*>(data), size}, table, guard, &pools);
  return 0;
}
