#include "cli/jobs/batch_enqueuer.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

constexpr size_t kBatchesInFlightMax = 16;
constexpr absl::Duration kBatchRetryPause = absl::Milliseconds(300);
constexpr absl::Duration kBatchConnectWithin = absl::Seconds(3);
// A node that fails at once, before anything was sent, is passed over in silence.
constexpr absl::Duration kBatchNoticeAfter = absl::Seconds(1);
// The server remembers a request id for 5 minutes. A later repeat could add its jobs twice.
constexpr absl::Duration kBatchRepeatWithin = absl::Seconds(290);
constexpr absl::Duration kSlowSource = absl::Milliseconds(100);

// INTERNAL without a reason comes from a node's transport: a proxy has cut the stream.
bool IsWorthAnotherStream(const absl::Status& status) {
  return IsPassing(status) || (absl::IsInternal(status) && DetailsOf(status).reason.empty());
}

}  // namespace

BatchEnqueuer::BatchEnqueuer(Client* client, Source source, Progress progress, OnAnswer on_answer)
    : client_(client),
      source_(std::move(source)),
      progress_(std::move(progress)),
      on_answer_(std::move(on_answer)),
      window_(kBatchesInFlightMax) {}

absl::Status BatchEnqueuer::Run() {
  if (!client_->status().ok()) return client_->status();
  absl::Status status = RunStreams();
  const bool in_doubt = refused_in_doubt_ || InDoubtSince() != MonotonicTime::InfiniteFuture();
  if (!in_doubt || absl::IsUnavailable(status) || absl::IsUnknown(status)) return status;
  return absl::UnknownError(
      absl::StrCat(status.message(), "; more jobs may have been enqueued than were counted"));
}

MonotonicTime BatchEnqueuer::InDoubtSince() const {
  MonotonicTime since = MonotonicTime::InfiniteFuture();
  for (const OpenMessage& message : open_) since = std::min(since, message.in_doubt_since);
  return since;
}

absl::Status BatchEnqueuer::RunStreams() {
  Nodes* const nodes = client_->nodes();
  absl::Status noticed;
  for (size_t failures = 0;;) {
    Node& node = *nodes->current();
    const MonotonicTime begin = MonotonicTime::Now();
    const uint64_t answered_before = answered();
    absl::Status status = RunStream(*node.Connection());
    node.Record(answered() > answered_before ? absl::OkStatus() : status);
    if (status.ok()) return error_;
    if (!IsWorthAnotherStream(status)) return status;
    const MonotonicTime now = MonotonicTime::Now();
    if (std::min(now, InDoubtSince()) + kBatchRepeatWithin < now) {
      return absl::UnknownError(absl::StrCat(
          status.message(), "; it is too late to repeat the unacknowledged jobs safely"));
    }
    const bool first = failing_since_ == MonotonicTime::InfiniteFuture();
    failing_since_ = std::min(failing_since_, now);
    if (now - failing_since_ > client_->options().timeout) return status;
    const Node& next = *nodes->MoveFrom(&node);
    const bool noticeable = sequence_ > 0 || now - begin >= kBatchNoticeAfter;
    if (first && noticeable && std::exchange(noticed, status) != status) {
      client_->Notice(node, status, next);
    }
    window_ = 1;
    // A stream that was cut after some progress needs no pause.
    if (answered() > answered_before && passing_refusal_.ok()) continue;
    if (++failures % nodes->size() != 0) continue;
    absl::Notification().WaitForNotificationWithTimeout(kBatchRetryPause);
  }
}

absl::Status BatchEnqueuer::RunStream(const Node& node) {
  if (!AwaitDecided(node.channel(), kBatchConnectWithin)) {
    return absl::UnavailableError(
        absl::StrCat("no connection within ", absl::FormatDuration(kBatchConnectWithin)));
  }
  const MonotonicTime deadline = MonotonicTime::Now() + client_->options().timeout;
  passing_refusal_ = absl::OkStatus();
  RETURN_IF_ERROR(client_->CheckNode(node, deadline));
  const bool connected = node.channel()->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
  sent_ = 0;
  heard_ = false;
  grpc::ClientContext context;
  client_->warnings()->AskToReject(&context);
  const auto stream = node.holdfast()->EnqueueStream(&context);
  Send(stream.get());
  stream->WritesDone();
  // A busy node answers the rest at once. Any other that refuses is not worth waiting for.
  const auto waits = [this] {
    return passing_refusal_.ok() || absl::IsResourceExhausted(passing_refusal_);
  };
  while (waits() && Receive(stream.get())) continue;
  if (!waits()) context.TryCancel();
  absl::Status status = FromGrpcAt(node.endpoint(), stream->Finish());
  if (!passing_refusal_.ok()) status = passing_refusal_;
  if (source_ended_ && sequence_ > 0 && open_.empty()) return absl::OkStatus();
  if (status.ok() && (!open_.empty() || (!source_ended_ && error_.ok()))) {
    status = absl::UnavailableError("the server ended the stream without acknowledging everything");
  }
  const bool may_have_run = heard_ || (connected && IsWorthAnotherStream(status));
  for (OpenMessage& message : open_) {
    const MonotonicTime written = std::exchange(message.written, MonotonicTime::InfiniteFuture());
    if (may_have_run) message.in_doubt_since = std::min(message.in_doubt_since, written);
  }
  return status;
}

void BatchEnqueuer::Send(Stream* stream) {
  while (passing_refusal_.ok()) {
    // A slow source may block until the request ids are forgotten, so leave nothing unanswered.
    if (sent_ >= (source_is_slow_ || client_->warnings()->rejects() ? 1 : window_)) {
      if (!Receive(stream)) return;
      continue;
    }
    if (sent_ == open_.size() && !Fetch()) return;
    OpenMessage& message = open_[sent_++];
    message.written = MonotonicTime::Now();
    if (!stream->Write(message.request)) return;
  }
}

bool BatchEnqueuer::Fetch() {
  if (source_ended_ || !error_.ok()) return false;
  v1::EnqueueStreamRequest request;
  const MonotonicTime begin = MonotonicTime::Now();
  const absl::StatusOr<bool> more = source_(&request);
  source_is_slow_ = MonotonicTime::Now() - begin > kSlowSource;
  error_ = more.status();
  source_ended_ = !more.ok() || !*more;
  if (source_ended_) return false;
  request.set_sequence(++sequence_);
  request.set_request_id(MakeRequestId());
  open_.push_back({.request = std::move(request)});
  return true;
}

bool BatchEnqueuer::Receive(Stream* stream) {
  v1::EnqueueStreamResponse response;
  if (!stream->Read(&response)) return false;
  heard_ = true;
  for (const v1::EnqueueAcknowledgement& acknowledgement : response.acknowledgements()) {
    client_->warnings()->Log(acknowledgement.warnings());
    Take(acknowledgement);
  }
  progress_();
  return true;
}

void BatchEnqueuer::Take(const v1::EnqueueAcknowledgement& acknowledgement) {
  const auto end = open_.begin() + static_cast<std::ptrdiff_t>(sent_);
  const auto message = std::find_if(open_.begin(), end, [&](const OpenMessage& open) {
    return open.request.sequence() == acknowledgement.sequence();
  });
  if (message == end) return;
  const absl::Status error = FromRpcStatus(acknowledgement.error());
  if (IsPassing(error)) passing_refusal_.Update(error);
  if (!passing_refusal_.ok()) {
    if (NothingWasDone(error)) message->written = MonotonicTime::InfiniteFuture();
    return;
  }
  // An invalid message was just as invalid the first time.
  refused_in_doubt_ |= !error.ok() && !absl::IsInvalidArgument(error) &&
                       message->in_doubt_since != MonotonicTime::InfiniteFuture();
  error_.Update(error);
  Count(acknowledgement);
  open_.erase(message);
  --sent_;
  window_ = std::min(window_ + 1, kBatchesInFlightMax);
  failing_since_ = MonotonicTime::InfiniteFuture();
}

void BatchEnqueuer::Count(const v1::EnqueueAcknowledgement& acknowledgement) {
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
}

}  // namespace holdfast
