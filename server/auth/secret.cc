#include "server/auth/secret.h"

#include <openssl/crypto.h>
#include <openssl/rand.h>
#include <openssl/sha.h>

#include <algorithm>
#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "base/check.h"

namespace holdfast::auth {

std::string NewSecret() {
  std::string bytes(32, '\0');
  CHECK_EQ(
      RAND_bytes(reinterpret_cast<unsigned char*>(bytes.data()), static_cast<int>(bytes.size())),
      1);
  return kSecretPrefix + absl::BytesToHexString(bytes);
}

uint64_t NewSecretNumber() {
  uint64_t bits = 0;
  CHECK_EQ(RAND_bytes(reinterpret_cast<unsigned char*>(&bits), sizeof(bits)), 1);
  return bits >> 11 | 1;
}

std::string DigestOf(std::string_view bytes) {
  std::string digest(SHA256_DIGEST_LENGTH, '\0');
  CHECK(SHA256(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(),
               reinterpret_cast<unsigned char*>(digest.data())) != nullptr);
  return digest;
}

bool SecretsAreEqual(std::string_view a, std::string_view b) {
  return a.size() == b.size() && CRYPTO_memcmp(a.data(), b.data(), a.size()) == 0;
}

std::string WithoutSecrets(std::string text) {
  constexpr size_t kSecretBytesMin = 48;
  const auto is_part = [](char c) {
    return absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '_' || c == '-' || c == '.';
  };
  for (const char* prefix : {kSecretPrefix, "eyJ"}) {
    for (size_t at = text.find(prefix); at != std::string::npos; at = text.find(prefix, at + 1)) {
      size_t end = at;
      while (end < text.size() && is_part(text[end])) ++end;
      if (end - at >= kSecretBytesMin) text.replace(at, end - at, "(secret)");
    }
  }
  return text;
}

}  // namespace holdfast::auth
