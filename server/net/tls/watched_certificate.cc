#include "server/net/tls/watched_certificate.h"

#include <openssl/ssl.h>

#include <set>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/logging.h"
#include "base/printable.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

std::string LostHostsText(const TlsContext& previous, const TlsContext& next) {
  std::set<std::string> lost = CertificateHosts(SSL_CTX_get0_certificate(previous.ssl.get()));
  for (const std::string& host : CertificateHosts(SSL_CTX_get0_certificate(next.ssl.get())))
    lost.erase(host);
  return Printable(absl::StrJoin(lost, ", "));
}

}  // namespace

void WatchedCertificate::Poll() {
  const Contents before = std::exchange(polled_, Read());
  if (before == polled_) Take(polled_);
}

std::shared_ptr<const TlsContext> WatchedCertificate::context() const {
  absl::MutexLock lock(&mutex_);
  return context_;
}

absl::Status WatchedCertificate::problem() const {
  absl::MutexLock lock(&mutex_);
  return problem_;
}

WatchedCertificate::Contents WatchedCertificate::Read() const {
  TlsContext::Source source;
  source.use = use_;
  ASSIGN_OR_RETURN(source.cert, PemFile::Read(files_.cert));
  ASSIGN_OR_RETURN(source.key, PemFile::Read(files_.key));
  if (!files_.client_ca.empty()) {
    ASSIGN_OR_RETURN(source.client_ca, PemFile::Read(files_.client_ca));
  }
  return source;
}

void WatchedCertificate::Take(const Contents& contents) {
  const absl::Status status = contents.ok() ? Replace(*contents) : contents.status();
  if (!status.ok() && status != problem() && generation() > 0) {
    LogEvent(Severity::kError, "tls_reload_failed",
             absl::StrCat("the previous certificate stays in use: ", status.message()),
             {{"file", files_.cert}});
  }
  absl::MutexLock lock(&mutex_);
  problem_ = status;
}

absl::Status WatchedCertificate::Replace(const TlsContext::Source& source) {
  if (source == in_use_) return absl::OkStatus();
  ASSIGN_OR_RETURN(const std::shared_ptr<const TlsContext> next,
                   TlsContext::Make(source, node_id_));
  const std::shared_ptr<const TlsContext> previous = context();
  // Open connections would hide the mistake until the next restart of another node.
  if (previous != nullptr && previous->cluster.ok() && next->cluster != previous->cluster) {
    RETURN_IF_ERROR(next->cluster.status());
    return absl::FailedPreconditionError(absl::StrCat(
        source.cert.name, " names cluster ", *next->cluster, " instead of ", *previous->cluster));
  }
  in_use_ = source;
  {
    absl::MutexLock lock(&mutex_);
    context_ = next;
  }
  if (++generation_ == 1) return absl::OkStatus();
  // Open connections would hide this, too.
  const std::string lost = LostHostsText(*previous, *next);
  LogEvent(lost.empty() ? Severity::kInfo : Severity::kWarning, "tls_reloaded",
           absl::StrCat("reloaded the certificate, which expires on ",
                        CertificateTimeText(next->Expiry()),
                        lost.empty() ? "" : ", and is no longer valid for ", lost),
           {{"file", files_.cert}});
  return absl::OkStatus();
}

}  // namespace holdfast
