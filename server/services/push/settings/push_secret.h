// The keys that sign pushes, and their text in the Standard Webhooks specification: "whsec_" and
// the key in base64.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_PUSH_SECRET_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_PUSH_SECRET_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {

inline constexpr char kPushSecretPrefix[] = "whsec_";
inline constexpr size_t kPushKeyBytesMin = 24;
inline constexpr size_t kPushKeyBytesMax = 64;

std::string RandomPushKey();
std::string PushSecretText(std::string_view key);
// Returns the key. Blanks around the text do not count.
// Errors: INVALID_ARGUMENT. The message continues "the secret ", and has no part of `text`.
absl::StatusOr<std::string> ParsePushSecret(std::string_view text);

struct PushRotation {
  std::string key = {};
  LogDuration keep_old = {};
};
// Puts the key first, without an end. The others end after `keep_old` at the latest. Those
// that have ended are dropped, and so are the oldest beyond kPushSecretsMax.
void RotatePushSecrets(const PushRotation& rotation, LogTime now, std::vector<PushSecret>* secrets);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_SETTINGS_PUSH_SECRET_H_
