#include "cli/batch_enqueuer.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

constexpr size_t kMessagesOpen = 16;
constexpr absl::Duration kRetryPause = absl::Milliseconds(300);
constexpr absl::Duration kConnectWithin = absl::Seconds(3);
// A node that fails at once, before anything was sent, is passed over in silence.
constexpr absl::Duration kWorthANotice = absl::Seconds(1);

}  // namespace

BatchEnqueuer::BatchEnqueuer(Client* client, Source source, Progress progress, OnAnswer on_answer)
    : client_(client),
      source_(std::move(source)),
      progress_(std::move(progress)),
      on_answer_(std::move(on_answer)) {}

absl::Status BatchEnqueuer::Run() {
  if (!client_->status().ok()) return client_->status();
  Nodes* const nodes = client_->nodes();
  for (size_t breaks = 1;; ++breaks) {
    const Node& node = *nodes->current();
    const MonotonicTime begin = MonotonicTime::Now();
    const absl::Status status = RunStream(node);
    // Each message has a request id: whatever became of it, it may be sent again.
    if (status.ok()) return message_error_;
    if (source_failed_ || !IsPassing(status)) return status;
    const MonotonicTime now = MonotonicTime::Now();
    const bool first = failing_since_ == MonotonicTime::InfiniteFuture();
    failing_since_ = std::min(failing_since_, now);
    if (now - failing_since_ > client_->options().timeout) return status;
    const Node& next = *nodes->MoveFrom(&node);
    const bool noticeable = sequence_ > 0 || now - begin >= kWorthANotice;
    if (first && noticeable) client_->Notice(node, status, next);
    if (breaks % nodes->size() != 0) continue;
    absl::Notification().WaitForNotificationWithTimeout(kRetryPause);
  }
}

absl::Status BatchEnqueuer::RunStream(const Node& node) {
  if (!AwaitDecided(node.channel(), kConnectWithin)) {
    return absl::UnavailableError(
        absl::StrCat("no connection within ", absl::FormatDuration(kConnectWithin)));
  }
  grpc::ClientContext context;
  const auto stream = node.holdfast()->EnqueueStream(&context);
  absl::Status status = Send(stream.get());
  if (status.ok()) {
    stream->WritesDone();
    v1::EnqueueStreamResponse response;
    while (status.ok() && stream->Read(&response)) status = TakeAcknowledgements(response);
  }
  if (!status.ok()) {
    context.TryCancel();
    stream->Finish();
    return status;
  }
  status = FromGrpc(stream->Finish());
  if (status.ok() && !open_.empty()) {
    return absl::UnavailableError("the server ended the stream without acknowledging everything");
  }
  return status;
}

absl::Status BatchEnqueuer::Send(
    grpc::ClientReaderWriter<v1::EnqueueStreamRequest, v1::EnqueueStreamResponse>* stream) {
  for (const v1::EnqueueStreamRequest& message : open_) {
    if (!stream->Write(message)) return absl::OkStatus();
  }
  while (message_error_.ok()) {
    if (open_.size() < kMessagesOpen) {
      v1::EnqueueStreamRequest message;
      const absl::StatusOr<bool> more = source_(&message);
      source_failed_ = !more.ok();
      RETURN_IF_ERROR(more.status());
      if (!*more) return absl::OkStatus();
      message.set_sequence(++sequence_);
      message.set_request_id(MakeRequestId());
      open_.push_back(std::move(message));
      if (!stream->Write(open_.back())) return absl::OkStatus();
      continue;
    }
    v1::EnqueueStreamResponse response;
    if (!stream->Read(&response)) return absl::OkStatus();
    RETURN_IF_ERROR(TakeAcknowledgements(response));
  }
  return absl::OkStatus();
}

absl::Status BatchEnqueuer::TakeAcknowledgements(const v1::EnqueueStreamResponse& response) {
  for (const v1::EnqueueAcknowledgement& acknowledgement : response.acknowledgements()) {
    const auto sent = std::find_if(open_.begin(), open_.end(), [&](const auto& message) {
      return message.sequence() == acknowledgement.sequence();
    });
    if (sent == open_.end()) continue;
    if (acknowledgement.has_error()) {
      absl::Status error = FromRpcStatus(acknowledgement.error());
      if (IsPassing(error)) return error;
      message_error_.Update(std::move(error));
    }
    if (on_answer_) on_answer_(acknowledgement);
    for (const v1::EnqueueResult& result : acknowledgement.results()) {
      if (result.has_error()) {
        if (refused_++ == 0) first_refusal_ = result.error();
      } else if (result.deduplicated()) {
        ++deduplicated_;
      } else {
        ++enqueued_;
      }
    }
    open_.erase(sent);
    failing_since_ = MonotonicTime::InfiniteFuture();
  }
  progress_();
  return absl::OkStatus();
}

}  // namespace holdfast
