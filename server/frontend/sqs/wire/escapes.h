// The escapes of JSON, XML and forms.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_WIRE_ESCAPES_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_WIRE_ESCAPES_H_

#include <string>
#include <string_view>

#include "base/escapes.h"

namespace holdfast::sqs {

// With its quotes. U+FFFD replaces each byte that is not UTF-8.
void AppendJsonString(std::string_view text, std::string* out);
// U+FFFD also replaces the characters that XML 1.0 forbids.
void AppendXmlText(std::string_view text, std::string* out);
// A plus is a space. A percent sign without two hexadecimal digits stays as it is.
inline std::string FormDecoded(std::string_view text) {
  return PercentDecodedLeniently(text, kFormSyntax);
}

// Removes the first field and its separator from `text`, and returns that field.
inline std::string_view TakeUntil(char separator, std::string_view* text) {
  const std::string_view field = text->substr(0, text->find(separator));
  text->remove_prefix(field.size() + (field.size() < text->size() ? 1 : 0));
  return field;
}

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_WIRE_ESCAPES_H_
