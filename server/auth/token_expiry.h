// Finds the tokens whose expiry will stop a client, or has stopped one.
//
// A token's *notice* is the last fifth of its life, up to 14 days. A token is reported from then on
// if a client has presented it within that long, or within a day once it has expired.
//
// Two kinds of tokens are meant to expire, and are reported only while a client keeps presenting
// them: one that lives for at most a day, which also has no notice, and one that has been rotated.
// That means that a token with the same permissions was created in the second half of its life.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_AUTH_TOKEN_EXPIRY_H_
#define HOLDFAST_SERVER_AUTH_TOKEN_EXPIRY_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/time/time.h"

namespace holdfast::auth {

inline constexpr size_t kExpiringTokensNamedMax = 5;

struct TokenLife {
  std::string name = {};
  size_t permissions_hash = 0;
  absl::Time created = {};
  absl::Time expires = absl::InfiniteFuture();
  absl::Duration idle = absl::InfiniteDuration();  // since a client last presented it, even in vain
};

// A sentence for each reported token, from the earliest expiry on. After kExpiringTokensNamedMax,
// one more counts the rest. A token's sentence is the same on all nodes.
std::vector<std::string> TokenExpiryFindings(const std::vector<TokenLife>& tokens, absl::Time now);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_TOKEN_EXPIRY_H_
