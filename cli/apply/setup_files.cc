#include "cli/apply/setup_files.h"

#include <cstddef>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/input_file.h"
#include "base/status_macros.h"
#include "cli/apply/yaml/yaml_reader.h"
#include "server/api/validation.h"

namespace holdfast {
namespace {

constexpr size_t kSetupFileBytesMax = 32 << 20;
constexpr size_t kSetupTreeBytesMax = 128 << 20;

absl::Status ReadSetupFile(const std::string& path, std::vector<YamlNode>* queues) {
  ASSIGN_OR_RETURN(InputFile file,
                   path == "-" ? InputFile::StandardInput() : InputFile::Open(path));
  ASSIGN_OR_RETURN(const std::string bytes, file.ReadAll(kSetupFileBytesMax));
  const std::string name = path == "-" ? file.name() : path;
  ASSIGN_OR_RETURN(std::vector<YamlNode> documents, ReadYaml(bytes, name, kSetupTreeBytesMax));
  bool has_queues = false;
  for (YamlNode& document : documents) {
    // These keys hold anchors, as in Docker Compose.
    std::erase_if(document.children,
                  [](const YamlNode& node) { return node.key.starts_with("x-"); });
    RETURN_IF_ERROR(document.ExpectKeys({"queues"}));
    for (YamlNode& map : document.children) {
      RETURN_IF_ERROR(map.Expect(YamlNode::Kind::kMap));
      has_queues = has_queues || map.kind == YamlNode::Kind::kMap;
      for (YamlNode& queue : map.children) queues->push_back(std::move(queue));
    }
  }
  if (has_queues) return absl::OkStatus();
  return absl::InvalidArgumentError(
      name + ":1: the file declares nothing. If that is intended, write 'queues: {}'");
}

}  // namespace

absl::StatusOr<std::vector<YamlNode>> ReadSetupFiles(const std::vector<std::string>& paths) {
  std::vector<YamlNode> queues;
  for (const std::string& path : paths) RETURN_IF_ERROR(ReadSetupFile(path, &queues));
  std::map<std::string, const YamlNode*> seen;
  for (const YamlNode& queue : queues) {
    if (const Violation violation = CheckQueueName("name", queue.key))
      return queue.Error("invalid queue name: " + violation->description);
    const YamlNode* const first = seen.emplace(queue.key, &queue).first->second;
    if (first != &queue)
      return queue.Error(
          absl::StrCat("the queue is also declared at ", *first->file, ":", first->line));
  }
  return queues;
}

}  // namespace holdfast
