#include "server/frontend/json/json_scalars.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/coded_stream.h>

#include <algorithm>
#include <bit>
#include <cmath>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/quantity.h"

namespace holdfast {
namespace {

using JsonField = google::protobuf::FieldDescriptor;
using JsonKind = JsonToken::Kind;

enum class WireKind : uint8_t { kVarint = 0, kFixed64 = 1, kBytes = 2, kFixed32 = 5 };

constexpr size_t kJsonQuotedBytesMax = 40;
// No number, name or time needs more, and the parsers of some copy their input.
constexpr size_t kJsonWordBytesMax = 1000;
// The ranges of google.protobuf.Duration and Timestamp.
constexpr int64_t kJsonDurationSecondsMax = 315'576'000'000;
constexpr int64_t kJsonTimeSecondsMin = -62'135'596'800;
constexpr int64_t kJsonTimeSecondsMax = 253'402'300'799;

absl::string_view AbslTextOf(const JsonToken& token) {
  return {token.text.data(), token.text.size()};
}

// The text of a short string, or of a number. Otherwise empty, which no parser below accepts.
absl::string_view JsonWordOf(const JsonToken& token) {
  const bool is_word = (token.kind == JsonKind::kString || token.kind == JsonKind::kNumber) &&
                       token.text.size() <= kJsonWordBytesMax &&
                       token.text.find('\0') == std::string_view::npos;
  return is_word ? AbslTextOf(token) : "";
}

void AppendWireVarint(uint64_t value, std::string* out) {
  uint8_t bytes[10];
  const uint8_t* const end =
      google::protobuf::io::CodedOutputStream::WriteVarint64ToArray(value, bytes);
  out->append(reinterpret_cast<const char*>(bytes), static_cast<size_t>(end - bytes));
}

// For WireKind::kBytes, `value` is the length.
void AppendWireNumber(int field_number, WireKind kind, uint64_t value, std::string* out) {
  AppendWireVarint(static_cast<uint64_t>(field_number) << 3 | static_cast<uint64_t>(kind), out);
  if (kind == WireKind::kVarint || kind == WireKind::kBytes) return AppendWireVarint(value, out);
  const int bits = kind == WireKind::kFixed64 ? 64 : 32;
  for (int shift = 0; shift < bits; shift += 8) out->push_back(static_cast<char>(value >> shift));
}

// The size of a decimal without a sign, such as 17, 17.0 or 1.7e1. It never passes through a
// double, which would change ids above 2^53. nullopt: it is no whole number of 64 bits.
std::optional<uint64_t> ExactWholeNumber(absl::string_view text) {
  int32_t exponent = 0;
  if (const size_t e = text.find_first_of("eE"); e != absl::string_view::npos) {
    const absl::string_view power = text.substr(e + 1);
    if (power != absl::StripAsciiWhitespace(power) || !absl::SimpleAtoi(power, &exponent))
      return std::nullopt;
    text = text.substr(0, e);
  }
  const size_t point = std::min(text.find('.'), text.size());
  if (point == 0) return std::nullopt;
  int64_t whole_digits = static_cast<int64_t>(point) + exponent;
  uint64_t value = 0;
  const auto push = [&value](int digit) {
    return !__builtin_mul_overflow(value, 10, &value) &&
           !__builtin_add_overflow(value, digit, &value);
  };
  for (size_t i = 0; i < text.size(); ++i) {
    if (i == point) continue;
    const int digit = text[i] - '0';
    if (digit < 0 || digit > 9) return std::nullopt;
    if (whole_digits-- > 0 ? !push(digit) : digit != 0) return std::nullopt;
  }
  for (; whole_digits > 0 && value != 0; --whole_digits) {
    if (!push(0)) return std::nullopt;
  }
  return value;
}

template <class Int>
absl::Status AppendJsonInteger(const JsonField& field, WireKind kind, const JsonToken& token,
                               std::string* out) {
  using Range = std::numeric_limits<Int>;
  absl::string_view text = JsonWordOf(token);
  const bool is_negative = absl::ConsumePrefix(&text, "-");
  if (!is_negative) absl::ConsumePrefix(&text, "+");
  const std::optional<uint64_t> size = ExactWholeNumber(text);
  const uint64_t size_max =
      is_negative ? 0 - static_cast<uint64_t>(Range::min()) : static_cast<uint64_t>(Range::max());
  if (!size.has_value() || *size > size_max) {
    return WrongJsonValue(absl::StrCat("a whole number of ", sizeof(Int) * 8, " bits",
                                       Range::is_signed ? "" : " without a sign"),
                          token);
  }
  AppendWireNumber(field.number(), kind, is_negative ? 0 - *size : *size, out);
  return absl::OkStatus();
}

absl::Status AppendJsonReal(const JsonField& field, const JsonToken& token, std::string* out) {
  const absl::string_view text = JsonWordOf(token);
  const bool is_float = field.type() == JsonField::TYPE_FLOAT;
  const double size_max =
      is_float ? std::numeric_limits<float>::max() : std::numeric_limits<double>::max();
  const bool is_special = text == "NaN" || text == "Infinity" || text == "-Infinity";
  double value = 0;
  if (!absl::SimpleAtod(text, &value) || !(is_special || std::abs(value) <= size_max))
    return WrongJsonValue("a number", token);
  if (is_float) {
    AppendWireNumber(field.number(), WireKind::kFixed32,
                     std::bit_cast<uint32_t>(static_cast<float>(value)), out);
  } else {
    AppendWireNumber(field.number(), WireKind::kFixed64, std::bit_cast<uint64_t>(value), out);
  }
  return absl::OkStatus();
}

absl::Status AppendJsonBool(const JsonField& field, const JsonToken& token, std::string* out) {
  const bool value = token.text == "true";
  if (!value && token.text != "false") return WrongJsonValue("true or false", token);
  AppendWireNumber(field.number(), WireKind::kVarint, value ? 1 : 0, out);
  return absl::OkStatus();
}

// Takes JOB_STATE_READY, READY as errors name it, and ready as the command line does. A number that
// names no value is left to the method, as in gRPC.
absl::Status AppendJsonEnum(const JsonField& field, const JsonToken& token, std::string* out) {
  const google::protobuf::EnumDescriptor& type = *field.enum_type();
  const absl::string_view prefix = absl::StripSuffix(type.value(0)->name(), "UNSPECIFIED");
  const absl::string_view word = JsonWordOf(token);
  for (int i = 0; i < type.value_count(); ++i) {
    const absl::string_view name = type.value(i)->name();
    if (absl::EqualsIgnoreCase(word, name) ||
        absl::EqualsIgnoreCase(word, absl::StripPrefix(name, prefix))) {
      AppendWireNumber(field.number(), WireKind::kVarint,
                       static_cast<uint64_t>(type.value(i)->number()), out);
      return absl::OkStatus();
    }
  }
  if (AppendJsonInteger<int32_t>(field, WireKind::kVarint, token, out).ok())
    return absl::OkStatus();
  std::string names;
  for (int i = 1; i < type.value_count(); ++i)
    absl::StrAppend(&names, i == 1 ? "one of " : ", ", type.value(i)->name());
  return WrongJsonValue(names, token);
}

absl::Status AppendJsonBytes(const JsonField& field, const JsonToken& token, std::string* out) {
  // Abseil skips spaces and takes dots as padding, so it would decode many sentences. Line breaks
  // stay allowed, because many encoders write them.
  const auto has = [&token](char c) { return token.text.find(c) != std::string_view::npos; };
  const bool is_prose = std::ranges::any_of(std::string_view(" .\t\v\f\0", 6), has);
  const bool is_for_urls = has('-') || has('_');
  std::string bytes;
  if (token.kind != JsonKind::kString || is_prose ||
      !(is_for_urls ? absl::WebSafeBase64Unescape(AbslTextOf(token), &bytes)
                    : absl::Base64Unescape(AbslTextOf(token), &bytes))) {
    return WrongJsonValue("base64", token);
  }
  AppendWireBytes(field.number(), bytes, out);
  return absl::OkStatus();
}

// Duration and Timestamp have the same two fields.
void AppendWireSeconds(const JsonField& field, int64_t seconds, int64_t nanos, std::string* out) {
  const size_t begin = BeginWireMessage(field.number(), out);
  AppendWireNumber(1, WireKind::kVarint, static_cast<uint64_t>(seconds), out);
  AppendWireNumber(2, WireKind::kVarint, static_cast<uint64_t>(nanos), out);
  EndWireMessage(begin, out);
}

// Refuses a JSON number: some programs mean seconds by it, and others milliseconds.
absl::Status AppendJsonDuration(const JsonField& field, const JsonToken& token, std::string* out) {
  absl::string_view text = JsonWordOf(token);
  const int64_t sign = absl::ConsumePrefix(&text, "-") ? -1 : 1;
  const absl::StatusOr<absl::Duration> span = ParseDuration(std::string(text));
  // A tenth decimal of a second would be lost.
  const size_t point = text.rfind('.');
  const bool is_too_fine = point != absl::string_view::npos && absl::EndsWith(text, "s") &&
                           text.find_first_not_of("0123456789", point + 1) > point + 10;
  if (token.kind != JsonKind::kString || !span.ok() || is_too_fine)
    return WrongJsonValue(R"(a duration such as "90s", "250ms" or "1h30m")", token);
  absl::Duration rest;
  const int64_t seconds = absl::IDivDuration(*span, absl::Seconds(1), &rest);
  if (seconds > kJsonDurationSecondsMax) return WrongJsonValue("a shorter duration", token);
  AppendWireSeconds(field, sign * seconds, sign * absl::ToInt64Nanoseconds(rest), out);
  return absl::OkStatus();
}

absl::Status AppendJsonTime(const JsonField& field, const JsonToken& token, std::string* out) {
  const absl::string_view text = JsonWordOf(token);
  absl::Time time;
  // Abseil also takes years of any length.
  const bool is_time =
      text.find('-') == 4 && absl::ParseTime(absl::RFC3339_full, text, &time, nullptr);
  const int64_t seconds = absl::ToUnixSeconds(time);
  if (!is_time || seconds < kJsonTimeSecondsMin || seconds > kJsonTimeSecondsMax)
    return WrongJsonValue(R"(a time such as "2030-01-01T12:00:00Z")", token);
  AppendWireSeconds(field, seconds, absl::ToInt64Nanoseconds(time - absl::FromUnixSeconds(seconds)),
                    out);
  return absl::OkStatus();
}

absl::Status AppendJsonMask(const JsonField& field, const JsonToken& token, std::string* out) {
  if (token.kind != JsonKind::kString)
    return WrongJsonValue("a string of field names, separated by commas", token);
  const size_t begin = BeginWireMessage(field.number(), out);
  size_t paths = 0;
  for (const absl::string_view name : absl::StrSplit(AbslTextOf(token), ',', absl::SkipEmpty())) {
    if (++paths > kJsonItemsMax) return TooManyJsonItems();
    std::string path;
    bool follows_lower = false;
    for (const char c : absl::StripAsciiWhitespace(name)) {
      if (follows_lower && c >= 'A' && c <= 'Z') path += '_';
      follows_lower = c >= 'a' && c <= 'z';
      path += absl::ascii_tolower(static_cast<unsigned char>(c));
    }
    AppendWireBytes(1, path, out);
  }
  EndWireMessage(begin, out);
  return absl::OkStatus();
}

}  // namespace

bool IsJsonScalar(const JsonField& field) {
  const google::protobuf::Descriptor* const type = field.message_type();
  return type == nullptr ||
         type->well_known_type() != google::protobuf::Descriptor::WELLKNOWNTYPE_UNSPECIFIED;
}

absl::Status AppendJsonScalar(const JsonField& field, const JsonToken& token, std::string* out) {
  if (const google::protobuf::Descriptor* const type = field.message_type()) {
    using Type = google::protobuf::Descriptor;
    const Type::WellKnownType known = type->well_known_type();
    if (known == Type::WELLKNOWNTYPE_DURATION) return AppendJsonDuration(field, token, out);
    if (known == Type::WELLKNOWNTYPE_TIMESTAMP) return AppendJsonTime(field, token, out);
    if (known == Type::WELLKNOWNTYPE_FIELDMASK) return AppendJsonMask(field, token, out);
  }
  switch (field.type()) {
    case JsonField::TYPE_STRING:
      if (token.kind != JsonKind::kString) return WrongJsonValue("a string", token);
      AppendWireBytes(field.number(), token.text, out);
      return absl::OkStatus();
    case JsonField::TYPE_BYTES:
      return AppendJsonBytes(field, token, out);
    case JsonField::TYPE_BOOL:
      return AppendJsonBool(field, token, out);
    case JsonField::TYPE_ENUM:
      return AppendJsonEnum(field, token, out);
    case JsonField::TYPE_INT32:
      return AppendJsonInteger<int32_t>(field, WireKind::kVarint, token, out);
    case JsonField::TYPE_INT64:
      return AppendJsonInteger<int64_t>(field, WireKind::kVarint, token, out);
    case JsonField::TYPE_UINT32:
      return AppendJsonInteger<uint32_t>(field, WireKind::kVarint, token, out);
    case JsonField::TYPE_UINT64:
      return AppendJsonInteger<uint64_t>(field, WireKind::kVarint, token, out);
    case JsonField::TYPE_FIXED32:
      return AppendJsonInteger<uint32_t>(field, WireKind::kFixed32, token, out);
    case JsonField::TYPE_FIXED64:
      return AppendJsonInteger<uint64_t>(field, WireKind::kFixed64, token, out);
    case JsonField::TYPE_FLOAT:
    case JsonField::TYPE_DOUBLE:
      return AppendJsonReal(field, token, out);
    default:
      return absl::InvalidArgumentError("has a type that only gRPC supports");
  }
}

absl::Status WrongJsonValue(std::string_view expected, const JsonToken& token) {
  std::string given(token.text.substr(0, kJsonQuotedBytesMax));
  if (token.kind == JsonKind::kString) given = QuotedJsonText(token.text);
  if (token.kind == JsonKind::kNumber) given = "the number " + given;
  if (token.kind == JsonKind::kObject) given = "an object";
  if (token.kind == JsonKind::kList) given = "a list";
  return absl::InvalidArgumentError(
      absl::StrCat("must be ", std::string(expected), ", not ", given));
}

absl::Status TooManyJsonItems() {
  return absl::InvalidArgumentError("has far too many items; split the request");
}

std::string QuotedJsonText(std::string_view text) {
  return absl::StrCat("'", Printable(text.substr(0, kJsonQuotedBytesMax)),
                      text.size() > kJsonQuotedBytesMax ? "...'" : "'");
}

void AppendWireBytes(int field_number, std::string_view bytes, std::string* out) {
  // Without this room, the next byte after a large body would double the buffer.
  constexpr size_t kRoomBytes = 4096;
  if (bytes.size() > out->capacity() + kRoomBytes)
    out->reserve(out->size() + bytes.size() + kRoomBytes);
  AppendWireNumber(field_number, WireKind::kBytes, bytes.size(), out);
  out->append(bytes);
}

size_t BeginWireMessage(int field_number, std::string* out) {
  AppendWireNumber(field_number, WireKind::kBytes, 0, out);
  return out->size();
}

void EndWireMessage(size_t begin, std::string* out) {
  std::string length;
  AppendWireVarint(out->size() - begin, &length);
  out->replace(begin - 1, 1, length);
}

}  // namespace holdfast
