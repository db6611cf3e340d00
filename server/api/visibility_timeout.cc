#include "server/api/visibility_timeout.h"

#include <algorithm>
#include <charconv>
#include <string>
#include <system_error>
#include <utility>

#include "queue/model/labels.h"

namespace holdfast {
namespace {

constexpr std::string_view kVisibilityLabelKey = "holdfast:sqs:VisibilityTimeout";

// Below feature level 7, CreateQueue stores neither a lease nor a label for SQS's default timeout.
// Only these options tell such a queue from one whose timeout is the default lease.
bool HasOptionsOfCreateQueue(const QueueOptions& options) {
  return options.ttl != LogDuration() && options.on_expiry == ExpiryAction::kDelete &&
         options.retry.backoff_min == LogDuration() && options.retry.backoff_max == kBackoffLongest;
}

}  // namespace

int64_t VisibilitySecondsOfLease(LogDuration lease) {
  return std::min((lease.micros() - 1) / 1'000'000 + 1, kVisibilitySecondsMax);
}

int64_t VisibilitySecondsOf(const QueueOptions& options) {
  if (const std::optional<std::string_view> label = VisibilityLabelOf(options)) {
    int64_t seconds = -1;
    const char* const end = label->data() + label->size();
    const std::from_chars_result read = std::from_chars(label->data(), end, seconds);
    const bool is_valid = read.ec == std::errc() && read.ptr == end && seconds >= 0 &&
                          seconds <= kVisibilitySecondsMax;
    return is_valid ? seconds : kVisibilitySecondsPreset;
  }
  if (options.default_lease == QueueOptions().default_lease && HasOptionsOfCreateQueue(options)) {
    return kVisibilitySecondsPreset;
  }
  return VisibilitySecondsOfLease(options.default_lease);
}

std::optional<std::string_view> VisibilityLabelOf(const QueueOptions& options) {
  return options.labels.Find(kVisibilityLabelKey);
}

void PutVisibilityLabel(std::optional<int64_t> seconds, QueueOptions* options) {
  QueueLabels::Map labels = options->labels.map();
  labels.erase(std::string(kVisibilityLabelKey));
  if (seconds.has_value()) labels.emplace(kVisibilityLabelKey, std::to_string(*seconds));
  options->labels = QueueLabels(std::move(labels));
}

void MatchVisibilityToLease(std::string_view queue, const QueueOptions& before,
                            QueueOptions* after) {
  // IronMQ's queues have the same options, but their names have a dot.
  const bool has_sqs_name = queue.find('.') == std::string_view::npos || queue.ends_with(".fifo");
  if (!VisibilityLabelOf(before) && !(has_sqs_name && HasOptionsOfCreateQueue(before))) return;
  const int64_t seconds = VisibilitySecondsOfLease(after->default_lease);
  if (VisibilitySecondsOf(*after) != seconds) PutVisibilityLabel(seconds, after);
}

}  // namespace holdfast
