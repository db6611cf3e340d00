#include "server/frontend/sqs/wire/escapes.h"

#include <array>
#include <cstddef>

#include "absl/strings/ascii.h"
#include "base/utf8.h"

namespace holdfast::sqs {
namespace {

constexpr char kUpperHexDigits[] = "0123456789ABCDEF";
constexpr char kReplacementCharacter[] = "\xEF\xBF\xBD";

using PlainBytes = std::array<bool, 256>;

constexpr PlainBytes AsciiTextWithout(std::string_view special) {
  PlainBytes plain = {};
  for (size_t byte = ' '; byte < 0x80; ++byte) plain[byte] = true;
  for (const char c : special) plain[static_cast<unsigned char>(c)] = false;
  return plain;
}

constexpr PlainBytes kPlainInJson = AsciiTextWithout("\"\\");
constexpr PlainBytes kPlainInXml = AsciiTextWithout("\"&<>");

// Copies the plain bytes, and calls `escape` with the code and the bytes of each other character.
template <class Escape>
void AppendWithEscapes(std::string_view text, const PlainBytes& plain, std::string* out,
                       Escape escape) {
  const char* at = text.data();
  const char* const end = at + text.size();
  while (at != end) {
    const char* const begin = at;
    while (at != end && plain[static_cast<unsigned char>(*at)]) ++at;
    out->append(begin, static_cast<size_t>(at - begin));
    if (at == end) return;
    const Utf8Character next = FirstCharacter({at, static_cast<size_t>(end - at)});
    if (next.bytes == 0) {
      out->append(kReplacementCharacter);
      ++at;
    } else {
      escape(next.code, std::string_view(at, next.bytes));
      at += next.bytes;
    }
  }
}

std::string_view XmlFormOf(char32_t code, std::string_view bytes) {
  if (code == '"') return "&quot;";
  if (code == '&') return "&amp;";
  if (code == '<') return "&lt;";
  if (code == '>') return "&gt;";
  // A parser would turn a literal one into a line feed, and the body's digest would not match.
  if (code == '\r') return "&#xD;";
  if (code == '\n' || code == '\t') return bytes;
  if (code < ' ' || code == 0xFFFE || code == 0xFFFF) return kReplacementCharacter;
  return bytes;
}

// -1: it is not a hexadecimal digit.
int ValueOfFormDigit(char c) {
  if (c >= '0' && c <= '9') return c - '0';
  if (c >= 'A' && c <= 'F') return c - 'A' + 10;
  return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

}  // namespace

void AppendJsonString(std::string_view text, std::string* out) {
  out->push_back('"');
  AppendWithEscapes(text, kPlainInJson, out, [out](char32_t code, std::string_view bytes) {
    if (code < 0x80) out->push_back('\\');
    if (code >= ' ') {
      out->append(bytes);
    } else if (code == '\n') {
      out->push_back('n');
    } else if (code == '\r') {
      out->push_back('r');
    } else if (code == '\t') {
      out->push_back('t');
    } else {
      out->append({'u', '0', '0', kUpperHexDigits[code >> 4], kUpperHexDigits[code & 15]});
    }
  });
  out->push_back('"');
}

void AppendXmlText(std::string_view text, std::string* out) {
  AppendWithEscapes(text, kPlainInXml, out, [out](char32_t code, std::string_view bytes) {
    out->append(XmlFormOf(code, bytes));
  });
}

void AppendPercentEncoded(std::string_view text, std::string* out) {
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isalnum(byte) || c == '-' || c == '.' || c == '_' || c == '~') {
      out->push_back(c);
    } else {
      out->append({'%', kUpperHexDigits[byte >> 4], kUpperHexDigits[byte & 15]});
    }
  }
}

std::string FormDecoded(std::string_view text) {
  std::string decoded(text.size(), '\0');
  char* to = decoded.data();
  const char* const end = text.data() + text.size();
  for (const char* at = text.data(); at != end; ++at) {
    const int high = *at == '%' && end - at > 2 ? ValueOfFormDigit(at[1]) : -1;
    const int low = high < 0 ? -1 : ValueOfFormDigit(at[2]);
    if (low < 0) {
      *to++ = *at == '+' ? ' ' : *at;
    } else {
      *to++ = static_cast<char>(high * 16 + low);
      at += 2;
    }
  }
  decoded.resize(static_cast<size_t>(to - decoded.data()));
  return decoded;
}

}  // namespace holdfast::sqs
