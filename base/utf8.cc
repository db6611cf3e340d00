#include "base/utf8.h"

#include <boost/locale/utf.hpp>
#include <iterator>

#include "base/check.h"

namespace holdfast {
namespace {

using Utf8Traits = boost::locale::utf::utf_traits<char>;

}  // namespace

// Boost's values for "illegal" and "incomplete" are not valid code points.
Utf8Character FirstCharacter(std::string_view text) {
  // Callers walk through whole texts, most of which are ASCII.
  if (const auto lead = static_cast<unsigned char>(text[0]); lead < 0x80)
    return {.code = lead, .bytes = 1};
  const char* at = text.data();
  const char32_t code = Utf8Traits::decode(at, at + text.size());
  if (!boost::locale::utf::is_valid_codepoint(code)) return {};
  return {.code = code, .bytes = static_cast<size_t>(at - text.data())};
}

bool IsUtf8(std::string_view text) {
  const char* const end = text.data() + text.size();
  for (const char* at = text.data(); at != end;) {
    if (!boost::locale::utf::is_valid_codepoint(Utf8Traits::decode(at, end))) return false;
  }
  return true;
}

void AppendUtf8(char32_t code, std::string* out) {
  CHECK(boost::locale::utf::is_valid_codepoint(code));
  Utf8Traits::encode(code, std::back_inserter(*out));
}

}  // namespace holdfast
