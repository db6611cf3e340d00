#include "cli/apply/match_key.h"

#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/apply/file_keys.h"

namespace holdfast {
namespace {

absl::Status ReadMatchItem(const YamlNode& item, push::v1::AttributeMatch* out) {
  if (item.kind != YamlNode::Kind::kMap) {
    ASSIGN_OR_RETURN(*out->add_values(), ReadFileString(item));
    return absl::OkStatus();
  }
  RETURN_IF_ERROR(item.ExpectKeys({"prefix"}));
  if (item.children.empty()) return item.Error("expected a value, or {prefix: TEXT}");
  ASSIGN_OR_RETURN(*out->add_prefixes(), ReadFileString(item.children.front()));
  return absl::OkStatus();
}

}  // namespace

absl::Status ReadMatchKey(const YamlNode& match, push::v1::Subscriber* out) {
  // A file that is cut off here must not give the subscriber all jobs.
  if (match.kind != YamlNode::Kind::kMap) {
    return match.Error("expected a map such as {type: [paid, refunded]}");
  }
  for (const YamlNode& node : match.children) {
    if (!IsUtf8(node.key)) return node.Error("must be UTF-8");
    // The flag --match would take this for several values.
    if (absl::StrContains(node.text, ",")) {
      return node.Error("write several values as [a, b], and a value with a comma as ['a,b']");
    }
    push::v1::AttributeMatch* const condition = out->add_match();
    condition->set_attribute(node.key);
    if (node.kind == YamlNode::Kind::kList) {
      for (const YamlNode& item : node.children) RETURN_IF_ERROR(ReadMatchItem(item, condition));
    } else {
      RETURN_IF_ERROR(ReadMatchItem(node, condition));
    }
  }
  return absl::OkStatus();
}

YamlNode WriteMatchKey(const push::v1::Subscriber& subscriber) {
  YamlNode match = YamlNode::Map();
  for (const push::v1::AttributeMatch& condition : subscriber.match()) {
    YamlNode list = {.kind = YamlNode::Kind::kList};
    for (const std::string& value : condition.values()) {
      list.children.push_back(YamlNode::Scalar(value));
    }
    for (const std::string& prefix : condition.prefixes()) {
      list.children.emplace_back(YamlNode::Map()).Add("prefix", YamlNode::Scalar(prefix));
    }
    match.Add(condition.attribute(), std::move(list));
  }
  return match;
}

}  // namespace holdfast
