// A YAML value and its place in a file. Scalars stay text, so 007 and no are never converted.
//
// Thread-safety: a value.

#ifndef HOLDFAST_CLI_APPLY_YAML_YAML_NODE_H_
#define HOLDFAST_CLI_APPLY_YAML_YAML_NODE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"

namespace holdfast {

struct YamlNode {
  enum class Kind : uint8_t { kNull, kScalar, kList, kMap };

  Kind kind = Kind::kNull;
  std::string key = {};  // in its parent, if that is a map
  std::string text = {};
  std::vector<YamlNode> children = {};
  // The secret that this node stands for. It is compared, but never written.
  std::optional<std::string> secret = std::nullopt;
  std::shared_ptr<const std::string> file = nullptr;
  size_t line = 0;  // of the key if there is one, from 1

  static YamlNode Scalar(std::string value);
  static YamlNode Map();
  void Add(std::string name, YamlNode child);
  // nullptr if there is no such child. An underscore in its key counts as a hyphen.
  const YamlNode* Find(const std::string& name) const;

  // "FILE:LINE: ", or empty if the node is not from a file.
  std::string Place() const;
  // INVALID_ARGUMENT with the place, and with the key unless that could be a misplaced secret.
  absl::Status Error(const std::string& why) const;
  // Null passes for an empty map.
  absl::Status Expect(Kind wanted) const;
  // Expects a map that has no other keys than these.
  absl::Status ExpectKeys(const std::vector<std::string>& names) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_YAML_YAML_NODE_H_
