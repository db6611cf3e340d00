#include "rpc/call_driver.h"

#include <google/protobuf/message.h>

#include <memory>
#include <string>
#include <utility>

#include "base/executor.h"

namespace holdfast::rpc {
namespace {

// A stream with a backlog yields to other tasks after this many messages or bytes.
constexpr int kCallStepsPerTask = 64;
constexpr size_t kCallBytesPerTask = 1 << 20;

}  // namespace

CallDriver::CallDriver(const MethodTable* table, Executor* loop,
                       std::shared_ptr<Connection> connection, Wire* wire)
    : table_(table), wire_(wire) {
  loop_ = loop;
  connection_ = std::move(connection);
}

CallDriver::~CallDriver() = default;

void CallDriver::Start(const Method* method, std::shared_ptr<void> owner) {
  method_ = method;
  owner_ = std::move(owner);
  loop_->Post([this] { Run(); });
}

void CallDriver::OnReadable() {
  if (reading_ || phase_ == Phase::kAwaitingRequest) Signal(kStep);
}

void CallDriver::OnWritten() {
  written_ = true;
  if (writing_) Signal(kStep);
}

void CallDriver::OnClosed(Delivery delivery) {
  closed_ = true;
  cancelled_ |= delivery == Delivery::kLost;
  Signal(kStep);
}

void CallDriver::Finish(grpc::Status status) {
  if (!status.ok()) status_ = std::move(status);
  Signal(kFinish);
}

void CallDriver::Abort(grpc::Status status) {
  if (abort_claimed_.exchange(true)) return;
  abort_status_ = std::make_unique<grpc::Status>(std::move(status));
  Signal(kAbort);
}

void CallDriver::StartWrite(std::string encoded) {
  write_ = std::move(encoded);
  Signal(kWrite);
}

grpc::Status CallDriver::Admit(const Message& message, size_t size_bytes) {
  return guarded_ ? table_->options().guard->OnMessage(this, message, size_bytes) : grpc::Status();
}

void CallDriver::Signal(uint32_t signal) {
  // If a task is scheduled, it may destroy the call right after this line.
  if ((signals_.fetch_or(signal | kScheduled) & kScheduled) != 0) return;
  loop_->PostInBatch([this] { Run(); });
}

void CallDriver::Run() {
  task_bytes_ = 0;
  for (int step = 0; step < kCallStepsPerTask && task_bytes_ < kCallBytesPerTask; ++step) {
    // A call that is done keeps kScheduled, so late signals post nothing.
    if (Step(signals_.exchange(kScheduled))) return Complete();
    uint32_t idle = kScheduled;
    if (signals_.compare_exchange_strong(idle, 0)) return;
  }
  loop_->Post([this] { Run(); });
}

bool CallDriver::Step(uint32_t signals) {
  if ((signals & kAbort) != 0) BreakWire();
  if (cancelled_ && phase_ < Phase::kHandling) Refuse(grpc::Status::CANCELLED);
  if (phase_ == Phase::kNew) Begin();
  if (phase_ == Phase::kAwaitingRequest) ReadRequest();
  reading_ |= (signals & kRead) != 0;
  if ((signals & kWrite) != 0) {
    writing_ = true;
    if (!ended_ && !closed_) wire_->Write(std::exchange(write_, {}));
  }
  if ((signals & kFinish) != 0) SendStatus();
  if (observer_ != nullptr) {
    if (writing_ && (written_ || closed_)) {
      writing_ = false;
      observer_->OnWriteDone(std::exchange(written_, false));
    }
    // Messages that arrived before a cancellation still count, such as a worker's last settlement.
    if (reading_ && ReadForObserver()) {
      Signal(kStep);
      return false;
    }
    if (cancelled_ && !std::exchange(cancel_reported_, true)) observer_->OnCancel();
  }
  return closed_ && phase_ == Phase::kFinished;
}

void CallDriver::Begin() {
  Guard* const guard = table_->options().guard;
  guarded_ = guard != nullptr && method_ != nullptr;
  // The guard goes first, so that it can audit the table's refusals too.
  grpc::Status status = guarded_ ? guard->OnCall(this) : grpc::Status();
  if (!status.ok()) return Refuse(std::move(status));
  if (grpc::Status refusal = table_->Check(method_, *connection_); !refusal.ok())
    return Refuse(std::move(refusal));
  phase_ = method_->is_stream() ? Phase::kHandling : Phase::kAwaitingRequest;
  if (method_->is_stream()) method_->handler(this, nullptr, nullptr);
}

void CallDriver::ReadRequest() {
  Received message;
  const Wire::Input input = wire_->Read(&message);
  if (input == Wire::Input::kPending) return;
  if (input == Wire::Input::kEnd) {
    return Refuse({grpc::StatusCode::INTERNAL, "The call ended without a request."});
  }
  Message* const request = NewRequest(message.size);
  const bool too_late = method_->audience == Audience::kClients && table_->is_closed();
  const auto hold = [this](size_t extra_bytes) { return wire_->Hold(extra_bytes); };
  grpc::Status status =
      too_late ? table_->options().closed : table_->Parse(*method_, message, request, hold);
  if (status.ok() && request == small_request_.get()) small_request_.Weigh(message.bytes);
  wire_->Release();
  if (!status.ok()) return Refuse(std::move(status));
  request_ = request;
  is_request_cut_ = message.size > table_->MessageBytesMax(*method_);
  if (grpc::Status refusal = Admit(*request, message.size); !refusal.ok())
    return Refuse(std::move(refusal));
  phase_ = Phase::kHandling;
  response_ = ReusedMessage::Take(*method_->response);
  method_->handler(this, request, response_.get());
}

Message* CallDriver::NewRequest(size_t encoded_bytes) {
  if (encoded_bytes > kReusedBytesMax) return method_->request->New(&arena_.emplace());
  small_request_ = ReusedMessage::Take(*method_->request);
  return small_request_.get();
}

bool CallDriver::ReadForObserver() {
  Received message;
  const Wire::Input input = ended_ ? Wire::Input::kEnd : wire_->Read(&message);
  if (input == Wire::Input::kPending && !closed_) return false;
  reading_ = false;
  const bool has_message = input == Wire::Input::kMessage;
  task_bytes_ += message.size;
  observer_->OnRead(has_message ? &message : nullptr);
  if (has_message) wire_->Release();
  return has_message;
}

void CallDriver::Refuse(grpc::Status status) {
  status_ = std::move(status);
  SendStatus();
}

void CallDriver::SendStatus() {
  phase_ = Phase::kFinished;
  ReusedMessage response = std::move(response_);
  if (std::exchange(ended_, true) || closed_) return;
  if (response.get() == nullptr || !status_.ok()) return wire_->End(status_, nullptr);
  std::string encoded = response.get()->SerializeAsString();
  if (method_->reuses_responses) {
    response.Weigh(encoded);
    response.Return();
  }
  wire_->End(status_, &encoded);
}

void CallDriver::BreakWire() {
  const grpc::StatusCode code = abort_status_->error_code();
  aborted_by_server_ = code != grpc::CANCELLED && code != grpc::DEADLINE_EXCEEDED;
  // If the handler's status is on its way already, the wire reports whether it went out.
  if (!std::exchange(ended_, true)) cancelled_ = true;
  if (!closed_) wire_->Break(*abort_status_);
  if (phase_ < Phase::kHandling) Refuse(*abort_status_);
}

void CallDriver::Complete() {
  if (observer_ != nullptr) observer_->OnDone();
  if (guarded_) table_->options().guard->OnEnd(this, request_, status_);
  set_guard_state(nullptr);
  if (request_ != nullptr && request_ == small_request_.get()) small_request_.Return();
  const std::shared_ptr<void> last = std::move(owner_);
}

}  // namespace holdfast::rpc
