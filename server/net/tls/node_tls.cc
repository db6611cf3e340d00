#include "server/net/tls/node_tls.h"

#include <pthread.h>

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "base/logging.h"
#include "base/metrics_text.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/net/tls/listener_tls.h"
#include "server/net/tls/member_dialer.h"
#include "server/net/tls/server_session.h"
#include "server/net/tls/watched_certificate.h"

namespace holdfast {
namespace {

constexpr absl::Duration kPollCertificatesEvery = absl::Milliseconds(500);
constexpr absl::Duration kRepeatExpiryWarningsEvery = absl::Hours(24);

absl::Status CheckMemberCertificate(const TlsContext* context) {
  const absl::Status status = context == nullptr ? absl::NotFoundError("--peer-tls-cert is not set")
                                                 : context->cluster.status();
  if (status.ok()) return status;
  return absl::FailedPreconditionError(absl::StrCat(
      "with TLS, each node of a cluster needs a member certificate (holdfast cert create): ",
      status.message()));
}

}  // namespace

absl::StatusOr<std::unique_ptr<NodeTls>> NodeTls::Open(const TlsPlan& plan) {
  std::unique_ptr<NodeTls> tls(new NodeTls(plan));
  tls->Reload();
  for (const auto& certificate : tls->certificates_) {
    const absl::Status problem = certificate->problem();
    if (problem.ok()) continue;
    if (certificate.get() != tls->push_client_) return problem;
    return absl::Status(problem.code(),
                        absl::StrCat("--push-cert and --push-key: ", problem.message()));
  }
  return tls;
}

NodeTls::NodeTls(TlsPlan plan) : plan_(std::move(plan)) {
  if (is_on()) PrepareListeners();
  // Last, so that no listener shares it.
  if (plan_.push_client.cert.empty()) return;
  certificates_.push_back(
      std::make_unique<WatchedCertificate>(plan_.push_client, 0, TlsContext::Use::kPushClient));
  push_client_ = certificates_.back().get();
}

void NodeTls::PrepareListeners() {
  // First, so that a shared certificate is checked as a member's.
  member_ = CertificateOf(kPeerTls);
  if (mode(kPeerTls) >= TlsMode::kPrefer) dialer_ = NewMemberDialer(member_);
  for (const TlsListener listener : {kGrpcTls, kBeanstalkTls, kHttpTls, kSqsTls}) {
    const bool serves_nodes = listener == kGrpcTls;
    if (mode(listener) == TlsMode::kOff && !serves_nodes) continue;
    acceptors_[listener] = std::make_unique<ListenerTls>(
        plan_, listener,
        ListenerTls::Certificates{.for_clients = CertificateOf(listener),
                                  .for_nodes = serves_nodes ? member_ : nullptr});
  }
}

NodeTls::~NodeTls() {
  stop_.Notify();
  if (thread_.joinable()) thread_.join();
}

const WatchedCertificate* NodeTls::CertificateOf(TlsListener listener) {
  const TlsFiles& files = plan_.listeners[listener].files;
  if (files.cert.empty()) return nullptr;
  for (const auto& known : certificates_) {
    if (known->files() == files) return known.get();
  }
  certificates_.push_back(std::make_unique<WatchedCertificate>(
      files, listener == kPeerTls ? plan_.node_id : 0, TlsContext::Use::kListener));
  return certificates_.back().get();
}

TlsAcceptor* NodeTls::acceptor(TlsListener listener) const { return acceptors_[listener].get(); }

absl::Status NodeTls::CheckFitForCluster() const {
  if (!is_on()) return absl::OkStatus();
  return CheckMemberCertificate(member_ == nullptr ? nullptr : member_->context().get());
}

absl::StatusOr<std::unique_ptr<TlsSession>> NodeTls::NewSessionTo(NodeId node) const {
  std::shared_ptr<const TlsContext> context = member_ == nullptr ? nullptr : member_->context();
  RETURN_IF_ERROR(CheckMemberCertificate(context.get()));
  return NewMemberSession(std::move(context), node);
}

std::shared_ptr<const TlsContext> NodeTls::push_client() const {
  return push_client_ == nullptr ? nullptr : push_client_->context();
}

void NodeTls::Watch() {
  if (!has_files()) return;
  thread_ = std::thread([this] { Run(); });
  pthread_setname_np(thread_.native_handle(), "certificates");
}

void NodeTls::Reload() {
  absl::MutexLock lock(&loading_);
  for (const auto& certificate : certificates_) certificate->Load();
}

void NodeTls::Run() {
  std::vector<std::string> logged;
  absl::Duration since_logged;
  do {
    absl::MutexLock lock(&loading_);
    for (const auto& certificate : certificates_) certificate->Poll();
    const std::vector<std::string> warnings = ExpiryWarnings();
    since_logged += kPollCertificatesEvery;
    if (warnings != logged || since_logged >= kRepeatExpiryWarningsEvery) {
      for (const std::string& warning : warnings)
        LogEvent(Severity::kWarning, "tls_expiring", warning);
      logged = warnings;
      since_logged = absl::ZeroDuration();
    }
  } while (!stop_.WaitForNotificationWithTimeout(kPollCertificatesEvery));
}

std::map<std::string, std::vector<CertificateTerm>> NodeTls::Terms() const {
  std::map<std::string, std::vector<CertificateTerm>> terms;
  for (const auto& certificate : certificates_) {
    const std::shared_ptr<const TlsContext> context = certificate->context();
    const TlsFiles& files = certificate->files();
    for (const CertificateTerm& term : context->chain_terms)
      terms[Printable(files.cert)].push_back(term);
    if (!files.client_ca.empty())
      terms[Printable(files.client_ca)].push_back(context->client_ca_term);
  }
  return terms;
}

std::vector<std::string> NodeTls::ExpiryWarnings() const {
  std::vector<std::string> warnings;
  const absl::Time now = absl::Now();
  for (const auto& [path, terms] : Terms()) {
    absl::Time expiry = absl::InfiniteFuture();
    for (const CertificateTerm& term : terms) {
      if (term.warn_from <= now) expiry = std::min(expiry, term.expiry);
    }
    if (expiry == absl::InfiniteFuture()) continue;
    warnings.push_back(absl::StrCat(
        "the certificate in '", path, expiry > now ? "' expires on " : "' expired on ",
        CertificateTimeText(expiry), expiry > now ? "" : ", so new connections that use it fail",
        ": ", kRenewalAdvice));
  }
  return warnings;
}

std::vector<std::string> NodeTls::Warnings() const {
  std::vector<std::string> warnings = ExpiryWarnings();
  for (const auto& certificate : certificates_) {
    const absl::Status problem = certificate->problem();
    if (!problem.ok())
      warnings.push_back(absl::StrCat("cannot reload a certificate: ", problem.message()));
  }
  return warnings;
}

void NodeTls::WriteMetrics(MetricsText* text) const {
  const auto write_earliest = [&](absl::Time CertificateTerm::*field) {
    for (const auto& [path, terms] : Terms()) {
      absl::Time earliest = absl::InfiniteFuture();
      for (const CertificateTerm& term : terms) earliest = std::min(earliest, term.*field);
      text->Value(static_cast<uint64_t>(std::max<int64_t>(absl::ToUnixSeconds(earliest), 0)),
                  MetricLabel("file", path));
    }
  };
  text->Gauge("holdfast_tls_certificate_expiry_timestamp_seconds",
              "When the certificate in use expires, as Unix time.");
  write_earliest(&CertificateTerm::expiry);
  text->Gauge("holdfast_tls_certificate_warning_timestamp_seconds",
              "When the node begins to warn of the certificate's expiry, as Unix time.");
  write_earliest(&CertificateTerm::warn_from);
  const bool has_failed = std::any_of(certificates_.begin(), certificates_.end(),
                                      [](const auto& one) { return !one->problem().ok(); });
  text->Gauge("holdfast_tls_reload_failed", "1 while changed certificate files are unusable.")
      .Value(has_failed ? 1 : 0);
  const auto count = [&](const char* name, const char* help,
                         uint64_t (ListenerTls::*value)() const) {
    text->Counter(name, help);
    for (const TlsListener listener : kTlsListeners) {
      const ListenerTls* const port = acceptors_[listener].get();
      if (port != nullptr)
        text->Value((port->*value)(), MetricLabel("listener", kTlsListenerNames[listener]));
    }
  };
  count("holdfast_tls_handshakes_total", "TLS handshakes that began.", &ListenerTls::handshakes);
  count("holdfast_tls_refused_total", "Connections closed for a TLS error, or for plaintext.",
        &ListenerTls::refused);
  count("holdfast_tls_plaintext_connections_total",
        "Plaintext connections accepted on a port with TLS.", &ListenerTls::plaintext);
}

}  // namespace holdfast
