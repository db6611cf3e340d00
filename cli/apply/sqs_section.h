// The key `sqs` of a queue in holdfast.yaml, which has the attributes and tags of SQS's
// CreateQueue. The SQS port's own code turns them into options.
//
// Errors are INVALID_ARGUMENT, with the place in the file, unless a function says otherwise.
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_APPLY_SQS_SECTION_H_
#define HOLDFAST_CLI_APPLY_SQS_SECTION_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "cli/apply/yaml/yaml_node.h"
#include "proto/holdfast/v1/holdfast.pb.h"

namespace holdfast {

// Gives `queue` the options that CreateQueue would. REQUIRES: the queue's `section` has the key.
absl::Status ReadSqsKey(const YamlNode& section, v1::Queue* queue);

// The last step in reading any queue's section. It keeps the stored SQS settings that the file does
// not declare, and keeps the lease and the visibility timeout in step.
absl::Status CompleteSqsSettings(const YamlNode& section, const v1::Queue& stored,
                                 v1::Queue* wanted);

// Warnings about what SQS clients will see after the change.
std::vector<std::string> SqsNotesOf(const YamlNode& section, const v1::Queue& stored,
                                    const v1::Queue& wanted);

// The queue's RedrivePolicy in the file, or nullptr.
const YamlNode* FindRedrivePolicy(const YamlNode& section);
// Makes CreateQueue's checks of a dead letter queue. `target` has no name if it does not exist.
absl::Status CheckRedriveTarget(const YamlNode& section, const v1::Queue& target);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_APPLY_SQS_SECTION_H_
