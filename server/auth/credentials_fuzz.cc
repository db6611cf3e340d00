// Any bytes as permissions, as claims with rules, as a discovery document, and as a key set with a
// JWT on the next line. Nothing crashes, refusals are short and printable, and the frontends and
// the state machine agree on the queues that a permission covers.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "base/check.h"
#include "base/printable.h"
#include "queue/model/command.h"
#include "server/auth/jwt_rules.h"
#include "server/auth/jwt_verifier.h"
#include "server/auth/openid_discovery.h"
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

void CheckRefusal(const absl::Status& status) {
  if (status.ok()) return;
  const std::string message(status.message());
  CHECK(!message.empty());
  CHECK_LE(message.size(), size_t{3000});
  CHECK(Printable(message) == message);
}

void FuzzDiscovery(const std::string& issuer, const std::string& document) {
  const auto discovery = OpenIdDiscovery::Of(issuer);
  if (!discovery.ok()) return CheckRefusal(discovery.status());
  const auto keys = discovery->Read(document);
  if (!keys.ok()) return CheckRefusal(keys.status());
  CHECK(Printable(keys->shown) == keys->shown);
  CHECK(!issuer.starts_with("https:") || keys->url[4] != ':');
}

void FuzzCredentials(const std::string& text) {
  const std::string first = text.substr(0, text.find('\n'));
  const std::string rest = text.substr(text.find('\n') + 1);
  const absl::Time now = absl::FromUnixSeconds(1000);
  CHECK_LE(WithoutSecrets(text).size(), text.size());
  if (const auto permissions = Permissions::Parse({first}); permissions.ok())
    CheckScopes(*permissions, rest);
  FuzzDiscovery(first, rest);
  const AuthOptions options = {
      .jwt_audience_claim = "client_id",
      .jwt_rules = std::make_shared<JwtRules>(JwtRules::Parse(rest).value_or(JwtRules()))};
  const auto read = JwtVerifier::Create(options, "{}")->ReadClaims(first, now);
  CheckRefusal(read.status());
  if (read.ok()) {
    CHECK(read->expires > now);
    CheckScopes(read->permissions, rest);
  }
  if (const auto verifier =
          JwtVerifier::Create({.jwt_keys = "file", .jwt_issuer = "issuer"}, first);
      verifier.ok()) {
    CHECK_LE(verifier->UnknownKeyIdOf(rest).size(), rest.size());
    const auto claims = verifier->Verify(rest, now);
    CheckRefusal(claims.status());
    CHECK(!claims.ok() || verifier->Accepts(claims->signing));
  }
}

}  // namespace
}  // namespace holdfast::auth

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  holdfast::auth::FuzzCredentials(std::string(reinterpret_cast<const char*>(data), size));
  return 0;
}
