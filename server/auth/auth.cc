#include "server/auth/auth.h"

#include <cstdint>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/logging.h"
#include "base/metrics_text.h"
#include "base/monotonic_time.h"
#include "base/status_macros.h"
#include "server/auth/call_guard.h"
#include "server/auth/freshness.h"
#include "server/auth/gatekeeper.h"
#include "server/auth/storage_survey.h"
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
        gatekeeper({.settings = options.settings,
                    .data_dir = options.data_dir,
                    .tokens = &index,
                    .jwts = &jwts,
                    .audit = &audit}),
        guard(&gatekeeper, options.client_engine),
        store(options.engine, &loop, &index),
        service(&store, &loop,
                [has_others = options.has_other_nodes] {
                  return has_others() ? kTokenSpreadMicros : 0;
                }),
        survey(options.engine, &loop) {}

  EventLoop loop{"auth"};
  AuditLog audit;
  TokenIndex index;
  JwtCallers jwts;
  Gatekeeper gatekeeper;
  CallGuard guard;
  TokenStore store;
  TokenService service;
  StorageSurvey survey;
  MonotonicTime next_key_reload;
};

absl::StatusOr<std::unique_ptr<Auth>> Auth::Create(Options options) {
  const AuthOptions& settings = options.settings;
  // Providers sign the JWTs of all their customers and applications with the same keys.
  if (!settings.jwt_keys.empty() &&
      (settings.jwt_issuer.empty() || settings.jwt_audience.empty())) {
    return absl::InvalidArgumentError(
        "--jwt-keys needs --jwt-issuer and a --jwt-audience that is not empty");
  }
  std::unique_ptr<Auth> auth(new Auth(std::move(options)));
  RETURN_IF_ERROR(auth->parts_->audit.CheckFile());
  RETURN_IF_ERROR(auth->parts_->jwts.Reload(MonotonicTime::Now()));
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

void Auth::Tick() {
  Parts& parts = *parts_;
  parts.store.Poll();
  if (const MonotonicTime now = MonotonicTime::Now(); now >= parts.next_key_reload) {
    parts.next_key_reload = now + absl::Seconds(1);
    const absl::Status before = parts.jwts.problem();
    if (const absl::Status status = parts.jwts.Reload(now); !status.ok() && status != before) {
      LogEvent(
          Severity::kWarning, "jwt_keys_failed",
          absl::StrCat(status.message(), ". Within ", absl::FormatDuration(Freshness::kTrustedFor),
                       ", this node refuses all JWTs"));
    }
  }
  parts.gatekeeper.EndLapsedLogins();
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
  return parts_->index.freshness().WasConfirmed() ||
         (!parts_->gatekeeper.is_required() && parts_->index.tables()->by_name.empty());
}

rpc::Guard* Auth::guard() { return &parts_->guard; }
rpc::Service* Auth::service() { return &parts_->service; }
Gatekeeper* Auth::gatekeeper() { return &parts_->gatekeeper; }

std::vector<std::string> Auth::Warnings() const {
  const absl::Status problem = parts_->jwts.problem();
  if (problem.ok()) return {};
  return {std::string(problem.message())};
}

void Auth::WriteMetrics(MetricsText* text) const {
  text->Gauge("holdfast_auth_required", "1 if clients must authenticate.")
      .Value(parts_->gatekeeper.is_required() ? 1 : 0);
  text->Counter("holdfast_auth_refusals_total",
                "Requests refused for their credentials, permissions or identity's limits.")
      .Value(parts_->audit.refusals());
  text->Gauge("holdfast_jwt_keys_reload_failed", "1 while the --jwt-keys file is unusable.")
      .Value(parts_->jwts.problem().ok() ? 0 : 1);
  const std::shared_ptr<const JwtVerifier> keys = parts_->jwts.verifier();
  text->Gauge("holdfast_jwt_keys", "Signing keys in the last key set that was read.")
      .Value(keys->usable_keys(), MetricLabel("state", "usable"));
  text->Value(keys->unusable_keys(), MetricLabel("state", "unusable"));
  text->Counter("holdfast_audit_dropped_total",
                "Records that did not fit into the audit log's buffer.")
      .Value(parts_->audit.dropped());
}

}  // namespace holdfast::auth
