#include "server/frontend/sqs/unenforced_attributes.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "queue/model/queue_options.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/wire/parameters.h"

namespace holdfast::sqs {
namespace {

constexpr char kAccessPolicyName[] = "Policy";
constexpr char kKmsKeyName[] = "KmsMasterKeyId";
constexpr char kManagedSseName[] = "SqsManagedSseEnabled";
// One more than fit exactly, because a part ends up to three bytes early, between two characters.
constexpr size_t kValuePartsMax = kAccessPolicyBytesMax / kLabelValueBytesMax + 1;

// Parts count from 1.
std::string KeyOfPart(std::string_view name, size_t part) {
  std::string key = std::string(kReservedLabelPrefix).append("sqs:").append(name);
  if (part > 1) absl::StrAppend(&key, ".", part);
  return key;
}

// REQUIRES: the value is UTF-8. So is each part, because the API shows labels as strings.
void PutInParts(const char* name, std::string_view value, QueueLabels::Map* labels) {
  for (size_t part = 1; part <= kValuePartsMax; ++part) {
    size_t end = std::min(value.size(), kLabelValueBytesMax);
    while (end < value.size() && (static_cast<unsigned char>(value[end]) >> 6) == 2) --end;
    labels->erase(KeyOfPart(name, part));
    if (end > 0) labels->emplace(KeyOfPart(name, part), value.substr(0, end));
    value.remove_prefix(end);
  }
}

std::string JoinedParts(std::string_view name, const QueueLabels& labels) {
  std::string value;
  for (size_t part = 1; part <= kValuePartsMax; ++part) {
    value.append(labels.Find(KeyOfPart(name, part)).value_or(""));
  }
  return value;
}

Error InvalidUnenforced(std::string_view name, const std::string& reason) {
  return {
      ErrorCode::kInvalidAttributeValue,
      absl::StrCat("Invalid value for the parameter ", Excerpt(name), ". Reason: ", reason, ".")};
}

std::optional<Error> CheckAccessPolicy(std::string_view json) {
  if (json.size() > kAccessPolicyBytesMax) {
    return Error{ErrorCode::kOverLimit,
                 absl::StrCat("Submitted policy is over max allowed size. It has ", json.size(),
                              " bytes, and the limit is ", kAccessPolicyBytesMax, ".")};
  }
  Parameters object;
  object.ReadJson(json);
  if (json.empty() || (!object.TakeError() && IsMessageText(json) &&
                       json[json.find_first_not_of(" \t\r\n")] == '{')) {
    return std::nullopt;
  }
  return InvalidUnenforced(kAccessPolicyName,
                           absl::StrCat("A policy must be a JSON object with fewer than ",
                                        Parameters::kValuesMax, " values"));
}

bool IsKmsKeyId(std::string_view id) { return id.size() <= kKmsKeyIdBytesMax && IsMessageText(id); }

}  // namespace

std::optional<Error> RejectUnenforced(const GivenAttributes& given) {
  for (const auto& [name, value] : given) {
    const char* reason = nullptr;
    if (name == kAccessPolicyName && !value.empty()) {
      reason = "Holdfast does not enforce IAM policies. Give tokens permissions instead";
    } else if ((name == kKmsKeyName && !value.empty()) ||
               (name == kManagedSseName && BooleanOf(value).value_or(false))) {
      reason = "Holdfast does not encrypt messages. Encrypt its disks";
    } else {
      continue;
    }
    return InvalidUnenforced(name, absl::StrCat(reason,
                                                ". With --sqs-unenforced-attributes, a node stores "
                                                "this attribute, but it has no effect"));
  }
  return std::nullopt;
}

std::optional<Error> StoreUnenforced(const GivenAttributes& given, QueueRecord* queue) {
  std::optional<std::string_view> policy;
  std::optional<std::string_view> key_id;
  std::optional<bool> is_managed;
  for (const auto& [name, value] : given) {
    if (name == kAccessPolicyName) policy = value;
    if (name == kKmsKeyName) key_id = value;
    if (name != kManagedSseName) continue;
    is_managed = BooleanOf(value);
    if (!is_managed) return InvalidUnenforced(name, "It must be true or false");
  }
  if (!policy && !key_id && !is_managed) return std::nullopt;
  if (auto error = CheckAccessPolicy(policy.value_or(""))) return error;
  if (!IsKmsKeyId(key_id.value_or(""))) {
    return InvalidUnenforced(
        kKmsKeyName, absl::StrCat("It must be text of up to ", kKmsKeyIdBytesMax, " bytes"));
  }
  const bool chooses_key = !key_id.value_or("").empty();
  if (is_managed.value_or(false)) {
    if (chooses_key) return InvalidUnenforced(kKmsKeyName, "It excludes SqsManagedSseEnabled=true");
    key_id = "";
  }
  if (chooses_key) is_managed = false;

  QueueLabels::Map labels = queue->options.labels.map();
  if (policy) PutInParts(kAccessPolicyName, *policy, &labels);
  if (key_id) PutInParts(kKmsKeyName, *key_id, &labels);
  if (is_managed) PutInParts(kManagedSseName, *is_managed ? "true" : "", &labels);
  queue->options.labels = QueueLabels(std::move(labels));
  return std::nullopt;
}

std::string UnenforcedTextOf(std::string_view name, const QueueRecord& queue) {
  std::string value = JoinedParts(name, queue.options.labels);
  if (name == kManagedSseName) return value == "true" ? "true" : "false";
  const bool is_valid = name == kKmsKeyName ? IsKmsKeyId(value) : !CheckAccessPolicy(value);
  if (!is_valid) value.clear();
  return value;
}

}  // namespace holdfast::sqs
