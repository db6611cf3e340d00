// JSON strings (RFC 8259) and percent-encoding (RFC 3986).
//
// Protocols differ in the details, and their clients see those, so the details are parameters.
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_BASE_ESCAPES_H_
#define HOLDFAST_BASE_ESCAPES_H_

#include <array>
#include <cstddef>
#include <optional>
#include <string>
#include <string_view>

namespace holdfast {

// For each byte, whether an encoder copies it unchanged.
using PlainBytes = std::array<bool, 256>;

constexpr PlainBytes AlphanumericsAnd(std::string_view signs) {
  PlainBytes plain = {};
  for (size_t i = 0; i < 10; ++i) plain['0' + i] = true;
  for (size_t i = 0; i < 26; ++i) plain['a' + i] = plain['A' + i] = true;
  for (const char c : signs) plain[static_cast<unsigned char>(c)] = true;
  return plain;
}

// The bytes from the space to DEL, except those in `special`.
constexpr PlainBytes AsciiTextWithout(std::string_view special) {
  PlainBytes plain = {};
  for (size_t byte = ' '; byte < 0x80; ++byte) plain[byte] = true;
  for (const char c : special) plain[static_cast<unsigned char>(c)] = false;
  return plain;
}

inline constexpr PlainBytes kUnreservedInUrls = AlphanumericsAnd("-._~");
inline constexpr std::string_view kUpperHexDigits = "0123456789ABCDEF";
inline constexpr std::string_view kReplacementCharacter = "\xEF\xBF\xBD";  // U+FFFD

struct JsonEscapes {
  // Which of \n, \r and \t have their short form. Other control characters become \u00XX.
  std::string_view short_forms = {};
  std::string_view hex_digits = "0123456789abcdef";
  std::string_view replacement = kReplacementCharacter;  // for each byte that is not UTF-8
};

// Appends the inside of a JSON string, without quotes. Returns false if `text` is not UTF-8.
bool AppendJsonEscaped(std::string_view text, const JsonEscapes& escapes, std::string* out);

// Writes each byte that is not plain as `mark` and two hexadecimal digits in upper case.
inline void AppendPercentEncoded(std::string_view text, std::string* out,
                                 const PlainBytes& plain = kUnreservedInUrls, char mark = '%') {
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (plain[byte]) {
      out->push_back(c);
    } else {
      out->append({mark, kUpperHexDigits[byte >> 4], kUpperHexDigits[byte & 15]});
    }
  }
}
std::string PercentEncoded(std::string_view text, const PlainBytes& plain = kUnreservedInUrls,
                           char mark = '%');

struct PercentSyntax {
  char mark = '%';
  char plus = '+';  // what a plus sign stands for
};
inline constexpr PercentSyntax kFormSyntax = {.plus = ' '};

// Returns nullopt if a mark lacks its two hexadecimal digits.
std::optional<std::string> PercentDecoded(std::string_view text, PercentSyntax syntax = {});
// Keeps such a mark as it is.
std::string PercentDecodedLeniently(std::string_view text, PercentSyntax syntax = {});

}  // namespace holdfast

#endif  // HOLDFAST_BASE_ESCAPES_H_
