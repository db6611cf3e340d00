#include "base/spare_poller.h"

#include <grpc/support/cpu.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/support/byte_buffer.h>

#include <functional>
#include <utility>

namespace holdfast {
namespace {

// From so many cores on half of them are as many as gRPC's threads.
constexpr unsigned kCoresWithoutSpare = 4;

}  // namespace

// A call on a channel without credentials. It never connects, fails at once, and runs `done` on one
// of gRPC's callback threads.
class DeadEndCall {
 public:
  explicit DeadEndCall(std::function<void(grpc::Status)> done) {
    stub_.UnaryCall(&context_, "/none", grpc::StubOptions(), &request_, &response_,
                    std::move(done));
  }

 private:
  grpc::ClientContext context_;
  const grpc::ByteBuffer request_{nullptr, 0};
  grpc::ByteBuffer response_;
  grpc::GenericStub stub_{grpc::CreateChannel("", nullptr)};
};

void KeepGrpcCallbackThreads() {
  // volatile keeps the pointer where a leak checker finds it.
  [[maybe_unused]] static DeadEndCall* volatile kept = new DeadEndCall([](const grpc::Status&) {});
}

SparePoller::SparePoller() {
  if (gpr_cpu_num_cores() >= kCoresWithoutSpare) return;
  call_ = std::make_unique<DeadEndCall>([this](const grpc::Status&) {
    wake_.WaitForNotification();
    woken_.Notify();
  });
}

SparePoller::~SparePoller() {
  if (call_ == nullptr) return;
  wake_.Notify();
  woken_.WaitForNotification();
}

}  // namespace holdfast
