// Verifies the JWTs of an identity provider (RFC 7519, RFC 8725). cjose checks the signature, and
// this class checks the algorithm and the claims. Keys and URLs inside a JWT are ignored.
//
// Bounds: kKeysMax keys; a JWT has at most kJwtBytesMax bytes.
// Thread-safety: an immutable value.

#ifndef HOLDFAST_SERVER_AUTH_JWT_VERIFIER_H_
#define HOLDFAST_SERVER_AUTH_JWT_VERIFIER_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/auth/auth_options.h"
#include "server/auth/permissions.h"
#include "server/auth/usage.h"

namespace holdfast::auth {

struct JwtClaims {
  std::string subject;
  Permissions permissions;
  Limits limits;
  absl::Time expires;
  std::string key_digest;  // of the key that signed it
};

class JwtVerifier {
 public:
  static constexpr size_t kKeysMax = 32;
  static constexpr size_t kJwtBytesMax = 8 << 10;

  // `keys`: a JWK or a JWK set (RFC 7517). Keys that are not RSA or EC signing keys are skipped.
  // INVALID_ARGUMENT names the cause.
  static absl::StatusOr<JwtVerifier> Create(const AuthOptions& options, const std::string& keys);

  // UNAUTHENTICATED names the cause, and never quotes the JWT.
  absl::StatusOr<JwtClaims> Verify(std::string_view jwt, absl::Time now) const;
  // The second step of Verify: checks the claims in a payload whose signature is good.
  absl::StatusOr<JwtClaims> ReadClaims(const std::string& payload, absl::Time now) const;
  bool HasKey(const std::string& digest) const;

 private:
  struct Key;

  AuthOptions options_;
  std::vector<std::shared_ptr<const Key>> keys_;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_JWT_VERIFIER_H_
