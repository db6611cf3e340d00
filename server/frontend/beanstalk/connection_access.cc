#include "server/frontend/beanstalk/connection_access.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <optional>
#include <variant>

#include "absl/container/inlined_vector.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "server/auth/confined_engine.h"
#include "server/auth/gatekeeper.h"
#include "server/auth/secret.h"
#include "server/frontend/beanstalk/refusal.h"

namespace holdfast::beanstalk {
namespace {

using auth::Permission;

const auth::Rule& RuleOfVerb(Verb verb) {
  static const auto rules = [] {
    std::array<const auth::Rule*, kVerbs> all = {};
    for (size_t i = 0; i < kVerbs; ++i) {
      all[i] = auth::FindRule("beanstalkd " + std::string(NameOfVerb(static_cast<Verb>(i))));
      CHECK(all[i] != nullptr);
    }
    return all;
  }();
  return *rules[static_cast<size_t>(verb)];
}

std::string_view WordOfRefusal(const Failure& failure, Verb verb) {
  // Only these commands have the reply NOT_FOUND for a tube.
  const bool may_miss =
      verb == Verb::kPauseTube || RuleOfVerb(verb).permission == Permission::kInspect;
  const bool is_hidden = failure.answer == &AnswerFor(OutcomeCode::kQueueNotFound);
  return is_hidden && !may_miss ? AnswerFor(Trouble::kNotPermitted).beanstalkd
                                : failure.answer->beanstalkd;
}

// A worker can reserve any job of its tubes by id, so it may also delete it or read its counters.
std::string ScopeWithWork(const auth::Permissions& permissions, Permission other) {
  if (permissions.MayAll(Permission::kWork) || permissions.MayAll(other)) return "";
  return permissions.ScopeOf(Permission::kWork) + "," + permissions.ScopeOf(other);
}

// "": the body is not a login.
std::string_view WordAfterOauth(std::string_view body) {
  constexpr std::string_view kLogin = "oauth ";
  if (!body.starts_with(kLogin)) return {};
  body.remove_prefix(std::min(body.find_first_not_of(' ', kLogin.size()), body.size()));
  // IronMQ's clients add a project id.
  return body.substr(0, body.find_first_of(" \t\r\n"));
}

}  // namespace

struct ConnectionAccess::Identity {
  std::shared_ptr<const auth::Login> login;
  auth::ConfinedEngine engine;
  std::string delete_scope;
  std::string stats_job_scope;
  auth::Gatekeeper::Watch watch;
};

ConnectionAccess::ConnectionAccess(const NodeView* node, const Stream* stream)
    : node_(node), stream_(stream) {}

ConnectionAccess::~ConnectionAccess() = default;

// The identity stays, so that nothing that is still in flight can run unconfined.
void ConnectionAccess::Leave() {
  if (identity_ != nullptr) identity_->watch.reset();
}

bool ConnectionAccess::AwaitsLogin() const {
  const auth::Gatekeeper* const gatekeeper = node_->gatekeeper;
  if (gatekeeper == nullptr || !gatekeeper->is_required() || is_identified_) return false;
  const TlsPeer* const tls = stream_->tls_peer();
  return gatekeeper->settings().beanstalk_identity.empty() &&
         (tls == nullptr || tls->names.empty());
}

std::string_view ConnectionAccess::LogIn(std::string_view secret, Verb verb) {
  auth::Gatekeeper& gatekeeper = *node_->gatekeeper;
  const std::string peer = stream_->peer();
  auth::Credentials credentials = {.peer = peer,
                                   .secret = secret,
                                   .listener_identity = gatekeeper.settings().beanstalk_identity};
  if (const TlsPeer* const tls = stream_->tls_peer()) {
    credentials.certificate_names = tls->names;
    credentials.certificate_expires_seconds = tls->expires_seconds;
  }
  std::shared_ptr<const auth::Login> login;
  if (const auto failure = gatekeeper.LogIn(credentials, RuleOfVerb(verb).action, &login))
    return failure->answer->beanstalkd;
  is_identified_ = true;
  anonymous_stream_ = login == nullptr ? gatekeeper.anonymous().OpenStream() : nullptr;
  if (login == nullptr) return {};
  const auth::Permissions& permissions = login->caller->permissions();
  identity_ = std::make_unique<Identity>(
      Identity{.login = login,
               .engine = auth::ConfinedEngine({.engine = node_->engine,
                                               .audit = gatekeeper.audit(),
                                               .login = login,
                                               .action = "beanstalkd",
                                               .scope = ","}),
               .delete_scope = ScopeWithWork(permissions, Permission::kManage),
               .stats_job_scope = ScopeWithWork(permissions, Permission::kInspect),
               .watch = gatekeeper.WatchLogin(login, "beanstalkd",
                                              [end = on_lapse_](const Failure&) { end(); })});
  return {};
}

std::string_view ConnectionAccess::SecretOfPut(std::string_view body) {
  const bool is_first = !std::exchange(has_put_, true) || !is_identified_;
  const std::string_view secret = WordAfterOauth(body);
  if (secret.empty()) return {};
  // A later job must not switch the identity, and a repeated login must not store the token.
  const bool is_login =
      is_first ? node_->gatekeeper->TakesAsSecret(secret)
               : identity_ != nullptr && auth::SecretsAreEqual(identity_->login->secret, secret);
  return is_login ? secret : std::string_view();
}

ConnectionAccess::Verdict ConnectionAccess::Admit(const Request& request,
                                                  const ConnectionTubes& tubes,
                                                  const HeldJobs& jobs) {
  if (node_->gatekeeper == nullptr) return {};
  const Verb verb = request.verb;
  if (const std::string_view secret = verb == Verb::kPut ? SecretOfPut(request.body) : "";
      !secret.empty()) {
    const bool is_repeat = identity_ != nullptr && !identity_->login->secret.empty();
    const std::string_view refusal = is_repeat ? "" : LogIn(secret, verb);
    return refusal.empty() ? Verdict{.reply = "INSERTED 0"}
                           : Verdict{.reply = refusal, .closes = true};
  }
  // A login that comes too late must not become a job that workers can read.
  if (identity_ != nullptr && request.body.starts_with("oauth ") &&
      node_->gatekeeper->IsToken(WordAfterOauth(request.body))) {
    const Failure failure = node_->gatekeeper->Refuse(
        {.identity = identity_->login->caller->name(),
         .peer = identity_->login->peer,
         .action = "beanstalkd put"},
        auth::Refusal(Trouble::kNotPermitted, "Only the first put of a connection can log in."));
    return {.reply = failure.answer->beanstalkd};
  }
  if (!is_identified_) {
    if (const std::string_view refusal = LogIn("", verb); !refusal.empty())
      return {.reply = refusal};
  }
  if (identity_ == nullptr && !node_->gatekeeper->audit()->has_file()) return {};
  const auth::Rule& rule = RuleOfVerb(verb);
  const std::vector<std::string> watched =
      rule.queue_field == "watched" ? TubesToReserve(tubes) : std::vector<std::string>();
  absl::InlinedVector<std::string_view, 4> queues(watched.begin(), watched.end());
  if (rule.queue_field == "used") queues.push_back(tubes.used());
  if (rule.queue_field == "tube") queues.push_back(request.tube);
  if (identity_ != nullptr) {
    const std::optional<Failure> failure = node_->gatekeeper->Admit(
        *identity_->login, rule, {queues.data(), queues.size()}, request.body.size());
    if (failure) return {.reply = WordOfRefusal(*failure, verb)};
  }
  if (rule.IsAudited() || (verb == Verb::kDelete && !jobs.Find(JobId(request.id))))
    Audit(request, queues.empty() ? "" : queues.front());
  return {};
}

void ConnectionAccess::Audit(const Request& request, std::string_view tube) const {
  const char* const number = request.verb == Verb::kKick ? "bound=" : "seconds=";
  node_->gatekeeper->audit()->RecordAction(
      {.identity = identity_ == nullptr ? "" : identity_->login->caller->name(),
       .peer = stream_->peer(),
       .action = std::string(RuleOfVerb(request.verb).action),
       .queue = std::string(tube),
       .detail = tube.empty() ? absl::StrCat("job_id=", request.id)
                              : absl::StrCat(number, request.number),
       .result = "SUBMITTED"});
}

bool ConnectionAccess::MayGatherReserves() const {
  return identity_ == nullptr || !identity_->login->caller->limits().limits_rate();
}

std::vector<std::string> ConnectionAccess::TubesToReserve(const ConnectionTubes& tubes) const {
  const bool skips_default = identity_ != nullptr && tubes.watched().size() > 1 &&
                             !identity_->login->caller->May(Permission::kWork, "default");
  std::vector<std::string> names;
  names.reserve(tubes.watched().size());
  for (const TubeTable::Ref& tube : tubes.watched()) {
    if (!skips_default || tube->name != "default") names.push_back(tube->name);
  }
  return names;
}

Engine* ConnectionAccess::EngineFor(Verb verb) {
  // Admit has checked `monitor`, which covers the totals of all tubes.
  if (identity_ == nullptr || verb == Verb::kStats) return node_->engine;
  const Permission permission = RuleOfVerb(verb).permission.value_or(Permission::kInspect);
  std::string_view scope = identity_->login->caller->permissions().ScopeOf(permission);
  if (verb == Verb::kDelete) scope = identity_->delete_scope;
  if (verb == Verb::kStatsJob) scope = identity_->stats_job_scope;
  identity_->engine.set_scope(scope);
  return &identity_->engine;
}

Engine* ConnectionAccess::EngineFor(const CommandBody& command) {
  if (std::holds_alternative<DeleteJobCommand>(command)) return EngineFor(Verb::kDelete);
  return EngineFor(std::holds_alternative<KickJobsCommand>(command) ? Verb::kKickJob
                                                                    : Verb::kReserveJob);
}

std::shared_ptr<const auth::Permissions> ConnectionAccess::permissions() const {
  if (identity_ == nullptr) return nullptr;
  return {identity_->login->caller, &identity_->login->caller->permissions()};
}

}  // namespace holdfast::beanstalk
