#include "server/cluster/status/token_comparison.h"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "gmock/gmock.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

using TokensOfNode = std::optional<std::map<std::string, uint64_t>>;

// What differs between the nodes 1, 2 and so on, without the words that all findings share.
std::vector<std::string> TokenDifferences(const std::vector<TokensOfNode>& nodes) {
  ClusterMonitor::Reports reports;
  for (uint64_t node = 1; node <= nodes.size(); ++node) {
    peer::v1::NodeReport& report = reports[NodeId(node)].report;
    report.set_node_id(node);
    const TokensOfNode& tokens = nodes[node - 1];
    if (!tokens.has_value()) continue;
    report.mutable_file_tokens()->mutable_fingerprints()->insert(tokens->begin(), tokens->end());
  }
  const peer::v1::NodeReport own = reports.extract(NodeId(1)).mapped().report;
  v1::NodeStatus status;
  TokenComparison(reports).AddFindings(own, &status);
  std::vector<std::string> texts;
  for (const v1::Finding& finding : status.findings()) {
    const std::string text = finding.message().substr(finding.message().find(": ") + 2);
    texts.push_back(text.substr(0, text.find(". ")));
  }
  return texts;
}

TokensOfNode AdminToken(uint64_t fingerprint) {
  return std::map<std::string, uint64_t>{{"file:admin", fingerprint}};
}

TEST(TokenComparison, NodeThatReportsNothingRaisesNoAlarm) {
  EXPECT_THAT(TokenDifferences({AdminToken(7), std::nullopt, AdminToken(7)}), testing::IsEmpty());
}

TEST(TokenComparison, NamesTheNodesInAnOrderThatRevealsNoFingerprint) {
  for (const uint64_t other : {uint64_t{1}, uint64_t{9}}) {
    EXPECT_THAT(
        TokenDifferences({AdminToken(7), AdminToken(7), AdminToken(other)}),
        testing::ElementsAre("file:admin has one version on nodes 1 and 2, another on node 3"));
  }
}

TEST(TokenComparison, FindsATokenThatWasRemovedOnlyFromSomeNodes) {
  const TokensOfNode none(std::in_place);
  EXPECT_THAT(
      TokenDifferences({none, none, AdminToken(7)}),
      testing::ElementsAre("file:admin works only on node 3, and is missing on nodes 1 and 2"));
}

TEST(TokenComparison, FindingsAreBounded) {
  std::vector<TokensOfNode> nodes(200, TokensOfNode(std::in_place));
  for (uint64_t node = 0; node < nodes.size(); ++node) {
    for (int token = 0; token < 100; ++token) nodes[node]->emplace(absl::StrCat(token), node);
  }
  const std::vector<std::string> texts = TokenDifferences(nodes);
  ASSERT_EQ(texts.size(), 8u);
  EXPECT_THAT(texts[0], testing::EndsWith("another on node 3, more on other nodes"));
}

}  // namespace
}  // namespace holdfast
