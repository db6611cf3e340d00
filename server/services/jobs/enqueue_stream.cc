#include "server/services/jobs/enqueue_stream.h"

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/message_batch.h"
#include "server/api/message_enqueue.h"
#include "server/api/message_fault.h"
#include "server/api/request_gate.h"
#include "server/services/jobs/unary.h"

namespace holdfast {

using google::protobuf::Arena;

namespace {

void FillRefusal(const grpc::Status& status, google::rpc::Status* out) {
  out->ParseFromString(status.error_details());
  out->set_code(status.error_code());
  out->set_message(status.error_message());
}

}  // namespace

void EnqueueStreamCall::Start(const CallEnvironment& environment, rpc::Call* call) {
  auto* stream = new EnqueueStreamCall(environment, call);
  call->Observe(stream);
  const bool entered = environment.calls->Enter(stream);
  Next next;
  {
    absl::MutexLock lock(&stream->mutex_);
    ++stream->acting_;
    if (!entered) stream->draining_ = true;
    next = stream->Decide();
  }
  stream->Act(next);
}

// A read and a write are begun by whoever sets the flag, so at most once at a time.
EnqueueStreamCall::Next EnqueueStreamCall::Decide() {
  Next next;
  if (finished_) return next;
  const bool room =
      order_.size() < kMessagesMax && bytes_in_flight_ < kBytesMax && results_ < kResultsMax;
  if (!reading_ && !read_all_ && !draining_ && room) {
    reading_ = true;
    next.read = true;
  }
  if (!writing_ && !broken_ && (!done_.empty() || !window_told_)) {
    writing_ = true;
    next.write = true;
  }
  return next;
}

bool EnqueueStreamCall::DecideFinish() {
  const bool told_all = broken_ || (done_.empty() && window_told_);
  if (finished_ || acting_ > 0 || writing_ || order_.size() > 0 || !told_all ||
      !(read_all_ || draining_)) {
    return false;
  }
  finished_ = true;
  return true;
}

void EnqueueStreamCall::Act(Next next) {
  if (next.read) call_->StartRead();
  if (next.write) WriteAcknowledgements();
  bool finish = false;
  bool all_read = false;
  {
    absl::MutexLock lock(&mutex_);
    --acting_;
    finish = DecideFinish();
    all_read = read_all_;
  }
  if (finish) call_->Finish(all_read ? grpc::Status::OK : DrainingFailure().ToGrpc());
}

void EnqueueStreamCall::OnRead(const rpc::Received* received) {
  const bool ok = received != nullptr;
  Message message;
  if (ok) message = Parse(*received);
  uint64_t number = 0;
  {
    absl::MutexLock lock(&mutex_);
    if (finished_) return;  // drained while this was on its way: it is not acknowledged
    ++acting_;
    if (ok) {
      number = order_.Begin(message.strands);
      bytes_in_flight_ += message.bytes;
    }
  }
  if (ok) Submit(std::move(message), number);
  read_arena_.Reset();  // no budget counts it, and the next read may be far off
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    reading_ = false;
    if (!ok) read_all_ = true;
    next = Decide();
  }
  Act(next);
}

EnqueueStreamCall::Message EnqueueStreamCall::Parse(const rpc::Received& received) {
  Message message{.bytes = received.size};
  auto* const request = Arena::CreateMessage<v1::EnqueueStreamRequest>(&read_arena_);
  if (const Violation violation = environment_.gate->Parse(received, request)) {
    message.refused = FailureOf(*violation).ToGrpc();
    google::protobuf::io::ArrayInputStream reader(received.bytes.data(),
                                                  static_cast<int>(received.bytes.size()));
    message.sequence = FindNumber(v1::EnqueueStreamRequest::kSequenceFieldNumber, &reader);
    return message;
  }
  message.sequence = request->sequence();
  message.queue = request->queue();
  message.jobs = static_cast<uint32_t>(request->jobs_size());
  message.has_batch = request->has_batch();
  message.refused = call_->Admit(*request, received.size);
  if (!message.refused.ok()) return message;
  const Violation violation =
      EncodeEnqueue(*request, environment_.body_bytes_max, &message.command);
  if (violation != nullptr) message.refused = FailureOf(*violation).ToGrpc();
  // One that names no queue stays behind all earlier ones.
  if (violation == nullptr || violation->field != "queue") {
    message.strands = StrandOf(std::hash<std::string_view>()(message.queue));
  }
  return message;
}

void EnqueueStreamCall::Submit(Message message, uint64_t number) {
  Done done{.sequence = message.sequence, .jobs = message.jobs};
  if (!message.refused.ok()) {
    done.refused = message.refused;
    Complete(number, message.bytes, std::move(done));
    return;
  }
  environment_.engine->Enqueue(
      message.queue, *std::move(message.command),
      [this, number, bytes = message.bytes, sequence = done.sequence, jobs = done.jobs,
       has_batch = message.has_batch](ExecuteResult result) {
        Complete(number, bytes,
                 {.sequence = sequence,
                  .jobs = jobs,
                  .has_batch = has_batch,
                  .refused = {},
                  .result = std::move(result)});
      },
      ClientOf(call_));
}

void EnqueueStreamCall::Complete(uint64_t number, size_t bytes, Done done) {
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    bytes_in_flight_ -= bytes;
    const size_t told = done_.size();
    order_.Finish(number, std::move(done), &done_);
    if (broken_) done_.clear();
    // A message without jobs counts too, or its unread refusals would pile up without a limit.
    for (size_t i = told; i < done_.size(); ++i) results_ += std::max<size_t>(done_[i].jobs, 1);
    next = Decide();
  }
  Act(next);
}

void EnqueueStreamCall::FillAcknowledgement(const Done& done, v1::EnqueueAcknowledgement* out) {
  out->set_sequence(done.sequence);
  if (!done.refused.ok()) {
    FillRefusal(done.refused, out->mutable_error());
  } else if (const auto failure = WholeFailure(done.result, done.jobs)) {
    failure->Fill(out->mutable_error());
  } else {
    FillEnqueueResults(done.result.outcome, out->mutable_results());
    out->set_replayed(done.result.outcome.replayed);
    if (done.has_batch) out->set_batch_state(BatchStateAfter(done.result.outcome));
  }
}

void EnqueueStreamCall::WriteAcknowledgements() {
  bool tell_window = false;
  writing_done_.clear();
  {
    absl::MutexLock lock(&mutex_);
    tell_window = !window_told_;
    window_told_ = true;
    size_t results = 0;
    size_t taken = 0;
    for (; taken < done_.size() && results < kResultsPerMessageMax; ++taken) {
      results += std::max<size_t>(done_[taken].jobs, 1);
      writing_done_.push_back(std::move(done_[taken]));
    }
    done_.erase(done_.begin(), done_.begin() + static_cast<std::ptrdiff_t>(taken));
    results_ -= results;
  }
  write_arena_.Reset();
  auto* response = Arena::CreateMessage<v1::EnqueueStreamResponse>(&write_arena_);
  if (tell_window) {
    response->mutable_window()->set_messages_max(kMessagesMax);
    response->mutable_window()->set_bytes_max(kBytesMax);
  }
  response->mutable_acknowledgements()->Reserve(static_cast<int>(writing_done_.size()));
  for (const Done& done : writing_done_) {
    FillAcknowledgement(done, response->add_acknowledgements());
  }
  call_->StartWrite(response->SerializeAsString());
}

void EnqueueStreamCall::OnWriteDone(bool ok) {
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    writing_ = false;
    if (!ok) {
      broken_ = true;
      read_all_ = true;
      done_.clear();
    }
    next = Decide();
  }
  Act(next);
}

void EnqueueStreamCall::OnCancel() {
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    broken_ = true;
    read_all_ = true;
    done_.clear();
    next = Decide();
  }
  Act(next);
}

void EnqueueStreamCall::Drain(MonotonicTime) {
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    draining_ = true;
    next = Decide();
  }
  Act(next);
}

void EnqueueStreamCall::OnDone() {
  environment_.calls->Leave(this);
  delete this;
}

}  // namespace holdfast
