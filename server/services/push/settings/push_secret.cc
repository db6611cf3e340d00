#include "server/services/push/settings/push_secret.h"

#include <openssl/rand.h>

#include <algorithm>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"

namespace holdfast {
namespace {

constexpr int kRandomPushKeyBytes = 32;

}  // namespace

std::string RandomPushKey() {
  std::string key(kRandomPushKeyBytes, '\0');
  CHECK_EQ(RAND_bytes(reinterpret_cast<unsigned char*>(key.data()), kRandomPushKeyBytes), 1);
  return key;
}

std::string PushSecretText(std::string_view key) {
  return kPushSecretPrefix + absl::Base64Escape(std::string(key));
}

absl::StatusOr<std::string> ParsePushSecret(std::string_view text) {
  std::string secret(text);
  absl::StripAsciiWhitespace(&secret);
  if (!secret.starts_with(kPushSecretPrefix)) {
    return absl::InvalidArgumentError("must be whsec_ followed by a key in base64");
  }
  std::string key;
  // The decoder skips blanks, so a remark after the key would become a part of it.
  if (std::any_of(secret.begin(), secret.end(), absl::ascii_isspace) ||
      !absl::Base64Unescape(secret.substr(sizeof(kPushSecretPrefix) - 1), &key)) {
    return absl::InvalidArgumentError("is not valid base64 after its whsec_");
  }
  if (key.size() >= kPushKeyBytesMin && key.size() <= kPushKeyBytesMax) return key;
  return absl::InvalidArgumentError(absl::StrCat("has a key of ", key.size(),
                                                 " bytes, which is outside of ", kPushKeyBytesMin,
                                                 "..", kPushKeyBytesMax));
}

void RotatePushSecrets(const PushRotation& rotation, LogTime now,
                       std::vector<PushSecret>* secrets) {
  const LogTime end = now + rotation.keep_old;
  std::vector<PushSecret> rotated = {{.key = rotation.key}};
  for (PushSecret& old : *secrets) {
    old.expires = old.expires == LogTime() ? end : std::min(old.expires, end);
    if (old.key != rotation.key && StillSigns(old, now) && rotated.size() < kPushSecretsMax) {
      rotated.push_back(std::move(old));
    }
  }
  *secrets = std::move(rotated);
}

}  // namespace holdfast
