#include "server/frontend/sqs/wire/sha256.h"

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/params.h>

#include <cstddef>

#include "base/check.h"

namespace holdfast::sqs {
namespace {

struct Sha256Contexts {
  Sha256Contexts() {
    EVP_MAC* const hmac = EVP_MAC_fetch(nullptr, "HMAC", nullptr);
    CHECK(hmac != nullptr && algorithm != nullptr && digest != nullptr);
    mac = EVP_MAC_CTX_new(hmac);
    EVP_MAC_free(hmac);
    char name[] = "SHA256";
    const OSSL_PARAM settings[] = {OSSL_PARAM_construct_utf8_string(OSSL_MAC_PARAM_DIGEST, name, 0),
                                   OSSL_PARAM_construct_end()};
    CHECK(mac != nullptr && EVP_MAC_CTX_set_params(mac, settings) == 1);
  }
  ~Sha256Contexts() {
    EVP_MAC_CTX_free(mac);
    EVP_MD_CTX_free(digest);
    EVP_MD_free(algorithm);
  }

  static const Sha256Contexts& OfThisThread() {
    thread_local const Sha256Contexts contexts;
    return contexts;
  }

  EVP_MD* algorithm = EVP_MD_fetch(nullptr, "SHA256", nullptr);
  EVP_MD_CTX* digest = EVP_MD_CTX_new();
  EVP_MAC_CTX* mac = nullptr;
};

}  // namespace

Sha256 Sha256::Of(std::string_view text) {
  const Sha256Contexts& contexts = Sha256Contexts::OfThisThread();
  Sha256 result;
  CHECK(EVP_DigestInit_ex(contexts.digest, contexts.algorithm, nullptr) == 1);
  CHECK(EVP_DigestUpdate(contexts.digest, text.data(), text.size()) == 1);
  CHECK(EVP_DigestFinal_ex(contexts.digest, result.bytes.data(), nullptr) == 1);
  return result;
}

Sha256 Sha256::Hmac(std::string_view key, std::string_view text) {
  CHECK(!key.empty());  // OpenSSL might use the previous one
  EVP_MAC_CTX* const mac = Sha256Contexts::OfThisThread().mac;
  const auto data = [](std::string_view of) {
    return reinterpret_cast<const unsigned char*>(of.data());
  };
  Sha256 result;
  size_t size = 0;
  CHECK(EVP_MAC_init(mac, data(key), key.size(), nullptr) == 1);
  CHECK(EVP_MAC_update(mac, data(text), text.size()) == 1);
  CHECK(EVP_MAC_final(mac, result.bytes.data(), &size, result.bytes.size()) == 1);
  return result;
}

void Sha256::AppendHex(std::string* out) const {
  constexpr std::string_view kDigits = "0123456789abcdef";
  for (const unsigned char byte : bytes) {
    out->push_back(kDigits[byte >> 4]);
    out->push_back(kDigits[byte & 15]);
  }
}

}  // namespace holdfast::sqs
