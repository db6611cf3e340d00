#include "server/auth/jwt_verifier.h"

#include <cjose/cjose.h>

#include <cstdint>
#include <cstdlib>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "gtest/gtest.h"

namespace holdfast::auth {
namespace {

using Json = nlohmann::json;

constexpr absl::Time kJwtNow = absl::FromUnixSeconds(1000);

// An identity provider with one key.
class JwtSigner {
 public:
  std::string PublicKey() const {
    const std::unique_ptr<char, void (*)(void*)> text(cjose_jwk_to_json(key_.get(), false, nullptr),
                                                      std::free);
    return text.get();
  }
  std::string Sign(const std::string& payload) const {
    const std::unique_ptr<cjose_header_t, void (*)(cjose_header_t*)> header(
        cjose_header_new(nullptr), cjose_header_release);
    CHECK(cjose_header_set(header.get(), "alg", "ES256", nullptr));
    const std::unique_ptr<cjose_jws_t, void (*)(cjose_jws_t*)> jws(
        cjose_jws_sign(key_.get(), header.get(), reinterpret_cast<const uint8_t*>(payload.data()),
                       payload.size(), nullptr),
        cjose_jws_release);
    const char* text = nullptr;
    CHECK(cjose_jws_export(jws.get(), &text, nullptr));
    return text;
  }

 private:
  std::shared_ptr<cjose_jwk_t> key_{cjose_jwk_create_EC_random(CJOSE_JWK_EC_P_256, nullptr),
                                    cjose_jwk_release};
};

// Valid claims, changed by a JSON merge patch (RFC 7396).
std::string ClaimsWith(const char* patch) {
  Json claims = {
      {"iss", "idp"}, {"aud", "holdfast"}, {"sub", "app"}, {"exp", 1001}, {"holdfast", "work:a"}};
  claims.merge_patch(Json::parse(patch));
  return claims.dump();
}

class JwtVerifierTest : public ::testing::Test {
 protected:
  // The permissions, or the error.
  std::string Verdict(const std::string& jwt) const {
    const absl::StatusOr<JwtClaims> claims = verifier_.Verify(jwt, kJwtNow);
    if (claims.ok()) return absl::StrJoin(claims->permissions.entries(), " ");
    EXPECT_TRUE(absl::IsUnauthenticated(claims.status())) << claims.status();
    return std::string(claims.status().message());
  }

  JwtSigner signer_;
  const JwtVerifier verifier_ =
      JwtVerifier::Create({.jwt_issuer = "idp"}, signer_.PublicKey()).value();
};

TEST_F(JwtVerifierTest, PermissionsComeFromOurClaimAndFromPrefixedScopes) {
  const struct {
    const char* patch;
    const char* permissions;
  } cases[] = {
      {"{}", "work:a"},
      {R"({"aud": ["other", "holdfast"], "nbf": 1060})", "work:a"},
      {R"({"holdfast": ["work:a", "monitor"]})", "work:a monitor"},
      {R"({"scope": "admin holdfast:enqueue:b", "roles": ["admin"]})", "work:a enqueue:b"},
      {R"({"scp": ["holdfast:monitor,admin"]})", "work:a"},
  };
  for (const auto& each : cases) {
    EXPECT_EQ(Verdict(signer_.Sign(ClaimsWith(each.patch))), each.permissions) << each.patch;
  }
}

TEST_F(JwtVerifierTest, WrongClaimIsRefusedByName) {
  const struct {
    const char* patch;
    const char* cause;
  } cases[] = {
      {R"({"iss": "idp2"})", "(iss)"},
      {R"({"aud": null})", "(aud)"},
      {R"({"aud": ["holdfast2"]})", "(aud)"},
      {R"({"exp": null})", "(exp)"},
      {R"({"exp": "1001"})", "(exp)"},
      {R"({"exp": 1000})", "has expired"},
      {R"({"nbf": 1061})", "(nbf)"},
      {R"({"sub": ""})", "(sub)"},
      {R"({"holdfast": null, "scope": "admin"})", "has no permissions"},
      {R"({"holdfast_limits": {"connections": -1}})", "holdfast_limits"},
      {R"({"holdfast_limits": {"connection": 1}})", "holdfast_limits"},
  };
  for (const auto& each : cases) {
    const std::string verdict = Verdict(signer_.Sign(ClaimsWith(each.patch)));
    EXPECT_TRUE(absl::StrContains(verdict, each.cause)) << each.patch << ": " << verdict;
  }
}

TEST_F(JwtVerifierTest, OnlyTheProvidersSignatureCounts) {
  const std::string good = signer_.Sign(ClaimsWith("{}"));
  const std::string header = good.substr(0, good.find('.'));
  const std::string signature = good.substr(good.rfind('.'));
  const std::string admin = "." + absl::WebSafeBase64Escape(ClaimsWith(R"({"holdfast":"admin"})"));
  const std::string unsigned_header = absl::WebSafeBase64Escape(R"({"alg":"none"})");
  const std::string refused[] = {
      JwtSigner().Sign(ClaimsWith("{}")),
      header + admin + signature,
      unsigned_header + admin + ".",
      unsigned_header + admin + signature,
      absl::WebSafeBase64Escape(R"({"alg":"HS256"})") + admin + signature,
      good + "==",
      good + signature,
      std::string(),
  };
  for (const std::string& jwt : refused) {
    EXPECT_TRUE(absl::StrContains(Verdict(jwt), "not signed")) << jwt << ": " << Verdict(jwt);
  }
}

TEST_F(JwtVerifierTest, UnusableKeyFileIsRefused) {
  Json for_encryption = Json::parse(signer_.PublicKey());
  for_encryption["use"] = "enc";
  const Json weak = {
      {"kty", "RSA"}, {"e", "AQAB"}, {"n", absl::WebSafeBase64Escape(std::string(128, '\xff'))}};
  const struct {
    std::string keys;
    const char* cause;
  } cases[] = {
      {"-----BEGIN PUBLIC KEY-----", "not a valid JSON object"},
      {R"({"kty": "oct", "k": "c2VjcmV0"})", "no RSA or EC signing key"},
      {for_encryption.dump(), "no RSA or EC signing key"},
      {R"({"keys": [{"kty": "EC", "crv": "P-256"}]})", "key 1 is malformed"},
      {weak.dump(), "fewer than 2048 bits"},
  };
  for (const auto& each : cases) {
    const absl::Status status = JwtVerifier::Create({}, each.keys).status();
    EXPECT_TRUE(absl::StrContains(status.message(), each.cause)) << each.keys << ": " << status;
  }
}

}  // namespace
}  // namespace holdfast::auth
