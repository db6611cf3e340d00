#include "server/services/push/http/push_trust.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstdlib>

#include "base/check.h"

namespace holdfast {
namespace {

// OpenSSL is linked statically, and knows only Debian's place.
constexpr const char* kSystemRootFiles[] = {
    "/etc/ssl/certs/ca-certificates.crt",                 // Debian, Ubuntu, Arch, Alpine
    "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Fedora, RHEL, Amazon Linux
    "/etc/pki/tls/certs/ca-bundle.crt",                   // their older versions
    "/etc/ssl/ca-bundle.pem",                             // SUSE
    "/etc/ssl/cert.pem",
};

void TrustSystemRoots(SSL_CTX* context) {
  const char* const folder = std::getenv("SSL_CERT_DIR");
  const char* const file = std::getenv("SSL_CERT_FILE");
  const bool has_folder = folder != nullptr && *folder != '\0';
  if (has_folder) SSL_CTX_load_verify_dir(context, folder);
  if (file != nullptr && *file != '\0') {
    SSL_CTX_load_verify_file(context, file);
    return;
  }
  for (const char* const path : kSystemRootFiles) {
    if (SSL_CTX_load_verify_file(context, path) == 1) return;
  }
  if (!has_folder) SSL_CTX_load_verify_dir(context, "/etc/ssl/certs");
}

}  // namespace

void PushTrust::MakeContext() {
  context_.reset(SSL_CTX_new(TLS_client_method()));
  SSL_CTX* const context = context_.get();
  CHECK(context != nullptr);
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_security_level(context, 2);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  // Many servers close without TLS's last alert.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE);
  // Otherwise, a receiver could keep the thread in one call with records that have no data.
  SSL_CTX_clear_mode(context, SSL_MODE_AUTO_RETRY);
  SSL_CTX_set_read_ahead(context, 1);
  constexpr unsigned char kProtocols[] = "\x08http/1.1";
  CHECK_EQ(SSL_CTX_set_alpn_protos(context, kProtocols, sizeof(kProtocols) - 1), 0);
  X509_VERIFY_PARAM* const rules = SSL_CTX_get0_param(context);
  X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  // So --push-ca may also have an intermediate CA, or a receiver's own certificate.
  X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_PARTIAL_CHAIN);
  if (system_roots_ == SystemRoots::kTrust) TrustSystemRoots(context);
  for (const OpenSslPtr<X509>& root : more_roots_) {
    CHECK_EQ(X509_STORE_add_cert(SSL_CTX_get_cert_store(context), root.get()), 1);
  }
}

OpenSslPtr<SSL> PushTrust::NewSession(std::string host) {
  if (context_ == nullptr) MakeContext();
  OpenSslPtr<SSL> session(SSL_new(context_.get()));
  CHECK(session != nullptr);
  SSL_set_connect_state(session.get());
  if (host.ends_with('.')) host.pop_back();
  X509_VERIFY_PARAM* const rules = SSL_get0_param(session.get());
  // RFC 6066, 3: an address is not sent as the server's name.
  if (X509_VERIFY_PARAM_set1_ip_asc(rules, host.c_str()) != 1) {
    CHECK_EQ(X509_VERIFY_PARAM_set1_host(rules, host.data(), host.size()), 1);
    CHECK_EQ(SSL_set_tlsext_host_name(session.get(), host.c_str()), 1);
  }
  ERR_clear_error();
  return session;
}

}  // namespace holdfast
