// Reads and writes certificates and keys. No error contains any part of a file.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_NET_TLS_PEM_H_
#define HOLDFAST_SERVER_NET_TLS_PEM_H_

#include <openssl/types.h>

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "server/net/tls/certificate_term.h"

namespace holdfast {

struct OpenSslFree {
  void operator()(BIO* object) const;
  void operator()(EVP_PKEY* object) const;
  void operator()(SSL* object) const;
  void operator()(SSL_CTX* object) const;
  void operator()(X509* object) const;
  void operator()(X509_STORE_CTX* object) const;
};
template <class T>
using OpenSslPtr = std::unique_ptr<T, OpenSslFree>;
using CertificateList = std::vector<OpenSslPtr<X509>>;

// Returns the reason for this thread's first OpenSSL error, and clears them all.
std::string TakeOpenSslError();

struct PemFile {
  std::string name;  // for messages
  std::string text;
  bool operator==(const PemFile&) const = default;

  // Accepts any encoding and line ends of base/text_lines.h, and indented lines. Errors: those of
  // InputFile; INVALID_ARGUMENT for anything but a regular file of at most 1 MiB.
  static absl::StatusOr<PemFile> Read(const std::string& path);

  // Both skip other text and other kinds of blocks. Errors: INVALID_ARGUMENT if there is none, or
  // if one is damaged or encrypted.
  absl::StatusOr<CertificateList> Certificates() const;
  absl::StatusOr<OpenSslPtr<EVP_PKEY>> Key() const;
};

std::string ToPem(const X509* certificate);
std::string ToPem(const CertificateList& certificates);
std::string ToPem(const EVP_PKEY* key);

absl::Time ExpiryOf(const X509* certificate);
// Warnings begin in the last tenth of the lifetime, and at most 30 days ahead. cert-manager and
// ACME clients renew well before that.
CertificateTerm CertificateTermOf(const X509* certificate);
// For example "2027-01-15 08:00 UTC".
std::string CertificateTimeText(absl::Time time);
inline constexpr char kRenewalAdvice[] = "see \"Renew certificates\" in docs/tls.md";
// Errors: FAILED_PRECONDITION, with the date and what to do, if it has expired or is not valid yet.
// `what` begins the message, as in "the certificate in FILE".
absl::Status CheckValidNow(const X509* certificate, const std::string& what);

// The subject's field `nid`, such as NID_commonName. "": none.
std::string SubjectField(const X509* certificate, int nid);
// At most 21 alternative names of `type`: GEN_URI, GEN_DNS or GEN_EMAIL.
std::vector<std::string> AlternativeNames(const X509* certificate, int type);
// All DNS names and IP addresses among the alternative names.
std::set<std::string> CertificateHosts(const X509* certificate);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_TLS_PEM_H_
