#include "server/api/message_options.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/duration.pb.h>
#include <google/protobuf/message.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "queue/model/option_table.h"
#include "server/api/message_job.h"
#include "server/api/validation.h"
#include "server/engine/codec/unmatched_label.h"

namespace holdfast {
namespace {

// Leaves `out` alone if the span is 0.
Violation ReadOptionSpan(std::string_view field, const google::protobuf::Duration& span,
                         const SpanRange& range, LogDuration* out) {
  LogDuration value;
  if (Violation violation = CheckSpan(field, span, range, &value)) return violation;
  if (value != LogDuration()) *out = value;
  return nullptr;
}

Violation CheckLabelBounds(const std::string& field,
                           const google::protobuf::Map<std::string, std::string>& labels) {
  if (labels.size() > kLabelsMax) {
    return MakeViolation(field,
                         absl::StrCat("has ", labels.size(), " pairs, more than ", kLabelsMax));
  }
  size_t bytes = 0;
  for (const auto& [key, value] : labels) {
    if (key.empty() || key.size() > kLabelKeyBytesMax) {
      return MakeViolation(field, absl::StrCat("has a key of ", key.size(),
                                               " bytes, outside of 1..", kLabelKeyBytesMax));
    }
    if (value.size() > kLabelValueBytesMax) {
      return MakeViolation(field, absl::StrCat("has a value of ", value.size(),
                                               " bytes, more than ", kLabelValueBytesMax));
    }
    bytes += key.size() + value.size();
  }
  if (bytes <= kLabelBytesMax) return nullptr;
  return MakeViolation(field, absl::StrCat("has ", bytes, " bytes, more than ", kLabelBytesMax));
}

// An option's field in holdfast.v1.Queue. Reflection ends the process if the field has another type
// than its kind needs.
class OptionField {
 public:
  explicit OptionField(std::string_view name)
      : field_(v1::Queue::descriptor()->FindFieldByName(std::string(name))),
        path_(absl::StrCat("queue.", std::string(name))) {
    CHECK(field_ != nullptr);
  }

  bool IsSetIn(const v1::Queue& queue) const {
    return field_->is_map() ? !queue.labels().empty() : reflection_->HasField(queue, field_);
  }

  // REQUIRES: IsSetIn(queue).
  Violation Read(const v1::Queue& queue, const OptionRange<LogDuration>& range,
                 LogDuration* out) const {
    return ReadOptionSpan(path_, Get<google::protobuf::Duration>(queue), {range.min, range.max},
                          out);
  }
  Violation Read(const v1::Queue& queue, const OptionRange<uint64_t>& range, uint64_t* out) const {
    *out = reflection_->GetUInt64(queue, field_);
    return CheckAtMost(path_, *out, range.max);
  }
  Violation Read(const v1::Queue& queue, OptionRange<bool> /*range*/, bool* out) const {
    *out = reflection_->GetBool(queue, field_);
    return nullptr;
  }
  template <class Enum>
  requires std::is_enum_v<Enum> Violation Read(const v1::Queue& queue,
                                               const OptionRange<Enum>& range, Enum* out)
  const {
    const int number = reflection_->GetEnumValue(queue, field_);
    if (number >= 1 && static_cast<size_t>(number) <= range.size()) {
      *out = static_cast<Enum>(number - 1);
      return nullptr;
    }
    std::string words;
    for (size_t i = 0; i < range.size(); ++i) {
      absl::StrAppend(&words, i == 0 ? "" : ", ",
                      absl::AsciiStrToUpper(std::string(range.words[i])));
    }
    const std::string& type = field_->enum_type()->name();
    const char* const article = type.find_first_of("AEIOU") == 0 ? "an " : "a ";
    return MakeViolation(path_, absl::StrCat(number, " is not ", article, type, " (", words, ")"));
  }
  Violation Read(const v1::Queue& queue, const OptionRange<std::string>& range,
                 std::string* out) const {
    *out = reflection_->GetString(queue, field_);
    if (Violation violation = CheckLength(path_, *out, range.bytes_max)) return violation;
    return range.syntax == OptionSyntax::kQueueName ? CheckQueueName(path_, *out) : nullptr;
  }
  Violation Read(const v1::Queue& queue, OptionRange<RetryPolicy> /*range*/,
                 RetryPolicy* out) const {
    if (queue.retry_policy_is_default()) return nullptr;
    Violation violation = ReadRetryPolicy(path_, Get<v1::RetryPolicy>(queue), out);
    *out = AsOwnPolicy(*out);
    return violation;
  }
  Violation Read(const v1::Queue& queue, OptionRange<RateLimit> /*range*/, RateLimit* out) const {
    return ReadRateLimit(path_, Get<v1::RateLimit>(queue), out);
  }
  Violation Read(const v1::Queue& queue, OptionRange<QueueLabels> /*range*/,
                 QueueLabels* out) const {
    if (Violation violation = CheckLabelBounds(path_, queue.labels())) return violation;
    QueueLabels::Map map;
    for (const auto& [key, value] : queue.labels()) map.emplace(key, value);
    *out = QueueLabels(std::move(map));
    return nullptr;
  }

  void Fill(LogDuration value, v1::Queue* out) const {
    if (value > LogDuration()) FillSpan(value, Mutable<google::protobuf::Duration>(out));
  }
  void Fill(bool value, v1::Queue* out) const { reflection_->SetBool(out, field_, value); }
  void Fill(uint64_t value, v1::Queue* out) const { reflection_->SetUInt64(out, field_, value); }
  template <class Enum>
  requires std::is_enum_v<Enum>
  void Fill(Enum value, v1::Queue* out) const {
    reflection_->SetEnumValue(out, field_, static_cast<int>(value) + 1);
  }
  // Clients from before CANCEL_MODE_AUTO know only its absence.
  void Fill(CancelMode value, v1::Queue* out) const {
    reflection_->SetEnumValue(out, field_,
                              value == CancelMode::kAuto ? 0 : static_cast<int>(value) + 1);
  }
  void Fill(const std::string& value, v1::Queue* out) const {
    reflection_->SetString(out, field_, value);
  }
  void Fill(const RetryPolicy& value, v1::Queue* out) const {
    if (value != RetryPolicy()) FillRetryPolicy(value, Mutable<v1::RetryPolicy>(out));
  }
  void Fill(const RateLimit& value, v1::Queue* out) const {
    if (!value.none()) FillRateLimit(value, Mutable<v1::RateLimit>(out));
  }
  void Fill(const QueueLabels& labels, v1::Queue* out) const {
    CHECK(field_->number() == v1::Queue::kLabelsFieldNumber);
    for (const auto& [key, value] : labels.map()) (*out->mutable_labels())[key] = value;
  }

 private:
  template <class Message>
  const Message& Get(const v1::Queue& queue) const {
    CHECK(field_->message_type() == Message::descriptor());
    return static_cast<const Message&>(reflection_->GetMessage(queue, field_));
  }
  template <class Message>
  Message* Mutable(v1::Queue* queue) const {
    CHECK(field_->message_type() == Message::descriptor());
    return static_cast<Message*>(reflection_->MutableMessage(queue, field_));
  }

  const google::protobuf::Reflection* const reflection_ = v1::Queue::GetReflection();
  const google::protobuf::FieldDescriptor* const field_;
  const std::string path_;
};

// Each row has its own type, so each field is looked up once.
template <class Row>
const OptionField& FieldOfOption(const Row& option) {
  static const auto* const kField = new OptionField(option.name);
  return *kField;
}

}  // namespace

uint32_t OptionFieldsOfPath(std::string_view path) {
  uint32_t fields = 0;
  ForEachOption(kAllQueueOptionFields, [&](const auto& option) {
    if (path == "*" || path == option.name) fields |= option.field();
  });
  return fields;
}

uint32_t PopulatedOptionFields(const v1::Queue& queue) {
  uint32_t fields = 0;
  ForEachOption(kAllQueueOptionFields, [&](const auto& option) {
    if (FieldOfOption(option).IsSetIn(queue)) fields |= option.field();
  });
  return fields;
}

Violation ReadQueueOptions(const v1::Queue& queue, QueueOptions* out) {
  Violation violation;
  const auto read = [&](const auto& option) {
    if (violation == nullptr)
      violation = FieldOfOption(option).Read(queue, option.range, option.In(out));
  };
  // The order decides which of several violations a client sees.
  const uint32_t populated = PopulatedOptionFields(queue);
  ForEachOption(populated & ~kFieldDedupWindow, read);
  ForEachOption(populated & kFieldDedupWindow, read);
  return violation;
}

Violation ReadRetryPolicy(const std::string& field, const v1::RetryPolicy& policy,
                          RetryPolicy* out) {
  out->max_attempts = policy.max_attempts();
  if (Violation violation = ReadOptionSpan(field + ".backoff_min", policy.backoff_min(),
                                           kBackoffRange, &out->backoff_min)) {
    return violation;
  }
  if (Violation violation = ReadOptionSpan(field + ".backoff_max", policy.backoff_max(),
                                           kBackoffRange, &out->backoff_max)) {
    return violation;
  }
  if (out->backoff_max != LogDuration() && out->backoff_max < out->backoff_min) {
    const auto text = [](LogDuration span) {
      return absl::FormatDuration(absl::Microseconds(span.micros()));
    };
    return MakeViolation(
        field + ".backoff_max",
        absl::StrCat(text(out->backoff_max), " is below backoff_min, ", text(out->backoff_min)));
  }
  if (policy.multiplier_percent() == 0) return nullptr;
  if (policy.multiplier_percent() < 100 || policy.multiplier_percent() > 1000) {
    return MakeViolation(field + ".multiplier_percent",
                         absl::StrCat(policy.multiplier_percent(), " is outside of 100..1000"));
  }
  out->multiplier_percent = policy.multiplier_percent();
  return nullptr;
}

RetryPolicy WithInheritedBackoff(const v1::RetryPolicy& given, const RetryPolicy& in_force) {
  RetryPolicy policy;
  CHECK(ReadRetryPolicy("", given, &policy) == nullptr);
  if (in_force.backoff_min == LogDuration()) return policy;
  if (!given.has_backoff_max()) policy.backoff_max = in_force.backoff_max;
  if (given.multiplier_percent() == 0) policy.multiplier_percent = in_force.multiplier_percent;
  policy.backoff_min = policy.backoff_max == LogDuration()
                           ? in_force.backoff_min
                           : std::min(in_force.backoff_min, policy.backoff_max);
  return policy;
}

Violation ReadRateLimit(const std::string& field, const v1::RateLimit& rate, RateLimit* out) {
  if (rate.ByteSizeLong() == 0) return nullptr;
  if (rate.jobs() == 0 || rate.jobs() > kRateJobsMax) {
    return MakeViolation(field + ".jobs",
                         absl::StrCat(rate.jobs(), " is outside of 1..", kRateJobsMax));
  }
  if (Violation violation = CheckAtMost(field + ".burst", rate.burst(), kRateJobsMax)) {
    return violation;
  }
  *out = {.jobs = rate.jobs(), .burst = std::max(rate.burst(), 1u), .period = kRatePeriodMin};
  return ReadOptionSpan(field + ".period", rate.period(), {kRatePeriodMin, kRatePeriodMax},
                        &out->period);
}

void FillRateLimit(const RateLimit& rate, v1::RateLimit* out) {
  out->set_jobs(rate.jobs);
  out->set_burst(rate.burst);
  FillSpan(rate.period, out->mutable_period());
}

bool HasReservedLabels(const v1::Queue& queue) {
  return std::any_of(queue.labels().begin(), queue.labels().end(), [](const auto& label) {
    return label.first.starts_with(kReservedLabelPrefix) && label.first != kUnmatchedLabel;
  });
}

void KeepReservedLabels(const v1::Queue& stored, v1::Queue* wanted) {
  if (HasReservedLabels(*wanted)) return KeepUnmatchedLabel(stored, wanted);
  for (const auto& label : stored.labels()) {
    if (label.first.starts_with(kReservedLabelPrefix)) wanted->mutable_labels()->insert(label);
  }
}

void KeepUnmatchedLabel(const v1::Queue& stored, v1::Queue* wanted) {
  const auto label = stored.labels().find(std::string(kUnmatchedLabel));
  if (label != stored.labels().end()) wanted->mutable_labels()->insert(*label);
}

void FillQueueOptions(const QueueOptions& options, v1::Queue* out) {
  ForEachOption(kAllQueueOptionFields,
                [&](const auto& option) { FieldOfOption(option).Fill(option.Of(options), out); });
}

}  // namespace holdfast
