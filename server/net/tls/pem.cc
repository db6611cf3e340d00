#include "server/net/tls/pem.h"

#include <arpa/inet.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <sys/stat.h>

#include <algorithm>
#include <ctime>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/input_file.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/text_lines.h"

namespace holdfast {
namespace {

constexpr int64_t kPemFileBytesMax = 1 << 20;
constexpr size_t kAlternativeNamesMax = 21;

// Without a callback, OpenSSL would prompt on the terminal.
int RefusePassphrase(char* /*to*/, int /*size*/, int /*writes*/, void* /*data*/) { return -1; }

OpenSslPtr<BIO> BioReading(const std::string& text) {
  ERR_clear_error();
  return OpenSslPtr<BIO>(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

std::string TextOfBio(BIO* bio) {
  char* data = nullptr;
  const auto size = static_cast<size_t>(BIO_get_mem_data(bio, &data));
  return {data, size};
}

absl::Time TimeOfAsn1(const ASN1_TIME* time) {
  std::tm fields = {};
  if (ASN1_TIME_to_tm(time, &fields) != 1) return absl::UnixEpoch();
  return absl::FromTM(fields, absl::UTCTimeZone());
}

// "" for a name with a NUL, which could pass for a shorter name.
std::string NameOfAsn1(const ASN1_STRING* name) {
  unsigned char* data = nullptr;
  const int size = ASN1_STRING_to_UTF8(&data, name);
  if (size < 0) return "";
  const std::string text(reinterpret_cast<const char*>(data), static_cast<size_t>(size));
  OPENSSL_free(data);
  return text.find('\0') == std::string::npos ? text : "";
}

// "" unless it has the size of IPv4 or IPv6.
std::string TextOfIpAddress(const ASN1_STRING* bytes) {
  const int size = ASN1_STRING_length(bytes);
  char text[INET6_ADDRSTRLEN] = "";
  if (size == 4 || size == 16)
    inet_ntop(size == 4 ? AF_INET : AF_INET6, ASN1_STRING_get0_data(bytes), text, sizeof(text));
  return text;
}

}  // namespace

void OpenSslFree::operator()(BIO* object) const { BIO_free(object); }
void OpenSslFree::operator()(EVP_PKEY* object) const { EVP_PKEY_free(object); }
void OpenSslFree::operator()(SSL* object) const { SSL_free(object); }
void OpenSslFree::operator()(SSL_CTX* object) const { SSL_CTX_free(object); }
void OpenSslFree::operator()(X509* object) const { X509_free(object); }
void OpenSslFree::operator()(X509_STORE_CTX* object) const { X509_STORE_CTX_free(object); }

std::string TakeOpenSslError() {
  const char* const reason = ERR_reason_error_string(ERR_get_error());
  ERR_clear_error();
  return reason == nullptr ? "unknown error" : reason;
}

absl::StatusOr<PemFile> PemFile::Read(const std::string& path) {
  // A pipe would block, and could not be read again for a reload.
  struct stat about = {};
  if (stat(path.c_str(), &about) == 0 &&
      (!S_ISREG(about.st_mode) || about.st_size > kPemFileBytesMax)) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", Printable(path), "' is not a regular file of at most 1 MiB"));
  }
  ASSIGN_OR_RETURN(InputFile file, InputFile::Open(path));
  TextLines lines([&file](char* to, size_t size) { return file.Read(to, size); },
                  TextLines::Form::kText, kPemFileBytesMax);
  PemFile pem{.name = file.name(), .text = ""};
  for (std::string line; pem.text.size() <= size_t{kPemFileBytesMax};) {
    const absl::StatusOr<bool> more = lines.Next(&line);
    if (!more.ok()) {
      // The bytes of a binary file, such as DER, can look like any mistake in a text.
      const bool is_no_text = absl::IsInvalidArgument(more.status());
      return absl::Status(more.status().code(),
                          absl::StrCat(pem.name, is_no_text ? " is not in PEM format: " : ": ",
                                       more.status().message()));
    }
    if (!*more) break;
    const absl::string_view bare = absl::StripAsciiWhitespace(line);
    if (!bare.empty()) absl::StrAppend(&pem.text, bare, "\n");
  }
  return pem;
}

absl::StatusOr<CertificateList> PemFile::Certificates() const {
  const OpenSslPtr<BIO> bio = BioReading(text);
  CertificateList certificates;
  while (X509* const next = PEM_read_bio_X509(bio.get(), nullptr, RefusePassphrase, nullptr)) {
    certificates.emplace_back(next);
  }
  const bool is_at_end = ERR_GET_REASON(ERR_peek_last_error()) == PEM_R_NO_START_LINE;
  const std::string why = TakeOpenSslError();
  if (!is_at_end) {
    return absl::InvalidArgumentError(
        absl::StrCat("certificate ", certificates.size() + 1, " in ", name, " is damaged: ", why));
  }
  if (!certificates.empty()) return certificates;
  return absl::InvalidArgumentError(
      absl::StrCat(name, " has no certificate in PEM format (a line -----BEGIN CERTIFICATE-----)"));
}

absl::StatusOr<OpenSslPtr<EVP_PKEY>> PemFile::Key() const {
  const OpenSslPtr<BIO> bio = BioReading(text);
  OpenSslPtr<EVP_PKEY> key(PEM_read_bio_PrivateKey(bio.get(), nullptr, RefusePassphrase, nullptr));
  ERR_clear_error();
  if (key != nullptr) return key;
  if (absl::StrContains(text, "ENCRYPTED")) {
    return absl::InvalidArgumentError(
        absl::StrCat("the key in ", name, " has a passphrase: remove it with openssl pkey"));
  }
  if (absl::StrContains(text, "PRIVATE KEY")) {
    return absl::InvalidArgumentError(
        absl::StrCat("the key in ", name, " is damaged, or of an unsupported kind"));
  }
  return absl::InvalidArgumentError(absl::StrCat(name, " has no private key in PEM format"));
}

std::string ToPem(const X509* certificate) {
  const OpenSslPtr<BIO> bio(BIO_new(BIO_s_mem()));
  CHECK_EQ(PEM_write_bio_X509(bio.get(), certificate), 1);
  return TextOfBio(bio.get());
}

std::string ToPem(const CertificateList& certificates) {
  std::string text;
  for (const auto& certificate : certificates) text += ToPem(certificate.get());
  return text;
}

std::string ToPem(const EVP_PKEY* key) {
  const OpenSslPtr<BIO> bio(BIO_new(BIO_s_mem()));
  CHECK_EQ(PEM_write_bio_PrivateKey(bio.get(), key, nullptr, nullptr, 0, nullptr, nullptr), 1);
  return TextOfBio(bio.get());
}

absl::Time ExpiryOf(const X509* certificate) { return TimeOfAsn1(X509_get0_notAfter(certificate)); }

CertificateTerm CertificateTermOf(const X509* certificate) {
  const absl::Time expiry = ExpiryOf(certificate);
  const absl::Duration lifetime = expiry - TimeOfAsn1(X509_get0_notBefore(certificate));
  return {.expiry = expiry, .warn_from = expiry - std::min(lifetime / 10, absl::Hours(30 * 24))};
}

std::string CertificateTimeText(absl::Time time) {
  return absl::FormatTime("%Y-%m-%d %H:%M UTC", time, absl::UTCTimeZone());
}

absl::Status CheckValidNow(const X509* certificate, const std::string& what) {
  if (X509_cmp_current_time(X509_get0_notAfter(certificate)) <= 0) {
    return absl::FailedPreconditionError(absl::StrCat(
        what, " expired on ", CertificateTimeText(ExpiryOf(certificate)), ": ", kRenewalAdvice));
  }
  const ASN1_TIME* const begin = X509_get0_notBefore(certificate);
  if (X509_cmp_current_time(begin) < 0) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      what, " is not valid before ", CertificateTimeText(TimeOfAsn1(begin)), ": check the clock"));
}

std::string SubjectField(const X509* certificate, int nid) {
  const X509_NAME* const subject = X509_get_subject_name(certificate);
  const int at = X509_NAME_get_index_by_NID(subject, nid, -1);
  return at < 0 ? "" : NameOfAsn1(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)));
}

std::vector<std::string> AlternativeNames(const X509* certificate, int type) {
  auto* const all = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  std::vector<std::string> names;
  for (int i = 0; i < sk_GENERAL_NAME_num(all) && names.size() < kAlternativeNamesMax; ++i) {
    const GENERAL_NAME* const entry = sk_GENERAL_NAME_value(all, i);
    const std::string name = entry->type == type ? NameOfAsn1(entry->d.ia5) : "";
    if (!name.empty()) names.push_back(name);
  }
  GENERAL_NAMES_free(all);
  return names;
}

std::set<std::string> CertificateHosts(const X509* certificate) {
  auto* const all = static_cast<GENERAL_NAMES*>(
      X509_get_ext_d2i(certificate, NID_subject_alt_name, nullptr, nullptr));
  std::set<std::string> hosts;
  for (int i = 0; i < sk_GENERAL_NAME_num(all); ++i) {
    const GENERAL_NAME* const entry = sk_GENERAL_NAME_value(all, i);
    if (entry->type == GEN_DNS) hosts.insert(NameOfAsn1(entry->d.ia5));
    if (entry->type == GEN_IPADD) hosts.insert(TextOfIpAddress(entry->d.ip));
  }
  GENERAL_NAMES_free(all);
  hosts.erase("");
  return hosts;
}

}  // namespace holdfast
