#include "cli/flags/tls_failure.h"

#include <grpc/support/log.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "absl/synchronization/mutex.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "client/endpoint_list.h"
#include "server/net/tls/certificate_probe.h"
#include "server/net/tls/pem.h"

namespace holdfast {
namespace {

constexpr size_t kProbedEndpointsMax = 4;
// gRPC tries again every second, so an older error no longer explains anything.
constexpr absl::Duration kTlsErrorIsCurrentFor = absl::Seconds(5);

// gRPC's threads may log while the process exits, so it is never destroyed.
struct LastTlsError {
  absl::Mutex mutex;
  std::string text ABSL_GUARDED_BY(mutex);  // OpenSSL's reason, such as "tlsv1 alert unknown ca"
  MonotonicTime time ABSL_GUARDED_BY(mutex) = MonotonicTime::InfinitePast();

  static LastTlsError& Get() {
    static auto* const last = new LastTlsError();
    return *last;
  }
};

void CollectGrpcLine(gpr_log_func_args* line) {
  constexpr absl::string_view kReasonFollows = "SSL routines:";
  const absl::string_view message = line->message;
  const bool has_reason = absl::StrContains(message, kReasonFollows);
  if (has_reason) {
    LastTlsError& last = LastTlsError::Get();
    absl::MutexLock lock(&last.mutex);
    last.text = std::string(absl::StripSuffix(message.substr(message.rfind(':') + 1), "."));
    last.time = MonotonicTime::Now();
  }
  // The last three accompany an alert that arrives after the client's part of the handshake.
  const bool is_about_handshake = has_reason || absl::StartsWith(message, "Handshake failed") ||
                                  absl::StartsWith(message, "Corruption detected") ||
                                  absl::StartsWith(message, "Decryption error") ||
                                  absl::StartsWith(message, "SSL_");
  static const bool is_verbose = std::getenv("GRPC_VERBOSITY") != nullptr;
  if (is_verbose || !is_about_handshake) {
    std::fprintf(stderr, "holdfast: grpc: %s\n", Printable(line->message).c_str());
  }
}

CertificateList CertificatesInPem(const std::string& pem) {
  return PemFile{.name = "", .text = pem}.Certificates().value_or(CertificateList());
}

// Empty: all of them are valid now.
std::string WhyOutOfDate(const CertificateList& certificates, const std::string& what) {
  absl::Status status;
  for (const auto& certificate : certificates)
    status.Update(CheckValidNow(certificate.get(), what));
  return std::string(status.message());
}

std::string WhyServerIsNotVerified(const Client::Options& options) {
  std::vector<std::string> endpoints =
      ParseEndpoints(options.endpoint).value_or(std::vector<std::string>());
  endpoints.resize(std::min(endpoints.size(), kProbedEndpointsMax));
  // A file may hold an expired CA beside its successor.
  const CertificateList authorities = CertificatesInPem(options.credentials.ca_pem);
  const auto is_valid = [](const auto& one) { return CheckValidNow(one.get(), "").ok(); };
  if (!authorities.empty() && std::ranges::none_of(authorities, is_valid)) {
    return WhyOutOfDate(authorities, "the CA certificate in --ca");
  }
  for (const std::string& endpoint : endpoints) {
    std::string why =
        WhyOutOfDate(FetchServerCertificates(endpoint, options.credentials.server_name),
                     "the certificate of " + endpoint);
    if (!why.empty()) return why;
  }
  return "the node's certificate could not be verified: check that --ca or HOLDFAST_CA names the "
         "CA of this cluster";
}

}  // namespace

void CollectTlsErrors() { gpr_set_log_function(CollectGrpcLine); }

std::string WhyTlsFails(const absl::Status& status, const Client::Options& options) {
  if (absl::StrContains(status.message(), "is not in peer certificate")) {
    return "the node's certificate is not valid for this address: add the address to the "
           "certificate, or pass one of its names as --server-name";
  }
  LastTlsError& last = LastTlsError::Get();
  std::string reason;
  {
    absl::MutexLock lock(&last.mutex);
    if (MonotonicTime::Now() - last.time < kTlsErrorIsCurrentFor) reason = last.text;
  }
  if (reason == "certificate verify failed") return WhyServerIsNotVerified(options);
  if (!absl::StrContains(reason, "alert")) return "";
  std::string why =
      WhyOutOfDate(CertificatesInPem(options.credentials.cert_pem), "the certificate in --cert");
  return why.empty() ? "the node rejected the TLS handshake: " + reason : why;
}

}  // namespace holdfast
