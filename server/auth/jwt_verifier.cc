#include "server/auth/jwt_verifier.h"

#include <cjose/cjose.h>
#include <openssl/err.h>

#include <algorithm>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/auth/jwt_rules.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

constexpr size_t kRsaBitsMin = 2048;
// Bounds the work that a forged JWT can cause.
constexpr size_t kJwtKeysTriedMax = 3;
constexpr size_t kJwtSubjectBytesMax = 255;
// The provider's clock may be ahead of the node's.
constexpr absl::Duration kJwtClockSkew = absl::Minutes(1);

absl::Status JwtRefusal(const std::string& why) {
  return absl::UnauthenticatedError("The JWT " + why + ".");
}

bool IsJoseJsonDeeperThan(const nlohmann::json& json, int levels) {
  if (!json.is_structured()) return false;
  return std::any_of(json.begin(), json.end(), [levels](const nlohmann::json& item) {
    return levels == 0 || IsJoseJsonDeeperThan(item, levels - 1);
  });
}

// Not an object if the text is malformed or nested deeply enough to endanger recursive code.
nlohmann::json ParseJoseJson(const std::string& text) {
  // With a callback, the parser would take quadratic time for a list of objects.
  nlohmann::json json = nlohmann::json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (IsJoseJsonDeeperThan(json, 16)) return nullptr;
  return json;
}

nlohmann::json JoseField(const nlohmann::json& object, const std::string& name) {
  return object.contains(name) ? object[name] : nlohmann::json();
}

std::string JoseText(const nlohmann::json& object, const std::string& name) {
  const nlohmann::json field = JoseField(object, name);
  return field.is_string() ? field.get<std::string>() : "";
}

// Follows a path such as realm_access.roles. Names may have dots too, as in
// kubernetes.io.namespace, so each step takes the longest name that exists.
nlohmann::json JoseFieldAt(const nlohmann::json& object, const std::string& path) {
  if (object.contains(path)) return object[path];
  for (size_t dot = path.rfind('.'); dot != std::string::npos && dot > 0;
       dot = path.rfind('.', dot - 1)) {
    const auto inner = object.find(path.substr(0, dot));
    if (inner != object.end()) return JoseFieldAt(*inner, path.substr(dot + 1));
  }
  return nullptr;
}

// A string, or the strings of an array.
std::vector<std::string> JoseTexts(const nlohmann::json& object, const std::string& name) {
  std::vector<std::string> texts;
  for (const nlohmann::json& item : JoseFieldAt(object, name)) {
    if (item.is_string()) texts.push_back(item.get<std::string>());
  }
  return texts;
}

// The algorithms that may be used with a key. The JWT's header only chooses among them.
std::vector<std::string> AlgorithmsOfJwk(const nlohmann::json& jwk) {
  if (jwk.contains("use") && JoseText(jwk, "use") != "sig") return {};
  const std::vector<std::string> uses = JoseTexts(jwk, "key_ops");
  const auto signs = [](const std::string& use) { return use == "verify" || use == "sign"; };
  if (!uses.empty() && std::none_of(uses.begin(), uses.end(), signs)) return {};
  std::vector<std::string> names;
  const std::string kind = JoseText(jwk, "kty") + JoseText(jwk, "crv");
  if (kind == "RSA") names = {"RS256", "RS384", "RS512", "PS256", "PS384", "PS512"};
  if (kind == "ECP-256") names = {"ES256"};
  if (kind == "ECP-384") names = {"ES384"};
  if (kind == "ECP-521") names = {"ES512"};
  const std::string only = JoseText(jwk, "alg");
  std::erase_if(names, [&only](const std::string& name) { return !only.empty() && name != only; });
  return names;
}

// Only the public parameters, as JSON. "": one is missing or malformed.
std::string PublicPartOfJwk(const nlohmann::json& jwk) {
  const bool is_rsa = JoseText(jwk, "kty") == "RSA";
  nlohmann::json part = {{"kty", JoseText(jwk, "kty")}};
  if (!is_rsa) part["crv"] = JoseText(jwk, "crv");
  for (const char* name : {is_rsa ? "n" : "x", is_rsa ? "e" : "y"}) {
    std::string bytes;
    if (!absl::WebSafeBase64Unescape(JoseText(jwk, name), &bytes) || bytes.empty()) return "";
    // Some libraries drop a coordinate's leading zeros, and cjose requires them.
    const std::string curve = JoseText(jwk, "crv");
    const size_t size = curve == "P-256" ? 32 : curve == "P-384" ? 48 : 66;
    if (!is_rsa && bytes.size() < size) bytes.insert(0, size - bytes.size(), '\0');
    part[name] = absl::WebSafeBase64Escape(bytes);
  }
  return part.dump();
}

bool JwtIsSignedBy(std::string_view jwt, const cjose_jwk_t* key) {
  cjose_err error = {};
  const std::unique_ptr<cjose_jws_t, void (*)(cjose_jws_t*)> jws(
      cjose_jws_import(jwt.data(), jwt.size(), &error), cjose_jws_release);
  const bool is_signed = jws != nullptr && cjose_jws_verify(jws.get(), key, &error);
  // TLS connections on this thread would take a leftover error for theirs.
  ERR_clear_error();
  return is_signed;
}

std::set<std::string> ValuesForJwtRules(const nlohmann::json& claims, const std::string& path) {
  std::set<std::string> values;
  const nlohmann::json claim = JoseFieldAt(claims, path);
  if (claim.is_object()) return values;
  for (const nlohmann::json& item : claim) {
    if (item.is_boolean() || item.is_number_integer()) values.insert(item.dump());
    if (!item.is_string()) continue;
    const std::string text = item.get<std::string>();
    // Only scopes are lists of words. The role "not admin" must not count as "admin".
    if (path == "scope" || path == "scp") {
      for (const absl::string_view word : absl::StrSplit(text, ' ')) values.emplace(word);
    } else {
      values.insert(text);
    }
  }
  values.erase("");
  return values;
}

// The permissions that the provider has spelled out.
std::vector<std::string> EntriesInJwt(const nlohmann::json& claims, const std::string& claim) {
  std::vector<std::string> entries = JoseTexts(claims, claim);
  for (const char* shared_claim : {"scope", "scp", "roles"}) {
    if (claim == shared_claim) entries.clear();
  }
  // These claims also hold the entries of other applications, whose "admin" is not ours.
  for (const char* shared_claim : {"scope", "scp", "roles"}) {
    for (const std::string& text : JoseTexts(claims, shared_claim)) {
      for (absl::string_view entry : absl::StrSplit(text, ' ')) {
        const bool is_one = entry.find_first_of(",\t\r\n") == absl::string_view::npos;
        if (is_one && absl::ConsumePrefix(&entry, "holdfast:")) entries.emplace_back(entry);
      }
    }
  }
  return entries;
}

absl::StatusOr<Permissions> PermissionsOfJwt(const nlohmann::json& claims,
                                             const AuthOptions& options) {
  std::vector<std::string> entries = EntriesInJwt(claims, options.jwt_claim);
  if (options.jwt_rules != nullptr) {
    std::set<std::string> granted = options.jwt_rules->Grants(
        [&claims](const std::string& path) { return ValuesForJwtRules(claims, path); });
    if (granted.contains("admin")) return Permissions::Admin();
    // A role such as holdfast:operator is then a name for a rule, and no mistyped permission.
    if (!granted.empty())
      std::erase_if(entries,
                    [](const std::string& entry) { return !Permissions::Parse({entry}).ok(); });
    for (const std::string& entry : entries) granted.erase(entry);
    entries.insert(entries.end(), granted.begin(), granted.end());
  }
  absl::StatusOr<Permissions> permissions = Permissions::Parse(entries);
  if (!permissions.ok()) return JwtRefusal(std::string(permissions.status().message()));
  if (permissions->entries().empty()) {
    return JwtRefusal(absl::StrCat(
        "of '", Printable(JoseText(claims, "sub")), "' has no permissions in the claim '",
        options.jwt_claim, "', no scope with the prefix 'holdfast:', and no match in --jwt-rules"));
  }
  return permissions;
}

absl::StatusOr<Limits> LimitsOfJwt(const nlohmann::json& claims, const std::string& claim) {
  Limits limits;
  const std::map<std::string, uint64_t*> fields = {{"connections", &limits.connections},
                                                   {"calls_per_second", &limits.calls_per_second},
                                                   {"bytes_per_second", &limits.bytes_per_second},
                                                   {"stored_jobs", &limits.stored_jobs},
                                                   {"stored_bytes", &limits.stored_bytes},
                                                   {"waiting_workers", &limits.waiting_workers}};
  const nlohmann::json given = JoseFieldAt(claims, claim);
  for (const auto& item : given.items()) {
    const auto field = fields.find(item.key());
    if (field == fields.end() || !item.value().is_number_unsigned()) {
      return JwtRefusal("has an unknown limit or a wrong number in the claim '" + claim + "'");
    }
    *field->second = item.value().get<uint64_t>();
  }
  return limits;
}

}  // namespace

struct JwtVerifier::Key {
  bool Fits(const JwtSigning& signing) const {
    return (signing.key_id.empty() || id.empty() || signing.key_id == id) &&
           std::count(algorithms.begin(), algorithms.end(), signing.algorithm) > 0;
  }

  std::string id;
  std::string digest;
  std::vector<std::string> algorithms;
  std::shared_ptr<cjose_jwk_t> jwk;
};

absl::StatusOr<JwtVerifier> JwtVerifier::Create(const AuthOptions& options,
                                                const std::string& keys) {
  const nlohmann::json file = ParseJoseJson(keys);
  // In a file, {} revokes every key. From a server, it is more likely a fault.
  if (options.fetches_jwt_keys() && !JoseField(file, "keys").is_array())
    return absl::InvalidArgumentError("the answer is not a key set. Use the provider's jwks_uri");
  if (!file.is_object()) {
    return absl::InvalidArgumentError(
        "it is not a valid JSON object. Use the key set at the provider's jwks_uri");
  }
  // Such as a provider's error message, which says nothing about its keys.
  if (!file.empty() && !file.contains("keys") && !file.contains("kty")) {
    return absl::InvalidArgumentError(
        "it has no field \"keys\". Use the key set at the provider's jwks_uri");
  }
  JwtVerifier verifier;
  verifier.options_ = options;
  size_t number = 0;
  for (const nlohmann::json& jwk :
       file.contains("keys") ? file["keys"] : nlohmann::json::array({file})) {
    ++number;
    std::vector<std::string> algorithms = AlgorithmsOfJwk(jwk);
    if (algorithms.empty()) continue;
    const std::string text = PublicPartOfJwk(jwk);
    cjose_err error = {};
    cjose_jwk_t* const imported = cjose_jwk_import(text.c_str(), text.size(), &error);
    ERR_clear_error();
    Key key = {JoseText(jwk, "kid"), DigestOf(text), std::move(algorithms), nullptr};
    if (imported != nullptr) key.jwk.reset(imported, cjose_jwk_release);
    std::string flaw;
    if (imported == nullptr) {
      flaw = "is malformed";
    } else if (JoseText(jwk, "kty") == "RSA" &&
               cjose_jwk_get_keysize(imported, &error) < kRsaBitsMin) {
      flaw = absl::StrCat("has fewer than ", kRsaBitsMin, " bits");
    } else if (verifier.keys_.size() == kKeysMax) {
      flaw = absl::StrCat("exceeds the limit of ", kKeysMax, " keys");
    }
    if (flaw.empty()) {
      verifier.keys_.push_back(std::make_shared<Key>(std::move(key)));
    } else if (++verifier.unusable_keys_ == 1) {
      verifier.first_flaw_ = absl::StrCat("key ", number, " ", flaw);
    }
  }
  verifier.is_empty_set_ = number == 0;
  return verifier;
}

bool JwtVerifier::Accepts(const JwtSigning& signing) const {
  return std::any_of(keys_.begin(), keys_.end(), [&signing](const auto& key) {
    return key->digest == signing.key_digest && key->Fits(signing);
  });
}

std::string JwtVerifier::UnknownKeyIdOf(std::string_view jwt) const {
  std::string header;
  if (jwt.size() > kJwtBytesMax ||
      !absl::WebSafeBase64Unescape(std::string(jwt.substr(0, jwt.find('.'))), &header)) {
    return "";
  }
  const std::string id = JoseText(ParseJoseJson(header), "kid");
  const auto has_id = [&id](const auto& key) { return key->id == id; };
  return std::any_of(keys_.begin(), keys_.end(), has_id) ? "" : id;
}

absl::StatusOr<JwtClaims> JwtVerifier::Verify(std::string_view jwt, absl::Time now) const {
  if (jwt.size() > kJwtBytesMax)
    return JwtRefusal(absl::StrCat("has more than ", kJwtBytesMax, " bytes"));
  std::vector<std::string> parts;
  for (const absl::string_view part :
       absl::StrSplit(absl::string_view(jwt.data(), jwt.size()), '.')) {
    std::string& bytes = parts.emplace_back();
    // Only the canonical encoding, so that cjose reads the same bytes.
    if (part.empty() || !absl::WebSafeBase64Unescape(part, &bytes) ||
        absl::WebSafeBase64Escape(bytes) != part) {
      return JwtRefusal("is malformed or not signed");
    }
  }
  if (parts.size() != 3) return JwtRefusal("is malformed or not signed");
  const nlohmann::json header = ParseJoseJson(parts[0]);
  if (header.contains("crit")) return JwtRefusal("needs an unsupported extension (crit)");
  JwtSigning signing = {.key_id = JoseText(header, "kid"), .algorithm = JoseText(header, "alg")};
  size_t tried = 0;
  for (const std::shared_ptr<const Key>& key : keys_) {
    if (!key->Fits(signing)) continue;
    if (++tried > kJwtKeysTriedMax) return JwtRefusal("must name its key (kid)");
    if (!JwtIsSignedBy(jwt, key->jwk.get())) continue;
    ASSIGN_OR_RETURN(JwtClaims claims, ReadClaims(parts[1], now));
    signing.key_digest = key->digest;
    claims.signing = signing;
    return claims;
  }
  return UnknownSigner();
}

absl::Status JwtVerifier::UnknownSigner() {
  return JwtRefusal("is not signed by a key in --jwt-keys");
}

absl::StatusOr<JwtClaims> JwtVerifier::ReadClaims(const std::string& payload,
                                                  absl::Time now) const {
  const nlohmann::json claims = ParseJoseJson(payload);
  if (JoseText(claims, "iss") != options_.jwt_issuer)
    return JwtRefusal("has another issuer (iss) than --jwt-issuer");
  const std::vector<std::string> audiences = JoseTexts(claims, "aud");
  if (std::count(audiences.begin(), audiences.end(), options_.jwt_audience) == 0) {
    return JwtRefusal("has another audience (aud) than --jwt-audience");
  }
  const auto time_of = [&claims](const char* name) {
    return absl::UnixEpoch() + absl::Seconds(claims[name].get<double>());
  };
  if (!JoseField(claims, "exp").is_number()) return JwtRefusal("has no expiry (exp)");
  if (time_of("exp") <= now) return JwtRefusal("has expired");
  if (claims.contains("nbf") &&
      (!claims["nbf"].is_number() || time_of("nbf") > now + kJwtClockSkew)) {
    return JwtRefusal("is not valid yet (nbf)");
  }
  std::string subject = JoseText(claims, "sub");
  if (subject.empty() || subject.size() > kJwtSubjectBytesMax) {
    return JwtRefusal(
        absl::StrCat("needs a subject (sub) of 1 to ", kJwtSubjectBytesMax, " bytes"));
  }
  ASSIGN_OR_RETURN(Permissions permissions, PermissionsOfJwt(claims, options_));
  ASSIGN_OR_RETURN(const Limits limits, LimitsOfJwt(claims, options_.jwt_claim + "_limits"));
  return JwtClaims{std::move(subject), std::move(permissions), limits, time_of("exp"), {}};
}

}  // namespace holdfast::auth
