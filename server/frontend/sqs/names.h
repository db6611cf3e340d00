// The syntax of SQS's names, ids and texts.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_NAMES_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_NAMES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast::sqs {

inline constexpr size_t kNameBytesMax = 80;

// 1 to 80 letters, digits, `-` and `_`.
bool IsEntryId(std::string_view id);
// The same, optionally ending in `.fifo`. Holdfast also forbids a leading `-`.
bool IsQueueName(std::string_view name);
inline bool IsFifoName(std::string_view name) { return name.ends_with(".fifo"); }
// The NAME of arn:PARTITION:sqs:REGION:ACCOUNT:NAME. A valid ARN needs no escapes in JSON.
std::optional<std::string_view> QueueOfArn(std::string_view arn);

// For groups, deduplication and receive attempts: 1 to 128 printable ASCII characters, no spaces.
bool IsFifoId(std::string_view id);
// UTF-8 with only the characters that XML 1.0 allows. It may be empty.
bool IsMessageText(std::string_view text);
// A decimal number, with an optional sign, fraction and exponent.
bool IsDecimalNumber(std::string_view text);
// nullopt unless the text is a whole number within [min, max].
std::optional<int64_t> IntegerWithin(std::string_view text, int64_t min, int64_t max);
// `true` or `false`, in any case.
std::optional<bool> BooleanOf(std::string_view text);

// A client's text, shortened for an error message.
inline std::string Excerpt(std::string_view text) { return std::string(text.substr(0, 256)); }

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_NAMES_H_
