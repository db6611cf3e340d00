// A member's session against a server's, in memory.

#include "server/net/tls/server_session.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>

#include "server/net/tls/authority.h"

namespace holdfast {
namespace {

using testing::HasSubstr;

class MemberSessionTest : public testing::Test {
 protected:
  std::shared_ptr<const TlsContext> ContextOf(const CertificateAuthority& issuer,
                                              uint64_t node) const {
    const CertificateAuthority::Issued issued = issuer.IssueForNode(node, {}, 30);
    const std::string trusted = issuer.Export().cert_pem + ours_.Export().cert_pem;
    return TlsContext::Make(
               {{"cert", issued.cert_pem}, {"key", issued.key_pem}, PemFile{"ca", trusted}}, node)
        .value();
  }

  // Node 1 dials node 2. Returns the error of node 1.
  std::string Handshake(const std::shared_ptr<const TlsContext>& server,
                        const std::shared_ptr<const TlsContext>& client) {
    // Only the server name of a node selects `node_context`.
    server_ = NewServerSession({.context = ContextOf(CertificateAuthority::Create("public"), 9),
                                .node_context = server,
                                .protocol = "h2"});
    client_ = NewMemberSession(client, NodeId(2));
    std::string to_client;
    for (int round = 0; round < 3; ++round) {
      std::string to_server;
      std::string error = client_->Decrypt(std::exchange(to_client, ""), &to_server).error;
      if (!error.empty()) return error;
      server_->Decrypt(to_server, &to_client);
    }
    return "";
  }

  const CertificateAuthority ours_ = CertificateAuthority::Create("ours");
  std::unique_ptr<TlsSession> server_;
  std::unique_ptr<TlsSession> client_;
};

TEST_F(MemberSessionTest, MembersKnowEachOther) {
  ASSERT_EQ(Handshake(ContextOf(ours_, 2), ContextOf(ours_, 1)), "");
  ASSERT_TRUE(server_->peer() != nullptr && client_->peer() != nullptr);
  EXPECT_EQ(server_->peer()->node_id, 1u);
  std::string wire;
  std::string unused;
  ASSERT_TRUE(client_->Encrypt("secret", &wire));
  EXPECT_EQ(server_->Decrypt(wire, &unused).plaintext, "secret");
}

TEST_F(MemberSessionTest, AnotherMemberIsRefused) {
  EXPECT_EQ(Handshake(ContextOf(ours_, 3), ContextOf(ours_, 1)), "its certificate names node 3");
  EXPECT_EQ(client_->peer(), nullptr);
}

TEST_F(MemberSessionTest, SameNameFromAnotherAuthorityIsRefused) {
  EXPECT_THAT(Handshake(ContextOf(CertificateAuthority::Create("ours"), 2), ContextOf(ours_, 1)),
              HasSubstr("certificate verify failed"));
  EXPECT_EQ(client_->peer(), nullptr);
}

TEST_F(MemberSessionTest, TrustedNodeOfAnotherClusterIsRefused) {
  EXPECT_EQ(Handshake(ContextOf(ours_, 2), ContextOf(CertificateAuthority::Create("other"), 1)),
            "its certificate names no node of cluster other");
  EXPECT_EQ(client_->peer(), nullptr);
}

}  // namespace
}  // namespace holdfast
