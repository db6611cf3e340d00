#include "cli/apply/secret_value.h"

#include <cstdlib>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "base/input_file.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/apply/file_keys.h"
#include "cli/flags/credential_flags.h"

namespace holdfast {
namespace {

// The errors leave out the variable's name and the path, in case the secret stands in their place.
absl::StatusOr<std::string> ReadSecretSource(const YamlNode& source) {
  if (source.key == "env") {
    const char* const value = std::getenv(source.text.c_str());
    if (value == nullptr) return source.Error("the environment variable is not set");
    return std::string(value);
  }
  const std::string folder = source.file->substr(0, source.file->rfind('/') + 1);
  absl::StatusOr<InputFile> file =
      InputFile::Open(source.text.starts_with('/') ? source.text : folder + source.text);
  if (!file.ok()) return source.Error("could not open it. The path is relative to the YAML file");
  absl::StatusOr<std::string> text = ReadCredentialText(*std::move(file));
  if (!text.ok()) return source.Error(std::string(text.status().message()));
  return text;
}

}  // namespace

absl::StatusOr<std::string> ReadSecretValue(const YamlNode& node,
                                            const std::optional<std::string>& stored) {
  if (node.kind != YamlNode::Kind::kMap) {
    if (absl::StrContains(node.text, "${"))
      return node.Error("${NAME} is not expanded. Write {env: NAME} for the whole value");
    return ReadFileString(node);
  }
  const std::string kind = node.children.size() == 1 ? node.children[0].key : "";
  if (kind != "env" && kind != "file" && kind != "keep")
    return node.Error("expected text, {env: NAME} or {file: PATH}");
  const YamlNode& source = node.children[0];
  RETURN_IF_ERROR(source.Expect(YamlNode::Kind::kScalar));
  if (kind == "keep") {
    if (!ReadFileSwitch(source).value_or(true))
      return node.Error("to drop the value, remove its key");
    if (stored.has_value()) return *stored;
    return node.Error("the cluster has no such value to keep. Write {env: NAME} or {file: PATH}");
  }
  ASSIGN_OR_RETURN(std::string value, ReadSecretSource(source));
  absl::StripAsciiWhitespace(&value);
  if (value.empty()) return source.Error("the value is empty");
  if (!IsUtf8(value) || absl::StrContains(value, "\n"))
    return source.Error("the value must be one line of UTF-8");
  return value;
}

YamlNode WriteSecretValue(YamlNode hint, const std::string& secret) {
  YamlNode node = YamlNode::Map();
  node.Add("keep", std::move(hint));
  node.secret = secret;
  return node;
}

}  // namespace holdfast
