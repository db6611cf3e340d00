#include "server/auth/auth.h"

#include <cstdint>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "base/logging.h"
#include "base/metrics_text.h"
#include "base/monotonic_time.h"
#include "base/status_macros.h"
#include "server/auth/calendar.h"
#include "server/auth/call_guard.h"
#include "server/auth/freshness.h"
#include "server/auth/gatekeeper.h"
#include "server/auth/storage_survey.h"
#include "server/auth/token_expiry.h"
#include "server/auth/token_service.h"
#include "server/auth/token_store.h"
#include "server/net/event_loop.h"

namespace holdfast::auth {
namespace {

// A revocation takes one tick to be loaded, and one more to end open streams.
constexpr int64_t kAuthTickMicros = 200'000;
constexpr int64_t kAuthStartingTickMicros = 25'000;
constexpr int64_t kTokenSpreadMicros = 2 * kAuthTickMicros;

}  // namespace

struct Auth::Parts {
  explicit Parts(Options options)
      : audit(options.settings.audit_log),
        jwts(options.settings),
        token_files(options.settings.tokens_dir),
        gatekeeper({.settings = options.settings,
                    .data_dir = options.data_dir,
                    .tokens = &index,
                    .jwts = &jwts,
                    .audit = &audit,
                    .token_files = options.settings.tokens_dir.empty() ? nullptr : &token_files}),
        guard(&gatekeeper, options.client_engine),
        store(options.engine, &loop, &index),
        service(
            options.engine, &store, &loop,
            [has_others = options.has_other_nodes] {
              return has_others() ? kTokenSpreadMicros : 0;
            },
            &gatekeeper, options.has_sqs_level),
        survey(options.engine, &loop),
        fetch_keys(std::move(options.fetch_keys)) {}

  EventLoop loop{"auth"};
  AuditLog audit;
  TokenIndex index;
  JwtCallers jwts;
  TokenFiles token_files;
  Gatekeeper gatekeeper;
  CallGuard guard;
  TokenStore store;
  TokenService service;
  StorageSurvey survey;
  std::function<void(KeysFetched)> fetch_keys;  // posts to `loop` until it is destroyed
  absl::Status logged_key_problem;
  MonotonicTime next_reload;
  MonotonicTime next_anonymous_log;
  MonotonicTime next_expiry_survey;

  absl::Mutex mutex;
  std::vector<std::string> expiry_findings ABSL_GUARDED_BY(mutex);
};

absl::Status Auth::CheckSettings(const AuthOptions& settings) {
  // Providers sign the JWTs of all their customers and applications with the same keys.
  if ((!settings.jwt_keys.empty() || settings.discovers_jwt_keys()) &&
      (settings.jwt_issuer.empty() || settings.jwt_audience.empty())) {
    return absl::InvalidArgumentError(
        "JWTs need --jwt-issuer and a --jwt-audience that is not empty");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<Auth>> Auth::Create(Options options) {
  const AuthOptions& settings = options.settings;
  RETURN_IF_ERROR(CheckSettings(settings));
  RETURN_IF_ERROR(AuditLog::CheckFile(settings.audit_log));
  std::unique_ptr<Auth> auth(new Auth(std::move(options)));
  RETURN_IF_ERROR(auth->parts_->jwts.Reload(MonotonicTime::Now()));
  RETURN_IF_ERROR(auth->parts_->token_files.Load());
  return auth;
}

Auth::Auth(Options options) : parts_(std::make_unique<Parts>(std::move(options))) {}

Auth::~Auth() { parts_->loop.Stop(); }

void Auth::Start() {
  parts_->loop.Post([this] { Tick(); });
}

// The loop keeps running, so that calls in flight still finish.
void Auth::Stop() {
  absl::Notification stopped;
  parts_->loop.Post([this, &stopped] {
    parts_->store.Stop();
    parts_->survey.Stop();
    stopped.Notify();
  });
  stopped.WaitForNotification();
}

void Auth::LogKeyProblem() {
  const absl::Status problem = parts_->jwts.problem();
  if (std::exchange(parts_->logged_key_problem, problem) == problem || problem.ok()) return;
  const absl::Duration grace =
      parts_->fetch_keys ? JwtCallers::kFetchedKeysLast : Freshness::kTrustedFor;
  LogEvent(
      Severity::kWarning, "jwt_keys_failed",
      absl::StrCat(problem.message(), ". ",
                   parts_->jwts.HasKeys() ? "Within " + absl::FormatDuration(grace) : "For now",
                   ", this node refuses all JWTs"));
}

void Auth::FollowKeysAndFiles() {
  Parts& parts = *parts_;
  const MonotonicTime now = MonotonicTime::Now();
  if (parts.fetch_keys && parts.jwts.fetches().BeginIfDue(now)) {
    parts.fetch_keys([loop = &parts.loop, jwts = &parts.jwts, now](FetchedKeys keys) {
      loop->Post([jwts, now, keys = std::move(keys)] { jwts->TakeFetched(keys, now); });
    });
  }
  if (now >= parts.next_reload) {
    parts.next_reload = now + absl::Seconds(1);
    parts.token_files.Poll();
    parts.jwts.Reload(now).IgnoreError();
  }
  LogKeyProblem();
}

void Auth::SurveyExpiry() {
  Parts& parts = *parts_;
  const MonotonicTime now = MonotonicTime::Now();
  if (now < parts.next_expiry_survey) return;
  parts.next_expiry_survey = now + absl::Seconds(1);
  std::vector<std::string> findings = TokenExpiryFindings(parts.store.SurveyLives(), CalendarNow());
  const absl::MutexLock lock(&parts.mutex);
  parts.expiry_findings.swap(findings);
}

std::vector<std::string> Auth::ExpiryFindings() const {
  Parts& parts = *parts_;
  const absl::MutexLock lock(&parts.mutex);
  return parts.expiry_findings;
}

void Auth::Tick() {
  Parts& parts = *parts_;
  parts.store.Poll();
  FollowKeysAndFiles();
  if (const MonotonicTime now = MonotonicTime::Now();
      now >= parts.next_anonymous_log && parts.gatekeeper.HasIdentities()) {
    parts.next_anonymous_log = now + absl::Minutes(1);
    parts.gatekeeper.anonymous().LogNext();
  }
  parts.gatekeeper.EndLapsedLogins();
  SurveyExpiry();
  if (parts.survey.IsDue()) {
    std::vector<std::shared_ptr<Caller>> callers = parts.jwts.WithStorageLimits();
    for (const auto& [name, entry] : parts.store.entries()) {
      if (entry.caller != nullptr && entry.caller->limits().limits_storage())
        callers.push_back(entry.caller);
    }
    parts.survey.Start(std::move(callers));
  }
  const int64_t pause = IsReady() ? kAuthTickMicros : kAuthStartingTickMicros;
  parts.loop.RunAt(parts.loop.MonotonicMicros() + pause, [this] { Tick(); });
}

bool Auth::IsReady() const {
  if (parts_->fetch_keys && parts_->jwts.fetches().ended() == 0) return false;
  return parts_->index.freshness().WasConfirmed() ||
         (!parts_->gatekeeper.is_required() && parts_->index.tables()->by_name.empty());
}

rpc::Guard* Auth::guard() { return &parts_->guard; }
rpc::Service* Auth::service() { return &parts_->service; }
Gatekeeper* Auth::gatekeeper() { return &parts_->gatekeeper; }

std::vector<std::string> Auth::Warnings() const {
  std::vector<std::string> warnings;
  for (const absl::Status& problem : {parts_->jwts.problem(), parts_->token_files.problem()}) {
    if (!problem.ok()) warnings.emplace_back(problem.message());
  }
  return warnings;
}

std::optional<std::map<std::string, uint64_t>> Auth::FileTokenFingerprints(
    const std::string& cluster_id) const {
  if (!parts_->gatekeeper.is_required()) return std::nullopt;
  return parts_->token_files.Fingerprints(cluster_id);
}

void Auth::WriteMetrics(MetricsText* text) const {
  text->Gauge("holdfast_auth_required", "1 if clients must authenticate.")
      .Value(parts_->gatekeeper.is_required() ? 1 : 0);
  text->Counter("holdfast_auth_refusals_total",
                "Requests refused for their credentials, permissions or identity's limits.")
      .Value(parts_->audit.refusals());
  text->Counter("holdfast_auth_anonymous_calls_total",
                "Calls and beanstalkd connections that --auth required would have refused.")
      .Value(parts_->gatekeeper.anonymous().calls());
  text->Gauge("holdfast_auth_anonymous_streams",
              "Open streams and beanstalkd connections without an identity.")
      .Value(parts_->gatekeeper.anonymous().streams());
  text->Gauge("holdfast_token_files_reload_failed", "1 while a file in --tokens-dir is unusable.")
      .Value(parts_->token_files.problem().ok() ? 0 : 1);
  const bool has_failed = !parts_->jwts.problem().ok();
  const bool fetches = parts_->fetch_keys != nullptr;
  text->Gauge("holdfast_jwt_keys_reload_failed", "1 while the node has no usable keys for JWTs.")
      .Value(has_failed && !(fetches && parts_->jwts.HasKeys()) ? 1 : 0);
  text->Gauge("holdfast_jwt_keys_fetch_failed", "1 if the last fetch of the JWT keys failed.")
      .Value(has_failed && fetches ? 1 : 0);
  text->Counter("holdfast_jwt_keys_fetches_total", "Finished fetches of the JWT keys.")
      .Value(parts_->jwts.fetches().ended());
  const std::shared_ptr<const JwtVerifier> keys = parts_->jwts.verifier();
  text->Gauge("holdfast_jwt_keys", "Signing keys in the last key set that was read.")
      .Value(keys->usable_keys(), MetricLabel("state", "usable"));
  text->Value(keys->unusable_keys(), MetricLabel("state", "unusable"));
  text->Counter("holdfast_audit_dropped_total",
                "Records that did not fit into the audit log's buffer.")
      .Value(parts_->audit.dropped());
}

}  // namespace holdfast::auth
