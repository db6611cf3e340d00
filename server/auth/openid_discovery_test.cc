#include "server/auth/openid_discovery.h"

#include <nlohmann/json.hpp>
#include <string>

#include "absl/strings/match.h"
#include "gtest/gtest.h"

namespace holdfast::auth {
namespace {

absl::StatusOr<DiscoveredKeys> DiscoverAt(const std::string& issuer, const nlohmann::json& url) {
  return OpenIdDiscovery::Of(issuer)->Read(
      nlohmann::json{{"issuer", issuer}, {"jwks_uri", url}}.dump());
}

TEST(OpenIdDiscovery, DocumentIsBelowTheIssuersPath) {
  for (const std::string base : {"https://idp.test", "https://idp.test:8443/realms/shop"}) {
    for (const std::string& issuer : {base, base + "/"}) {
      EXPECT_EQ(OpenIdDiscovery::Of(issuer).value().document_url(),
                base + "/.well-known/openid-configuration");
    }
  }
}

TEST(OpenIdDiscovery, IssuerMustBeAPlainUrl) {
  for (const char* issuer : {"", "/", "idp.test", "https://", "ftp://idp.test", "https://idp.test ",
                             "https://idp.test?p=a", "https://idp.test#a",
                             "https://idp.test/.well-known/openid-configuration"}) {
    EXPECT_FALSE(OpenIdDiscovery::Of(issuer).ok()) << issuer;
  }
}

TEST(OpenIdDiscovery, WrongDocumentIsRefusedWithItsCause) {
  const struct {
    const char* document;
    const char* cause;
  } cases[] = {
      {"<html>", "not a JSON object"},
      {"[]", "not a JSON object"},
      {R"({"jwks_uri": "https://idp.test/k"})", "the issuer (none)"},
      {R"({"issuer": "https://idp.test/", "jwks_uri": "https://idp.test/k"})",
       "the issuer 'https://idp.test/'"},
      {R"({"issuer": "https://IDP.test\n"})", R"(the issuer 'https://IDP.test\n')"},
      {R"({"issuer": "https://idp.test", "jwks_uri": 7})", "no jwks_uri"},
      {R"({"issuer": "https://idp.test", "jwks_uri": "/k?secret"})", "'/k' does not begin"},
      {R"({"issuer": "https://idp.test", "jwks_uri": "http://localhost/k"})", "does not begin"},
      {R"({"issuer": "https://idp.test", "jwks_uri": "http://a:b?@idp.test/k"})", "(URL)"},
  };
  for (const auto& each : cases) {
    const absl::Status status =
        OpenIdDiscovery::Of("https://idp.test")->Read(each.document).status();
    EXPECT_TRUE(absl::StrContains(status.message(), each.cause)) << each.document << status;
  }
  EXPECT_TRUE(DiscoverAt("http://localhost:8080", "http://localhost:8080/k").ok());
}

TEST(OpenIdDiscovery, OnlyTheIssuersOwnHostAndPortCountAsTheIssuer) {
  for (const char* issuer : {"https://idp.test", "https://idp.test/realms/shop/"}) {
    EXPECT_TRUE(DiscoverAt(issuer, "https://IDP.test/keys?p=a").value().is_at_issuer);
    for (const char* url : {"https://keys.test/k", "https://idp.test.keys.test/k",
                            "https://idp.test:444/k", "https://idp.test@keys.test/k"}) {
      EXPECT_FALSE(DiscoverAt(issuer, url).value().is_at_issuer) << url;
    }
  }
}

}  // namespace
}  // namespace holdfast::auth
