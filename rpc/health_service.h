// The service grpc.health.v1.Health. The empty name and each service of the table report whether
// the server is ready. The name "alive", for liveness probes, is always SERVING.
//
// Thread-safety: thread-safe. Ownership: the table outlives it.

#ifndef HOLDFAST_RPC_HEALTH_SERVICE_H_
#define HOLDFAST_RPC_HEALTH_SERVICE_H_

#include <atomic>
#include <cstdint>
#include <set>
#include <string>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "rpc/method_table.h"
#include "rpc/service.h"

namespace grpc::health::v1 {
class HealthCheckRequest;
class HealthCheckResponse;
}  // namespace grpc::health::v1

namespace holdfast::rpc {

class HealthService final : public Service {
 public:
  // Only kServing reports SERVING. kStopped also ends all Watch calls.
  enum class Stage : uint8_t { kStarting, kServing, kDraining, kStopped };

  explicit HealthService(const MethodTable* table);

  // Does nothing if the server is at a later stage already.
  void Advance(Stage stage) ABSL_LOCKS_EXCLUDED(mutex_);

  // Until it is fit again, a server at kServing reports NOT_SERVING.
  void SetUnfit(bool is_unfit) ABSL_LOCKS_EXCLUDED(mutex_);
  bool is_unfit() const { return is_unfit_.load(std::memory_order_relaxed); }

 private:
  class Watch;
  enum class Subject : uint8_t { kUnknown, kLiveness, kReadiness };

  void Check(Call* call, const grpc::health::v1::HealthCheckRequest* request,
             grpc::health::v1::HealthCheckResponse* response);
  Subject SubjectOf(const std::string& name) const;
  void Report(Subject subject, Stage stage, grpc::health::v1::HealthCheckResponse* out) const;

  const MethodTable* const table_;
  std::atomic<bool> is_unfit_{false};
  absl::Mutex mutex_;
  Stage stage_ ABSL_GUARDED_BY(mutex_) = Stage::kStarting;
  std::set<Watch*> watches_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_HEALTH_SERVICE_H_
