// library_client STYLE ADDRESS SECONDS
//
// Keeps 64 unary enqueues in flight on 4 connections with gRPC's C++ client, and prints how many
// succeeded. STYLE says how the library is used; see kStyles.

#include <algorithm>
#include <array>
#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <thread>
#include <vector>

#include "absl/synchronization/blocking_counter.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "base/monotonic_time.h"
#include "base/spare_poller.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"

namespace holdfast {
namespace {

constexpr size_t kConnections = 4;
constexpr size_t kCallers = 64;

struct Caller {
  // Prepares the next call. False: the time is up.
  bool Next() {
    CHECK(status.ok());
    calls += context.has_value() ? 1 : 0;
    context.emplace();
    return MonotonicTime::Now() < end;
  }

  v1::Holdfast::Stub* stub = nullptr;
  MonotonicTime end;
  v1::EnqueueRequest request;
  v1::EnqueueResponse response;
  std::optional<grpc::ClientContext> context;
  grpc::Status status;
  uint64_t calls = 0;
};
using Callers = std::array<Caller, kCallers>;

void CallOnThreads(Callers* callers) {
  std::vector<std::jthread> threads;
  for (Caller& caller : *callers) {
    threads.emplace_back([&caller] {
      while (caller.Next()) {
        caller.status = caller.stub->Enqueue(&*caller.context, caller.request, &caller.response);
      }
    });
  }
}

void CallBack(Caller* caller, absl::BlockingCounter* running) {
  if (!caller->Next()) return void(running->DecrementCount());
  caller->stub->async()->Enqueue(&*caller->context, &caller->request, &caller->response,
                                 [=](const grpc::Status& status) {
                                   caller->status = status;
                                   CallBack(caller, running);
                                 });
}

void CallWithCallbacks(Callers* callers) {
  const SparePoller spare;
  absl::BlockingCounter running(kCallers);
  for (Caller& caller : *callers) CallBack(&caller, &running);
  running.Wait();
}

void CallWithQueue(Callers* callers) {
  grpc::CompletionQueue queue;
  const auto start = [&queue](Caller* caller) {
    if (!caller->Next()) return false;
    caller->stub->AsyncEnqueue(&*caller->context, caller->request, &queue)
        ->Finish(&caller->response, &caller->status, caller);
    return true;
  };
  size_t running = 0;
  for (Caller& caller : *callers) running += start(&caller) ? 1 : 0;
  void* tag = nullptr;
  for (bool ok = false; running > 0 && queue.Next(&tag, &ok);) {
    if (!start(static_cast<Caller*>(tag))) --running;
  }
}

struct Style {
  std::string_view name;
  void (*call)(Callers*);
  bool is_lean = false;  // without retries, channelz and the optional filters
};
constexpr Style kStyles[] = {{"blocking", CallOnThreads},
                             {"callback", CallWithCallbacks},
                             {"queue", CallWithQueue},
                             {"lean-queue", CallWithQueue, true}};

std::shared_ptr<grpc::Channel> Connect(const Style& style, const std::string& address) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  if (style.is_lean) {
    arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
    arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
    arguments.SetInt(GRPC_ARG_MINIMAL_STACK, 1);
  }
  return grpc::CreateCustomChannel(address, grpc::InsecureChannelCredentials(), arguments);
}

uint64_t CountCalls(const Style& style, const std::string& address, absl::Duration time) {
  std::array<std::unique_ptr<v1::Holdfast::Stub>, kConnections> stubs;
  for (auto& stub : stubs) stub = v1::Holdfast::NewStub(Connect(style, address));
  Callers callers;
  for (size_t i = 0; i < kCallers; ++i) {
    callers[i].stub = stubs[i % kConnections].get();
    callers[i].end = MonotonicTime::Now() + time;
    callers[i].request.set_queue("bench");
    callers[i].request.add_jobs()->set_body(std::string(100, 'x'));
  }
  style.call(&callers);
  uint64_t calls = 0;
  for (const Caller& caller : callers) calls += caller.calls;
  return calls;
}

}  // namespace
}  // namespace holdfast

int main(int argc, char** argv) {
  for (const holdfast::Style& style : holdfast::kStyles) {
    if (argc != 4 || style.name != argv[1]) continue;
    const absl::Duration time = absl::Seconds(std::clamp(std::atoi(argv[3]), 1, 600));
    std::puts(std::to_string(holdfast::CountCalls(style, argv[2], time)).c_str());
    return 0;
  }
  std::fputs("usage: library_client blocking|callback|queue|lean-queue ADDRESS SECONDS\n", stderr);
  return 2;
}
