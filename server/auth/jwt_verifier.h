// Verifies the JWTs of an identity provider (RFC 7519, RFC 8725). JwtKey checks the signature, and
// this class checks the algorithm and the claims. Keys and URLs inside a JWT are ignored.
//
// Bounds: kKeysMax RSA and EC keys, and as many EdDSA keys; a JWT has at most kJwtBytesMax bytes.
// Thread-safety: an immutable value.

#ifndef HOLDFAST_SERVER_AUTH_JWT_VERIFIER_H_
#define HOLDFAST_SERVER_AUTH_JWT_VERIFIER_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/auth/auth_options.h"
#include "server/auth/permissions.h"
#include "server/auth/usage.h"

namespace holdfast::auth {

class JwtKey;

// How a JWT was signed.
struct JwtSigning {
  std::string key_digest = {};
  std::string key_id = {};  // in the JWT's header; may be ""
  std::string algorithm = {};
};

struct JwtClaims {
  std::string subject;
  Permissions permissions;
  Limits limits;
  absl::Time expires;
  JwtSigning signing;
  // There are rules, but an entry in `scope` or `scp` grants more than they and the other claims.
  bool scope_exceeds_rules = false;
};

class JwtVerifier {
 public:
  static constexpr size_t kKeysMax = 32;
  // Entra's JWTs reach about 13,000 bytes. All headers of a request must fit into 16 KiB.
  static constexpr size_t kJwtBytesMax = 15'000;

  // `keys`: a JWK or a JWK set (RFC 7517). Unusable keys are skipped (section 5), so the
  // verifier may have none. INVALID_ARGUMENT: the text is neither a key nor a set.
  static absl::StatusOr<JwtVerifier> Create(const AuthOptions& options, const std::string& keys);

  // UNAUTHENTICATED names the cause with the JWT's own values, as QuotedJose shows them. It never
  // has the JWT's text, or the issuer, audience or keys that the node expects.
  absl::StatusOr<JwtClaims> Verify(std::string_view jwt, absl::Time now) const;
  // Whether an error of Verify means that none of the keys has signed the JWT, but another might.
  static bool IsUnknownSigner(const absl::Status& status);
  // The error of Verify for a JWT whose time is over.
  static absl::Status Expired(absl::Time expires, absl::Time now);
  // The second step of Verify: checks the claims in a payload whose signature is good.
  absl::StatusOr<JwtClaims> ReadClaims(const std::string& payload, absl::Time now) const;
  // Whether Verify would accept the signature of a JWT that another verifier has accepted.
  bool Accepts(const JwtSigning& signing) const;
  // The key id in the JWT's header if no usable key has it, or else "".
  std::string UnknownKeyIdOf(std::string_view jwt) const;

  size_t usable_keys() const { return keys_.size(); }
  // The number of signing keys that were skipped, and the cause for the first of them.
  size_t unusable_keys() const { return unusable_keys_; }
  const std::string& first_flaw() const { return first_flaw_; }
  // The cause, if there is no usable key.
  std::string WhyNoKeys() const;
  // Whether the set lists no key of any kind.
  bool is_empty_set() const { return is_empty_set_; }

 private:
  AuthOptions options_;
  std::vector<std::shared_ptr<const JwtKey>> keys_;
  size_t unusable_keys_ = 0;
  std::string first_flaw_;
  bool is_empty_set_ = false;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_JWT_VERIFIER_H_
