#include "rpc/health_service.h"

#include <algorithm>
#include <string>
#include <utility>

#include "proto/grpc/health.pb.h"

namespace holdfast::rpc {

using grpc::health::v1::HealthCheckRequest;
using grpc::health::v1::HealthCheckResponse;

// The service's mutex guards the members.
class HealthService::Watch final : public Observer {
 public:
  Watch(HealthService* health, Call* call) : health_(health), call_(call) {}

  void Update(Stage stage) {
    if (finished_ || writing_) return;
    HealthCheckResponse response;
    health_->Report(subject_, stage, &response);
    if (std::exchange(sent_, response.status()) != response.status()) {
      writing_ = true;
      call_->StartWrite(response.SerializeAsString());
    } else if (stage == Stage::kStopped) {
      End(health_->table_->options().closed);
    }
  }

 private:
  void OnRead(const Received* message) override {
    HealthCheckRequest request;
    grpc::Status status(grpc::StatusCode::INTERNAL, "The call ended without a request.");
    if (message != nullptr) {
      status = health_->table_->Parse(call_->method(), *message, &request);
      if (status.ok()) status = call_->Admit(request, message->size);
    }
    absl::MutexLock lock(&health_->mutex_);
    if (!status.ok()) return End(status);
    subject_ = health_->SubjectOf(request.service());
    health_->watches_.insert(this);
    Update(health_->stage_);
  }

  void OnWriteDone(bool) override {
    absl::MutexLock lock(&health_->mutex_);
    writing_ = false;
    Update(health_->stage_);
  }

  void OnCancel() override {
    absl::MutexLock lock(&health_->mutex_);
    End(grpc::Status::CANCELLED);
  }

  void OnDone() override {
    {
      absl::MutexLock lock(&health_->mutex_);
      health_->watches_.erase(this);
    }
    delete this;
  }

  void End(const grpc::Status& status) {
    if (!std::exchange(finished_, true)) call_->Finish(status);
  }

  HealthService* const health_;
  Call* const call_;
  Subject subject_ = Subject::kUnknown;
  HealthCheckResponse::ServingStatus sent_ = HealthCheckResponse::UNKNOWN;
  bool writing_ = false;
  bool finished_ = false;
};

HealthService::HealthService(const MethodTable* table)
    : Service("grpc.health.v1.Health", Audience::kProbes), table_(table) {
  Serve("Check", &HealthService::Check);
  ServeStream("Watch", [this](Call* call) {
    call->Observe(new Watch(this, call));
    call->StartRead();
  });
}

void HealthService::Advance(Stage stage) {
  absl::MutexLock lock(&mutex_);
  stage_ = std::max(stage_, stage);
  for (Watch* const watch : watches_) watch->Update(stage_);
}

void HealthService::SetUnfit(bool is_unfit) {
  is_unfit_.store(is_unfit, std::memory_order_relaxed);
  Advance(Stage::kStarting);  // tells the watches
}

void HealthService::Check(Call* call, const HealthCheckRequest* request,
                          HealthCheckResponse* response) {
  const Subject subject = SubjectOf(request->service());
  if (subject == Subject::kUnknown) {
    return call->Finish({grpc::StatusCode::NOT_FOUND, "This node has no such service."});
  }
  absl::MutexLock lock(&mutex_);
  Report(subject, stage_, response);
  call->Finish(grpc::Status::OK);
}

HealthService::Subject HealthService::SubjectOf(const std::string& name) const {
  if (name == "alive") return Subject::kLiveness;
  for (const Service* const service : table_->services()) {
    if (name == service->name()) return Subject::kReadiness;
  }
  return name.empty() ? Subject::kReadiness : Subject::kUnknown;
}

void HealthService::Report(Subject subject, Stage stage, HealthCheckResponse* out) const {
  if (subject == Subject::kUnknown) return out->set_status(HealthCheckResponse::SERVICE_UNKNOWN);
  const bool serves = subject == Subject::kLiveness || (stage == Stage::kServing && !is_unfit());
  out->set_status(serves ? HealthCheckResponse::SERVING : HealthCheckResponse::NOT_SERVING);
}

}  // namespace holdfast::rpc
