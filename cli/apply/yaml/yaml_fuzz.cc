// Reads the input as YAML. An error must name its place. Each document, and the input itself as a
// key and a value, must survive being written and read again.

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/check.h"
#include "cli/apply/yaml/yaml_reader.h"
#include "cli/apply/yaml/yaml_writer.h"

namespace holdfast {
namespace {

void CheckSameTree(const YamlNode& first, const YamlNode& second) {
  CHECK(first.kind == second.kind && first.key == second.key);
  CHECK(first.kind != YamlNode::Kind::kScalar || first.text == second.text);
  CHECK(first.children.size() == second.children.size());
  for (size_t i = 0; i < first.children.size(); ++i)
    CheckSameTree(first.children[i], second.children[i]);
}

void CheckRoundTrip(const YamlNode& document) {
  const auto again = ReadYaml(WriteYaml(document), "output", SIZE_MAX);
  CHECK(again.ok() && again->size() == 1);
  CheckSameTree(document, again->front());
}

void CheckYamlInput(const std::string& bytes) {
  YamlNode map = YamlNode::Map();
  map.Add(bytes, YamlNode::Scalar(bytes));
  CheckRoundTrip(map);
  const auto documents = ReadYaml(bytes, "input", 1 << 18);
  if (!documents.ok()) {
    CHECK(std::string(documents.status().message()).starts_with("input:"));
    return;
  }
  for (const YamlNode& document : *documents) CheckRoundTrip(document);
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  holdfast::CheckYamlInput(std::string(data, data + size));
  return 0;
}
