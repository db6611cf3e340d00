#include "server/net/tls/tls_context.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "server/net/tls/node_name.h"
#include "server/net/tls/server_session.h"

namespace holdfast {
namespace {

// The handshake lists the CAs, so that a browser does not offer unrelated certificates. A longer
// list would not fit.
constexpr size_t kAnnouncedAuthoritiesMax = 16;

OpenSslPtr<SSL_CTX> NewSslContext() {
  OpenSslPtr<SSL_CTX> owner(SSL_CTX_new(TLS_method()));
  SSL_CTX* const ssl = owner.get();
  CHECK(ssl != nullptr);
  SSL_CTX_set_min_proto_version(ssl, TLS1_2_VERSION);
  SSL_CTX_set_security_level(ssl, 2);
  // Forward secrecy and AEAD only, as HTTP/2 demands (RFC 9113 9.2.2).
  CHECK_EQ(SSL_CTX_set_cipher_list(ssl, "ECDHE+AESGCM+AES128:ECDHE+AESGCM:ECDHE+CHACHA20"), 1);
  CHECK_EQ(SSL_CTX_set_ciphersuites(
               ssl, "TLS_AES_128_GCM_SHA256:TLS_AES_256_GCM_SHA384:TLS_CHACHA20_POLY1305_SHA256"),
           1);
  // A client could choose a large finite-field group only to waste the loop's time.
  CHECK_EQ(SSL_CTX_set1_groups_list(ssl, "X25519:P-256:P-384:P-521"), 1);
  SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET |
                               SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
  // A resumed session would skip the check of the client's certificate.
  SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
  SSL_CTX_set_num_tickets(ssl, 0);
  SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
  SetServerSessionCallbacks(ssl);
  return owner;
}

absl::Status CheckCertificateUse(const TlsContext::Source& source, X509* leaf) {
  const bool is_client = source.use == TlsContext::Use::kPushClient;
  const int purpose = is_client ? X509_PURPOSE_SSL_CLIENT : X509_PURPOSE_SSL_SERVER;
  if (X509_check_purpose(leaf, purpose, 0) != 1) {
    return absl::InvalidArgumentError(
        absl::StrCat("the certificate in ", source.cert.name, " is not for ",
                     is_client ? "clients" : "servers", ": check its key usage"));
  }
  if (!is_client) return absl::OkStatus();
  for (const std::string& uri : AlternativeNames(leaf, GEN_URI)) {
    if (!NodeName::Parse(uri).has_value()) continue;
    return absl::InvalidArgumentError(absl::StrCat(
        "the certificate in ", source.cert.name,
        " names a node, so a queue's manager could send requests as that node: use a separate "
        "certificate for pushes"));
  }
  return absl::OkStatus();
}

absl::Status UseCertificateAndKey(const TlsContext::Source& source, TlsContext* context) {
  ASSIGN_OR_RETURN(const CertificateList chain, source.cert.Certificates());
  ASSIGN_OR_RETURN(const OpenSslPtr<EVP_PKEY> key, source.key.Key());
  X509* const leaf = chain.front().get();
  if (X509_check_private_key(leaf, key.get()) != 1) {
    ERR_clear_error();
    return absl::InvalidArgumentError(absl::StrCat("the key in ", source.key.name,
                                                   " does not belong to the first certificate in ",
                                                   source.cert.name));
  }
  RETURN_IF_ERROR(CheckValidNow(leaf, "the certificate in " + source.cert.name));
  SSL_CTX* const ssl = context->ssl.get();
  bool is_usable =
      SSL_CTX_use_certificate(ssl, leaf) == 1 && SSL_CTX_use_PrivateKey(ssl, key.get()) == 1;
  for (const auto& link : chain) {
    context->chain_terms.push_back(CertificateTermOf(link.get()));
    if (is_usable && link.get() != leaf) is_usable = SSL_CTX_add1_chain_cert(ssl, link.get()) == 1;
  }
  if (!is_usable) {
    return absl::InvalidArgumentError(
        absl::StrCat("cannot use the certificate in ", source.cert.name, ": ", TakeOpenSslError()));
  }
  RETURN_IF_ERROR(CheckCertificateUse(source, leaf));
  context->chain_pem = ToPem(chain);
  context->key_pem = ToPem(key.get());
  return absl::OkStatus();
}

absl::Status TrustAuthorities(const PemFile& file, TlsContext* context) {
  ASSIGN_OR_RETURN(const CertificateList authorities, file.Certificates());
  SSL_CTX* const ssl = context->ssl.get();
  for (const auto& authority : authorities) {
    CHECK_EQ(X509_STORE_add_cert(SSL_CTX_get_cert_store(ssl), authority.get()), 1);
    if (authorities.size() <= kAnnouncedAuthoritiesMax) SSL_CTX_add_client_CA(ssl, authority.get());
    const CertificateTerm term = CertificateTermOf(authority.get());
    if (term.expiry > context->client_ca_term.expiry) context->client_ca_term = term;
  }
  context->client_ca_pem = ToPem(authorities);
  return absl::OkStatus();
}

// Verifies the node's certificate as the other nodes will, and adds the term of its CA.
absl::Status VerifyAsOtherNodesDo(const TlsContext::Source& source, TlsContext* context) {
  if (!source.client_ca.has_value()) {
    return absl::FailedPreconditionError(
        "there is no CA for the other nodes' certificates: set --tls-client-ca");
  }
  SSL_CTX* const ssl = context->ssl.get();
  STACK_OF(X509)* intermediates = nullptr;
  SSL_CTX_get0_chain_certs(ssl, &intermediates);
  const OpenSslPtr<X509_STORE_CTX> check(X509_STORE_CTX_new());
  CHECK_EQ(X509_STORE_CTX_init(check.get(), SSL_CTX_get_cert_store(ssl),
                               SSL_CTX_get0_certificate(ssl), intermediates),
           1);
  X509_STORE_CTX_set_purpose(check.get(), X509_PURPOSE_SSL_CLIENT);
  if (X509_verify_cert(check.get()) != 1) {
    ERR_clear_error();
    return absl::FailedPreconditionError(
        absl::StrCat("the CA in ", source.client_ca->name, " does not accept ", source.cert.name,
                     " as a client certificate: ",
                     X509_verify_cert_error_string(X509_STORE_CTX_get_error(check.get()))));
  }
  const STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(check.get());
  for (int i = 0; i < sk_X509_num(chain); ++i) {
    context->chain_terms.push_back(CertificateTermOf(sk_X509_value(chain, i)));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ClusterOfCertificate(const TlsContext::Source& source, uint64_t node_id,
                                                 TlsContext* context) {
  for (const std::string& uri :
       AlternativeNames(SSL_CTX_get0_certificate(context->ssl.get()), GEN_URI)) {
    const std::optional<NodeName> name = NodeName::Parse(uri);
    if (!name.has_value()) continue;
    if (name->node_id != node_id) {
      return absl::FailedPreconditionError(absl::StrCat(
          source.cert.name, " names node ", name->node_id, ", but this is node ", node_id));
    }
    RETURN_IF_ERROR(VerifyAsOtherNodesDo(source, context));
    return name->cluster;
  }
  return absl::FailedPreconditionError(absl::StrCat(
      source.cert.name, " lacks the alternative name URI:", NodeName{"CLUSTER", node_id}.Uri()));
}

}  // namespace

absl::StatusOr<std::shared_ptr<const TlsContext>> TlsContext::Make(const Source& source,
                                                                   uint64_t node_id) {
  const auto context = std::make_shared<TlsContext>();
  context->ssl = NewSslContext();
  RETURN_IF_ERROR(UseCertificateAndKey(source, context.get()));
  if (source.client_ca.has_value())
    RETURN_IF_ERROR(TrustAuthorities(*source.client_ca, context.get()));
  if (node_id != 0) context->cluster = ClusterOfCertificate(source, node_id, context.get());
  return std::shared_ptr<const TlsContext>(context);
}

absl::Time TlsContext::Expiry() const {
  absl::Time earliest = absl::InfiniteFuture();
  for (const CertificateTerm& term : chain_terms) earliest = std::min(earliest, term.expiry);
  return earliest;
}

uint64_t TlsContext::MemberNamedBy(const std::vector<std::string>& uris) const {
  if (!cluster.ok()) return 0;
  for (const std::string& uri : uris) {
    const std::optional<NodeName> name = NodeName::Parse(uri);
    if (name.has_value() && name->cluster == *cluster) return name->node_id;
  }
  return 0;
}

}  // namespace holdfast
