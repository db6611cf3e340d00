#include "server/frontend/sqs/message_attributes.h"

#include <algorithm>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/utf8.h"
#include "server/frontend/sqs/names.h"

namespace holdfast::sqs {
namespace {

constexpr size_t kMessageAttributeNameBytesMax = 256;
constexpr size_t kPlainNameBytesMax = 255;

// SQS also accepts Latin letters with accents.
bool IsAttributeNameCharacter(char32_t code) {
  if (code >= 0x80) return code >= 0xc0 && code <= 0x17f && code != 0xd7 && code != 0xf7;
  return absl::ascii_isalnum(static_cast<unsigned char>(code)) || code == U'_' || code == U'-' ||
         code == U'.';
}

bool IsAttributeName(std::string_view name) {
  if (name.empty() || name.size() > kMessageAttributeNameBytesMax || name.starts_with('.') ||
      name.ends_with('.') || name.find("..") != std::string_view::npos ||
      absl::StartsWithIgnoreCase({name.data(), name.size()}, "AWS.") ||
      absl::StartsWithIgnoreCase({name.data(), name.size()}, "Amazon.")) {
    return false;
  }
  while (!name.empty()) {
    const auto [code, bytes] = FirstCharacter(name);
    if (bytes == 0 || !IsAttributeNameCharacter(code)) return false;
    name.remove_prefix(bytes);
  }
  return true;
}

Error AttributeError(const char* before, const Attribute& attribute, const std::string& after) {
  return {ErrorCode::kInvalidParameterValue,
          absl::StrCat(before, " (user) attribute '", Excerpt(attribute.name), "' ", after, ".")};
}

std::optional<Error> CheckTypeAndValue(const Attribute& attribute) {
  const bool is_binary = HasBaseType(attribute, "Binary");
  const bool is_number = HasBaseType(attribute, "Number");
  if ((!is_binary && !is_number && !HasBaseType(attribute, "String")) ||
      !IsMessageText(attribute.type)) {
    return AttributeError("The type of message", attribute,
                          "is invalid. You must use only the following supported type prefixes: "
                          "Binary, Number, String");
  }
  if (attribute.type.size() > kAttributeTypeBytesMax) {
    return AttributeError("The type of message", attribute, "is longer than 256 bytes");
  }
  if (attribute.value.empty()) {
    return AttributeError(
        "Message", attribute,
        absl::StrCat("must contain a non-empty value of type '", Excerpt(attribute.type), "'"));
  }
  if (is_number && !IsDecimalNumber(attribute.value)) {
    return AttributeError("Can't cast the value of message", attribute, "to a number");
  }
  if (!is_binary && !IsMessageText(attribute.value)) {
    return AttributeError("Message", attribute, "has invalid characters. Use the type Binary");
  }
  return std::nullopt;
}

std::optional<Error> ReadMessageAttribute(const Field& field, AttributeList* attributes) {
  Attribute attribute = {
      .name = field.key(), .value = {}, .type = field["DataType"].Text().value_or("")};
  if (!IsAttributeName(attribute.name)) {
    return AttributeError("The name of message", attribute,
                          "is invalid. Use 1 to 256 letters, digits, hyphens, underscores and "
                          "single inner dots, without the prefix 'AWS.' or 'Amazon.'");
  }
  const std::string_view text = field["StringValue"].Text().value_or("");
  const std::string_view bytes = field["BinaryValue"].Binary().value_or("");
  if (!text.empty() && !bytes.empty()) {
    return AttributeError("Message", attribute, "has multiple values");
  }
  attribute.value = HasBaseType(attribute, "Binary") ? bytes : text;
  if (auto error = CheckTypeAndValue(attribute)) return error;
  if (InsertByName(attribute, attributes)) return std::nullopt;
  return AttributeError("Message", attribute, "is given twice");
}

}  // namespace

bool HasBaseType(const Attribute& attribute, std::string_view base) {
  const std::string_view type = attribute.type;
  return type.starts_with(base) && (type.size() == base.size() ||
                                    (type[base.size()] == '.' && type.size() > base.size() + 1));
}

size_t AttributeBytesOf(absl::Span<const Attribute> attributes) {
  size_t bytes = 0;
  for (const Attribute& each : attributes) {
    bytes += each.name.size() + each.type.size() + each.value.size();
  }
  return bytes;
}

std::optional<Error> ReadMessageAttributes(const Field& map, AttributeList* attributes) {
  const Field::List fields = map.Members();
  if (fields.size() > kMessageAttributesMax) {
    return Error{ErrorCode::kInvalidParameterValue,
                 absl::StrCat("Number of message attributes [", fields.size(),
                              "] exceeds the allowed maximum [", kMessageAttributesMax, "].")};
  }
  for (const Field& field : fields) {
    if (auto error = ReadMessageAttribute(field, attributes)) return error;
  }
  return std::nullopt;
}

AttributeList StoredAttributesOf(AttributeList attributes) {
  size_t room = kAttributeBytesMax;
  for (Attribute& each : attributes) {
    const size_t bytes = each.name.size() + each.value.size();
    if (each.type != "String" || each.name.size() > kPlainNameBytesMax || bytes > room) continue;
    each.type = {};
    room -= bytes;
  }
  return attributes;
}

std::optional<Attribute> ShownAttributeOf(Attribute stored) {
  if (stored.name.empty() || stored.value.empty() || !IsMessageText(stored.name)) {
    return std::nullopt;
  }
  if (stored.type.empty() || CheckTypeAndValue(stored)) {
    stored.type = IsMessageText(stored.value) ? "String" : "Binary";
  }
  return stored;
}

bool InsertByName(const Attribute& attribute, AttributeList* attributes) {
  const auto place =
      std::partition_point(attributes->begin(), attributes->end(),
                           [&](const Attribute& each) { return each.name < attribute.name; });
  if (place != attributes->end() && place->name == attribute.name) return false;
  attributes->insert(place, attribute);
  return true;
}

}  // namespace holdfast::sqs
