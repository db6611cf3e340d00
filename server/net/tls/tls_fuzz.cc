// Any bytes, as a member's name, a host, a PEM file and the start of a connection.

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "base/check.h"
#include "server/net/tls/authority.h"
#include "server/net/tls/node_name.h"
#include "server/net/tls/server_session.h"
#include "server/net/tls/tls_context.h"

namespace holdfast {
namespace {

TlsContext::Source SourceOfNode(const CertificateAuthority& authority) {
  const CertificateAuthority::Issued node = authority.IssueForNode(1, {}, 30);
  return {
      {"cert", node.cert_pem}, {"key", node.key_pem}, PemFile{"ca", authority.Export().cert_pem}};
}

void Try(const std::string& bytes) {
  static const CertificateAuthority authority = CertificateAuthority::Create("fuzz");
  static const auto context = TlsContext::Make(SourceOfNode(authority), 1).value();
  const uint64_t member = context->MemberNamedBy({bytes});
  CHECK(member == 0 || bytes == "holdfast://fuzz/node/" + std::to_string(member));
  if (CertificateAuthority::IsHost(bytes)) authority.IssueForNode(1, {bytes}, 1);
  if (const auto certificates = PemFile{"input", bytes}.Certificates(); certificates.ok()) {
    CertificateTimeText(ExpiryOf(certificates->front().get()));
  }

  const auto session =
      NewServerSession({.context = context, .node_context = context, .protocol = "h2"});
  const size_t piece = 1 + bytes.size() % 97;
  std::string wire;
  for (size_t at = 0; at < bytes.size(); at += piece) {
    const TlsSession::Input input =
        session->Decrypt(std::string_view(bytes).substr(at, piece), &wire);
    // Recorded bytes cannot complete a handshake.
    CHECK(input.plaintext.empty() && session->peer() == nullptr);
    if (!input.error.empty() || input.has_ended) break;
  }
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  holdfast::Try({reinterpret_cast<const char*>(data), size});
  return 0;
}
