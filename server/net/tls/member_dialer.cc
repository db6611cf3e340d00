#include "server/net/tls/member_dialer.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <grpcpp/support/channel_arguments.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "server/net/tls/node_name.h"

namespace holdfast {
namespace {

// Runs after gRPC has verified the chain.
class MemberVerifier final : public grpc::experimental::ExternalCertificateVerifier {
 public:
  using Request = grpc::experimental::TlsCustomVerificationCheckRequest;

  explicit MemberVerifier(std::shared_ptr<const TlsContext> context)
      : context_(std::move(context)) {}

  bool Verify(Request* request, std::function<void(grpc::Status)> /*later*/,
              grpc::Status* status) override {
    std::vector<std::string> uris;
    for (const grpc::string_ref& uri : request->uri_names())
      uris.emplace_back(uri.data(), uri.size());
    if (context_->MemberNamedBy(uris) == 0) {
      *status = {grpc::StatusCode::UNAUTHENTICATED,
                 "its certificate names no node of cluster " + *context_->cluster};
    }
    return true;  // `status` is final
  }

  void Cancel(Request* /*request*/) override {}

 private:
  const std::shared_ptr<const TlsContext> context_;
};

class MemberDialer final : public SecureDialer {
 public:
  explicit MemberDialer(const WatchedCertificate* certificate) : certificate_(certificate) {}

  std::shared_ptr<grpc::Channel> Dial(const std::string& target,
                                      grpc::ChannelArguments* arguments) const override {
    arguments->SetSslTargetNameOverride(kNodeServerName);
    return grpc::CreateCustomChannel(target, Credentials(), *arguments);
  }

  uint64_t generation() const override {
    return certificate_ == nullptr ? 0 : certificate_->generation();
  }

 private:
  // For nullptr, gRPC makes a channel on which every call fails.
  std::shared_ptr<grpc::ChannelCredentials> Credentials() const {
    namespace api = grpc::experimental;
    const auto context = certificate_ == nullptr ? nullptr : certificate_->context();
    if (context == nullptr || !context->cluster.ok()) return nullptr;
    // Not gRPC's file watcher: it refuses all connections while key and certificate differ.
    const std::vector<api::IdentityKeyCertPair> identity = {{context->key_pem, context->chain_pem}};
    api::TlsChannelCredentialsOptions options;
    options.set_certificate_provider(
        std::make_shared<api::StaticDataCertificateProvider>(context->client_ca_pem, identity));
    options.watch_root_certs();
    options.watch_identity_key_cert_pairs();
    options.set_verify_server_certs(true);
    options.set_certificate_verifier(MemberVerifier::Create<MemberVerifier>(context));
    options.set_check_call_host(false);
    return api::TlsCredentials(options);
  }

  const WatchedCertificate* const certificate_;
};

}  // namespace

std::unique_ptr<SecureDialer> NewMemberDialer(const WatchedCertificate* certificate) {
  return std::make_unique<MemberDialer>(certificate);
}

}  // namespace holdfast
