#include "cli/apply/sqs_section.h"

#include <algorithm>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status_macros.h"
#include "cli/apply/file_keys.h"
#include "queue/model/records.h"
#include "server/api/message_options.h"
#include "server/api/visibility_timeout.h"
#include "server/engine/codec/unmatched_label.h"
#include "server/frontend/sqs/attribute_table.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/queue_attributes.h"
#include "server/frontend/sqs/queue_tags.h"

namespace holdfast {
namespace {

using SqsHome = sqs::QueueAttribute::Home;
using SqsSyntax = sqs::QueueAttribute::Syntax;

constexpr char kSqsKey[] = "sqs";

// An attribute, and a queue's key for the same setting.
constexpr std::pair<const char*, const char*> kRivalSqsKeys[] = {
    {"VisibilityTimeout", "default-lease"},
    {"MessageRetentionPeriod", "ttl"},
    {"RedrivePolicy", "dead-letter-queue"},
    {"RedrivePolicy", "max-attempts"},
    {"FifoQueue", "group-runs"},
    {"Tags", "labels"}};

// An option outside the API's range, which only a stored queue can have, keeps its default.
QueueRecord SqsRecordOf(const v1::Queue& queue) {
  QueueRecord record;
  record.name = queue.name();
  (void)ReadQueueOptions(queue, &record.options);
  return record;
}

absl::Status CheckSqsKeys(const YamlNode& section, const YamlNode& attributes) {
  std::vector<std::string> names;
  for (const sqs::QueueAttribute& row : sqs::QueueAttributeTable()) {
    const YamlNode* const node = attributes.Find(std::string(row.name));
    if (row.home < SqsHome::kArn && row.home != SqsHome::kUnenforced) names.emplace_back(row.name);
    if (node == nullptr) continue;
    if (row.home == SqsHome::kUnenforced) {
      return node->Error(
          "Holdfast neither enforces policies nor encrypts messages. Remove this key");
    }
    if (row.is_fifo_only && !sqs::IsFifoName(section.key)) {
      return node->Error("only a FIFO queue has this attribute, and its name ends in .fifo");
    }
  }
  names.emplace_back("Tags");
  RETURN_IF_ERROR(attributes.ExpectKeys(names));
  if (!sqs::IsQueueName(section.key)) {
    return section.Error(
        "an SQS queue's name has up to 80 letters, digits, '-' and '_', and may end in .fifo");
  }
  if (sqs::IsFifoName(section.key) && attributes.Find("FifoQueue") == nullptr) {
    return attributes.Error("a queue whose name ends in .fifo needs 'FifoQueue: true'");
  }
  for (const auto& [name, key] : kRivalSqsKeys) {
    const YamlNode* const first = attributes.Find(name);
    const YamlNode* const second = section.Find(key);
    if (first == nullptr || second == nullptr) continue;
    return second->Error(
        absl::StrCat(name, " on line ", first->line, " sets this too. Remove one of them"));
  }
  return absl::OkStatus();
}

// A policy's members are texts, or lists of texts.
absl::StatusOr<nlohmann::json> SqsPolicyJsonOf(const YamlNode& map) {
  nlohmann::json json = nlohmann::json::object();
  for (const YamlNode& member : map.children) {
    if (member.kind != YamlNode::Kind::kList) {
      ASSIGN_OR_RETURN(const std::string text, ReadFileString(member));
      json[member.key] = text;
      continue;
    }
    json[member.key] = nlohmann::json::array();
    for (const YamlNode& item : member.children) {
      ASSIGN_OR_RETURN(const std::string text, ReadFileString(item));
      json[member.key].push_back(text);
    }
  }
  return json;
}

// Whether a RedrivePolicy has a queue's name in place of an ARN.
bool NamesTargetDirectly(const YamlNode& policy) {
  const YamlNode* const target = policy.Find("deadLetterTargetArn");
  return target != nullptr && sqs::IsQueueName(target->text);
}

// The value as a client would send it.
absl::StatusOr<std::string> ReadSqsValue(const YamlNode& node, const sqs::QueueAttribute& row) {
  if (row.syntax == SqsSyntax::kText && node.kind == YamlNode::Kind::kMap) {
    ASSIGN_OR_RETURN(nlohmann::json json, SqsPolicyJsonOf(node));
    if (NamesTargetDirectly(node)) {
      json["deadLetterTargetArn"] =
          "arn:aws:sqs:us-east-1:000000000000:" + node.Find("deadLetterTargetArn")->text;
    }
    return json.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  }
  ASSIGN_OR_RETURN(std::string text, ReadFileString(node));
  if (row.syntax == SqsSyntax::kBoolean) {
    ASSIGN_OR_RETURN(const bool is_on, ReadFileSwitch(node));
    if (row.home == SqsHome::kType && !is_on)
      return node.Error("must be true, because the queue's name ends in .fifo");
    return std::string(is_on ? "true" : "false");
  }
  if (row.Normalize(text).has_value()) return text;
  if (row.syntax == SqsSyntax::kChoice) {
    return node.Error(
        absl::StrCat("must be ", std::string(row.preset), " or ", std::string(row.alternative)));
  }
  return node.Error(absl::StrCat("'", sqs::Excerpt(text), "' is not a whole number from ", row.min,
                                 " to ", row.max));
}

absl::Status ReadSqsTags(const YamlNode& tags, QueueRecord* queue) {
  RETURN_IF_ERROR(tags.Expect(YamlNode::Kind::kMap));
  for (const YamlNode& tag : tags.children) {
    ASSIGN_OR_RETURN(const std::string value, ReadFileString(tag));
    if (const auto error = sqs::AddTags({{tag.key, value}}, queue))
      return tag.Error(error->message);
  }
  return absl::OkStatus();
}

// For a queue that the file declares with the key.
absl::Status CompleteDeclaredSqsQueue(const YamlNode& section, const v1::Queue& stored,
                                      QueueRecord* queue) {
  QueueOptions& options = queue->options;
  // An update without any reserved label would keep the stored ones.
  const bool needs_label =
      HasReservedLabels(stored) && std::ranges::all_of(options.labels.map(), [](const auto& label) {
        return sqs::IsTag(label.first) || label.first == kUnmatchedLabel;
      });
  if (section.Find("default-lease") != nullptr) {
    PutVisibilityLabel(VisibilitySecondsOfLease(options.default_lease), &options);
  } else if (!VisibilityLabelOf(options).has_value() &&
             (needs_label || VisibilitySecondsOf(options) != kVisibilitySecondsPreset)) {
    PutVisibilityLabel(kVisibilitySecondsPreset, &options);
  }
  const std::optional<sqs::Error> error = sqs::CheckCombination(*queue);
  if (!error.has_value()) return absl::OkStatus();
  const YamlNode& attributes = *section.Find(kSqsKey);
  for (const YamlNode& node : attributes.children) {
    if (error->message.find("parameter " + node.key) != std::string::npos)
      return node.Error(error->message);
  }
  return attributes.Error(error->message);
}

}  // namespace

absl::Status ReadSqsKey(const YamlNode& section, v1::Queue* queue) {
  const YamlNode& attributes = *section.Find(kSqsKey);
  RETURN_IF_ERROR(CheckSqsKeys(section, attributes));
  // The flag --sqs-max-delay limits SQS clients, not the operator.
  const sqs::AttributeRules rules = {.delay_seconds_max = sqs::kLongDelaySecondsMax};
  sqs::GivenAttributes type;
  if (sqs::IsFifoName(section.key)) type.emplace_back("FifoQueue", "true");
  QueueRecord draft;
  if (const auto error = sqs::DraftQueue(section.key, type, rules, &draft))
    return section.Error(error->message);
  // One at a time, so that an error has its line.
  for (const YamlNode& node : attributes.children) {
    const sqs::QueueAttribute* const row = sqs::FindQueueAttribute(node.key);
    if (row == nullptr) {
      RETURN_IF_ERROR(ReadSqsTags(node, &draft));
      continue;
    }
    ASSIGN_OR_RETURN(const std::string value, ReadSqsValue(node, *row));
    if (const auto error = sqs::ApplyAttributes({{row->name, value}}, rules, &draft))
      return node.Error(error->message);
    if (NamesTargetDirectly(node)) sqs::ForgetTargetArn(&draft);
  }
  if (const YamlNode* const labels = section.Find("labels")) {
    for (const YamlNode& label : labels->children) {
      if (!sqs::IsTag(label.key))
        return label.Error("a queue with 'sqs' has its SQS settings there, and not in labels");
    }
  }
  FillQueueOptions(draft.options, queue);
  return absl::OkStatus();
}

absl::Status CompleteSqsSettings(const YamlNode& section, const v1::Queue& stored,
                                 v1::Queue* wanted) {
  const bool is_declared = section.Find(kSqsKey) != nullptr;
  const bool has_own_timeout = VisibilityLabelOf(SqsRecordOf(*wanted).options).has_value();
  if (!is_declared) KeepReservedLabels(stored, wanted);
  KeepUnmatchedLabel(stored, wanted);
  QueueRecord after;
  after.name = wanted->name();
  // The server reports that there are too many labels.
  if (ReadQueueOptions(*wanted, &after.options) != nullptr) return absl::OkStatus();
  const QueueOptions before = SqsRecordOf(stored).options;
  if (is_declared) {
    RETURN_IF_ERROR(CompleteDeclaredSqsQueue(section, stored, &after));
  } else if (section.Find("default-lease") != nullptr) {
    if (!has_own_timeout) MatchVisibilityToLease(after.name, before, &after.options);
  } else if (VisibilityLabelOf(before).has_value() &&
             VisibilityLabelOf(before) == VisibilityLabelOf(after.options) &&
             VisibilitySecondsOf(before) == VisibilitySecondsOfLease(before.default_lease)) {
    // The timeout stays, and so does the lease that is the same setting.
    after.options.default_lease = before.default_lease;
  }
  wanted->Clear();
  wanted->set_name(after.name);
  FillQueueOptions(after.options, wanted);
  return absl::OkStatus();
}

std::vector<std::string> SqsNotesOf(const YamlNode& section, const v1::Queue& stored,
                                    const v1::Queue& wanted) {
  std::vector<std::string> notes;
  const QueueRecord after = SqsRecordOf(wanted);
  const bool is_fifo = sqs::IsFifoName(section.key);
  if (is_fifo && !wanted.group_runs() && (stored.name().empty() || stored.group_runs())) {
    notes.push_back(absl::StrCat(section.Place(), "SQS clients do not find queue ", section.key,
                                 " unless it has 'group-runs: true'"));
  }
  const YamlNode* const lease = section.Find("default-lease");
  const int64_t timeout = VisibilitySecondsOf(after.options);
  if (lease != nullptr && VisibilityLabelOf(after.options).has_value() && timeout != 0 &&
      timeout != VisibilitySecondsOfLease(after.options.default_lease)) {
    notes.push_back(absl::StrCat(
        lease->Place(), "SQS clients of queue ", section.key, " get a visibility timeout of ",
        timeout, " s from its label. To give them the lease, remove that label from the file"));
  }
  return notes;
}

const YamlNode* FindRedrivePolicy(const YamlNode& section) {
  const YamlNode* const attributes = section.Find(kSqsKey);
  return attributes == nullptr ? nullptr : attributes->Find("RedrivePolicy");
}

absl::Status CheckRedriveTarget(const YamlNode& section, const v1::Queue& target) {
  const YamlNode& policy = *FindRedrivePolicy(section);
  const QueueRecord record = SqsRecordOf(target);
  if (!sqs::IsSqsQueue(record)) {
    return policy.Error("the dead letter queue does not exist as an SQS queue. Declare it too");
  }
  if (sqs::AcceptsLettersFrom(record, section.key)) return absl::OkStatus();
  return policy.Error(
      absl::StrCat("the RedriveAllowPolicy of ", target.name(), " does not allow this queue"));
}

}  // namespace holdfast
