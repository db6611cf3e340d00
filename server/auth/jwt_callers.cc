#include "server/auth/jwt_callers.h"

#include <cstdint>

#include "absl/strings/str_cat.h"
#include "base/logging.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/url.h"
#include "server/auth/calendar.h"
#include "server/auth/secret.h"
#include "server/auth/settings_file.h"

namespace holdfast::auth {
namespace {

void LogKeySet(const JwtVerifier& keys) {
  LogEvent(Severity::kInfo, "jwt_keys_loaded", "loaded the keys for JWTs",
           {{"keys", uint64_t{keys.usable_keys()}}});
  if (keys.unusable_keys() == 0) return;
  LogEvent(Severity::kWarning, "jwt_keys_skipped",
           "skipped unusable keys for JWTs: " + keys.first_flaw(),
           {{"count", uint64_t{keys.unusable_keys()}}});
}

}  // namespace

absl::Status JwtCallers::InstallKeys(const absl::StatusOr<std::string>& text) {
  if (!text.ok()) return text.status();
  if (text->empty())
    return absl::InvalidArgumentError(R"(it is empty. A set without keys is {"keys": []})");
  if (*text != keys_text_) {
    ASSIGN_OR_RETURN(JwtVerifier read, JwtVerifier::Create(options_, *text));
    keys_text_ = *text;
    LogKeySet(read);
    absl::MutexLock lock(&mutex_);
    verifier_ = std::make_shared<JwtVerifier>(std::move(read));
    for (const auto& [digest, entry] : by_digest_) {
      if (!verifier_->Accepts(entry.signing)) entry.caller->Revoke();
    }
    std::erase_if(by_digest_, [](const auto& item) { return item.second.caller->is_revoked(); });
  }
  return absl::OkStatus();
}

absl::Status JwtCallers::CheckUsableKeys() const {
  const std::shared_ptr<const JwtVerifier> keys = verifier();
  if (keys->usable_keys() > 0 || (keys->is_empty_set() && !options_.fetches_jwt_keys()))
    return absl::OkStatus();
  return absl::InvalidArgumentError(keys->WhyNoKeys());
}

void JwtCallers::SetProblem(const absl::Status& cause) {
  const std::string keys = options_.fetches_jwt_keys()
                               ? ShownUrl(options_.jwt_keys, UrlForm::kWithPath)
                               : options_.jwt_keys;
  const std::string source =
      options_.discovers_jwt_keys() ? "--jwt-issuer " + options_.jwt_issuer : "--jwt-keys " + keys;
  absl::MutexLock lock(&mutex_);
  problem_ = cause;
  if (cause.ok()) return;
  problem_ = absl::InvalidArgumentError(
      absl::StrCat("could not use ", Printable(source), ": ", cause.message()));
}

void JwtCallers::TakeFetched(const FetchedKeys& fetched, MonotonicTime now) {
  absl::Status status = InstallKeys(fetched.text);
  // A URL that the provider no longer confirms may change hands, so the trust in it must run out.
  if (status.ok() && fetched.discovery.ok())
    freshness_.ConfirmAsOf(now + kFetchedKeysLast - Freshness::kTrustedFor);
  if (status.ok()) status = CheckUsableKeys();
  if (!status.ok() && !fetched.source.empty())
    status = absl::InvalidArgumentError(absl::StrCat(fetched.source, ": ", status.message()));
  SetProblem(fetched.discovery.ok() ? status : fetched.discovery);
  fetches_.End(problem());
}

absl::Status JwtCallers::Reload(MonotonicTime now) {
  if (!is_enabled()) return absl::OkStatus();
  if (!options_.fetches_jwt_keys()) {
    const absl::Status installed =
        InstallKeys(ReadSettingsFile(options_.jwt_keys, kKeySetBytesMax));
    if (installed.ok()) freshness_.ConfirmAsOf(now);
    SetProblem(installed.ok() ? CheckUsableKeys() : installed);
  }
  absl::MutexLock lock(&mutex_);
  // An expired JWT stays while it is in use: if the clock steps back, it must still be revocable.
  std::erase_if(by_digest_, [today = CalendarNow()](const auto& item) {
    return item.second.caller->expires() <= today && item.second.caller.use_count() == 1;
  });
  std::erase_if(by_subject_, [](const auto& item) { return item.second.expired(); });
  return problem_;
}

absl::Status JwtCallers::problem() const {
  absl::MutexLock lock(&mutex_);
  return problem_;
}

std::shared_ptr<const JwtVerifier> JwtCallers::verifier() const {
  absl::MutexLock lock(&mutex_);
  return verifier_;
}

absl::StatusOr<JwtClaims> JwtCallers::Verify(std::string_view jwt) {
  const std::shared_ptr<const JwtVerifier> keys = verifier();
  absl::StatusOr<JwtClaims> claims = keys->Verify(jwt, CalendarNow());
  if (!JwtVerifier::IsUnknownSigner(claims.status()) || !options_.fetches_jwt_keys()) return claims;
  std::string key_id = keys->UnknownKeyIdOf(jwt);
  // Some providers reuse their key id, or have none. Then only the JWT identifies its key.
  if (key_id.empty()) key_id = jwt;
  // Clients give up on UNAUTHENTICATED, but the key may be new, or may have arrived just now.
  if (!fetches_.AskFor(key_id) && keys == verifier()) return claims;
  return absl::UnavailableError(absl::StrCat(
      "This node is asking the identity provider for the JWT's key; nothing was done. ",
      claims.status().message()));
}

void JwtCallers::WarnOfScope(const std::string& subject) {
  const MonotonicTime now = MonotonicTime::Now();
  if (now < next_scope_warning_) return;
  next_scope_warning_ = now + absl::Hours(1);
  LogEvent(Severity::kWarning, "jwt_scope_exceeds_rules",
           absl::StrCat("the JWT of '", Printable(WithoutSecrets(subject)),
                        "' gets more permissions from a scope with the prefix 'holdfast:' than "
                        "from --jwt-rules. Clients choose their scopes, so make sure that the "
                        "provider restricts these"));
}

absl::StatusOr<std::shared_ptr<Caller>> JwtCallers::Find(std::string_view jwt) {
  const std::string digest = DigestOf(jwt);
  {
    absl::MutexLock lock(&mutex_);
    if (const auto known = by_digest_.find(digest); known != by_digest_.end())
      return known->second.caller;
  }
  if (!is_enabled()) {
    return absl::UnauthenticatedError(
        "The token does not begin with hf_ and is not in --tokens-dir, and this node has no "
        "--jwt-issuer.");
  }
  ASSIGN_OR_RETURN(JwtClaims claims, Verify(jwt));
  absl::MutexLock lock(&mutex_);
  // A reload may have removed the key meanwhile.
  if (!verifier_->Accepts(claims.signing))
    return absl::UnavailableError("The keys for JWTs have just changed; nothing was done.");
  if (by_digest_.size() >= kJwtsMax) {
    std::erase_if(by_digest_, [](const auto& item) { return item.second.caller.use_count() == 1; });
    if (by_digest_.size() >= kJwtsMax)
      return absl::ResourceExhaustedError("too many JWTs are in use");
  }
  if (claims.scope_exceeds_rules) WarnOfScope(claims.subject);
  std::shared_ptr<Usage> usage = by_subject_[claims.subject].lock();
  if (usage == nullptr) by_subject_[claims.subject] = usage = std::make_shared<Usage>();
  const auto caller =
      std::make_shared<Caller>(Caller::Profile{.name = "jwt:" + Printable(claims.subject),
                                               .permissions = std::move(claims.permissions),
                                               .limits = claims.limits,
                                               .expires = claims.expires,
                                               .usage = usage});
  // Another thread may have verified the same JWT meanwhile.
  return by_digest_.try_emplace(digest, Entry{caller, claims.signing}).first->second.caller;
}

std::vector<std::shared_ptr<Caller>> JwtCallers::WithStorageLimits() const {
  std::unordered_map<std::string, std::shared_ptr<Caller>> newest;
  const absl::Time now = CalendarNow();
  absl::MutexLock lock(&mutex_);
  for (const auto& [digest, entry] : by_digest_) {
    if (!entry.caller->limits().limits_storage() || entry.caller->expires() <= now) continue;
    std::shared_ptr<Caller>& kept = newest[entry.caller->name()];
    if (kept == nullptr || kept->expires() < entry.caller->expires()) kept = entry.caller;
  }
  std::vector<std::shared_ptr<Caller>> callers;
  callers.reserve(newest.size());
  for (const auto& [name, caller] : newest) callers.push_back(caller);
  return callers;
}

}  // namespace holdfast::auth
