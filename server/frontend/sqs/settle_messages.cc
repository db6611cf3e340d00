// Deletes messages, and changes their visibility.
//
// A queue's name tells its type, so these need no settings. They read the queue only if they find
// none of their jobs, because it may be missing.
//
// In a standard queue, a delete whose handle is not the latest takes a second command.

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
#include "queue/model/command.h"
#include "server/api/failure.h"
#include "server/frontend/sqs/actions.h"
#include "server/frontend/sqs/batch_result.h"
#include "server/frontend/sqs/handlers.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/queue_lookup.h"
#include "server/frontend/sqs/request_parts.h"

namespace holdfast::sqs {
namespace {

enum class SettleVerb : uint8_t { kDelete, kChangeVisibility };

struct SettleEntry {
  std::string_view id = {};
  std::string_view handle = {};
  LeaseRef lease = {};
  int64_t timeout_seconds = 0;
  LeaseRule rule = LeaseRule::kValid;
  bool is_pending = false;
  std::optional<Error> error = std::nullopt;
};

class Settling : public std::enable_shared_from_this<Settling> {
 public:
  Settling(CallPtr call, SettleVerb verb, Arity arity)
      : call_(std::move(call)), deletes_(verb == SettleVerb::kDelete), arity_(arity) {}

  void Begin() {
    if (!IsQueueName(call_->queue())) return call_->Fail(NoSuchQueue());
    Parameters& parameters = call_->parameters();
    Field::List fields = {parameters.root()};
    if (arity_ == Arity::kBatch) {
      const char* const action = deletes_ ? "DeleteMessageBatch" : "ChangeMessageVisibilityBatch";
      if (auto error = ReadBatchEntries(&parameters, action, &fields)) return call_->Fail(*error);
    }
    entries_.reserve(fields.size());
    for (const Field& field : fields) {
      SettleEntry& entry = entries_.emplace_back();
      entry.error = Read(field, &entry);
      entry.is_pending = !entry.error;
    }
    Continue();
  }

 private:
  std::optional<Error> Read(const Field& field, SettleEntry* entry) const {
    if (arity_ == Arity::kBatch) entry->id = EntryIdOf(field);
    entry->handle = field["ReceiptHandle"].RequiredText();
    std::optional<int64_t> timeout = 0;
    if (!deletes_) timeout = field["VisibilityTimeout"].Integer(0, kVisibilitySecondsMax);
    if (auto error = call_->parameters().TakeError()) return error;
    const auto receipt = ActionStateOf(call_).handles.ReceiptOf(entry->handle, call_->queue());
    if (!receipt) {
      return Error{ErrorCode::kReceiptHandleIsInvalid,
                   absl::StrCat("The input receipt handle \"", Excerpt(entry->handle),
                                "\" is not a valid receipt handle.")};
    }
    if (!timeout) return MissingParameter("VisibilityTimeout");
    entry->lease = receipt->lease;
    entry->timeout_seconds = *timeout;
    if (!IsFifoName(call_->queue())) entry->rule = LeaseRule::kLatest;
    const LogTime latest =
        receipt->received + LogDuration::Seconds(kVisibilitySecondsMax - *timeout);
    if (*timeout == 0 || ActionStateOf(call_).ClusterTime() <= latest) return std::nullopt;
    return InvalidParameter("VisibilityTimeout", std::to_string(*timeout),
                            "Total VisibilityTimeout for the message is beyond the limit "
                            "[43200 seconds]");
  }

  // Runs one command for each distinct timeout and rule, one after the other.
  void Continue() {
    const auto next = std::find_if(entries_.begin(), entries_.end(),
                                   [](const SettleEntry& entry) { return entry.is_pending; });
    if (next == entries_.end()) return Finish();
    timeout_seconds_ = next->timeout_seconds;
    rule_ = next->rule;
    LeaseRefs leases;
    leases.reserve(entries_.size());
    for (const SettleEntry& entry : entries_) {
      if (IsInCommand(entry)) leases.push_back(entry.lease);
    }
    const size_t items = leases.size();
    call_->Execute(CommandFor(std::move(leases)),
                   [self = shared_from_this(), items](ExecuteResult result) {
                     if (const auto failure = WholeFailure(result, items))
                       return self->Abort(*failure);
                     self->Take(result.outcome);
                   });
  }

  // Entries that an earlier command has settled keep their results.
  void Abort(const Failure& failure) {
    if (!has_found_job_) return call_->Fail(failure);
    for (SettleEntry& entry : entries_) {
      if (entry.is_pending) entry.error = ErrorOf(failure);
    }
    Respond();
  }

  bool IsInCommand(const SettleEntry& entry) const {
    return entry.is_pending && entry.timeout_seconds == timeout_seconds_ && entry.rule == rule_;
  }

  CommandBody CommandFor(LeaseRefs leases) const {
    if (deletes_) return DeleteCommand{.leases = std::move(leases), .rule = rule_};
    if (timeout_seconds_ > 0) {
      return TouchCommand{.leases = std::move(leases),
                          .lease = LogDuration::Seconds(timeout_seconds_),
                          .rule = rule_};
    }
    // A failure, so that it counts towards maxReceiveCount as a timeout does.
    return ReleaseCommand{.leases = std::move(leases),
                          .mode = ReleaseMode::kFail,
                          .priority = std::nullopt,
                          .delay = LogDuration(),
                          .rule = rule_};
  }

  bool MayUseEarlierHandle() const { return deletes_ && rule_ == LeaseRule::kLatest; }

  void Take(const Outcome& outcome) {
    size_t place = 0;
    for (SettleEntry& entry : entries_) {
      if (!IsInCommand(entry)) continue;
      const OutcomeCode code = outcome.items[place++].code;
      if (code == OutcomeCode::kLeaseInvalid && MayUseEarlierHandle()) {
        entry.rule = LeaseRule::kIssued;
        continue;
      }
      entry.is_pending = false;
      if (code != OutcomeCode::kOk) entry.error = ErrorFor(entry, code);
      if (code != OutcomeCode::kJobNotFound) has_found_job_ = true;
    }
    Continue();
  }

  std::optional<Error> ErrorFor(const SettleEntry& entry, OutcomeCode code) const {
    if (code != OutcomeCode::kLeaseInvalid && code != OutcomeCode::kJobNotFound) {
      return ErrorOf(FailureOf(code));
    }
    if (code == OutcomeCode::kLeaseInvalid && IsFifoName(call_->queue())) {
      return InvalidParameter("ReceiptHandle", entry.handle, "The receipt handle has expired");
    }
    if (deletes_) return std::nullopt;
    return InvalidParameter(
        "ReceiptHandle", entry.handle,
        "Message does not exist or is not available for visibility timeout change");
  }

  void Finish() {
    if (has_found_job_) return Respond();
    WithQueue(call_, [self = shared_from_this()](const QueueRecord&, const QueueContext&) {
      self->Respond();
    });
  }

  void Respond() {
    if (arity_ == Arity::kSingle) {
      const std::optional<Error>& error = entries_.front().error;
      return error ? call_->Fail(*error) : call_->Reply();
    }
    ResponseWriter out = call_->NewResult();
    const char* const xml_name =
        deletes_ ? "DeleteMessageBatchResultEntry" : "ChangeMessageVisibilityBatchResultEntry";
    WriteBatchResult(entries_, xml_name, IfNoneFailed::kEmptyList, &out, [](const SettleEntry&) {});
    call_->Reply(std::move(out));
  }

  const CallPtr call_;
  const bool deletes_;
  const Arity arity_;
  absl::InlinedVector<SettleEntry, 1> entries_;
  int64_t timeout_seconds_ = 0;  // both of the command in flight
  LeaseRule rule_ = LeaseRule::kValid;
  bool has_found_job_ = false;
};

}  // namespace

void DeleteMessage(const CallPtr& call) {
  std::make_shared<Settling>(call, SettleVerb::kDelete, Arity::kSingle)->Begin();
}

void DeleteMessageBatch(const CallPtr& call) {
  std::make_shared<Settling>(call, SettleVerb::kDelete, Arity::kBatch)->Begin();
}

void ChangeMessageVisibility(const CallPtr& call) {
  std::make_shared<Settling>(call, SettleVerb::kChangeVisibility, Arity::kSingle)->Begin();
}

void ChangeMessageVisibilityBatch(const CallPtr& call) {
  std::make_shared<Settling>(call, SettleVerb::kChangeVisibility, Arity::kBatch)->Begin();
}

}  // namespace holdfast::sqs
