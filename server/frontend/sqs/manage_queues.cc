// Creates, changes, purges and deletes queues. A change is one conditional command:
//
//   read the queue --> draft --> check a dead-letter queue --> write, if the queue is unchanged
//         ^                                                        | it has changed
//         +--------------------------------------------------------+

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "queue/model/command.h"
#include "server/api/failure.h"
#include "server/frontend/sqs/actions.h"
#include "server/frontend/sqs/attribute_table.h"
#include "server/frontend/sqs/handlers.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/queue_attributes.h"
#include "server/frontend/sqs/queue_lookup.h"
#include "server/frontend/sqs/queue_tags.h"
#include "server/frontend/sqs/request_parts.h"

namespace holdfast::sqs {
namespace {

// One of the competing writers wins each round.
constexpr int kEditRoundsMax = 64;

struct QueueEdit {
  bool creates = false;
  GivenAttributes attributes = {};
  GivenAttributes added_tags = {};
  std::vector<std::string_view> removed_tags = {};
};

// An unchanged dead-letter queue must stay out of the command, which would need a permission for
// it.
uint32_t EditedFields(const QueueOptions& before, const QueueOptions& after) {
  uint32_t fields = 0;
  ForEachOption(kAllQueueOptionFields, [&](const auto& option) {
    if (option.Of(before) != option.Of(after)) fields |= option.field();
  });
  return fields;
}

AttributeRules RulesOf(const ApiOptions& options) {
  return {.delay_seconds_max = options.delay_seconds_max,
          .stores_unenforced = options.stores_unenforced};
}

class Editing : public std::enable_shared_from_this<Editing> {
 public:
  Editing(CallPtr call, QueueEdit edit)
      : call_(std::move(call)),
        edit_(std::move(edit)),
        rules_(RulesOf(call_->environment().options)) {}

  void Begin() {
    if (++rounds_ > kEditRoundsMax) {
      return call_->Fail(ErrorCode::kServiceUnavailable,
                         "Other clients keep changing the queue, so nothing was done. Try again.");
    }
    const auto self = shared_from_this();
    if (!edit_.creates) {
      return WithQueue(
          call_, [self](const QueueRecord& queue, const QueueContext&) { self->Change(queue); });
    }
    draft_ = QueueRecord();
    auto error = DraftQueue(call_->queue(), edit_.attributes, rules_, &draft_);
    if (!error) error = AddTags(edit_.added_tags, &draft_);
    if (error) return call_->Fail(*error);
    LookUpQueue(call_, call_->queue(),
                [self](const QueueRecord* queue, const QueueContext& context) {
                  // A queue that exists only because it got a job counts as new.
                  if (queue != nullptr && queue->has_options) return self->Compare(*queue, context);
                  self->revision_ = queue == nullptr ? QueueRevision() : RevisionOf(*queue);
                  self->CheckDraft(QueueOptions());
                });
  }

 private:
  void Compare(const QueueRecord& existing, const QueueContext& context) {
    if (const auto name = FindDifference(edit_.attributes, existing, draft_, context)) {
      return call_->Fail(ErrorCode::kQueueNameExists,
                         absl::StrCat("A queue already exists with the same name and a different "
                                      "value for attribute ",
                                      Excerpt(*name)));
    }
    Respond();
  }

  void Change(const QueueRecord& existing) {
    draft_ = existing;
    revision_ = RevisionOf(existing);
    RemoveTags(edit_.removed_tags, &draft_);
    auto error = ApplyAttributes(edit_.attributes, rules_, &draft_);
    if (!error && !edit_.added_tags.empty()) error = AddTags(edit_.added_tags, &draft_);
    if (error) return call_->Fail(*error);
    PlanRetiming(existing);
    CheckDraft(existing.options);
  }

  // An unchanged retention counts too, because waiting messages may have an earlier one.
  void PlanRetiming(const QueueRecord& existing) {
    retimes_ttl_ = std::ranges::any_of(edit_.attributes, [](const auto& attribute) {
      return attribute.first == "MessageRetentionPeriod";
    });
    const DelayChange change = {.before = LogDuration::Seconds(SettingsOf(existing).delay_seconds),
                                .after = LogDuration::Seconds(SettingsOf(draft_).delay_seconds)};
    delay_change_.reset();
    if (IsFifoName(existing.name) && change.before != change.after) delay_change_ = change;
  }

  void CheckDraft(const QueueOptions& before) {
    const auto error = edit_.attributes.empty() ? std::nullopt : CheckCombination(draft_);
    if (error) return call_->Fail(*error);
    if (!draft_.options.labels.valid()) {
      return call_->Fail(ErrorCode::kOverLimit,
                         "The queue has no room for more labels. Remove some tags.");
    }
    fields_ = EditedFields(before, draft_.options);
    std::string_view policy;
    for (const auto& [name, value] : edit_.attributes) {
      if (name == "RedrivePolicy") policy = value;
    }
    if (policy.empty()) return Write();
    // The option stays empty if the policy names the queue itself.
    const std::string& option = draft_.options.dead_letter_queue;
    const std::string& target = option.empty() ? call_->queue() : option;
    // The permission comes first, so that the answer does not reveal whether the target exists.
    if (const auto refusal = call_->caller().CheckTarget(target)) return call_->Fail(*refusal);
    LookUpQueue(call_, target,
                [self = shared_from_this(), policy](const QueueRecord* queue, const QueueContext&) {
                  self->CheckTarget(queue, policy);
                });
  }

  void CheckTarget(const QueueRecord* target, std::string_view policy) {
    const bool exists = target != nullptr && IsSqsQueue(*target);
    if (exists && AcceptsLettersFrom(*target, call_->queue())) return Write();
    call_->Fail(InvalidParameter("RedrivePolicy", policy,
                                 exists
                                     ? "The target's RedriveAllowPolicy does not allow this queue"
                                     : "Dead letter target does not exist"));
  }

  void Write() {
    ConfigureQueueCommand command = {
        .queue = call_->queue(),
        .presence = revision_ == QueueRevision() ? Presence::kAbsent : Presence::kAny,
        .options = draft_.options,
        .fields = fields_,
        .revision = revision_,
        .retimes_ttl = retimes_ttl_,
        .delay_change = delay_change_};
    call_->Execute(std::move(command), [self = shared_from_this()](ExecuteResult result) {
      ActionStateOf(self->call_).settings.Forget(self->call_->queue());
      const OutcomeCode code = result.status.ok() ? result.outcome.code : OutcomeCode::kOk;
      if (code == OutcomeCode::kQueueChanged || code == OutcomeCode::kRecordChanged) {
        return self->Begin();
      }
      if (const auto failure = WholeFailure(result, 0)) return self->call_->Fail(*failure);
      self->Respond();
    });
  }

  void Respond() {
    if (!edit_.creates) return call_->Reply();
    ResponseWriter out = call_->NewResult();
    out.Text("QueueUrl", call_->UrlOf(call_->queue()));
    call_->Reply(std::move(out));
  }

  const CallPtr call_;
  const QueueEdit edit_;
  const AttributeRules rules_;
  int rounds_ = 0;
  QueueRecord draft_;
  QueueRevision revision_;  // that the draft is based on. 0: the queue is new
  uint32_t fields_ = 0;
  bool retimes_ttl_ = false;
  std::optional<DelayChange> delay_change_;
};

// `if_empty` is the error for an edit without any part.
void BeginEdit(const CallPtr& call, QueueEdit edit, const std::optional<Error>& if_empty) {
  if (!call->CheckParameters()) return;
  if (if_empty && edit.attributes.empty() && edit.added_tags.empty() && edit.removed_tags.empty()) {
    return call->Fail(*if_empty);
  }
  if (edit.attributes.size() > QueueAttributeTable().size()) {
    return call->Fail(ErrorCode::kInvalidAttributeName,
                      "The request has more attributes than a queue has.");
  }
  std::make_shared<Editing>(call, std::move(edit))->Begin();
}

// The read keeps the command away from queues that SQS does not show.
void ExecuteOnQueue(const CallPtr& call, const CommandBody& command) {
  WithQueue(call, [call, command](const QueueRecord&, const QueueContext&) {
    call->Execute(command, [call](ExecuteResult result) {
      ActionStateOf(call).settings.Forget(call->queue());
      if (const auto failure = WholeFailure(result, 0)) return call->Fail(*failure);
      call->Reply();
    });
  });
}

}  // namespace

void CreateQueue(const CallPtr& call) {
  BeginEdit(call,
            {.creates = true,
             .attributes = TextMapOf(call->parameter("Attributes")),
             .added_tags = TextMapOf(call->parameter("Tags"))},
            std::nullopt);
}

void SetQueueAttributes(const CallPtr& call) {
  BeginEdit(call, {.attributes = TextMapOf(call->parameter("Attributes"))},
            MissingParameter("Attribute.Name"));
}

void TagQueue(const CallPtr& call) {
  BeginEdit(call, {.added_tags = TextMapOf(call->parameter("Tags"))}, MissingParameter("Tags"));
}

void UntagQueue(const CallPtr& call) {
  BeginEdit(call, {.removed_tags = TextListOf(call->parameter("TagKeys"))},
            Error{ErrorCode::kInvalidParameterValue,
                  "Tag keys must be between 1 and 128 characters in length."});
}

void PurgeQueue(const CallPtr& call) {
  ExecuteOnQueue(call, PurgeQueueCommand{.queue = call->queue(), .forgets_keys = true});
}

void DeleteQueue(const CallPtr& call) {
  ExecuteOnQueue(call, DeleteQueueCommand{.queue = call->queue()});
}

}  // namespace holdfast::sqs
