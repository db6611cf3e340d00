#include "queue/model/option_table.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>

#include "queue/model/command.h"

namespace holdfast {
namespace {

constexpr size_t kOptionRows = std::tuple_size_v<decltype(kOptionTable)>;

constexpr bool OptionRowsAreInOrder() {
  uint32_t next = 0;
  bool in_order = true;
  ForEachOption(kAllQueueOptionFields, [&](const auto& option) {
    // std::get does not compile if two rows have the same member.
    using Row = std::remove_cvref_t<decltype(option)>;
    if (std::get<Row>(kOptionTable).bit != next++) in_order = false;
  });
  return in_order && next == kOptionRows;
}
static_assert(OptionRowsAreInOrder(), "a row needs the next bit, and a level up to kNewestLevel");

// An aggregate accepts as many of these as it has members.
template <size_t>
struct AnyOptionValue {
  template <class Value>
  operator Value() const;  // NOLINT(google-explicit-constructor)
};
template <size_t... kIndex>
constexpr bool OptionsHaveMembers(std::index_sequence<kIndex...> /*count*/) {
  return requires { QueueOptions{AnyOptionValue<kIndex>()...}; };
}
static_assert(OptionsHaveMembers(std::make_index_sequence<kOptionRows>()) &&
                  !OptionsHaveMembers(std::make_index_sequence<kOptionRows + 1>()),
              "each member of QueueOptions needs a row in kOptionTable");

template <class Row>
bool MachineAccepts(const Row& option, LogDuration value) {
  if (value == LogDuration()) return option.Default() == LogDuration();
  return value > LogDuration() && value <= option.range.logged_max;
}
template <class Row>
bool MachineAccepts(const Row& /*option*/, uint64_t /*value*/) {
  return true;
}
template <class Row>
bool MachineAccepts(const Row& /*option*/, bool /*value*/) {
  return true;
}
template <class Row, class Enum>
requires std::is_enum_v<Enum>
bool MachineAccepts(const Row& option, Enum value) {
  return static_cast<size_t>(value) < option.range.size();
}
template <class Row>
bool MachineAccepts(const Row& option, const std::string& value) {
  if (value.size() > option.range.bytes_max) return false;
  return value.empty() || option.range.syntax == OptionSyntax::kAnyText || IsValidQueueName(value);
}
template <class Row>
bool MachineAccepts(const Row& /*option*/, const RetryPolicy& value) {
  return IsValidPolicy(value);
}
template <class Row>
bool MachineAccepts(const Row& /*option*/, const RateLimit& value) {
  return value.valid();
}
template <class Row>
bool MachineAccepts(const Row& /*option*/, const QueueLabels& value) {
  return value.valid();
}

}  // namespace

FeatureLevel LevelOfOptions(uint32_t fields) {
  FeatureLevel level = kFirstLevel;
  ForEachOption(fields, [&](const auto& option) { level = std::max(level, option.level); });
  return level;
}

QueueOptions MergeOptions(QueueOptions options, const QueueOptions& update, uint32_t fields) {
  ForEachOption(fields, [&](const auto& option) { *option.In(&options) = option.Of(update); });
  return options;
}

bool AreValidOptions(const QueueOptions& options) {
  bool valid = true;
  ForEachOption(kAllQueueOptionFields, [&](const auto& option) {
    valid = valid && MachineAccepts(option, option.Of(options));
  });
  return valid;
}

bool IsValidPolicy(const RetryPolicy& retry) {
  return retry.backoff_min >= LogDuration() && retry.backoff_max >= LogDuration() &&
         retry.multiplier_percent >= 100 && retry.multiplier_percent <= 1000;
}

}  // namespace holdfast
