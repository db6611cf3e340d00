#include "server/auth/jwt_verifier.h"

#include <cjose/cjose.h>

#include <cstdint>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/monotonic_time.h"
#include "gtest/gtest.h"
#include "server/auth/gatekeeper.h"
#include "server/auth/jwt_callers.h"
#include "server/auth/jwt_rules.h"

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
      JwtVerifier::Create({.jwt_keys = "file", .jwt_issuer = "idp"}, signer_.PublicKey()).value();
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

// A long list of objects took quadratic time, during which the node could not confirm its tokens.
TEST_F(JwtVerifierTest, KeySetMayBeLongButNotDeep) {
  const auto read = [this](const std::string& others) {
    return JwtVerifier::Create({}, R"({"keys": [)" + others + signer_.PublicKey() + "]}");
  };
  std::string objects;
  while (objects.size() < 600'000) objects += "{},";
  EXPECT_EQ(read(objects).value().usable_keys(), 1);
  const auto nested = [](size_t depth) {
    return std::string(depth, '[') + std::string(depth, ']') + ",";
  };
  EXPECT_TRUE(read(nested(15)).ok());
  EXPECT_FALSE(read(nested(16)).ok());
  EXPECT_FALSE(read(nested(100'000)).ok());
}

TEST_F(JwtVerifierTest, WrongClaimIsRefusedByName) {
  const struct {
    const char* patch;
    const char* cause;
  } cases[] = {
      {R"({"iss": "idp2"})", "the issuer (iss) 'idp2', which differs from --jwt-issuer."},
      {R"({"iss": "idp/"})", "'idp/', which differs from --jwt-issuer by a slash at the end"},
      {R"({"iss": ["idp"]})", "(iss) ['idp']"},
      {R"({"iss": null})", "no issuer (iss)"},
      {R"({"aud": null})", "no audience (aud)"},
      {R"({"aud": null, "client_id": "holdfast"})", "Its client_id is 'holdfast'"},
      {R"({"aud": ["holdfast2"]})", "(aud) ['holdfast2']"},
      {R"({"aud": ["a", 2, "c", "d", "e"]})", "(aud) ['a', '2', 'c' and 2 more]"},
      {R"({"exp": null})", "no expiry (exp)"},
      {R"({"exp": "1001"})", "(exp) '1001', which must be a JSON number"},
      {R"({"exp": 1000})", "has expired"},
      {R"({"exp": 60})", "at 1970-01-01T00:01:00Z, and this node's time is 1970-01-01T00:16:40Z"},
      {R"({"exp": -1e300})", "has expired"},
      {R"({"nbf": 1061})", "(nbf) at 1970-01-01T00:17:41Z"},
      {R"({"nbf": 1e300})", "is not valid yet"},
      {R"({"nbf": true})", "(nbf) 'true'"},
      {R"({"sub": ""})", "(sub)"},
      {R"({"sub": 42})", "and has '42'"},
      {R"({"holdfast": null, "scope": "admin"})", "has no permissions"},
      {R"({"holdfast_limits": {"connections": -1}})", "'holdfast_limits': 'connections' is '-1'"},
      {R"({"holdfast_limits": {"connection": 1}})", "'holdfast_limits': 'connection' is '1'"},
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
  const auto with_header = [&](const char* text) {
    return absl::WebSafeBase64Escape(text) + admin + signature;
  };
  const struct {
    std::string jwt;
    const char* cause;
    bool may_be_new_key = false;
  } cases[] = {
      {JwtSigner().Sign(ClaimsWith("{}")), "its signature is wrong", true},
      {header + admin + signature, "the issuer (iss) 'idp' and the audience (aud) 'holdfast'",
       true},
      {with_header(R"({"alg":"EdDSA","kid":"k"})"), "(kid) 'k', the algorithm (alg) 'EdDSA'", true},
      {with_header(R"({"alg":"RS256"})"), "no usable key fits both", true},
      {unsigned_header + admin + ".", "its algorithm (alg) is 'none'"},
      {unsigned_header + admin + signature, "its algorithm (alg) is 'none'"},
      {with_header(R"({"alg":"HS256"})"), "its algorithm (alg) is 'HS256'"},
      {with_header("{}"), "its algorithm (alg) is (none)"},
      {with_header("["), "its header is not a JSON object"},
      {with_header(R"({"alg":"ES256","crit":["b64"]})"), "(crit) ['b64']"},
      {header + admin + ".", "its signature is empty"},
      {signer_.Sign("text"), "its payload is not a JSON object"},
      {good + "==", "its signature is not base64url"},
      {"Bearer " + good, "its header is not base64url"},
      {good + signature, "and has 4"},
      {header + "..a.b.c", "encrypted"},
      {std::string(), "opaque"},
  };
  for (const auto& each : cases) {
    const std::string verdict = Verdict(each.jwt);
    EXPECT_TRUE(absl::StrContains(verdict, each.cause)) << each.jwt << ": " << verdict;
    EXPECT_EQ(JwtVerifier::IsUnknownSigner(verifier_.Verify(each.jwt, kJwtNow).status()),
              each.may_be_new_key)
        << verdict;
  }
}

TEST_F(JwtVerifierTest, RefusalIsShortPlainTextWithoutSecretsOrSettings) {
  const std::string good = signer_.Sign(ClaimsWith("{}"));
  const JwtVerifier verifier =
      JwtVerifier::Create(
          {.jwt_keys = "file", .jwt_issuer = "private-issuer", .jwt_audience = "private-audience"},
          signer_.PublicKey())
          .value();
  const struct {
    std::string value;
    std::string shown;
  } cases[] = {
      {"a'\r\n\x1b[0m\\", R"('a\'\r\n\x1b[0m\\')"},
      {"\u0430\u202e", R"('\xd0\xb0\xe2\x80\xae')"},
      {std::string(200, 'a'), "'" + std::string(200, 'a') + "'"},
      {std::string(201, 'a'), "'" + std::string(200, 'a') + "'..."},
      {std::string(300, '\x01'), R"(\x01'...)"},
      {std::string(170, ' ') + good, " (secret)'"},
      {"hf_" + std::string(64, '0'), "'(secret)'"},
  };
  for (const auto& each : cases) {
    const Json list = {each.value, each.value, each.value, each.value};
    const std::string foreign = Json{{"iss", each.value}, {"aud", list}}.dump();
    const std::string ours = Json{{"iss", "private-issuer"}, {"aud", list}}.dump();
    for (const std::string& jwt :
         {JwtSigner().Sign(foreign), signer_.Sign(foreign), signer_.Sign(ours)}) {
      const std::string message(verifier.Verify(jwt, kJwtNow).status().message());
      EXPECT_TRUE(absl::StrContains(message, each.shown)) << message;
      EXPECT_LT(message.size(), 1100u);
      EXPECT_FALSE(absl::StrContains(message, "private") || absl::StrContains(message, "eyJ"))
          << message;
    }
  }
}

TEST(JwtAudienceClaim, CountsOnlyIfTheJwtNamesNoAudience) {
  const struct {
    const char* claim;
    const char* patch;
    bool is_accepted;
  } cases[] = {
      {"", R"({"aud": null, "client_id": "holdfast", "": "holdfast"})", false},
      {"client_id", R"({"aud": null, "client_id": "holdfast"})", true},
      {"client_id", R"({"aud": [], "client_id": "holdfast"})", true},
      {"client_id", R"({"client_id": "other"})", true},
      {"client_id", R"({"aud": "other", "client_id": "holdfast"})", false},
      {"client_id", R"({"aud": "", "client_id": "holdfast"})", false},
      {"client_id", R"({"aud": [7], "client_id": "holdfast"})", false},
      {"client_id", R"({"aud": null, "client_id": "not holdfast"})", false},
      {"client_id", R"({"aud": null, "azp": "holdfast"})", false},
      {"scope", R"({"aud": null, "scope": "openid holdfast"})", true},
      {"scope", R"({"aud": null, "scope": "holdfast2"})", false},
  };
  for (const auto& each : cases) {
    const absl::Status status =
        JwtVerifier::Create(
            {.jwt_keys = "file", .jwt_issuer = "idp", .jwt_audience_claim = each.claim}, "{}")
            ->ReadClaims(ClaimsWith(each.patch), kJwtNow)
            .status();
    EXPECT_EQ(status.ok(), each.is_accepted) << each.claim << each.patch << status;
    EXPECT_TRUE(status.ok() || absl::StrContains(status.message(), "(aud)")) << status;
  }
}

TEST(JwtRules, MatchWholeValuesOfTheNamedClaim) {
  const struct {
    const char* condition;
    const char* patch;
    bool matches;
  } cases[] = {
      {"a.b = x", R"({"a": {"b": ["w", "x"]}})", true},
      {"a.my.app.b = x", R"({"a": {"my": 1, "my.app": {"b": "x"}}})", true},
      {"a.b = x", R"({"a": "x", "b": "x"})", false},
      {"a = x", R"({"a": {"b": "x"}})", false},
      {"a = x", R"({"a": ["not x", "xx", "X", "*", ["x"], null]})", false},
      {"scope = x", R"({"scope": "w x"})", true},
      {"a = x:*", R"({"a": ["x", "x:y"]})", true},
      {"a = x:*", R"({"a": ["x", "xy:z"]})", false},
      {"a = *", R"({"a": ""})", false},
      {"a = *", "{}", false},
      {"a = true", R"({"a": true})", true},
      {"\t'a'=\"CN=x, O=#y\"", R"({"a": "CN=x, O=#y"})", true},
  };
  for (const auto& each : cases) {
    const auto rules = std::make_shared<JwtRules>(
        JwtRules::Parse(std::string(each.condition) + " -> work:a, backup # why").value());
    const auto claims =
        JwtVerifier::Create({.jwt_keys = "file", .jwt_issuer = "idp", .jwt_rules = rules}, "{}")
            ->ReadClaims(ClaimsWith(each.patch), kJwtNow);
    EXPECT_EQ(absl::StrJoin(claims.value().permissions.entries(), " "),
              each.matches ? "work:a backup" : "work:a")
        << each.condition << each.patch;
  }
}

TEST(JwtRules, ScopeIsReportedOnlyIfItGrantsMore) {
  const auto rules = std::make_shared<JwtRules>(
      JwtRules::Parse("team = mail -> work:mail.*\nscope = holdfast:backup -> backup").value());
  const struct {
    const char* patch;
    bool exceeds;
  } cases[] = {
      {R"({"scope": "openid holdfast:admin"})", true},
      {R"({"holdfast": null, "scp": ["holdfast:monitor"]})", true},
      {R"({"team": "mail", "scope": "holdfast:work:*"})", true},
      {R"({"team": "mail", "scope": "holdfast:work:mail.out"})", false},
      {R"({"scope": "openid holdfast:backup"})", false},
      {R"({"roles": ["holdfast:admin"], "scope": "holdfast:monitor"})", false},
  };
  for (const auto& each : cases) {
    AuthOptions options = {.jwt_keys = "file", .jwt_issuer = "idp"};
    const auto exceeds = [&] {
      const JwtVerifier verifier = JwtVerifier::Create(options, "{}").value();
      return verifier.ReadClaims(ClaimsWith(each.patch), kJwtNow).value().scope_exceeds_rules;
    };
    EXPECT_FALSE(exceeds()) << each.patch;
    options.jwt_rules = rules;
    EXPECT_EQ(exceeds(), each.exceeds) << each.patch;
  }
}

TEST(JwtRules, MistakeIsRefusedWithItsLine) {
  for (const std::string line :
       {"a x admin", "a -> admin", "= x -> admin", "a = -> admin", "a == x -> admin", "a = x ->",
        "a = x -> root", "a = *x -> admin", "a = x, y -> admin", "a = \" -> admin",
        "a = x and b = y -> admin", "a =\u00a0x -> admin", "a = \u201cx\u201d -> admin",
        "a = \xe9 -> admin"}) {
    EXPECT_TRUE(
        absl::StartsWith(JwtRules::Parse("# rules\n\n" + line).status().message(), "line 3: "))
        << line;
  }
}

std::string KeySetOf(const std::string& keys) { return R"({"keys": [)" + keys + "]}"; }

std::string WeakJwk() {
  return Json{
      {"kty", "RSA"}, {"e", "AQAB"}, {"n", absl::WebSafeBase64Escape(std::string(128, '\xff'))}}
      .dump();
}

// A node that follows a key file.
class JwtKeyFileTest : public ::testing::Test {
 protected:
  // The node then trusts the keys for longer than any test runs.
  absl::Status Publish(const std::string& text) {
    std::ofstream(path_) << text;
    return jwts_.Reload(MonotonicTime::Now() + absl::Hours(1));
  }
  std::string KeyWith(const char* patch) const {
    Json key = Json::parse(signer_.PublicKey());
    key.merge_patch(Json::parse(patch));
    return key.dump();
  }
  // OK, or the reason for the refusal.
  std::string LogIn() {
    const auto failure = gatekeeper_.LogIn({.peer = "peer", .secret = jwt_}, "test", &login_);
    return failure ? std::string(failure->answer->reason) : "OK";
  }
  void OpenStream() {
    ASSERT_TRUE(Publish(signer_.PublicKey()).ok());
    ASSERT_EQ(LogIn(), "OK");
    end_.clear();
    watch_ = gatekeeper_.WatchLogin(login_, "/holdfast.v1.Holdfast/Work",
                                    [this](const Failure& why) { end_ = why.answer->reason; });
  }
  // "": it is still open.
  std::string EndOfStream() {
    gatekeeper_.EndLapsedLogins();
    return end_;
  }

  const std::string path_ = ::testing::TempDir() + "keys.json";
  JwtSigner signer_;
  const std::string jwt_ = signer_.Sign(ClaimsWith(R"({"exp": 1e10, "holdfast": "admin"})"));
  TokenIndex tokens_;
  JwtCallers jwts_{{.jwt_keys = path_, .jwt_issuer = "idp"}};
  AuditLog audit_{""};
  Gatekeeper gatekeeper_{
      {.settings = {}, .data_dir = "", .tokens = &tokens_, .jwts = &jwts_, .audit = &audit_}};
  std::shared_ptr<const Login> login_;
  std::string end_;
  Gatekeeper::Watch watch_;
};

TEST_F(JwtKeyFileTest, EverySetWithoutTheKeyRevokesItsJwts) {
  const std::string other = JwtSigner().PublicKey();
  std::string many = other;
  for (size_t i = 0; i < JwtVerifier::kKeysMax; ++i) many += "," + other;
  const struct {
    std::string text;
    std::string problem;
  } cases[] = {
      {KeySetOf(""), ""},
      {R"({"keys": null})", ""},
      {"\xef\xbb\xbf{\r\n\"keys\": []\r\n}\r\n", ""},
      {KeySetOf(other + "," + WeakJwk()), ""},
      {KeySetOf(R"(7, {"kty": "EC", "crv": "P-256"},)" + other), ""},
      {KeySetOf(many), ""},
      {"{}", "no RSA, EC or OKP signing key"},
      {R"({"kty": "oct", "k": "c2VjcmV0"})", "no RSA, EC or OKP signing key"},
      {KeyWith(R"({"use": "enc"})"), "no RSA, EC or OKP signing key"},
      {KeyWith(R"({"y": null})"), "key 1 is malformed"},
      {WeakJwk(), "key 1 has fewer than 2048 bits"},
  };
  for (const auto& each : cases) {
    SCOPED_TRACE(each.text);
    OpenStream();
    const absl::Status status = Publish(each.text);
    EXPECT_EQ(status.ok(), each.problem.empty()) << status;
    EXPECT_TRUE(absl::StrContains(status.message(), each.problem)) << status;
    EXPECT_EQ(EndOfStream(), "NOT_AUTHENTICATED");
    EXPECT_EQ(LogIn(), "NOT_AUTHENTICATED");
  }
}

TEST_F(JwtKeyFileTest, KeyThatStaysKeepsItsStreamsBesideUnusableOnes) {
  OpenStream();
  EXPECT_TRUE(Publish(KeySetOf(WeakJwk() + "," + KeyWith(R"({"kid": "new"})"))).ok());
  EXPECT_EQ(EndOfStream(), "");
  EXPECT_EQ(jwts_.verifier()->unusable_keys(), 1u);
}

TEST_F(JwtKeyFileTest, BrokenFileIsToleratedOnlyForAWhile) {
  const std::string set = KeySetOf(signer_.PublicKey());
  const std::optional<std::string> texts[] = {std::nullopt, "",       set.substr(0, 40),
                                              set + set,    "<html>", R"({"error": "busy"})"};
  for (const std::optional<std::string>& text : texts) {
    SCOPED_TRACE(text.value_or("deleted"));
    const auto reload_broken = [&] {
      std::ofstream(path_) << text.value_or("");
      if (!text.has_value()) std::filesystem::remove(path_);
      return jwts_.Reload(MonotonicTime::Now());
    };
    OpenStream();
    EXPECT_FALSE(reload_broken().ok());
    EXPECT_EQ(EndOfStream(), "");
    EXPECT_EQ(LogIn(), "OK");

    std::ofstream(path_) << set;
    EXPECT_TRUE(jwts_.Reload(MonotonicTime::Now() - Freshness::kTrustedFor).ok());
    EXPECT_FALSE(reload_broken().ok());
    EXPECT_EQ(EndOfStream(), "NODE_UNAVAILABLE");
    EXPECT_TRUE(gatekeeper_.Admit(*login_, *FindRule("/metrics"), {}, 0).has_value());
    EXPECT_EQ(LogIn(), "NODE_UNAVAILABLE");
  }
}

TEST_F(JwtVerifierTest, FetchedKeysOutlastAnOutageForADay) {
  for (const int hours : {23, 25}) {
    JwtCallers jwts({.jwt_keys = "https://localhost/keys", .jwt_issuer = "idp"});
    jwts.TakeFetched({KeySetOf(signer_.PublicKey())}, MonotonicTime::Now() - absl::Hours(hours));
    jwts.TakeFetched({absl::UnavailableError("down")}, MonotonicTime::Now());
    EXPECT_EQ(jwts.HasKeys(), hours == 23);
  }
}

TEST_F(JwtVerifierTest, KeysFromAnUnconfirmedUrlCountForADay) {
  const std::string jwt = signer_.Sign(ClaimsWith(R"({"exp": 1e10})"));
  for (const int hours : {23, 25}) {
    JwtCallers jwts({.jwt_issuer = "idp"});
    jwts.TakeFetched({KeySetOf(JwtSigner().PublicKey())},
                     MonotonicTime::Now() - absl::Hours(hours));
    jwts.TakeFetched(
        {.text = KeySetOf(signer_.PublicKey()), .discovery = absl::UnavailableError("down")},
        MonotonicTime::Now());
    EXPECT_TRUE(jwts.Find(jwt).ok());
    EXPECT_EQ(jwts.HasKeys(), hours == 23);
    EXPECT_EQ(jwts.problem().message(), "could not use --jwt-issuer idp: down");
  }
}

// Sets that have both kinds must keep all the keys that worked before EdDSA did.
TEST_F(JwtVerifierTest, EdDsaKeysHaveTheirOwnLimit) {
  const Json jwk = {
      {"kty", "OKP"}, {"crv", "Ed25519"}, {"x", absl::WebSafeBase64Escape(std::string(32, 'a'))}};
  std::string keys;
  for (size_t i = 0; i <= JwtVerifier::kKeysMax; ++i) keys += jwk.dump() + ",";
  const auto verifier = JwtVerifier::Create({.jwt_keys = "file", .jwt_issuer = "idp"},
                                            KeySetOf(keys + signer_.PublicKey()));
  EXPECT_EQ(verifier.value().first_flaw(), "key 33 exceeds the limit of 32 keys");
  EXPECT_TRUE(verifier->Verify(signer_.Sign(ClaimsWith("{}")), kJwtNow).ok());
}

TEST_F(JwtKeyFileTest, OpenLoginShowsWhenItsJwtExpired) {
  OpenStream();
  const Login login = {.caller = login_->caller, .expires = kJwtNow, .is_from_jwt = true};
  const std::string message = login.Lapse().value_or(Failure()).message;
  EXPECT_TRUE(absl::StrContains(message, "(exp) at 1970-01-01T00:16:40Z")) << message;
}

TEST_F(JwtVerifierTest, CachedVerdictEndsWhenItsKeyNoLongerFits) {
  JwtSigning signing = verifier_.Verify(signer_.Sign(ClaimsWith("{}")), kJwtNow)->signing;
  signing.key_id = "old";
  EXPECT_TRUE(verifier_.Accepts(signing));
  Json renamed = Json::parse(signer_.PublicKey());
  renamed["kid"] = "new";
  EXPECT_FALSE(JwtVerifier::Create({}, renamed.dump())->Accepts(signing));
  signing.algorithm = "ES384";
  EXPECT_FALSE(verifier_.Accepts(signing));
}

}  // namespace
}  // namespace holdfast::auth
