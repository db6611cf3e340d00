#include "client/work_stream.h"

#include <algorithm>
#include <utility>

#include "client/leader_hint.h"

namespace holdfast {
namespace {

constexpr int kSettlementsPerMessage = 100;
// Of follow-ups and results. A larger settlement goes alone.
constexpr size_t kSettlementBytesPerMessage = 512 << 10;

int SettlementsThatFit(const v1::WorkRequest& request) {
  const int count = std::min(request.settlements_size(), kSettlementsPerMessage);
  size_t bytes = 0;
  for (int i = 0; i < count; ++i) {
    const v1::Settlement& settlement = request.settlements(i);
    if (settlement.has_complete_job() || settlement.delete_jobs().results_size() > 0) {
      bytes += settlement.ByteSizeLong();
    }
    if (i > 0 && bytes > kSettlementBytesPerMessage) return i;
  }
  return count;
}

}  // namespace

std::shared_ptr<WorkStream> WorkStream::Open(const Node& node, const v1::Subscribe& subscribe,
                                             OnResponse on_response, OnEnded on_ended,
                                             const ClientWarnings* rejecting) {
  std::shared_ptr<WorkStream> stream(new WorkStream(std::move(on_response), std::move(on_ended)));
  stream->self_ = stream;
  {
    absl::MutexLock lock(&stream->mutex_);
    if (subscribe.queues_size() == 1) AskForHint(subscribe.queues(0), stream->context_.get());
    if (rejecting != nullptr) rejecting->AskToReject(stream->context_.get());
    *stream->next_.mutable_subscribe() = subscribe;
  }
  if (node.check()->HasPassed()) {
    stream->Start(node);
  } else {
    stream->CheckAndStart(&node);
  }
  return stream;
}

void WorkStream::CheckAndStart(const Node* node) {
  const auto on_done = [this, node](const grpc::Status& status) {
    const grpc::Status verdict = status.ok() ? node->check()->Judge(info_) : status;
    {
      absl::MutexLock lock(&mutex_);
      check_context_.reset();
    }
    if (!verdict.ok()) return OnDone(verdict);
    Start(*node);
  };
  absl::MutexLock lock(&mutex_);
  check_context_ = std::make_unique<grpc::ClientContext>();
  node->admin()->async()->GetNodeInfo(check_context_.get(),
                                      &v1::GetNodeInfoRequest::default_instance(), &info_, on_done);
}

void WorkStream::Start(const Node& node) {
  {
    absl::MutexLock lock(&mutex_);
    node.holdfast()->async()->Work(context_.get(), this);
    writing_ = false;
    Flush();
  }
  AddHold();  // writes begin outside of reactions; until nothing more can be read
  StartRead(&response_);
  StartCall();
}

void WorkStream::Settle(const v1::Settlement& settlement) {
  absl::MutexLock lock(&mutex_);
  *next_.add_settlements() = settlement;
  Flush();
}

void WorkStream::AddCredits(uint32_t credits) {
  absl::MutexLock lock(&mutex_);
  next_.set_add_credits(next_.add_credits() + credits);
  Flush();
}

void WorkStream::Skip(const std::vector<std::string>& queues) {
  absl::MutexLock lock(&mutex_);
  next_.mutable_skip()->mutable_queues()->Assign(queues.begin(), queues.end());
  Flush();
}

void WorkStream::StopPushing() {
  absl::MutexLock lock(&mutex_);
  next_.set_stop_pushing(true);
  Flush();
}

void WorkStream::Report(const v1::WorkerHealth& health) {
  absl::MutexLock lock(&mutex_);
  *next_.mutable_health() = health;
  Flush();
}

void WorkStream::Close() {
  absl::MutexLock lock(&mutex_);
  closing_ = true;
  Flush();
}

void WorkStream::Cancel() {
  absl::MutexLock lock(&mutex_);
  if (check_context_ != nullptr) check_context_->TryCancel();
  if (context_ != nullptr) context_->TryCancel();
}

bool WorkStream::HasHint() {
  absl::MutexLock lock(&mutex_);
  return ReadHint(*context_).has_value();
}

void WorkStream::Flush() {
  if (writing_ || closed_) return;
  const bool something = next_.has_subscribe() || next_.add_credits() > 0 || next_.stop_pushing() ||
                         next_.settlements_size() > 0 || next_.has_health() || next_.has_skip();
  if (!something) {
    if (!closing_) return;
    closed_ = true;
    return StartWritesDone();
  }
  sending_.Clear();
  const int count = SettlementsThatFit(next_);
  if (count == next_.settlements_size()) {
    sending_.Swap(&next_);
  } else {
    sending_.mutable_settlements()->Reserve(count);
    for (int i = 0; i < count; ++i) {
      *sending_.add_settlements() = std::move(*next_.mutable_settlements(i));
    }
    next_.mutable_settlements()->DeleteSubrange(0, count);
    if (next_.has_subscribe()) sending_.set_allocated_subscribe(next_.release_subscribe());
    if (next_.has_skip()) sending_.set_allocated_skip(next_.release_skip());
    sending_.set_add_credits(next_.add_credits());
    next_.set_add_credits(0);
    sending_.set_stop_pushing(next_.stop_pushing());
    next_.set_stop_pushing(false);
  }
  writing_ = true;
  StartWrite(&sending_);
}

void WorkStream::OnReadDone(bool ok) {
  if (!ok) {
    {
      absl::MutexLock lock(&mutex_);
      // After a proxy's web page, gRPC gives no status until this side has ended too.
      if (!std::exchange(closed_, true)) StartWritesDone();
    }
    return RemoveHold();
  }
  on_response_(response_);
  StartRead(&response_);
}

void WorkStream::OnWriteDone(bool ok) {
  absl::MutexLock lock(&mutex_);
  writing_ = false;
  if (!ok) closed_ = true;
  Flush();
}

void WorkStream::OnDone(const grpc::Status& status) {
  {
    absl::MutexLock lock(&mutex_);
    context_.reset();
  }
  on_ended_(status);
  self_.reset();
}

}  // namespace holdfast
