#include "cli/apply/queue_section.h"

#include <algorithm>
#include <set>
#include <string>
#include <type_traits>
#include <utility>

#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "cli/apply/file_keys.h"
#include "cli/apply/sqs_section.h"
#include "cli/flags/label_flags.h"
#include "cli/flags/values.h"
#include "client/duration.h"
#include "queue/model/option_table.h"
#include "server/api/message_options.h"
#include "server/api/message_queue.h"

namespace holdfast {
namespace {

template <class Row>
void AddFileKeysOfOption(const Row& option, [[maybe_unused]] FileKeys* keys) {
  using Value = typename Row::Value;
  const std::string path(option.name);
  if constexpr (std::is_same_v<Value, RetryPolicy>) {
    keys->push_back({"max-attempts", path + ".max_attempts"});
    keys->back().may_be_unlimited = true;
    keys->push_back({"backoff-min", path + ".backoff_min"});
    keys->push_back({"backoff-max", path + ".backoff_max"});
    keys->push_back({"backoff-multiplier", path + ".multiplier_percent"});
  } else if constexpr (std::is_same_v<Value, RateLimit>) {
    const std::string name = absl::StrReplaceAll(path, {{"_", "-"}});
    keys->push_back({name, path});
    keys->push_back({absl::StrReplaceAll(name, {{"max-rate", "burst"}}), path + ".burst"});
  } else if constexpr (!std::is_same_v<Value, QueueLabels>) {
    keys->push_back({std::string(option.flag.substr(2)), path});
    if constexpr (std::is_same_v<Value, uint64_t>) {
      keys->back().is_size = option.range.unit == OptionUnit::kBytes;
    }
  }
}

const FileKeys& QueueFileKeys() {
  static const FileKeys* const kKeys = [] {
    auto* const keys = new FileKeys;
    ForEachOption(kAllQueueOptionFields,
                  [keys](const auto& option) { AddFileKeysOfOption(option, keys); });
    return keys;
  }();
  return *kKeys;
}

// Fills in the defaults, and drops an inherited policy.
v1::Queue WithOwnOptions(const v1::Queue& queue) {
  QueueOptions options;
  // The machine accepts more than the API does.
  if (ReadQueueOptions(queue, &options) != nullptr) return queue;
  v1::Queue own;
  own.set_name(queue.name());
  FillQueueOptions(options, &own);
  return own;
}

absl::Status ReadGroupOrderedKey(const YamlNode& section, v1::Queue* queue) {
  const YamlNode* const node = section.Find("group-ordered");
  if (node == nullptr) return absl::OkStatus();
  ASSIGN_OR_RETURN(const bool is_ordered, ReadFileSwitch(*node));
  if (!is_ordered) return absl::OkStatus();
  if (section.Find("group-max-reserved") == nullptr) queue->set_group_max_reserved(1);
  if (section.Find("group-failure") == nullptr) queue->set_group_failure(v1::GROUP_FAILURE_WAIT);
  if (queue->group_max_reserved() != 1) return node->Error("contradicts group-max-reserved");
  if (queue->group_failure() == v1::GROUP_FAILURE_NEXT)
    return node->Error("contradicts group-failure");
  return queue->group_runs() ? node->Error("contradicts group-runs") : absl::OkStatus();
}

absl::Status ReadLabelsKey(const YamlNode& section, v1::Queue* queue) {
  const YamlNode* const labels = section.Find("labels");
  if (labels == nullptr) return absl::OkStatus();
  RETURN_IF_ERROR(labels->Expect(YamlNode::Kind::kMap));
  for (const YamlNode& node : labels->children) {
    ASSIGN_OR_RETURN((*queue->mutable_labels())[node.key], ReadFileString(node));
  }
  return absl::OkStatus();
}

// Gives the same policy as `holdfast queue set` does for a new queue.
void CompleteRetryKeys(const YamlNode& section, const v1::RetryPolicy& defaults,
                       v1::RetryPolicy* retry) {
  if (section.Find("max-attempts") == nullptr) retry->set_max_attempts(defaults.max_attempts());
  if (section.Find("backoff-multiplier") == nullptr)
    retry->set_multiplier_percent(defaults.multiplier_percent());
  if (!retry->has_backoff_max()) {
    const absl::Duration shortest = FromProto(retry->backoff_min());
    *retry->mutable_backoff_max() = FromProto(defaults.backoff_max()) < shortest
                                        ? ToProto(std::max(absl::Hours(1), shortest))
                                        : defaults.backoff_max();
  }
  if (!retry->has_backoff_min()) *retry->mutable_backoff_min() = defaults.backoff_min();
}

absl::Status CheckBurstKeys(const YamlNode& section, const v1::Queue& queue) {
  const FileKeys& keys = QueueFileKeys();
  for (size_t i = 1; i < keys.size(); ++i) {
    const YamlNode* const node = section.Find(keys[i].name);
    if (node != nullptr && keys[i].path.ends_with(".burst") &&
        FileValueOf(queue, keys[i - 1]) == "none") {
      return node->Error("needs " + keys[i - 1].name);
    }
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<v1::Queue> ReadQueueSection(const YamlNode& section,
                                           const v1::RetryPolicy& default_retry) {
  v1::UpdateQueueRequest request;
  v1::Queue* const queue = request.mutable_queue();
  queue->set_name(section.key);
  const bool is_sqs = section.Find("sqs") != nullptr;
  if (is_sqs) RETURN_IF_ERROR(ReadSqsKey(section, queue));
  RETURN_IF_ERROR(ReadFileKeys(section, QueueFileKeys(),
                               {"schedules", "push", "groups", "group-ordered", "labels", "sqs"},
                               queue));
  RETURN_IF_ERROR(ReadLabelsKey(section, queue));
  RETURN_IF_ERROR(ReadGroupOrderedKey(section, queue));
  if (queue->group_runs() && queue->group_failure() == v1::GROUP_FAILURE_UNSPECIFIED) {
    queue->set_group_failure(v1::GROUP_FAILURE_WAIT);
  }
  RETURN_IF_ERROR(CheckBurstKeys(section, *queue));
  if (queue->has_retry_policy() && !is_sqs)
    CompleteRetryKeys(section, default_retry, queue->mutable_retry_policy());
  Command command;
  if (const Violation violation = ToCommand(request, &command)) {
    violation->field.erase(0, violation->field.find('.') + 1);
    return FileErrorOf(*violation, section, QueueFileKeys());
  }
  return WithOwnOptions(*queue);
}

YamlNode WriteQueueSection(const v1::Queue& queue) {
  v1::Queue defaults = WithOwnOptions(v1::Queue());
  if (queue.group_runs()) defaults.clear_group_failure();  // runs change its default
  YamlNode section = WriteFileKeys(WithOwnOptions(queue), QueueFileKeys(), defaults);
  YamlNode labels = YamlNode::Map();
  for (const auto& [key, value] : SortedQueueLabels(queue))
    labels.Add(key, YamlNode::Scalar(value));
  if (!queue.labels().empty()) section.Add("labels", std::move(labels));
  return section;
}

v1::Queue ComparableQueue(v1::Queue queue, FeatureLevel level) {
  queue.mutable_labels()->erase(kAppliedLabel);
  if (level < kLevelOfKeptOrder && queue.cancel_mode() == v1::CANCEL_MODE_NOW) {
    queue.clear_cancel_mode();
  }
  return queue;
}

v1::UpdateQueueRequest QueueUpdateBetween(const v1::Queue& stored, const v1::Queue& wanted) {
  const v1::Queue before = WithOwnOptions(stored);
  std::set<std::string> paths;
  for (const FileKey& key : QueueFileKeys()) {
    if (FileValueOf(before, key) != FileValueOf(wanted, key))
      paths.insert(key.path.substr(0, key.path.find('.')));
  }
  if (SortedQueueLabels(stored) != SortedQueueLabels(wanted)) paths.insert("labels");
  // Without a mode, the node would choose one for the runs.
  if (paths.contains("group_runs")) paths.insert("group_failure");
  // Without the labels, the node would derive SQS's visibility timeout from the lease.
  if (paths.contains("default_lease") && HasReservedLabels(wanted)) paths.insert("labels");
  v1::UpdateQueueRequest request;
  request.mutable_queue()->set_name(wanted.name());
  // An empty mask would stand for every option that is set.
  if (!paths.empty()) *request.mutable_queue() = wanted;
  if (request.queue().has_retry_policy()) {
    // A backoff of 0 must be present, or it would inherit.
    request.mutable_queue()->mutable_retry_policy()->mutable_backoff_min();
  }
  for (const std::string& path : paths) request.mutable_update_mask()->add_paths(path);
  return request;
}

}  // namespace holdfast
