// The secrets of tokens: "hf_" and 256 random bits in hexadecimal. Nobody can guess that many
// bits, so a plain digest protects a stored token, without a salt or a slow hash.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_AUTH_SECRET_H_
#define HOLDFAST_SERVER_AUTH_SECRET_H_

#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast::auth {

inline constexpr char kSecretPrefix[] = "hf_";

std::string NewSecret();
// Cannot be guessed. 1 to 2^53 - 1, so that a double holds it.
uint64_t NewSecretNumber();
// SHA-256, as 32 bytes.
std::string DigestOf(std::string_view bytes);
// Takes the same time wherever two texts of one length differ.
bool SecretsAreEqual(std::string_view a, std::string_view b);
// Replaces everything that looks like a token or a JWT, which users paste into the wrong field.
std::string WithoutSecrets(std::string text);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_SECRET_H_
