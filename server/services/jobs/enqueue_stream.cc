#include "server/services/jobs/enqueue_stream.h"

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "server/api/message_enqueue.h"
#include "server/api/message_fault.h"
#include "server/api/request_gate.h"
#include "server/api/stack_arena.h"
#include "server/api/wire_fields.h"
#include "server/auth/caller.h"
#include "server/engine/codec/command_codec.h"
#include "server/services/calls/unary.h"

namespace holdfast {

namespace {

std::string EncodeStreamRefusal(uint64_t sequence, const grpc::Status& status) {
  v1::EnqueueAcknowledgement acknowledgement;
  acknowledgement.set_sequence(sequence);
  google::rpc::Status* const error = acknowledgement.mutable_error();
  error->ParseFromString(status.error_details());
  error->set_code(status.error_code());
  error->set_message(status.error_message());
  std::string encoded;
  AppendMessageField(v1::EnqueueStreamResponse::kAcknowledgementsFieldNumber, acknowledgement,
                     &encoded);
  return encoded;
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
  const size_t messages = order_.size() + (unread_bytes_ < kUnreadBytesMax ? 0 : done_.size());
  const bool room =
      messages < kMessagesMax && bytes_in_flight_ < kBytesMax && results_ < kResultsMax;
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
  if (received != nullptr && !Take(*received)) return;
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    if (received == nullptr) {
      if (finished_) return;
      ++acting_;
      read_all_ = true;
    }
    reading_ = false;
    next = Decide();
  }
  Act(next);
}

bool EnqueueStreamCall::Take(const rpc::Received& received) {
  StackArena arena;
  auto* const request = arena.New<v1::EnqueueStreamRequest>();
  Message message{.bytes = received.size};
  Strands strands = kAllStrands;
  grpc::Status refused;
  std::optional<EnqueueEncoder> command;
  if (const Violation violation = environment_.gate->Parse(received, request)) {
    refused = FailureOf(*violation).ToGrpc();
    google::protobuf::io::ArrayInputStream reader(received.bytes.data(),
                                                  static_cast<int>(received.bytes.size()));
    message.sequence = FindNumber(v1::EnqueueStreamRequest::kSequenceFieldNumber, &reader);
  } else {
    message.sequence = request->sequence();
    message.jobs = static_cast<uint32_t>(request->jobs_size());
    message.has_batch = request->has_batch();
    refused = call_->Admit(*request, received.size);
  }
  if (refused.ok()) refused = CheckRestoredJobs(call_, request->queue(), request->jobs());
  if (refused.ok()) {
    const Violation violation = EncodeEnqueue(*request, environment_.body_bytes_max, &command);
    if (violation != nullptr) refused = FailureOf(*violation).ToGrpc();
    // One that names no queue stays behind all earlier ones.
    if (violation == nullptr || violation->field != "queue") {
      strands = StrandOf(std::hash<std::string_view>()(request->queue()));
    }
  }
  {
    absl::MutexLock lock(&mutex_);
    if (finished_) return false;  // drained while this was on its way: it is not acknowledged
    ++acting_;
    message.number = order_.Begin(strands);
    bytes_in_flight_ += message.bytes;
  }
  if (!refused.ok()) {
    Complete(message, EncodeStreamRefusal(message.sequence, refused));
    return true;
  }
  command->Reject(rejects_);
  environment_.engine->Enqueue(
      request->queue(), *std::move(command),
      [this, message, queue = request->queue(),
       groups = PackGroupNames(request->jobs())](const ExecuteResult& result) {
        Complete(message, Acknowledge(message, queue, result, groups));
      },
      ClientOf(call_));
  return true;
}

std::string EnqueueStreamCall::Acknowledge(const Message& message, const std::string& queue,
                                           const ExecuteResult& result,
                                           std::string_view groups) const {
  NoteGuardsOfEnqueue(result.outcome, queue);
  std::string encoded;
  const AcknowledgedMessage acknowledged = {.sequence = message.sequence,
                                            .jobs = message.jobs,
                                            .has_batch = message.has_batch,
                                            .groups = groups};
  AppendAcknowledgement(acknowledged, result, &encoded);
  return encoded;
}

void EnqueueStreamCall::Complete(const Message& message, std::string&& acknowledgement) {
  // A message without jobs counts too, or its unread refusals would pile up without a limit.
  Done done{.encoded = std::move(acknowledgement), .results = std::max<size_t>(message.jobs, 1)};
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    bytes_in_flight_ -= message.bytes;
    const size_t told = done_.size();
    order_.Finish(message.number, std::move(done), &done_);
    if (broken_) done_.clear();
    for (size_t i = told; i < done_.size(); ++i) {
      results_ += done_[i].results;
      unread_bytes_ += done_[i].encoded.size();
    }
    next = Decide();
  }
  Act(next);
}

void EnqueueStreamCall::WriteAcknowledgements() {
  std::string encoded;
  {
    absl::MutexLock lock(&mutex_);
    if (!std::exchange(window_told_, true)) {
      v1::EnqueueWindow window;
      window.set_messages_max(kMessagesMax);
      window.set_bytes_max(kBytesMax);
      AppendMessageField(v1::EnqueueStreamResponse::kWindowFieldNumber, window, &encoded);
    }
    size_t results = 0;
    auto end = done_.begin();
    for (; end != done_.end() && results < kResultsPerMessageMax; ++end) {
      results += end->results;
      encoded += end->encoded;
      unread_bytes_ -= end->encoded.size();
    }
    done_.erase(done_.begin(), end);
    results_ -= results;
  }
  call_->StartWrite(std::move(encoded));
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

grpc::Status CheckRestoredJobs(const rpc::Call* call, const std::string& queue,
                               const google::protobuf::RepeatedPtrField<v1::JobSpec>& jobs) {
  const auto is_restored = [](const v1::JobSpec& job) { return job.has_restored(); };
  if (std::none_of(jobs.begin(), jobs.end(), is_restored) ||
      auth::CallerOf(call).May(auth::Permission::kManage, queue)) {
    return grpc::Status::OK;
  }
  return FailureOf(
             absl::PermissionDeniedError(
                 "A restored job needs the permission manage on its queue; nothing was done."))
      .ToGrpc();
}

}  // namespace holdfast
