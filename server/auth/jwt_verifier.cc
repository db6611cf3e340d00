#include "server/auth/jwt_verifier.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/auth/jose_json.h"
#include "server/auth/jwt_key.h"
#include "server/auth/jwt_rules.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

// Bounds the work that a forged JWT can cause.
constexpr size_t kJwtKeysTriedMax = 3;
constexpr size_t kJwtSubjectBytesMax = 255;
// The provider's clock may be ahead of the node's.
constexpr absl::Duration kJwtClockSkew = absl::Minutes(1);

constexpr char kUnknownJwtSigner[] = "The JWT is not signed by a key that this node trusts: ";

absl::Status JwtRefusal(const std::string& why) {
  return absl::UnauthenticatedError("The JWT " + why + ".");
}

std::string QuotedJwtField(const nlohmann::json& object, const std::string& name) {
  return QuotedJose(JoseField(object, name));
}

std::string TextOfJwtTime(absl::Time time) {
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", time, absl::UTCTimeZone());
}

struct DecodedJwt {
  nlohmann::json header;
  std::string payload;
};

// Refuses the JWTs that no key could make valid.
absl::StatusOr<DecodedJwt> DecodeJwt(std::string_view jwt) {
  std::vector<std::string> parts = absl::StrSplit(absl::string_view(jwt.data(), jwt.size()), '.');
  if (parts.size() != 3) {
    return JwtRefusal(absl::StrCat(
        "is malformed: it needs 3 parts with dots between them, and has ", parts.size(),
        parts.size() == 1   ? ". If the token is opaque, ask the provider for a JWT"
        : parts.size() == 5 ? ". If the token is encrypted, ask the provider for a signed one"
                            : ""));
  }
  constexpr const char* kPartNames[] = {"header", "payload", "signature"};
  for (size_t i = 0; i < parts.size(); ++i) {
    std::string bytes;
    // Only the canonical encoding, so that cjose reads the same bytes.
    if (!absl::WebSafeBase64Unescape(parts[i], &bytes) ||
        absl::WebSafeBase64Escape(bytes) != parts[i]) {
      return JwtRefusal(absl::StrCat("is malformed: its ", kPartNames[i],
                                     " is not base64url. Look for quotes, blanks, padding (=) "
                                     "or a missing end"));
    }
    parts[i] = std::move(bytes);
  }
  nlohmann::json header = ParseJoseJson(parts[0]);
  if (!header.is_object()) return JwtRefusal("is malformed: its header is not a JSON object");
  if (!JwtKey::IsSupported(JoseText(header, "alg"))) {
    return JwtRefusal("is not signed with RSA, ECDSA or EdDSA: its algorithm (alg) is " +
                      QuotedJwtField(header, "alg"));
  }
  if (header.contains("crit"))
    return JwtRefusal("needs the unsupported extension (crit) " + QuotedJwtField(header, "crit"));
  if (parts[2].empty()) return JwtRefusal("is not signed: its signature is empty");
  return DecodedJwt{std::move(header), std::move(parts[1])};
}

// Such a JWT is often from another tenant or for another API, so the error shows those claims. They
// are not verified. A comparison with the node's settings would let anyone test guesses.
absl::Status UnknownSignerOf(const DecodedJwt& jwt, const char* cause) {
  const nlohmann::json claims = ParseJoseJson(jwt.payload);
  return absl::UnauthenticatedError(absl::StrCat(
      kUnknownJwtSigner, cause, ". It has the key id (kid) ", QuotedJwtField(jwt.header, "kid"),
      ", the algorithm (alg) ", QuotedJwtField(jwt.header, "alg"), ", the issuer (iss) ",
      QuotedJwtField(claims, "iss"), " and the audience (aud) ", QuotedJwtField(claims, "aud"),
      "."));
}

bool JwtKeyHasId(const JwtKey& key, const std::string& id) {
  return id.empty() || key.id().empty() || id == key.id();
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

absl::Status CheckJwtIssuer(const nlohmann::json& claims, const AuthOptions& options) {
  const std::string issuer = JoseText(claims, "iss");
  if (issuer == options.jwt_issuer) return absl::OkStatus();
  if (!claims.contains("iss")) return JwtRefusal("has no issuer (iss)");
  const bool is_close = issuer + "/" == options.jwt_issuer || issuer == options.jwt_issuer + "/";
  return JwtRefusal(absl::StrCat("has the issuer (iss) ", QuotedJwtField(claims, "iss"),
                                 ", which differs from --jwt-issuer",
                                 is_close ? " by a slash at the end" : ""));
}

absl::Status CheckJwtAudience(const nlohmann::json& claims, const AuthOptions& options) {
  // A JWT that names its audiences is only for those (RFC 7519, section 4.1.3), whichever client
  // has asked for it. Null and an empty list name none.
  const nlohmann::json named = JoseField(claims, "aud");
  if (!named.is_null() && named != nlohmann::json::array()) {
    const std::vector<std::string> audiences = JoseTexts(claims, "aud");
    if (std::count(audiences.begin(), audiences.end(), options.jwt_audience) > 0)
      return absl::OkStatus();
    return JwtRefusal("has the audience (aud) " + QuotedJose(named) +
                      ", which does not match --jwt-audience");
  }
  const std::string& other = options.jwt_audience_claim;
  if (other.empty()) {
    return JwtRefusal(
        "has no audience (aud). Let the provider add one, or set --jwt-audience-claim" +
        (claims.contains("client_id") ? ". Its client_id is " + QuotedJwtField(claims, "client_id")
                                      : ""));
  }
  if (ValuesForJwtRules(claims, other).contains(options.jwt_audience)) return absl::OkStatus();
  return JwtRefusal(absl::StrCat("has no audience (aud), and its claim ", Printable(other), " is ",
                                 QuotedJose(JoseFieldAt(claims, other)),
                                 ", which does not match --jwt-audience"));
}

// Returns the expiry.
absl::StatusOr<absl::Time> CheckJwtTimes(const nlohmann::json& claims, absl::Time now) {
  if (!claims.contains("exp")) return JwtRefusal("has no expiry (exp)");
  for (const char* name : {"exp", "nbf"}) {
    if (!claims.contains(name) || claims[name].is_number()) continue;
    return JwtRefusal(absl::StrCat("has the time (", name, ") ", QuotedJwtField(claims, name),
                                   ", which must be a JSON number"));
  }
  const auto time_of = [&claims](const char* name) {
    return absl::UnixEpoch() + absl::Seconds(claims[name].get<double>());
  };
  if (time_of("exp") <= now) return JwtVerifier::Expired(time_of("exp"), now);
  if (claims.contains("nbf") && time_of("nbf") > now + kJwtClockSkew) {
    return JwtRefusal(absl::StrCat("is not valid yet: it begins (nbf) at ",
                                   TextOfJwtTime(time_of("nbf")), ", and this node's time is ",
                                   TextOfJwtTime(now)));
  }
  return time_of("exp");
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

// Those of `entries` and of the matching rules.
absl::StatusOr<Permissions> PermissionsOfJwt(const nlohmann::json& claims,
                                             std::vector<std::string> entries,
                                             const AuthOptions& options) {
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
    return JwtRefusal(
        absl::StrCat("of '", Printable(WithoutSecrets(JoseText(claims, "sub"))),
                     "' has no permissions in the claim '", options.jwt_claim,
                     "', no scope with the prefix 'holdfast:', and no match in --jwt-rules"));
  }
  return permissions;
}

// A client chooses its scope, and some providers grant any scope that it requests.
bool JwtScopeExceedsRules(const nlohmann::json& claims, const Permissions& granted,
                          const AuthOptions& options) {
  const std::string& claim = options.jwt_claim;
  if (options.jwt_rules == nullptr || claim == "scope" || claim == "scp") return false;
  nlohmann::json unscoped = claims;
  unscoped.erase("scope");
  unscoped.erase("scp");
  const absl::StatusOr<Permissions> others =
      PermissionsOfJwt(claims, EntriesInJwt(unscoped, claim), options);
  if (!others.ok()) return true;
  if (others->MayAll(Permission::kAdmin)) return false;
  for (int kind = 0; kind <= static_cast<int>(Permission::kAdmin); ++kind) {
    const auto permission = static_cast<Permission>(kind);
    if (!std::ranges::equal(granted.PatternsOf(permission), others->PatternsOf(permission), {},
                            &QueuePattern::Text, &QueuePattern::Text)) {
      return true;
    }
  }
  return false;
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
      return JwtRefusal(absl::StrCat("has an unknown limit or a wrong number in the claim '", claim,
                                     "': ", QuotedJose(item.key()), " is ",
                                     QuotedJose(item.value())));
    }
    *field->second = item.value().get<uint64_t>();
  }
  return limits;
}

}  // namespace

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
    if (!JwtKey::IsSigningKey(jwk)) continue;
    absl::StatusOr<JwtKey> key = JwtKey::Import(jwk);
    const auto is_alike = [&key](const auto& kept) { return kept->is_eddsa() == key->is_eddsa(); };
    if (key.ok() && std::cmp_equal(std::ranges::count_if(verifier.keys_, is_alike), kKeysMax))
      key = absl::InvalidArgumentError(absl::StrCat("exceeds the limit of ", kKeysMax, " keys"));
    if (key.ok()) {
      verifier.keys_.push_back(std::make_shared<JwtKey>(*std::move(key)));
    } else if (++verifier.unusable_keys_ == 1) {
      verifier.first_flaw_ = absl::StrCat("key ", number, " ", key.status().message());
    }
  }
  verifier.is_empty_set_ = number == 0;
  return verifier;
}

std::string JwtVerifier::WhyNoKeys() const {
  return unusable_keys_ > 0 ? first_flaw_ : "it has no RSA, EC or OKP signing key";
}

bool JwtVerifier::Accepts(const JwtSigning& signing) const {
  return std::any_of(keys_.begin(), keys_.end(), [&signing](const auto& key) {
    return key->digest() == signing.key_digest && JwtKeyHasId(*key, signing.key_id) &&
           key->Allows(signing.algorithm);
  });
}

std::string JwtVerifier::UnknownKeyIdOf(std::string_view jwt) const {
  std::string header;
  if (jwt.size() > kJwtBytesMax ||
      !absl::WebSafeBase64Unescape(std::string(jwt.substr(0, jwt.find('.'))), &header)) {
    return "";
  }
  const std::string id = JoseText(ParseJoseJson(header), "kid");
  const auto has_id = [&id](const auto& key) { return key->id() == id; };
  return std::any_of(keys_.begin(), keys_.end(), has_id) ? "" : id;
}

absl::StatusOr<JwtClaims> JwtVerifier::Verify(std::string_view jwt, absl::Time now) const {
  if (jwt.size() > kJwtBytesMax)
    return JwtRefusal(absl::StrCat("has more than ", kJwtBytesMax, " bytes: ", jwt.size()));
  ASSIGN_OR_RETURN(const DecodedJwt decoded, DecodeJwt(jwt));
  JwtSigning signing = {.key_id = JoseText(decoded.header, "kid"),
                        .algorithm = JoseText(decoded.header, "alg")};
  bool knows_id = false;
  size_t tried = 0;
  for (const std::shared_ptr<const JwtKey>& key : keys_) {
    if (!JwtKeyHasId(*key, signing.key_id)) continue;
    knows_id = true;
    if (!key->Allows(signing.algorithm)) continue;
    if (++tried > kJwtKeysTriedMax) {
      return JwtRefusal(absl::StrCat("must name its key (kid): more than ", kJwtKeysTriedMax,
                                     " keys fit the id ", QuotedJwtField(decoded.header, "kid"),
                                     " and the algorithm '", signing.algorithm, "'"));
    }
    if (!key->HasSigned(jwt)) continue;
    ASSIGN_OR_RETURN(JwtClaims claims, ReadClaims(decoded.payload, now));
    signing.key_digest = key->digest();
    claims.signing = signing;
    return claims;
  }
  if (tried > 0) return UnknownSignerOf(decoded, "its signature is wrong");
  return UnknownSignerOf(decoded, knows_id ? "no usable key fits both its key id and its algorithm"
                                           : "no usable key has its key id");
}

bool JwtVerifier::IsUnknownSigner(const absl::Status& status) {
  return absl::StartsWith(status.message(), kUnknownJwtSigner);
}

absl::Status JwtVerifier::Expired(absl::Time expires, absl::Time now) {
  return JwtRefusal(absl::StrCat("has expired: it ended (exp) at ", TextOfJwtTime(expires),
                                 ", and this node's time is ", TextOfJwtTime(now)));
}

absl::StatusOr<JwtClaims> JwtVerifier::ReadClaims(const std::string& payload,
                                                  absl::Time now) const {
  const nlohmann::json claims = ParseJoseJson(payload);
  if (!claims.is_object())
    return JwtRefusal("is malformed: its payload is not a JSON object, or is nested too deeply");
  RETURN_IF_ERROR(CheckJwtIssuer(claims, options_));
  RETURN_IF_ERROR(CheckJwtAudience(claims, options_));
  ASSIGN_OR_RETURN(const absl::Time expires, CheckJwtTimes(claims, now));
  std::string subject = JoseText(claims, "sub");
  if (subject.empty() || subject.size() > kJwtSubjectBytesMax) {
    return JwtRefusal(absl::StrCat("needs a subject (sub) that is a string of 1 to ",
                                   kJwtSubjectBytesMax, " bytes, and has ",
                                   QuotedJwtField(claims, "sub")));
  }
  ASSIGN_OR_RETURN(Permissions permissions,
                   PermissionsOfJwt(claims, EntriesInJwt(claims, options_.jwt_claim), options_));
  const bool exceeds_rules = JwtScopeExceedsRules(claims, permissions, options_);
  ASSIGN_OR_RETURN(const Limits limits, LimitsOfJwt(claims, options_.jwt_claim + "_limits"));
  return JwtClaims{std::move(subject), std::move(permissions), limits, expires, {}, exceeds_rules};
}

}  // namespace holdfast::auth
