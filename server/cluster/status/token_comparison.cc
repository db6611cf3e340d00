#include "server/cluster/status/token_comparison.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "server/cluster/placement/placement_words.h"

namespace holdfast {
namespace {

constexpr int kDifferentTokensMax = 8;
constexpr size_t kTokenVersionsNamedMax = 3;

// Empty: all nodes agree. REQUIRES: a node has the token.
std::string DifferenceOfToken(const std::string& name,
                              const std::map<NodeId, peer::v1::FileTokens>& nodes) {
  // In the order of their first nodes. An order by fingerprint would reveal a bit of it.
  using Version = std::pair<uint64_t, std::vector<NodeId>>;
  std::vector<Version> versions;
  std::vector<NodeId> without;
  for (const auto& [node, tokens] : nodes) {
    const auto found = tokens.fingerprints().find(name);
    if (found == tokens.fingerprints().end()) {
      without.push_back(node);
      continue;
    }
    auto same = std::ranges::find(versions, found->second, &Version::first);
    if (same == versions.end()) same = versions.insert(same, Version(found->second, {}));
    same->second.push_back(node);
  }
  if (versions.size() == 1 && without.empty()) return "";
  std::string text = absl::StrCat(versions.size() == 1 ? " works only on " : " has one version on ",
                                  NodesInWords(versions[0].second));
  for (size_t i = 1; i < std::min(versions.size(), kTokenVersionsNamedMax); ++i) {
    absl::StrAppend(&text, ", another on ", NodesInWords(versions[i].second));
  }
  if (versions.size() > kTokenVersionsNamedMax) text += ", more on other nodes";
  if (!without.empty()) absl::StrAppend(&text, ", and is missing on ", NodesInWords(without));
  return text;
}

}  // namespace

TokenComparison::TokenComparison(const ClusterMonitor::Reports& others) {
  for (const auto& [node, heard] : others) {
    if (heard.report.has_file_tokens()) others_[node] = heard.report.file_tokens();
  }
}

void TokenComparison::AddFindings(const peer::v1::NodeReport& own, v1::NodeStatus* status) const {
  std::map<NodeId, peer::v1::FileTokens> nodes = others_;
  if (own.has_file_tokens()) nodes[NodeId(own.node_id())] = own.file_tokens();
  std::set<std::string> names;
  for (const auto& [node, tokens] : nodes) {
    for (const auto& token : tokens.fingerprints()) names.insert(token.first);
  }
  int added = 0;
  for (const std::string& name : names) {
    const std::string difference = DifferenceOfToken(name, nodes);
    if (difference.empty()) continue;
    v1::Finding* const finding = status->add_findings();
    finding->set_kind("tokens_differ");
    finding->set_of_cluster(true);
    finding->set_message(absl::StrCat(
        "the nodes accept different tokens: ", Printable(name), difference,
        ". A replaced or removed token may still work. Update --tokens-dir where it is outdated"));
    if (++added == kDifferentTokensMax) return;
  }
}

}  // namespace holdfast
