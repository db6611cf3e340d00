#include "server/net/tls/server_session.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <cstring>
#include <optional>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "server/net/tls/node_name.h"
#include "server/net/tls/pem.h"

namespace holdfast {
namespace {

class OpenSslSession final : public TlsSession {
 public:
  explicit OpenSslSession(ServerSessionOptions options)
      : options_(std::move(options)), ssl_(SSL_new(options_.context->ssl.get())) {
    static const BIO_METHOD* const method = NewBioMethod();
    BIO* const bio = BIO_new(method);
    CHECK(ssl_ != nullptr && bio != nullptr);
    BIO_set_data(bio, this);
    BIO_set_init(bio, 1);
    SSL_set_bio(ssl_.get(), bio, bio);
    SSL_set_app_data(ssl_.get(), this);
    SSL_set_accept_state(ssl_.get());
    AskForCertificate();
  }

  // Makes this the client's side. REQUIRES: called before anything else.
  void Dial(NodeId node) {
    static constexpr unsigned char kOffer[] = {2, 'h', '2'};
    dialed_ = node;
    SSL_set_connect_state(ssl_.get());
    CHECK_EQ(SSL_set_tlsext_host_name(ssl_.get(), kNodeServerName), 1);
    CHECK_EQ(SSL_set_alpn_protos(ssl_.get(), kOffer, sizeof(kOffer)), 0);
  }

  Input Decrypt(std::string_view received, std::string* wire) override {
    // Room for the new bytes and for the record that they complete.
    thread_local std::string plaintext;
    const size_t room = received.size() + SSL3_RT_MAX_ENCRYPTED_LENGTH;
    if (plaintext.size() < room) plaintext.resize(room);
    received_ = received;
    wire_ = wire;
    // SSL_get_error would report errors that other code left on this thread.
    if (ERR_peek_error() != 0) ERR_clear_error();
    size_t size = 0;
    int error = SSL_ERROR_NONE;
    if (dialed_ != NodeId() && SSL_in_before(ssl_.get()) == 1) {
      error = SSL_get_error(ssl_.get(), SSL_do_handshake(ssl_.get()));
    }
    while (error == SSL_ERROR_NONE && !received_.empty()) {
      size_t count = 0;
      const int result = SSL_read_ex(ssl_.get(), plaintext.data() + size, room - size, &count);
      error = SSL_get_error(ssl_.get(), result);
      if (result == 1) size += count;
    }
    Input input;
    input.has_ended = error == SSL_ERROR_ZERO_RETURN;
    if (error != SSL_ERROR_NONE && error != SSL_ERROR_WANT_READ && !input.has_ended) {
      input.error = TakeError();
      return input;
    }
    // Data implies a complete handshake, even if a key update has begun behind it.
    if (!peer_.has_value() && (size > 0 || SSL_is_init_finished(ssl_.get()) == 1)) NotePeer();
    if (dialed_ != NodeId() && peer_.has_value() && NodeId(peer_->node_id) != dialed_) {
      input.error = WrongNode(peer_->node_id);
      peer_.reset();
      return input;
    }
    input.plaintext = {plaintext.data(), size};
    return input;
  }

  bool Encrypt(std::string_view plaintext, std::string* wire) override {
    received_ = {};
    wire_ = wire;
    size_t count = 0;
    if (SSL_write_ex(ssl_.get(), plaintext.data(), plaintext.size(), &count) == 1) return true;
    ERR_clear_error();
    return false;
  }

  void Shutdown(std::string* wire) override {
    received_ = {};
    wire_ = wire;
    if (SSL_shutdown(ssl_.get()) < 0) ERR_clear_error();
  }

  const TlsPeer* peer() const override { return peer_.has_value() ? &*peer_ : nullptr; }

  static int OnServerName(SSL* ssl, int* /*alert*/, void* /*unused*/) {
    auto* const self = static_cast<OpenSslSession*>(SSL_get_app_data(ssl));
    ServerSessionOptions& options = self->options_;
    const char* const name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);
    if (options.node_context != nullptr && name != nullptr &&
        std::strcmp(name, kNodeServerName) == 0) {
      options.context = options.node_context;
      options.requires_certificate = true;
      if (SSL_set_SSL_CTX(ssl, options.context->ssl.get()) == nullptr)
        return SSL_TLSEXT_ERR_ALERT_FATAL;
      self->AskForCertificate();
    }
    return SSL_TLSEXT_ERR_OK;
  }

  // Each offered name follows its length (RFC 7301). OpenSSL has checked that form.
  static int OnProtocols(SSL* ssl, const unsigned char** chosen, unsigned char* chosen_size,
                         const unsigned char* offer, unsigned size, void* /*unused*/) {
    const std::string_view ours =
        static_cast<OpenSslSession*>(SSL_get_app_data(ssl))->options_.protocol;
    if (ours.empty()) return SSL_TLSEXT_ERR_NOACK;
    const std::string_view names(reinterpret_cast<const char*>(offer), size);
    for (size_t at = 0; at < size; at += size_t{1} + offer[at]) {
      const std::string_view name = names.substr(at + 1, offer[at]);
      if (name != ours && !(ours == "http/1.1" && name == "http/1.0")) continue;
      *chosen = offer + at + 1;
      *chosen_size = offer[at];
      return SSL_TLSEXT_ERR_OK;
    }
    return SSL_TLSEXT_ERR_ALERT_FATAL;
  }

 private:
  static BIO_METHOD* NewBioMethod() {
    BIO_METHOD* const method = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "stream");
    BIO_meth_set_read_ex(method, [](BIO* bio, char* to, size_t size, size_t* count) {
      std::string_view& received = static_cast<OpenSslSession*>(BIO_get_data(bio))->received_;
      *count = received.copy(to, size);
      received.remove_prefix(*count);
      BIO_clear_retry_flags(bio);
      if (*count == 0) BIO_set_retry_read(bio);
      return *count == 0 ? 0 : 1;
    });
    BIO_meth_set_write_ex(method, [](BIO* bio, const char* from, size_t size, size_t* count) {
      static_cast<OpenSslSession*>(BIO_get_data(bio))->wire_->append(from, size);
      *count = size;
      return 1;
    });
    BIO_meth_set_ctrl(
        method, [](BIO*, int command, long, void*) { return command == BIO_CTRL_FLUSH ? 1L : 0L; });
    return method;
  }

  void AskForCertificate() {
    int mode = options_.context->client_ca_pem.empty() ? SSL_VERIFY_NONE : SSL_VERIFY_PEER;
    if (options_.requires_certificate) mode = SSL_VERIFY_PEER | SSL_VERIFY_FAIL_IF_NO_PEER_CERT;
    SSL_set_verify(ssl_.get(), mode, nullptr);
  }

  std::string TakeError() {
    // OpenSSL's own text for this alert does not say whose certificate it is.
    const bool is_own_expired =
        ERR_GET_REASON(ERR_peek_error()) == SSL_R_SSLV3_ALERT_CERTIFICATE_EXPIRED;
    const std::string reason = TakeOpenSslError();
    if (is_own_expired) return "the other side reports that this node's certificate has expired";
    const auto verdict = SSL_get_verify_result(ssl_.get());
    return verdict == X509_V_OK ? reason : reason + ": " + X509_verify_cert_error_string(verdict);
  }

  std::string WrongNode(uint64_t named) const {
    if (named != 0) return absl::StrCat("its certificate names node ", named);
    return "its certificate names no node of cluster " + *options_.context->cluster;
  }

  void NotePeer() {
    TlsPeer& peer = peer_.emplace();
    const X509* const certificate = SSL_get0_peer_certificate(ssl_.get());
    if (certificate == nullptr || SSL_get_verify_result(ssl_.get()) != X509_V_OK) return;
    peer.expires_seconds = absl::ToUnixSeconds(ExpiryOf(certificate));
    peer.node_id = options_.context->MemberNamedBy(AlternativeNames(certificate, GEN_URI));
    const std::string common_name = SubjectField(certificate, NID_commonName);
    if (!common_name.empty()) peer.names.push_back(common_name);
    for (const int type : {GEN_URI, GEN_DNS, GEN_EMAIL}) {
      for (std::string& name : AlternativeNames(certificate, type))
        peer.names.push_back(std::move(name));
    }
  }

  ServerSessionOptions options_;
  const OpenSslPtr<SSL> ssl_;
  NodeId dialed_;  // 0: this is the server's side
  std::optional<TlsPeer> peer_;
  // The caller's buffers, during a call.
  std::string_view received_;
  std::string* wire_ = nullptr;
};

}  // namespace

std::unique_ptr<TlsSession> NewServerSession(ServerSessionOptions options) {
  return std::make_unique<OpenSslSession>(std::move(options));
}

std::unique_ptr<TlsSession> NewMemberSession(std::shared_ptr<const TlsContext> context,
                                             NodeId node) {
  CHECK(context->cluster.ok() && node != NodeId());
  auto session =
      std::make_unique<OpenSslSession>(ServerSessionOptions{.context = std::move(context),
                                                            .node_context = nullptr,
                                                            .protocol = "",
                                                            .requires_certificate = true});
  session->Dial(node);
  return session;
}

void SetServerSessionCallbacks(SSL_CTX* ssl) {
  SSL_CTX_set_tlsext_servername_callback(ssl, OpenSslSession::OnServerName);
  SSL_CTX_set_alpn_select_cb(ssl, OpenSslSession::OnProtocols, nullptr);
}

}  // namespace holdfast
