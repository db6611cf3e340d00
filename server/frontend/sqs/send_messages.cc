// Sends messages with one command:
//
//   cached settings --> enqueue, if the queue has their revision --> respond
//         | none, or they refuse     | it has changed
//         +--------------------------+--> read the queue --> enqueue, if it exists --> respond
//
// A FIFO queue must have the revision then, too. Otherwise a message could get a delay that has
// just been lowered, and later messages would pass it.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "base/coding.h"
#include "server/api/failure.h"
#include "server/api/request_identity.h"
#include "server/frontend/sqs/actions.h"
#include "server/frontend/sqs/batch_result.h"
#include "server/frontend/sqs/handlers.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/queue_lookup.h"
#include "server/frontend/sqs/request_parts.h"
#include "server/frontend/sqs/sent_message.h"

namespace holdfast::sqs {
namespace {

constexpr LogDuration kSendRetryWindow = LogDuration::Seconds(60);
// A guess at what a message adds to a command or a response, besides its contents.
constexpr size_t kSendOverheadBytes = 160;

class Sending : public std::enable_shared_from_this<Sending> {
 public:
  Sending(CallPtr call, Arity arity) : call_(std::move(call)), arity_(arity) {}

  void Begin(const Field::List& fields) {
    entries_.reserve(fields.size());
    for (const Field& field : fields) {
      Entry& entry = entries_.emplace_back();
      if (arity_ == Arity::kBatch) entry.id = EntryIdOf(field);
      entry.error =
          ReadSentMessage(field, call_->environment().options.delay_seconds_max, &entry.message);
      if (auto error = call_->parameters().TakeError()) entry.error = std::move(error);
      entry.is_malformed = entry.error.has_value();
      bytes_ += entry.message.bytes();
    }
    if (arity_ == Arity::kBatch && bytes_ > kMessageBytesMax) {
      return call_->Fail(ErrorCode::kBatchRequestTooLong,
                         absl::StrCat("Batch requests cannot be longer than ", kMessageBytesMax,
                                      " bytes. You have sent ", bytes_, " bytes."));
    }
    const std::optional<QueueSettings> cached = ActionStateOf(call_).settings.Find(call_->queue());
    if (!cached || Check(*cached) || accepted_ == 0) return Load();
    Enqueue(*cached, cached->revision);
  }

 private:
  struct Entry {
    std::string_view id;
    SentMessage message;
    std::optional<Error> error;
    bool is_malformed;  // no settings make it valid
    JobId job;
  };

  void Load() {
    constexpr int kLoadsMax = 10;
    if (++loads_ > kLoadsMax) {
      return call_->Fail(ErrorCode::kInternalFailure,
                         "The queue's attributes keep changing, so nothing was sent. Try again.");
    }
    LoadSettings(call_, [self = shared_from_this()](const QueueSettings& settings) {
      if (const auto error = self->Check(settings)) return self->call_->Fail(*error);
      if (self->accepted_ == 0) return self->Respond();
      // A standard queue had these settings during this call, which is enough for it.
      const QueueRevision revision = settings.is_fifo ? settings.revision : QueueRevision();
      self->call_->Convert(self->bytes_, [=] { self->Enqueue(settings, revision); });
    });
  }

  // Decides on each entry. Returns an error that fails the whole call.
  std::optional<Error> Check(QueueSettings settings) {
    settings.message_bytes_max =
        std::min(settings.message_bytes_max, call_->environment().options.body_bytes_max);
    accepted_ = 0;
    for (Entry& entry : entries_) {
      if (entry.is_malformed) continue;
      if (auto error = CheckFifoParameters(entry.message, settings)) {
        if (arity_ == Arity::kBatch) error->code = ErrorCode::kInvalidParameterValue;
        return error;
      }
      entry.error = CheckAgainstQueue(entry.message, settings);
      if (!entry.error) ++accepted_;
    }
    return std::nullopt;
  }

  // An SDK repeats its invocation id when it retries. The messages count too, so that a client or a
  // proxy that reuses an id for other messages loses none.
  RequestIdentity RetryIdentity() const {
    const std::string_view invocation = call_->request().Header("amz-sdk-invocation-id");
    if (invocation.empty()) return {};
    std::string text;
    text.reserve(kSendOverheadBytes * accepted_);
    PutBytes(&text, invocation);
    PutBytes(&text, call_->caller().name());
    for (const Entry& entry : entries_) {
      if (entry.is_malformed) continue;
      text.append(entry.message.body_md5.view()).append(entry.message.attributes_md5.view());
      PutBytes(&text, entry.message.group);
    }
    RequestIdentity identity = MakeRequestIdentity("sqs Send", call_->queue(), text);
    identity.lifetime = kSendRetryWindow;
    return identity;
  }

  Envelope RequestEnvelope() const {
    const std::string_view sender = call_->caller().name();
    const std::string_view trace = call_->request().Header("X-Amzn-Trace-Id");
    const bool has_trace = trace.size() <= kTraceHeaderBytesMax && IsMessageText(trace);
    return {.sender = sender.substr(0, kSenderBytesMax),
            .trace_header = has_trace ? trace : std::string_view()};
  }

  void Enqueue(const QueueSettings& settings, QueueRevision revision) {
    // In a FIFO queue, the deduplication ids already cover retries.
    EnqueueEncoder command(settings.is_fifo ? RequestIdentity() : RetryIdentity(), call_->queue(),
                           bytes_ + kSendOverheadBytes * accepted_);
    if (revision == QueueRevision()) {
      command.RequireQueue();
    } else {
      command.RequireRevision(revision);
    }
    const Envelope envelope = RequestEnvelope();
    for (const Entry& entry : entries_) {
      if (!entry.error) AddSentMessage(entry.message, settings, envelope, &command);
    }
    call_->engine()->Enqueue(
        call_->queue(), std::move(command),
        [self = shared_from_this()](ExecuteResult result) { self->Finish(result); },
        call_->client());
  }

  void Finish(const ExecuteResult& result) {
    if (result.status.ok() && result.outcome.code == OutcomeCode::kQueueChanged) return Load();
    const size_t items = result.outcome.items.size();
    if (result.outcome.replayed && items > 0 && items != accepted_) {
      return call_->Fail(ErrorCode::kInternalFailure,
                         "MaximumMessageSize has changed since the first try of this batch. That "
                         "try stored the messages that fitted then, and this one stored none.");
    }
    if (const auto failure = WholeFailure(result, accepted_)) return call_->Fail(*failure);
    size_t place = 0;
    for (Entry& entry : entries_) {
      if (entry.error) continue;
      const ItemOutcome& item = result.outcome.items[place++];
      entry.job = item.job;
      if (item.code == OutcomeCode::kOk) continue;
      entry.error = ErrorOf(ItemFailure(result.outcome, item, entry.message.group));
    }
    Respond();
  }

  void Respond() {
    ResponseWriter out = call_->NewResult(kSendOverheadBytes * entries_.size());
    if (arity_ == Arity::kBatch) {
      // As in SQS. The Java SDK's hasFailed() is true for an empty list.
      WriteBatchResult(entries_, "SendMessageBatchResultEntry", IfNoneFailed::kNoList, &out,
                       [&](const Entry& entry) { WriteSuccess(entry, &out); });
    } else if (entries_.front().error) {
      return call_->Fail(*entries_.front().error);
    } else {
      WriteSuccess(entries_.front(), &out);
    }
    call_->Reply(std::move(out));
  }

  void WriteSuccess(const Entry& entry, ResponseWriter* out) const {
    out->Text("MessageId", ActionStateOf(call_).handles.MessageIdOf(entry.job));
    WriteDigests(entry.message, out);
    if (IsFifoName(call_->queue())) out->Text("SequenceNumber", std::to_string(entry.job.value()));
  }

  const CallPtr call_;
  const Arity arity_;
  absl::InlinedVector<Entry, 1> entries_;
  size_t bytes_ = 0;
  size_t accepted_ = 0;
  int loads_ = 0;
};

}  // namespace

void SendMessage(const CallPtr& call) {
  std::make_shared<Sending>(call, Arity::kSingle)->Begin({call->parameters().root()});
}

void SendMessageBatch(const CallPtr& call) {
  Field::List entries;
  if (const auto error = ReadBatchEntries(&call->parameters(), "SendMessageBatch", &entries)) {
    return call->Fail(*error);
  }
  std::make_shared<Sending>(call, Arity::kBatch)->Begin(entries);
}

}  // namespace holdfast::sqs
