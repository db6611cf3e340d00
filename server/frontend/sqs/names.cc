#include "server/frontend/sqs/names.h"

#include <algorithm>
#include <charconv>
#include <cstring>
#include <system_error>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/utf8.h"

namespace holdfast::sqs {
namespace {

constexpr size_t kArnBytesMax = 256;
constexpr size_t kFifoIdBytesMax = 128;

bool IsNameByte(char c) {
  return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '_';
}

// Whether the first eight bytes are all from 0x20 to 0x7f.
bool StartsWithPlainWord(std::string_view text) {
  uint64_t word = 0;
  if (text.size() < sizeof(word)) return false;
  std::memcpy(&word, text.data(), sizeof(word));
  return ((word | (word - 0x2020202020202020)) & 0x8080808080808080) == 0;
}

size_t SkipDigits(std::string_view* text) {
  const size_t digits = std::min(text->find_first_not_of("0123456789"), text->size());
  text->remove_prefix(digits);
  return digits;
}

bool SkipOneOf(std::string_view choices, std::string_view* text) {
  if (text->empty() || choices.find(text->front()) == std::string_view::npos) return false;
  text->remove_prefix(1);
  return true;
}

}  // namespace

bool IsEntryId(std::string_view id) {
  return !id.empty() && id.size() <= kNameBytesMax && std::ranges::all_of(id, IsNameByte);
}

bool IsQueueName(std::string_view name) {
  if (name.size() > kNameBytesMax || name.starts_with('-')) return false;
  return IsEntryId(IsFifoName(name) ? name.substr(0, name.rfind('.')) : name);
}

std::optional<std::string_view> QueueOfArn(std::string_view arn) {
  if (arn.size() > kArnBytesMax) return std::nullopt;
  // An empty text stands for a part that may have any value.
  for (const std::string_view expected : {"arn", "", "sqs", "", ""}) {
    const std::string_view part = arn.substr(0, arn.find(':'));
    const bool fits = expected.empty() ? std::ranges::all_of(part, IsNameByte) : part == expected;
    if (!fits || part.size() == arn.size()) return std::nullopt;
    arn.remove_prefix(part.size() + 1);
  }
  if (!IsQueueName(arn)) return std::nullopt;
  return arn;
}

bool IsFifoId(std::string_view id) {
  return !id.empty() && id.size() <= kFifoIdBytesMax &&
         std::ranges::all_of(id, [](char c) { return c > ' ' && c <= '~'; });
}

bool IsMessageText(std::string_view text) {
  while (!text.empty()) {
    if (StartsWithPlainWord(text)) {
      text.remove_prefix(sizeof(uint64_t));
      continue;
    }
    const auto [code, bytes] = FirstCharacter(text);
    const bool is_control = code < U' ' && code != U'\t' && code != U'\n' && code != U'\r';
    if (bytes == 0 || is_control || code == 0xfffe || code == 0xffff) return false;
    text.remove_prefix(bytes);
  }
  return true;
}

bool IsDecimalNumber(std::string_view text) {
  SkipOneOf("+-", &text);
  size_t digits = SkipDigits(&text);
  if (SkipOneOf(".", &text)) digits += SkipDigits(&text);
  if (SkipOneOf("eE", &text)) {
    SkipOneOf("+-", &text);
    if (SkipDigits(&text) == 0) return false;
  }
  return digits > 0 && text.empty();
}

std::optional<int64_t> IntegerWithin(std::string_view text, int64_t min, int64_t max) {
  int64_t number = 0;
  const char* const end = text.data() + text.size();
  const auto [stop, error] = std::from_chars(text.data(), end, number);
  if (error != std::errc() || stop != end || number < min || number > max) return std::nullopt;
  return number;
}

std::optional<bool> BooleanOf(std::string_view text) {
  if (absl::EqualsIgnoreCase({text.data(), text.size()}, "true")) return true;
  if (absl::EqualsIgnoreCase({text.data(), text.size()}, "false")) return false;
  return std::nullopt;
}

}  // namespace holdfast::sqs
