#include "server/frontend/sqs/wire/escapes.h"

#include <cstddef>

#include "base/utf8.h"

namespace holdfast::sqs {
namespace {

constexpr PlainBytes kPlainInXml = AsciiTextWithout("\"&<>");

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

}  // namespace

void AppendJsonString(std::string_view text, std::string* out) {
  static constexpr JsonEscapes kEscapes = {.short_forms = "\n\r\t", .hex_digits = kUpperHexDigits};
  out->push_back('"');
  AppendJsonEscaped(text, kEscapes, out);
  out->push_back('"');
}

void AppendXmlText(std::string_view text, std::string* out) {
  const char* at = text.data();
  const char* const end = at + text.size();
  while (at != end) {
    const char* const begin = at;
    while (at != end && kPlainInXml[static_cast<unsigned char>(*at)]) ++at;
    out->append(begin, static_cast<size_t>(at - begin));
    if (at == end) return;
    const Utf8Character next = FirstCharacter({at, end});
    out->append(next.bytes == 0 ? kReplacementCharacter : XmlFormOf(next.code, {at, next.bytes}));
    at += next.bytes == 0 ? 1 : next.bytes;
  }
}

}  // namespace holdfast::sqs
