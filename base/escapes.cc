#include "base/escapes.h"

#include "base/utf8.h"

namespace holdfast {
namespace {

constexpr PlainBytes kPlainInJsonStrings = AsciiTextWithout("\"\\");

void AppendEscapeOfJsonByte(char c, const JsonEscapes& escapes, std::string* out) {
  const auto byte = static_cast<unsigned char>(c);
  out->push_back('\\');
  if (byte >= ' ') return out->push_back(c);
  for (const char form : escapes.short_forms) {
    if (c == form) return out->push_back(c == '\n' ? 'n' : c == '\r' ? 'r' : 't');
  }
  out->append({'u', '0', '0', escapes.hex_digits[byte >> 4], escapes.hex_digits[byte & 15]});
}

// -1: it is not a hexadecimal digit.
int ValueOfPercentDigit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

// Returns false if it has kept a mark that lacks its digits. REQUIRES: `out` has the size of
// `text`.
bool DecodePercentEscapes(std::string_view text, PercentSyntax syntax, std::string* out) {
  bool is_well_formed = true;
  char* to = out->data();
  const char* const end = text.data() + text.size();
  for (const char* at = text.data(); at != end; ++at) {
    if (*at != syntax.mark) {
      *to++ = *at == '+' ? syntax.plus : *at;
      continue;
    }
    const int high = end - at > 2 ? ValueOfPercentDigit(at[1]) : -1;
    const int low = high < 0 ? -1 : ValueOfPercentDigit(at[2]);
    if (low < 0) {
      *to++ = *at;
      is_well_formed = false;
    } else {
      *to++ = static_cast<char>(high * 16 + low);
      at += 2;
    }
  }
  out->resize(static_cast<size_t>(to - out->data()));
  return is_well_formed;
}

}  // namespace

bool AppendJsonEscaped(std::string_view text, const JsonEscapes& escapes, std::string* out) {
  bool is_utf8 = true;
  const char* at = text.data();
  const char* const end = at + text.size();
  const char* copied = at;
  while (at != end) {
    while (at != end && kPlainInJsonStrings[static_cast<unsigned char>(*at)]) ++at;
    if (at == end) break;
    const bool is_ascii = static_cast<unsigned char>(*at) < 0x80;
    if (const size_t bytes = is_ascii ? 0 : FirstCharacter({at, end}).bytes; bytes != 0) {
      at += bytes;
      continue;
    }
    out->append(copied, static_cast<size_t>(at - copied));
    if (is_ascii) {
      AppendEscapeOfJsonByte(*at, escapes, out);
    } else {
      out->append(escapes.replacement);
      is_utf8 = false;
    }
    copied = ++at;
  }
  out->append(copied, static_cast<size_t>(end - copied));
  return is_utf8;
}

std::string PercentEncoded(std::string_view text, const PlainBytes& plain, char mark) {
  std::string encoded;
  encoded.reserve(text.size());
  AppendPercentEncoded(text, &encoded, plain, mark);
  return encoded;
}

std::optional<std::string> PercentDecoded(std::string_view text, PercentSyntax syntax) {
  std::string decoded(text.size(), '\0');
  if (!DecodePercentEscapes(text, syntax, &decoded)) return std::nullopt;
  return decoded;
}

std::string PercentDecodedLeniently(std::string_view text, PercentSyntax syntax) {
  std::string decoded(text.size(), '\0');
  DecodePercentEscapes(text, syntax, &decoded);
  return decoded;
}

}  // namespace holdfast
