// The service that a test's server needs in order to pass the client's check of its version.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_CLIENT_TESTING_FAKE_ADMIN_H_
#define HOLDFAST_CLIENT_TESTING_FAKE_ADMIN_H_

#include <atomic>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/admin.grpc.pb.h"

namespace holdfast {

class FakeAdmin final : public v1::Admin::Service {
 public:
  explicit FakeAdmin(std::string version = "0.5.0") : version_(std::move(version)) {}

  grpc::Status GetNodeInfo(grpc::ServerContext* context, const v1::GetNodeInfoRequest*,
                           v1::NodeInfo* info) override {
    const bool is_prompt = ++calls <= prompt_calls_;
    for (int64_t ms = 0; !is_prompt && ms < delay_ms_ && !context->IsCancelled(); ms += 10) {
      absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(10));
    }
    info->set_version(version_);
    info->set_feature_level(level);
    return grpc::Status::OK;
  }

  // Delays all responses but those to the first `prompt` calls.
  void Delay(absl::Duration delay, int prompt = 0) {
    prompt_calls_ = prompt;
    delay_ms_ = absl::ToInt64Milliseconds(delay);
  }

  std::atomic<uint32_t> level = 0;
  std::atomic<int> calls = 0;

 private:
  const std::string version_;
  std::atomic<int> prompt_calls_ = 0;
  std::atomic<int64_t> delay_ms_ = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_TESTING_FAKE_ADMIN_H_
