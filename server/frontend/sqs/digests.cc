#include "server/frontend/sqs/digests.h"

#include <openssl/md5.h>

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/coding.h"
#include "server/frontend/sqs/message_attributes.h"

namespace holdfast::sqs {

Md5Text Md5Of(std::string_view bytes) {
  std::array<unsigned char, MD5_DIGEST_LENGTH> digest = {};
  // OpenSSL's newer interface allocates for each digest, and has no MD5 on a host in FIPS mode.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations"
  MD5(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
#pragma GCC diagnostic pop
  constexpr std::string_view kDigits = "0123456789abcdef";
  Md5Text text;
  for (size_t i = 0; i < digest.size(); ++i) {
    text.digits[2 * i] = kDigits[digest[i] >> 4];
    text.digits[2 * i + 1] = kDigits[digest[i] & 15];
  }
  return text;
}

Md5Text Md5OfAttributes(absl::Span<const Attribute> attributes) {
  std::string bytes;
  bytes.reserve(AttributeBytesOf(attributes) + attributes.size() * (3 * sizeof(uint32_t) + 1));
  const auto put = [&bytes](std::string_view part) {
    PutBigEndian32(&bytes, static_cast<uint32_t>(part.size()));
    bytes.append(part);
  };
  for (const Attribute& attribute : attributes) {
    put(attribute.name);
    put(attribute.type);
    PutFixed8(&bytes, HasBaseType(attribute, "Binary") ? 2 : 1);
    put(attribute.value);
  }
  return Md5Of(bytes);
}

}  // namespace holdfast::sqs
