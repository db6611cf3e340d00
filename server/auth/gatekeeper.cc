#include "server/auth/gatekeeper.h"

#include <algorithm>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/monotonic_time.h"
#include "base/mutant.h"
#include "base/printable.h"
#include "server/auth/disk_proof.h"
#include "server/auth/secret.h"

namespace holdfast::auth {
namespace {

constexpr char kFirstTokenHint[] =
    " To create the first one, run on a node: holdfast token create admin --data-dir DIR";

constexpr char kUnknownSqsKey[] = "The access key id is unknown, or its token was revoked.";

Failure TokensUnconfirmed() {
  return Refusal(Trouble::kUnavailable,
                 "This node cannot check tokens until it reaches a leader; nothing was done.");
}

Failure JwtKeysUnconfirmed() {
  return Refusal(Trouble::kUnavailable,
                 "This node cannot check JWTs until it can read their keys; nothing was done.");
}

// Operators must be able to examine, back up and repair a node that cannot confirm its tokens. The
// node may still lead other shards, so even an admin must not add, take or change jobs there.
bool IsServedUnconfirmed(const Caller& caller, const Rule& rule) {
  if (rule.permission == Permission::kBackup) return caller.May(Permission::kBackup);
  const bool needs_queues = rule.permission.has_value() && IsForQueues(*rule.permission);
  if (!needs_queues) return caller.May(Permission::kMonitor);
  return rule.permission == Permission::kInspect && caller.May(Permission::kAdmin);
}

// A rejected renewal or cancel lets a job run without its commit. So these calls may run into debt,
// which holds back the next enqueues. A basic worker's settlements hold back its next jobs alike.
absl::Duration CallBurstOf(const Rule& rule) {
  if (rule.Has(kYields)) return absl::Milliseconds(500);
  const bool settles = rule.action == "/holdfast.v1.Holdfast/SettlePending" ||
                       rule.action == "/holdfast.basic.v1.JobQueue/Delete" ||
                       rule.action == "/holdfast.basic.v1.JobQueue/Fail";
  return settles ? absl::Minutes(1) : absl::Seconds(1);
}

bool FindCatalogCaller(const TokenIndex::Callers& callers, const std::string& key, Login* login) {
  const auto found = callers.find(key);
  if (found == callers.end()) return false;
  login->caller = found->second;
  login->is_from_catalog = true;
  return true;
}

}  // namespace

std::string_view BearerOf(std::string_view authorization) {
  if (authorization.starts_with(kSecretPrefix)) return authorization;  // "Bearer" was forgotten
  const absl::string_view value(authorization.data(), authorization.size());
  if (!absl::StartsWithIgnoreCase(value, "Bearer ")) return {};
  const absl::string_view secret = absl::StripAsciiWhitespace(value.substr(value.find(' ')));
  return {secret.data(), secret.size()};
}

bool Gatekeeper::HasIdentities() const {
  return options_.jwts->is_enabled() || options_.token_files != nullptr ||
         !options_.tokens->tables()->by_name.empty();
}

bool Gatekeeper::IsToken(std::string_view text) const {
  return text.starts_with(kSecretPrefix) ||
         (options_.token_files != nullptr && options_.token_files->Find(text) != nullptr);
}

bool Gatekeeper::TakesAsSecret(std::string_view text) const {
  return !text.empty() && (is_required() || text.starts_with(kSecretPrefix) || HasIdentities());
}

Failure Gatekeeper::Unknown(std::string message) const {
  // Clients give up on NOT_AUTHENTICATED, but the token may be newer than this node's copy.
  if (!options_.tokens->freshness().IsCurrent()) return TokensUnconfirmed();
  return Refusal(Trouble::kNotAuthenticated, std::move(message));
}

std::optional<Failure> Gatekeeper::IdentifyBySecret(std::string_view secret, Login* login) const {
  if (secret.starts_with(DiskProof::kPrefix)) {
    if (!DiskProof::IsIn(options_.data_dir, secret)) {
      return Refusal(Trouble::kNotAuthenticated,
                     "--data-dir is not the directory of the node at --endpoint.");
    }
    login->caller =
        std::make_shared<Caller>(Caller::Profile{.name = "disk:owner",
                                                 .permissions = Permissions::Admin(),
                                                 .expires = CalendarNow() + absl::Minutes(1)});
  } else if (secret.starts_with(kSecretPrefix)) {
    if (!FindCatalogCaller(options_.tokens->tables()->by_digest, DigestOf(secret), login)) {
      return Unknown("The token is unknown or was revoked.");
    }
  } else if (options_.token_files != nullptr && secret.find('.') == std::string_view::npos) {
    login->caller = options_.token_files->Find(secret);
    if (login->caller == nullptr)
      return Refusal(Trouble::kNotAuthenticated, "The token is not in this node's --tokens-dir.");
  } else {
    if (options_.jwts->is_enabled() && !options_.jwts->freshness().IsCurrent())
      return JwtKeysUnconfirmed();
    absl::StatusOr<std::shared_ptr<Caller>> caller = options_.jwts->Find(secret);
    if (absl::IsResourceExhausted(caller.status())) return FailureOf(caller.status());
    if (absl::IsUnavailable(caller.status()))
      return Refusal(Trouble::kUnavailable, std::string(caller.status().message()));
    if (!caller.ok())
      return Refusal(Trouble::kNotAuthenticated, std::string(caller.status().message()));
    login->caller = *std::move(caller);
    login->is_from_jwt = true;
  }
  return std::nullopt;
}

std::optional<Failure> Gatekeeper::IdentifyByName(const Credentials& credentials,
                                                  Login* login) const {
  const std::shared_ptr<const TokenIndex::Tables> tables = options_.tokens->tables();
  for (const std::string& name : credentials.certificate_names) {
    if (!FindCatalogCaller(tables->by_certificate, name, login)) continue;
    login->expires = absl::FromUnixSeconds(credentials.certificate_expires_seconds);
    return std::nullopt;
  }
  if (!credentials.listener_identity.empty()) {
    if (FindCatalogCaller(tables->by_name, std::string(credentials.listener_identity), login))
      return std::nullopt;
    return Unknown("No token has the name in --beanstalk-identity.");
  }
  if (!credentials.sqs_key_id.empty()) {
    if (FindCatalogCaller(tables->by_sqs_key_id, std::string(credentials.sqs_key_id), login))
      return std::nullopt;
    return Unknown(kUnknownSqsKey);
  }
  if (!is_required()) return std::nullopt;
  if (!credentials.certificate_names.empty()) {
    return Unknown("No token has the certificate name '" +
                   Printable(credentials.certificate_names.front()) + "'.");
  }
  const bool has_none = !HasIdentities() && options_.tokens->freshness().IsCurrent();
  return Refusal(Trouble::kNotAuthenticated,
                 std::string("This node requires a token (authorization: Bearer TOKEN).") +
                     (has_none ? kFirstTokenHint : ""));
}

std::optional<Failure> Gatekeeper::FindSqsSecret(std::string_view key_id,
                                                 std::string* secret) const {
  const std::shared_ptr<const TokenIndex::Tables> tables = options_.tokens->tables();
  const std::string id(key_id);
  for (const auto& [fingerprint, ids] : tables->sqs_key_ids) {
    if (!ids.contains(id)) continue;
    *secret = settings().sqs_keys.SecretOf(id, fingerprint).value_or("");
    if (!secret->empty()) return std::nullopt;
    // The client's retry may reach a node that has the file.
    return Refusal(Trouble::kUnavailable,
                   "This node lacks the --sqs-key-file of this access key; nothing was done.");
  }
  return Unknown(kUnknownSqsKey);
}

bool Gatekeeper::HasWrongSqsKeys() const {
  const std::shared_ptr<const TokenIndex::Tables> tables = options_.tokens->tables();
  const auto fits = [this](const auto& entry) { return settings().sqs_keys.Has(entry.first); };
  return !tables->sqs_key_ids.empty() && std::ranges::none_of(tables->sqs_key_ids, fits);
}

std::string Gatekeeper::SqsKeyWarning() const {
  const std::shared_ptr<const TokenIndex::Tables> tables = options_.tokens->tables();
  for (const auto& [fingerprint, ids] : tables->sqs_key_ids) {
    if (settings().sqs_keys.Has(fingerprint)) continue;
    return absl::StrCat("--sqs-key-file lacks the key ", fingerprint, " of the token '",
                        tables->by_sqs_key_id.at(*ids.begin())->name(),
                        "': give this node that file, or revoke the token");
  }
  return "";
}

std::optional<Failure> Gatekeeper::LogIn(const Credentials& credentials, std::string_view action,
                                         std::shared_ptr<const Login>* login) const {
  login->reset();
  Login made;
  std::optional<Failure> failure = TakesAsSecret(credentials.secret)
                                       ? IdentifyBySecret(credentials.secret, &made)
                                       : IdentifyByName(credentials, &made);
  if (!failure && made.caller == nullptr) {
    anonymous_.Count(credentials.peer, action);
    return std::nullopt;
  }
  made.peer = credentials.peer;
  AuditRecord record = {.peer = made.peer, .action = std::string(action)};
  if (failure) return Refuse(std::move(record), *failure);
  Caller& caller = *made.caller;
  record.identity = caller.name();
  made.secret = credentials.secret;
  if (caller.expires() < made.expires) made.expires = caller.expires();
  if (const auto lapse = made.Lapse()) {
    caller.NoteLateUse();
    return Refuse(std::move(record), *lapse);
  }
  if (const auto excess = caller.usage().TakeConnection(caller.limits(), &made.seat)) {
    return Refuse(std::move(record), caller.Exceeded(*excess));
  }
  caller.NoteUse();
  *login = std::make_shared<const Login>(std::move(made));
  return std::nullopt;
}

std::optional<Failure> Gatekeeper::Admit(const Login& login, const Rule& rule,
                                         std::span<const std::string_view> queues,
                                         size_t bytes) const {
  Caller& caller = *login.caller;
  const auto refuse = [&](const Failure& failure, std::string_view queue = {}) {
    return Refuse({.identity = caller.name(),
                   .peer = login.peer,
                   .action = std::string(rule.action),
                   .queue = std::string(queue.substr(0, kQueueNameBytesMax))},
                  failure);
  };
  if (const auto lapse = login.Lapse()) {
    caller.NoteLateUse();
    return refuse(*lapse);
  }
  caller.NoteUse();
  if (login.is_from_catalog && !options_.tokens->freshness().IsCurrent() &&
      !IsServedUnconfirmed(caller, rule)) {
    return refuse(TokensUnconfirmed());
  }
  if (login.is_from_jwt && !options_.jwts->freshness().IsCurrent())
    return refuse(JwtKeysUnconfirmed());
  for (const std::string_view queue : queues) {
    if (rule.Has(kAnyPermission) && caller.Knows(queue)) continue;
    std::optional<Failure> failure =
        caller.Check(rule.permission.value_or(Permission::kInspect), queue);
    if (failure && rule.Has(kOrEnqueue)) failure = caller.Check(Permission::kEnqueue, queue);
    if (!failure && rule.Has(kAlsoEnqueues)) failure = caller.Check(Permission::kEnqueue, queue);
    if (failure) return refuse(*failure, queue);
  }
  const bool has_alternative =
      (rule.Has(kOrManage) && caller.permissions().MayAny(Permission::kManage)) ||
      (rule.Has(kOrEnqueue) && caller.permissions().MayAny(Permission::kEnqueue));
  if (rule.permission.has_value() && !has_alternative) {
    if (const auto failure = caller.CheckAny(*rule.permission)) return refuse(*failure);
  }
  // A Work stream counts once, for its subscription. The ConfinedEngine meters the rest.
  if (!caller.limits().limits_rate() || (rule.Has(kWorkStream) && queues.empty()))
    return std::nullopt;
  const std::optional<Excess> excess =
      caller.usage().TakeCall(caller.limits(), bytes, MonotonicTime::Now(), CallBurstOf(rule));
  if (excess.has_value()) return refuse(caller.Exceeded(*excess));
  return std::nullopt;
}

Failure Gatekeeper::Refuse(AuditRecord record, Failure failure) const {
  record.detail = failure.message;
  record.result = failure.answer->reason;
  options_.audit->RecordRefusal(std::move(record));
  return failure;
}

Gatekeeper::Watch Gatekeeper::WatchLogin(std::shared_ptr<const Login> login,
                                         std::string_view action,
                                         std::function<void(const Failure&)> end) {
  absl::MutexLock lock(&mutex_);
  const auto place = watched_.insert(
      watched_.end(), {std::move(login), action, std::move(end), MonotonicTime::Now()});
  return Watch(this, [place](Gatekeeper* self) {
    absl::MutexLock erasing(&self->mutex_);
    self->watched_.erase(place);
  });
}

// A watch that began while the copy was stale stays: Admit has let nothing start there. So a
// monitor's beanstalkd connection is closed once, and not after every reconnect.
std::optional<Failure> Gatekeeper::ReasonToEnd(const Watched& watched) const {
  const Login& login = *watched.login;
  if (MutantIs(Mutant::kRevokedStreamStaysOpen) && login.caller->is_revoked()) return std::nullopt;
  if (auto lapse = login.Lapse()) return lapse;
  if (login.is_from_jwt && options_.jwts->freshness().HasRunOutSince(watched.since))
    return JwtKeysUnconfirmed();
  if (!login.is_from_catalog || !options_.tokens->freshness().HasRunOutSince(watched.since))
    return std::nullopt;
  // A beanstalkd connection has no single rule, and may be waiting for a job.
  const Rule* const rule = FindRule(watched.action);
  if (rule != nullptr && IsServedUnconfirmed(*login.caller, *rule)) return std::nullopt;
  return TokensUnconfirmed();
}

void Gatekeeper::EndLapsedLogins() {
  absl::MutexLock lock(&mutex_);
  for (Watched& watched : watched_) {
    if (watched.end == nullptr) continue;
    const Login& login = *watched.login;
    const std::optional<Failure> lapse = ReasonToEnd(watched);
    if (!lapse) {
      login.caller->NoteUse();
      continue;
    }
    std::exchange(watched.end, nullptr)(Refuse({.identity = login.caller->name(),
                                                .peer = login.peer,
                                                .action = std::string(watched.action)},
                                               *lapse));
  }
}

}  // namespace holdfast::auth
