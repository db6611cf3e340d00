// The keys in --sqs-key-file, from which a node derives the secret access keys of SQS clients.
//
// Checking a signature needs the secret, so a stored digest would not do, and a stored secret would
// be in every backup. A token holds only its access key id and the fingerprint of its key:
//
//   secret        hex(HMAC-SHA256(key, "sqs-secret:" + id))
//   fingerprint   the first 16 digits of hex(HMAC-SHA256(key, "sqs-fingerprint"))
//
// Thread-safety: an immutable value.

#ifndef HOLDFAST_SERVER_AUTH_SQS_KEYS_H_
#define HOLDFAST_SERVER_AUTH_SQS_KEYS_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"

namespace holdfast::auth {

class SqsKeys {
 public:
  static constexpr char kIdPrefix[] = "HF";

  // `paths`: none, one, or the new and the old one with a comma. A file holds 32 bytes: raw, in
  // hexadecimal or in base64. Errors: INVALID_ARGUMENT, which never shows a key.
  static absl::StatusOr<SqsKeys> Read(const std::string& paths);
  // 20 characters, like those of AWS.
  static std::string NewId();

  bool empty() const { return keys_.empty(); }
  // Of the key for new tokens. REQUIRES: !empty().
  const std::string& fingerprint() const { return keys_.front().fingerprint; }
  bool Has(std::string_view fingerprint) const;
  // nullopt: no key has this fingerprint.
  std::optional<std::string> SecretOf(const std::string& id, std::string_view fingerprint) const;

 private:
  struct Key {
    std::string bytes;
    std::string fingerprint;
  };

  std::vector<Key> keys_;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_SQS_KEYS_H_
