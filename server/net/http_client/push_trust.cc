#include "server/net/http_client/push_trust.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstddef>

#include "base/check.h"
#include "server/net/tls/system_roots.h"

namespace holdfast {
namespace {

void TrustSystemRoots(X509_STORE* roots) {
  const SystemRootPaths paths = FindSystemRoots();
  if (!paths.folders.empty()) X509_STORE_load_path(roots, paths.folders.c_str());
  if (!paths.file.empty()) X509_STORE_load_file(roots, paths.file.c_str());
}

int VerifyAndNote(X509_STORE_CTX* chain, void* findings) {
  if (X509_verify_cert(chain) == 1) return 1;
  static_cast<PushTrust::Findings*>(findings)->certificate_error = X509_STORE_CTX_get_error(chain);
  return 0;
}

int NoteMissingCertificate(SSL*, void* findings) {
  static_cast<PushTrust::Findings*>(findings)->misses_certificate = true;
  return 1;
}

bool PresentCertificate(const PushClientCertificate& certificate, SSL_CTX* context) {
  bool is_ok = SSL_CTX_use_certificate(context, certificate.chain.front().get()) == 1 &&
               SSL_CTX_use_PrivateKey(context, certificate.key.get()) == 1;
  for (size_t i = 1; is_ok && i < certificate.chain.size(); ++i) {
    is_ok = SSL_CTX_add1_chain_cert(context, certificate.chain[i].get()) == 1;
  }
  return is_ok;
}

}  // namespace

void PushTrust::LoadRoots() {
  roots_.reset(X509_STORE_new(), X509_STORE_free);
  CHECK(roots_ != nullptr);
  if (system_roots_ == SystemRoots::kTrust) TrustSystemRoots(roots_.get());
  for (const OpenSslPtr<X509>& root : more_roots_) {
    CHECK_EQ(X509_STORE_add_cert(roots_.get(), root.get()), 1);
  }
}

bool PushTrust::Configure(Peer peer, SSL_CTX* context, Findings* findings) {
  if (roots_ == nullptr) LoadRoots();
  CHECK_EQ(SSL_CTX_set1_verify_cert_store(context, roots_.get()), 1);
  SSL_CTX_set_min_proto_version(context, TLS1_2_VERSION);
  SSL_CTX_set_security_level(context, 2);
  SSL_CTX_set_verify(context, SSL_VERIFY_PEER, nullptr);
  SSL_CTX_set_cert_verify_callback(context, VerifyAndNote, findings);
  // Many servers close without TLS's last alert.
  SSL_CTX_set_options(context, SSL_OP_NO_RENEGOTIATION | SSL_OP_IGNORE_UNEXPECTED_EOF);
  SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
  // Otherwise, a receiver could keep the thread in one call with records that have no data. Inside
  // a proxy's TLS the retry is needed: the next record may have left the socket already.
  if (!peer.has_tls_proxy) SSL_CTX_clear_mode(context, SSL_MODE_AUTO_RETRY);
  // libcurl would write the session's keys to the file in SSLKEYLOGFILE.
  SSL_CTX_set_keylog_callback(context, nullptr);

  X509_VERIFY_PARAM* const rules = SSL_CTX_get0_param(context);
  X509_VERIFY_PARAM_set_hostflags(rules, X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS);
  // So --push-ca may also have an intermediate CA, or a receiver's own certificate.
  X509_VERIFY_PARAM_set_flags(rules, X509_V_FLAG_PARTIAL_CHAIN);
  if (peer.host.ends_with('.')) peer.host.pop_back();
  if (X509_VERIFY_PARAM_set1_ip_asc(rules, peer.host.c_str()) != 1) {
    CHECK_EQ(X509_VERIFY_PARAM_set1_host(rules, peer.host.data(), peer.host.size()), 1);
  }

  const std::shared_ptr<const PushClientCertificate> certificate =
      peer.is_proxy || client_certificate_ == nullptr ? nullptr : client_certificate_();
  if (certificate == nullptr && !peer.is_proxy) {
    SSL_CTX_set_cert_cb(context, NoteMissingCertificate, findings);
    SSL_CTX_set_post_handshake_auth(context, 0);
  }
  const bool is_ok = certificate == nullptr || PresentCertificate(*certificate, context);
  ERR_clear_error();
  return is_ok;
}

}  // namespace holdfast
