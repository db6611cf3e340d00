// SHA-256 and its HMAC from OpenSSL. Each thread keeps its contexts, because OpenSSL 3 takes longer
// to set one up than to hash a short text.
//
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_WIRE_SHA256_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_WIRE_SHA256_H_

#include <array>
#include <string>
#include <string_view>

namespace holdfast::sqs {

struct Sha256 {
  static Sha256 Of(std::string_view text);
  static Sha256 Hmac(std::string_view key, std::string_view text);

  std::string_view view() const {
    return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
  }
  // In lower case.
  void AppendHex(std::string* out) const;

  std::array<unsigned char, 32> bytes = {};
};

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_WIRE_SHA256_H_
