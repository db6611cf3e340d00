#include "server/net/tls/authority.h"

#include <arpa/inet.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rand.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "server/net/tls/node_name.h"

namespace holdfast {
namespace {

constexpr char kAuthorityNamePrefix[] = "Holdfast CA ";

uint64_t RandomSerialNumber() {
  uint64_t number = 0;
  CHECK_EQ(RAND_bytes(reinterpret_cast<unsigned char*>(&number), sizeof(number)), 1);
  return number | 1;
}

OpenSslPtr<EVP_PKEY> NewCertificateKey() {
  OpenSslPtr<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  CHECK(key != nullptr);
  return key;
}

bool IsIpLiteral(const std::string& text) {
  in6_addr address = {};
  return inet_pton(AF_INET, text.c_str(), &address) == 1 ||
         inet_pton(AF_INET6, text.c_str(), &address) == 1;
}

void AddSubjectField(X509* certificate, int nid, const std::string& text) {
  const auto* const bytes = reinterpret_cast<const unsigned char*>(text.c_str());
  CHECK_EQ(X509_NAME_add_entry_by_NID(X509_get_subject_name(certificate), nid, MBSTRING_UTF8, bytes,
                                      -1, -1, 0),
           1);
}

}  // namespace

struct CertificateAuthority::Request {
  std::string cluster;
  std::string common_name;
  int days = 0;
  std::map<int, std::string> extensions;  // by NID, in the syntax of x509v3_config(5)
};

CertificateAuthority CertificateAuthority::Create(const std::string& cluster) {
  CertificateAuthority authority;
  authority.key_ = NewCertificateKey();
  // Some clients cannot tell two CAs with the same name apart.
  authority.certificate_ = authority.Sign(
      {.cluster = cluster,
       .common_name = absl::StrCat(kAuthorityNamePrefix, absl::Hex(RandomSerialNumber())),
       .days = kLifetimeDays,
       .extensions = {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                      {NID_key_usage, "critical,keyCertSign,cRLSign"},
                      {NID_subject_key_identifier, "hash"}}},
      authority.key_.get());
  return authority;
}

absl::StatusOr<CertificateAuthority> CertificateAuthority::Load(const PemFile& certificates,
                                                                const PemFile& key) {
  CertificateAuthority authority;
  ASSIGN_OR_RETURN(CertificateList candidates, certificates.Certificates());
  ASSIGN_OR_RETURN(authority.key_, key.Key());
  for (OpenSslPtr<X509>& candidate : candidates) {
    if (X509_check_private_key(candidate.get(), authority.key_.get()) == 1) {
      authority.certificate_ = std::move(candidate);
    }
  }
  ERR_clear_error();
  X509* const own = authority.certificate_.get();
  if (own == nullptr) {
    return absl::FailedPreconditionError(
        absl::StrCat("the key in ", key.name, " belongs to no certificate in ", certificates.name));
  }
  if (!SubjectField(own, NID_commonName).starts_with(kAuthorityNamePrefix) ||
      !IsPlainCertificateName(authority.cluster()) || X509_get0_subject_key_id(own) == nullptr ||
      EVP_PKEY_is_a(authority.key_.get(), "EC") != 1) {
    return absl::FailedPreconditionError(
        absl::StrCat("holdfast cert create did not create the CA in ", certificates.name,
                     ": use another directory"));
  }
  RETURN_IF_ERROR(CheckValidNow(own, "the certificate in " + certificates.name));
  return authority;
}

bool CertificateAuthority::IsHost(const std::string& text) {
  if (text.find('\0') != std::string::npos) return false;
  if (IsIpLiteral(text)) return true;
  const std::vector<std::string> labels = absl::StrSplit(absl::StripPrefix(text, "*."), '.');
  // A number at the end means a mistyped address.
  return text.size() <= 253 && std::all_of(labels.begin(), labels.end(), IsPlainCertificateName) &&
         labels.back().find_first_not_of("0123456789") != std::string::npos;
}

std::string CertificateAuthority::cluster() const {
  return SubjectField(certificate_.get(), NID_organizationName);
}

CertificateAuthority::Issued CertificateAuthority::Export() const {
  return {ToPem(certificate_.get()), ToPem(key_.get()), ExpiryOf(certificate_.get())};
}

CertificateAuthority::Issued CertificateAuthority::IssueForNode(
    uint64_t node_id, const std::vector<std::string>& hosts, int days) const {
  std::set<std::string> all = {"localhost", "127.0.0.1", "::1"};
  all.insert(hosts.begin(), hosts.end());
  std::string names = "URI:" + NodeName{cluster(), node_id}.Uri();
  for (const std::string& host : all) {
    CHECK(IsHost(host));
    absl::StrAppend(&names, IsIpLiteral(host) ? ",IP:" : ",DNS:", host);
  }
  return Issue({.cluster = cluster(),
                .common_name = absl::StrCat("Holdfast node ", node_id),
                .days = days,
                .extensions = {{NID_ext_key_usage, "serverAuth,clientAuth"},
                               {NID_subject_alt_name, names}}});
}

CertificateAuthority::Issued CertificateAuthority::IssueForClient(const std::string& name,
                                                                  int days) const {
  return Issue({.cluster = cluster(),
                .common_name = name,
                .days = days,
                .extensions = {{NID_ext_key_usage, "clientAuth"}}});
}

CertificateAuthority::Issued CertificateAuthority::Issue(Request request) const {
  request.extensions.insert({{NID_basic_constraints, "critical,CA:FALSE"},
                             {NID_key_usage, "critical,digitalSignature"},
                             {NID_subject_key_identifier, "hash"},
                             {NID_authority_key_identifier, "keyid"}});
  const OpenSslPtr<EVP_PKEY> key = NewCertificateKey();
  const OpenSslPtr<X509> certificate = Sign(request, key.get());
  return {ToPem(certificate.get()), ToPem(key.get()), ExpiryOf(certificate.get())};
}

OpenSslPtr<X509> CertificateAuthority::Sign(const Request& request, EVP_PKEY* key) const {
  OpenSslPtr<X509> owner(X509_new());
  X509* const made = owner.get();
  X509* const issuer = certificate_ == nullptr ? made : certificate_.get();
  CHECK_EQ(X509_set_version(made, X509_VERSION_3), 1);
  CHECK_EQ(ASN1_INTEGER_set_uint64(X509_get_serialNumber(made), RandomSerialNumber()), 1);
  AddSubjectField(made, NID_organizationName, request.cluster);
  AddSubjectField(made, NID_commonName, request.common_name);
  CHECK_EQ(X509_set_issuer_name(made, X509_get_subject_name(issuer)), 1);
  CHECK_EQ(X509_set_pubkey(made, key), 1);
  X509_time_adj_ex(X509_getm_notBefore(made), -1, 0, nullptr);
  X509_time_adj_ex(X509_getm_notAfter(made), request.days, 0, nullptr);
  if (ExpiryOf(made) > ExpiryOf(issuer)) X509_set1_notAfter(made, X509_get0_notAfter(issuer));
  X509V3_CTX context = {};
  X509V3_set_ctx(&context, issuer, made, nullptr, nullptr, 0);
  for (const auto& [nid, value] : request.extensions) {
    X509_EXTENSION* const extension = X509V3_EXT_nconf_nid(nullptr, &context, nid, value.c_str());
    CHECK(extension != nullptr && X509_add_ext(made, extension, -1) == 1);
    X509_EXTENSION_free(extension);
  }
  CHECK_GT(X509_sign(made, key_.get(), EVP_sha256()), 0);
  return owner;
}

}  // namespace holdfast
