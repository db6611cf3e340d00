#include "server/frontend/sqs/queue_attributes.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "queue/model/queue_options.h"
#include "server/frontend/sqs/attribute_table.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/redrive_policy.h"
#include "server/frontend/sqs/unenforced_attributes.h"

namespace holdfast::sqs {
namespace {

using AttributeHome = QueueAttribute::Home;

constexpr int64_t kMicrosInSecond = 1'000'000;
constexpr LogDuration kTimeToReceiveMin = LogDuration::Seconds(60);
// The client's spelling of the ARN. Terraform waits until it reads back what it has written.
constexpr std::string_view kTargetArnLabel = "deadLetterTargetArn";
// A policy whose target is the queue itself. Its letters stay where they are, so it is only stored.
constexpr std::string_view kOwnPolicyLabel = "RedrivePolicy";

std::string LabelKeyOf(std::string_view name) {
  return std::string(kReservedLabelPrefix).append("sqs:").append(name);
}

std::string_view LabelOf(const QueueRecord& queue, std::string_view name) {
  return queue.options.labels.Find(LabelKeyOf(name)).value_or("");
}

// An empty value removes the label.
void PutLabel(std::string_view name, const std::string& value, QueueRecord* queue) {
  QueueLabels::Map labels = queue->options.labels.map();
  labels.erase(LabelKeyOf(name));
  if (!value.empty()) labels.emplace(LabelKeyOf(name), value);
  queue->options.labels = QueueLabels(std::move(labels));
}

std::string LabelOrPreset(const QueueRecord& queue, std::string_view name) {
  const QueueAttribute& row = *FindQueueAttribute(name);
  return row.Normalize(LabelOf(queue, name)).value_or(std::string(row.preset));
}

std::string RedriveJsonOf(const QueueRecord& queue, const QueueContext& context) {
  const std::string& target = queue.options.dead_letter_queue;
  if (target.empty()) {
    RedrivePolicy own;
    const std::string_view json = LabelOf(queue, kOwnPolicyLabel);
    return json.empty() || ParseRedrivePolicy(json, &own) ? "" : own.Json();
  }
  RedrivePolicy policy = {
      .target_arn = std::string(LabelOf(queue, kTargetArnLabel)),
      .receives_max = PolicyOr(queue.options.retry, context.default_retry).max_attempts};
  if (policy.receives_max == 0) return "";
  if (QueueOfArn(policy.target_arn).value_or("") != target) {
    policy.target_arn = context.arn_prefix + target;
  }
  return policy.Json();
}

// Empty if it is unset.
std::string AttributeTextOf(const QueueAttribute& row, const QueueRecord& queue,
                            const QueueContext& context) {
  const auto seconds = [&](LogTime time) {
    return std::to_string((time + context.wall_shift).micros() / kMicrosInSecond);
  };
  const auto count = [&](JobState state) {
    return std::to_string(queue.counts[static_cast<size_t>(state)]);
  };
  switch (row.home) {
    case AttributeHome::kLabel:
    case AttributeHome::kRareLabel:
    case AttributeHome::kAllowPolicy:
      return LabelOrPreset(queue, row.name);
    case AttributeHome::kLease:
      return std::to_string(VisibilitySecondsOf(queue.options));
    case AttributeHome::kRetention:
      if (queue.options.ttl == LogDuration()) return "";
      return std::to_string((queue.options.ttl.micros() - 1) / kMicrosInSecond + 1);
    case AttributeHome::kRedrive:
      return RedriveJsonOf(queue, context);
    case AttributeHome::kType:
      return IsSqsQueue(queue) ? "true" : "false";
    case AttributeHome::kUnenforced:
      return context.shows_unenforced ? UnenforcedTextOf(row.name, queue) : std::string(row.preset);
    case AttributeHome::kArn:
      return context.arn_prefix + queue.name;
    case AttributeHome::kCreated:
      return seconds(queue.created);
    case AttributeHome::kModified:
      return seconds(ChangeTimeOf(queue));
    case AttributeHome::kReady:
      return count(JobState::kReady);
    case AttributeHome::kReserved:
      // A dead letter that waits to leave the queue is not visible either.
      return std::to_string(queue.counts[static_cast<size_t>(JobState::kReserved)] +
                            queue.flow->waiting_letters);
    case AttributeHome::kDelayed:
      return count(JobState::kDelayed);
  }
  return "";
}

Error UnknownAttribute(std::string_view name) {
  return {ErrorCode::kInvalidAttributeName, absl::StrCat("Unknown Attribute ", Excerpt(name), ".")};
}

Error InvalidAttribute(std::string_view name, std::string_view reason = {}) {
  std::string message = absl::StrCat("Invalid value for the parameter ", Excerpt(name), ".");
  if (!reason.empty()) message.append(" Reason: ").append(reason).append(".");
  return {ErrorCode::kInvalidAttributeValue, std::move(message)};
}

std::optional<Error> ApplyRedrivePolicy(std::string_view json, QueueRecord* queue) {
  QueueOptions& options = queue->options;
  PutLabel(kOwnPolicyLabel, "", queue);
  if (json.empty() && options.dead_letter_queue.empty()) return std::nullopt;
  RedrivePolicy policy;
  if (json.empty()) {
    policy.receives_max = 0;
  } else if (auto error = ParseRedrivePolicy(json, &policy)) {
    return error;
  }
  if (QueueOfArn(policy.target_arn) == std::string_view(queue->name)) {
    PutLabel(kOwnPolicyLabel, policy.Json(), queue);
    policy = {.receives_max = 0};
  }
  const std::string_view target = QueueOfArn(policy.target_arn).value_or("");
  if (!target.empty() && IsFifoName(target) != IsFifoName(queue->name)) {
    return InvalidParameter("RedrivePolicy", json,
                            "Dead-letter queue must be same type of queue as the source");
  }
  options.dead_letter_queue = target;
  options.dead_letter_must_exist = !target.empty();
  options.dead_letter_chain = !target.empty();
  options.retry.max_attempts = policy.receives_max;
  options.retry = AsOwnPolicy(options.retry);
  PutLabel(kTargetArnLabel, policy.target_arn, queue);
  return std::nullopt;
}

void ApplyVisibilityTimeout(int64_t seconds, QueueOptions* options) {
  PutVisibilityLabel(std::nullopt, options);
  if (seconds != 0 && seconds != VisibilitySecondsOfLease(options->default_lease)) {
    // A client that writes back what it has read keeps a lease of 1.5 s or of a day.
    options->default_lease = LogDuration::Seconds(seconds);
  }
  PutVisibilityLabel(seconds, options);
}

std::optional<Error> CheckQueueDelay(int64_t seconds, const AttributeRules& rules) {
  if (seconds > rules.delay_seconds_max) {
    return InvalidAttribute("DelaySeconds",
                            absl::StrCat("It must be at most ", rules.delay_seconds_max,
                                         ". The node's flag --sqs-max-delay sets this limit"));
  }
  return std::nullopt;
}

std::optional<Error> ApplyAttribute(const QueueAttribute& row, std::string_view given,
                                    const AttributeRules& rules, QueueRecord* queue) {
  std::optional<std::string> value = row.Normalize(given);
  if (!value) return InvalidAttribute(row.name);
  if (row.home == AttributeHome::kUnenforced) return std::nullopt;  // they are stored together
  if (!row.refusal.empty()) {
    if (*value == row.preset) return std::nullopt;
    return InvalidAttribute(row.name, row.refusal);
  }
  if (row.home == AttributeHome::kRedrive) return ApplyRedrivePolicy(given, queue);
  const int64_t number = IntegerWithin(given, row.min, row.max).value_or(0);
  if (row.name == "DelaySeconds") {
    if (auto error = CheckQueueDelay(number, rules)) return error;
  }
  if (row.home == AttributeHome::kLease) {
    ApplyVisibilityTimeout(number, &queue->options);
    return std::nullopt;
  }
  if (row.home == AttributeHome::kRetention) {
    queue->options.ttl = LogDuration::Seconds(number);
    queue->options.on_expiry = ExpiryAction::kDelete;
    return std::nullopt;
  }
  if (row.home == AttributeHome::kAllowPolicy && !given.empty()) {
    RedriveAllowPolicy policy;
    if (auto error = ParseRedriveAllowPolicy(given, &policy)) return error;
    value = policy.Json();
  }
  if (row.home == AttributeHome::kLabel && *value == row.preset) value->clear();
  PutLabel(row.name, *value, queue);
  return std::nullopt;
}

std::optional<Error> CheckNewName(std::string_view name, const GivenAttributes& given) {
  const bool is_fifo = std::ranges::any_of(given, [](const auto& attribute) {
    return attribute.first == "FifoQueue" && BooleanOf(attribute.second).value_or(false);
  });
  if (IsQueueName(name) && IsFifoName(name) == is_fifo) return std::nullopt;
  if (name.starts_with('-')) {
    return InvalidParameter("QueueName", name, "In Holdfast, a name cannot begin with a hyphen");
  }
  return Error{ErrorCode::kInvalidParameterValue,
               is_fifo ? "The name of a FIFO queue can only include alphanumeric characters, "
                         "hyphens, or underscores, must end with .fifo suffix and be 1 to 80 in "
                         "length."
                       : "Can only include alphanumeric characters, hyphens, or underscores. "
                         "1 to 80 in length"};
}

}  // namespace

bool IsSqsQueue(const QueueRecord& queue) {
  return IsQueueName(queue.name) && (!IsFifoName(queue.name) || queue.options.group_runs);
}

QueueSettings SettingsOf(const QueueRecord& queue) {
  const auto number = [&](std::string_view name) {
    return IntegerWithin(LabelOrPreset(queue, name), 0, INT64_MAX).value_or(0);
  };
  return {.revision = RevisionOf(queue),
          .visibility_seconds = VisibilitySecondsOf(queue.options),
          .delay_seconds = SqsDelaySecondsOf(queue.options),
          .wait_seconds = number("ReceiveMessageWaitTimeSeconds"),
          .retention = queue.options.ttl,
          .message_bytes_max = static_cast<size_t>(number("MaximumMessageSize")),
          .is_fifo = IsFifoName(queue.name),
          .deduplicates_content = LabelOrPreset(queue, "ContentBasedDeduplication") == "true",
          .deduplicates_by_group = LabelOf(queue, "DeduplicationScope") == "messageGroup"};
}

bool AcceptsLettersFrom(const QueueRecord& target, std::string_view source) {
  const std::string_view json = LabelOf(target, "RedriveAllowPolicy");
  RedriveAllowPolicy policy;
  return json.empty() || (!ParseRedriveAllowPolicy(json, &policy) && policy.Allows(source));
}

std::optional<Error> ShowAttributes(const QueueRecord& queue, const QueueContext& context,
                                    const std::vector<std::string_view>& names,
                                    ShownAttributes* shown) {
  for (const std::string_view name : names) {
    if (name != "All" && FindQueueAttribute(name) == nullptr) return UnknownAttribute(name);
  }
  for (const QueueAttribute& row : QueueAttributeTable()) {
    const auto selects = [&](std::string_view name) { return name == "All" || name == row.name; };
    if (std::ranges::none_of(names, selects)) continue;
    if (row.is_fifo_only && !IsFifoName(queue.name)) continue;
    if (row.home == AttributeHome::kRareLabel && LabelOf(queue, row.name).empty()) continue;
    std::string text = AttributeTextOf(row, queue, context);
    if (!text.empty()) shown->emplace_back(row.name, std::move(text));
  }
  return std::nullopt;
}

std::optional<Error> DraftQueue(std::string_view name, const GivenAttributes& given,
                                const AttributeRules& rules, QueueRecord* queue) {
  if (auto error = CheckNewName(name, given)) return error;
  queue->name = name;
  // The cluster's default policy would delay a message after each timeout, and finally bury it.
  queue->options.retry = AsOwnPolicy(RetryPolicy());
  if (IsFifoName(name)) {
    queue->options.group_runs = true;
    // This keeps the order when a worker of another protocol retries with a delay.
    queue->options.group_failure = GroupFailure::kWait;
  } else {
    // As in SQS, neither a failing message nor a noisy tenant holds up the others.
    queue->options.back_after_attempts = 3;
    queue->options.group_balance = 30;  // the fewest messages in flight of a noisy tenant on SQS
  }
  for (const char* const preset : {"MessageRetentionPeriod", "VisibilityTimeout"}) {
    const QueueAttribute& row = *FindQueueAttribute(preset);
    ApplyAttribute(row, row.preset, rules, queue);
  }
  return ApplyAttributes(given, rules, queue);
}

std::optional<Error> ApplyAttributes(const GivenAttributes& given, const AttributeRules& rules,
                                     QueueRecord* queue) {
  if (!rules.stores_unenforced) {
    if (auto error = RejectUnenforced(given)) return error;
  }
  for (const auto& [name, value] : given) {
    const QueueAttribute* const row = FindQueueAttribute(name);
    if (row == nullptr || row->home >= AttributeHome::kArn ||
        (row->is_fifo_only && !IsFifoName(queue->name))) {
      return UnknownAttribute(name);
    }
    if (auto error = ApplyAttribute(*row, value, rules, queue)) return error;
  }
  return StoreUnenforced(given, queue);
}

void ForgetTargetArn(QueueRecord* queue) { PutLabel(kTargetArnLabel, "", queue); }

std::optional<Error> CheckCombination(const QueueRecord& queue) {
  if (auto error = CheckLongDelay(SettingsOf(queue).delay_seconds, queue.options.ttl)) {
    error->code = ErrorCode::kInvalidAttributeValue;
    return error;
  }
  if (LabelOf(queue, "FifoThroughputLimit") != "perMessageGroupId" ||
      LabelOf(queue, "DeduplicationScope") == "messageGroup") {
    return std::nullopt;
  }
  return InvalidAttribute("FifoThroughputLimit",
                          "perMessageGroupId needs the DeduplicationScope messageGroup");
}

std::optional<Error> CheckLongDelay(int64_t delay_seconds, LogDuration retention) {
  if (delay_seconds <= kSendDelaySecondsMax || retention == LogDuration() ||
      LogDuration::Seconds(delay_seconds) + kTimeToReceiveMin <= retention) {
    return std::nullopt;
  }
  return InvalidParameter(
      "DelaySeconds", std::to_string(delay_seconds),
      absl::StrCat(
          "A message could expire before it is received. The queue's MessageRetentionPeriod is ",
          retention.micros() / kMicrosInSecond,
          ", and must be at least 60 seconds longer than the delay"));
}

std::optional<std::string_view> FindDifference(const GivenAttributes& given,
                                               const QueueRecord& queue, const QueueRecord& draft,
                                               const QueueContext& context) {
  for (const auto& attribute : given) {
    const QueueAttribute& row = *FindQueueAttribute(attribute.first);
    const std::string wanted = AttributeTextOf(row, draft, context);
    // Version 0.2 showed the default for a queue without the label, whatever its lease was.
    if (row.home == AttributeHome::kLease && wanted == row.preset &&
        !VisibilityLabelOf(queue.options))
      continue;
    if (AttributeTextOf(row, queue, context) != wanted) return row.name;
  }
  return std::nullopt;
}

}  // namespace holdfast::sqs
