#include "cli/apply/section_diff.h"

#include <array>
#include <cstddef>
#include <map>

#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

// For each key, its node before and after.
using SectionLeaves = std::map<std::string, std::array<const YamlNode*, 2>>;

void CollectSectionLeaves(const YamlNode& node, const std::string& path, size_t side,
                          SectionLeaves* leaves) {
  if (node.kind == YamlNode::Kind::kScalar || node.secret.has_value()) {
    (*leaves)[path][side] = &node;
    return;
  }
  for (size_t i = 0; i < node.children.size(); ++i) {
    const YamlNode& child = node.children[i];
    const std::string step = node.kind == YamlNode::Kind::kList
                                 ? absl::StrCat("[", i, "]")
                                 : absl::StrCat(path.empty() ? "" : ".", child.key);
    CollectSectionLeaves(child, path + step, side, leaves);
  }
}

std::optional<std::string> ShownSectionLeaf(const YamlNode* node) {
  if (node == nullptr) return std::nullopt;
  if (node->kind == YamlNode::Kind::kScalar) return node->text;
  const std::string& hint = node->children[0].text;
  return hint == "true" ? "(secret)" : hint + " (with a secret)";
}

}  // namespace

std::vector<KeyDifference> DiffSections(const YamlNode& before, const YamlNode& after) {
  SectionLeaves leaves;
  CollectSectionLeaves(before, "", 0, &leaves);
  CollectSectionLeaves(after, "", 1, &leaves);
  std::vector<KeyDifference> differences;
  for (const auto& [key, sides] : leaves) {
    const auto [old, now] = sides;
    if (old != nullptr && now != nullptr && old->text == now->text && old->secret == now->secret)
      continue;
    differences.push_back({key, ShownSectionLeaf(old), ShownSectionLeaf(now)});
  }
  return differences;
}

}  // namespace holdfast
