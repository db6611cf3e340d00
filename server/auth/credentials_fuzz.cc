// Any bytes as permissions, as claims with rules, and as a key set with a JWT on the next line.
// Nothing crashes, and the frontends and the state machine agree on the queues that a permission
// covers.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "base/check.h"
#include "queue/command.h"
#include "server/auth/jwt_rules.h"
#include "server/auth/jwt_verifier.h"
#include "server/auth/permissions.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

void CheckScopes(const Permissions& permissions, const std::string& queue) {
  CHECK(Permissions::Parse(permissions.entries()).ok());
  for (const Permission permission :
       {Permission::kWork, Permission::kInspect, Permission::kManage}) {
    const std::string& scope = permissions.ScopeOf(permission);
    CHECK_LE(scope.size(), kScopeBytesMax);
    CHECK(!IsValidQueueName(queue) ||
          IsInScope(queue, scope) == permissions.May(permission, queue));
  }
}

void FuzzCredentials(const std::string& text) {
  const std::string first = text.substr(0, text.find('\n'));
  const std::string rest = text.substr(text.find('\n') + 1);
  const absl::Time now = absl::FromUnixSeconds(1000);
  CHECK_LE(WithoutSecrets(text).size(), text.size());
  if (const auto permissions = Permissions::Parse({first}); permissions.ok())
    CheckScopes(*permissions, rest);
  const AuthOptions options = {
      .jwt_rules = std::make_shared<JwtRules>(JwtRules::Parse(rest).value_or(JwtRules()))};
  if (const auto claims = JwtVerifier::Create(options, "{}")->ReadClaims(first, now); claims.ok()) {
    CHECK(claims->expires > now);
    CheckScopes(claims->permissions, rest);
  }
  if (const auto verifier = JwtVerifier::Create({.jwt_issuer = "issuer"}, first); verifier.ok()) {
    CHECK_LE(verifier->UnknownKeyIdOf(rest).size(), rest.size());
    const auto claims = verifier->Verify(rest, now);
    CHECK(claims.ok() ? verifier->Accepts(claims->signing) : !claims.status().message().empty());
  }
}

}  // namespace
}  // namespace holdfast::auth

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  holdfast::auth::FuzzCredentials(std::string(reinterpret_cast<const char*>(data), size));
  return 0;
}
