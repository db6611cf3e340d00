// Connects the keys of holdfast.yaml to the fields of the API's messages. A field's type decides
// how its value is written, in the forms of the command line.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_FILE_KEYS_H_
#define HOLDFAST_CLI_APPLY_FILE_KEYS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/apply/yaml/yaml_node.h"
#include "google/protobuf/message.h"
#include "server/api/failure.h"

namespace holdfast {

struct FileKey {
  std::string name;
  std::string path;  // of the field, such as "ttl" or "job.ttl"
  bool is_size = false;
  bool may_be_unlimited = false;  // the word stands for 0
};
using FileKeys = std::vector<FileKey>;

// Sets the fields whose keys `map` has. The caller reads the `others`; any further key is an error.
absl::Status ReadFileKeys(const YamlNode& map, const FileKeys& keys,
                          std::vector<std::string> others, google::protobuf::Message* message);
absl::StatusOr<bool> ReadFileSwitch(const YamlNode& node);
// Refuses bytes that are not UTF-8.
absl::StatusOr<std::string> ReadFileString(const YamlNode& node);

// The field's value as the file has it. Empty if the message around the field is unset.
std::string FileValueOf(const google::protobuf::Message& message, const FileKey& key);
// A map of the values that differ from those in `defaults`.
YamlNode WriteFileKeys(const google::protobuf::Message& message, const FileKeys& keys,
                       const google::protobuf::Message& defaults);

// A refusal by the server's checks, on the line of the key that caused it, or else on that of
// `map`.
absl::Status FileErrorOf(const FieldError& error, const YamlNode& map, const FileKeys& keys);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_FILE_KEYS_H_
