#include "server/engine/codec/sqs_delay.h"

#include <charconv>
#include <string_view>

namespace holdfast {

int64_t SqsDelaySecondsOf(const QueueOptions& options) {
  const std::string_view label = options.labels.Find("holdfast:sqs:DelaySeconds").value_or("");
  const char* const end = label.data() + label.size();
  int64_t seconds = 0;
  const bool is_number = std::from_chars(label.data(), end, seconds).ptr == end;
  return is_number && seconds >= 0 && seconds <= kSqsDelaySecondsMax ? seconds : 0;
}

}  // namespace holdfast
