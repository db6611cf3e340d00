// A valid value other than the default for each queue option, so that tests cover new options
// without an edit. Golden files hold these values.

#ifndef HOLDFAST_QUEUE_TESTING_OPTION_EXAMPLES_H_
#define HOLDFAST_QUEUE_TESTING_OPTION_EXAMPLES_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <type_traits>

#include "base/types.h"
#include "queue/model/option_table.h"
#include "queue/model/queue_options.h"

namespace holdfast {

inline LogDuration ExampleIn(const OptionRange<LogDuration>& range, LogDuration unlike) {
  const LogDuration value = std::clamp(LogDuration::Seconds(7), range.min, range.max);
  if (value != unlike) return value;
  return value == range.max ? range.min : range.max;
}
inline uint64_t ExampleIn(const OptionRange<uint64_t>& range, uint64_t unlike) {
  return unlike < range.max ? unlike + 1 : unlike - 1;
}
inline bool ExampleIn(OptionRange<bool> /*range*/, bool unlike) { return !unlike; }
template <class Enum>
requires std::is_enum_v<Enum> Enum ExampleIn(const OptionRange<Enum>& range, Enum unlike) {
  return static_cast<Enum>((static_cast<size_t>(unlike) + 1) % range.size());
}
// CancelMode::kNow needs a higher level than its option.
inline CancelMode ExampleIn(const OptionRange<CancelMode>& /*range*/, CancelMode /*unlike*/) {
  return CancelMode::kWait;
}
inline std::string ExampleIn(const OptionRange<std::string>& range, const std::string& /*unlike*/) {
  return std::string("example").substr(0, range.bytes_max);
}
inline RetryPolicy ExampleIn(OptionRange<RetryPolicy> /*range*/, const RetryPolicy& /*unlike*/) {
  return {3, LogDuration::Seconds(2), LogDuration::Seconds(9), 150};
}
inline RateLimit ExampleIn(OptionRange<RateLimit> /*range*/, const RateLimit& /*unlike*/) {
  return {5, 2, LogDuration::Seconds(60)};
}
inline QueueLabels ExampleIn(OptionRange<QueueLabels> /*range*/, const QueueLabels& /*unlike*/) {
  return QueueLabels(QueueLabels::Map{{"team", "mail"}, {"tier", "1"}});
}

// The options in `fields` have their examples, and the others their defaults.
inline QueueOptions ExampleOptions(uint32_t fields) {
  QueueOptions options;
  ForEachOption(fields, [&](const auto& option) {
    *option.In(&options) = ExampleIn(option.range, option.Default());
  });
  return options;
}

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_OPTION_EXAMPLES_H_
