#include "server/services/push/attribute_headers.h"

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/escapes.h"

namespace holdfast {

std::string AttributeHeaderName(std::string_view name) {
  std::string header = "Holdfast-Attribute-";
  for (size_t i = 0; i < name.size(); ++i) {
    const auto byte = static_cast<unsigned char>(name[i]);
    const bool is_plain_hyphen = byte == '-' && !name.substr(i + 1).starts_with('-');
    if (absl::ascii_islower(byte) || absl::ascii_isdigit(byte) || is_plain_hyphen) {
      header.push_back(name[i]);
    } else {
      absl::StrAppend(&header, "--", absl::Hex(byte, absl::kZeroPad2));
    }
  }
  return header;
}

std::string AttributeHeaderValue(std::string_view value) {
  static constexpr PlainBytes kPlain = AsciiTextWithout(" %+,\x7f");
  return PercentEncoded(value, kPlain);
}

absl::Status CheckAttributeHeaders(const PayloadView& payload) {
  constexpr size_t kLineFrameBytes = 4;  // ": " and CRLF
  size_t bytes = 0;
  for (const Attribute& attribute : payload.attributes) {
    // A typed attribute may have megabytes.
    const std::string_view start = attribute.value.substr(0, kAttributeHeadersBytesMax);
    bytes += AttributeHeaderName(attribute.name).size() + AttributeHeaderValue(start).size() +
             kLineFrameBytes;
    if (bytes <= kAttributeHeadersBytesMax) continue;
    return absl::OutOfRangeError(
        absl::StrCat("the job's attributes need more than ", kAttributeHeadersBytesMax,
                     " bytes as headers; move data into the body, or turn off send_attributes"));
  }
  return absl::OkStatus();
}

}  // namespace holdfast
