// The MD5 digests that SDKs verify. They detect damage, and protect nothing else.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_DIGESTS_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_DIGESTS_H_

#include <array>
#include <string_view>

#include "absl/types/span.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sqs {

// In lower-case hexadecimal.
struct Md5Text {
  std::array<char, 32> digits = {};

  std::string_view view() const { return {digits.data(), digits.size()}; }
};

Md5Text Md5Of(std::string_view bytes);
// As SQS's developer guide defines it. REQUIRES: they are sorted by name, and have SQS's types.
Md5Text Md5OfAttributes(absl::Span<const Attribute> attributes);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_DIGESTS_H_
