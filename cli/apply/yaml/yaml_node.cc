#include "cli/apply/yaml/yaml_node.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

bool IsSameYamlKey(const std::string& key, const std::string& name) {
  return std::equal(key.begin(), key.end(), name.begin(), name.end(),
                    [](char given, char known) { return (given == '_' ? '-' : given) == known; });
}

// A misplaced colon turns a URL or a whole header into a key.
bool IsHarmlessYamlKey(const std::string& key) {
  const auto is_plain = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '-' || c == '_' || c == '.';
  };
  return !key.empty() && key.size() <= 64 && !absl::StrContains(key, "whsec_") &&
         std::all_of(key.begin(), key.end(), is_plain);
}

}  // namespace

YamlNode YamlNode::Scalar(std::string value) {
  return {.kind = Kind::kScalar, .text = std::move(value)};
}

YamlNode YamlNode::Map() { return {.kind = Kind::kMap}; }

void YamlNode::Add(std::string name, YamlNode child) {
  child.key = std::move(name);
  children.push_back(std::move(child));
}

const YamlNode* YamlNode::Find(const std::string& name) const {
  for (const YamlNode& child : children) {
    if (IsSameYamlKey(child.key, name)) return &child;
  }
  return nullptr;
}

std::string YamlNode::Place() const {
  return file == nullptr ? "" : absl::StrCat(*file, ":", line, ": ");
}

absl::Status YamlNode::Error(const std::string& why) const {
  return absl::InvalidArgumentError(
      absl::StrCat(Place(), IsHarmlessYamlKey(key) ? key + ": " : "", why));
}

absl::Status YamlNode::Expect(Kind wanted) const {
  if (kind == wanted || (kind == Kind::kNull && wanted == Kind::kMap)) return absl::OkStatus();
  if (absl::StrContains(text, ":\xc2\xa0"))
    return Error("a colon in its value is followed by a no-break space. Replace that with a space");
  if (wanted == Kind::kMap) return Error("expected a map of 'KEY: VALUE' lines");
  if (wanted == Kind::kList) return Error("expected a list of '- ITEM' lines");
  return Error(kind == Kind::kNull ? "the value is missing"
                                   : "expected a single value. Put text such as JSON in quotes");
}

absl::Status YamlNode::ExpectKeys(const std::vector<std::string>& names) const {
  RETURN_IF_ERROR(Expect(Kind::kMap));
  for (const YamlNode& child : children) {
    const auto name = std::find_if(names.begin(), names.end(), [&child](const std::string& each) {
      return IsSameYamlKey(child.key, each);
    });
    if (name == names.end()) {
      return child.Error("unknown key. The keys here are: " + absl::StrJoin(names, ", "));
    }
    if (const YamlNode* const first = Find(*name); first != nullptr && first != &child) {
      return child.Error(absl::StrCat("duplicate key, also on line ", first->line));
    }
  }
  return absl::OkStatus();
}

}  // namespace holdfast
