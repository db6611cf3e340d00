#include "server/frontend/sqs/redrive_policy.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "server/frontend/sqs/names.h"
#include "server/frontend/sqs/wire/parameters.h"

namespace holdfast::sqs {
namespace {

constexpr size_t kPolicyBytesMax = 16 << 10;
constexpr size_t kAllowedSourcesMax = 10;
constexpr int64_t kReceiveCountMax = 1000;

// Returns why the text is not a JSON object with at most these two members, or an empty string.
std::string ReadPolicyObject(std::string_view json, const char* first, const char* second,
                             Parameters* object) {
  if (json.size() > kPolicyBytesMax) return "The policy is longer than 16 KiB";
  object->ReadJson(json);
  const Field::List members = object->root().Members();
  if (object->TakeError()) return "Redrive policy is not a valid JSON map";
  for (const Field& member : members) {
    if (member.key() != first && member.key() != second) {
      return absl::StrCat("Only following attributes are supported: [", first, ", ", second, "]");
    }
  }
  return "";
}

}  // namespace

std::string RedrivePolicy::Json() const {
  return absl::StrCat(R"({"deadLetterTargetArn":")", target_arn, R"(","maxReceiveCount":)",
                      receives_max, "}");
}

bool RedriveAllowPolicy::Allows(std::string_view source_queue) const {
  return permission == "allowAll" || std::ranges::any_of(source_arns, [&](const std::string& arn) {
           return QueueOfArn(arn) == source_queue;
         });
}

std::string RedriveAllowPolicy::Json() const {
  std::string json = absl::StrCat(R"({"redrivePermission":")", permission, "\"");
  if (!source_arns.empty()) {
    absl::StrAppend(&json, R"(,"sourceQueueArns":[")", absl::StrJoin(source_arns, "\",\""), "\"]");
  }
  return json + "}";
}

std::optional<Error> ParseRedrivePolicy(std::string_view json, RedrivePolicy* policy) {
  const auto invalid = [json](std::string_view reason) {
    return InvalidParameter("RedrivePolicy", json, reason);
  };
  Parameters object;
  const std::string fault =
      ReadPolicyObject(json, "maxReceiveCount", "deadLetterTargetArn", &object);
  if (!fault.empty()) return invalid(fault);
  const Field target = object.root()["deadLetterTargetArn"];
  if (!target.is_present()) {
    return invalid("Redrive policy does not contain mandatory attribute: deadLetterTargetArn");
  }
  policy->target_arn = target.Text().value_or("");
  if (!QueueOfArn(policy->target_arn)) return invalid("Invalid value for deadLetterTargetArn");
  const Field count = object.root()["maxReceiveCount"];
  if (!count.is_present()) return std::nullopt;
  const std::string_view text = count.Text().value_or("");
  const std::optional<int64_t> receives = IntegerWithin(text, 1, kReceiveCountMax);
  if (!receives) {
    return invalid(absl::StrCat("Invalid value for maxReceiveCount: ", Excerpt(text),
                                ", valid values are from 1 to 1000 both inclusive"));
  }
  policy->receives_max = static_cast<uint32_t>(*receives);
  return std::nullopt;
}

std::optional<Error> ParseRedriveAllowPolicy(std::string_view json, RedriveAllowPolicy* policy) {
  const auto invalid = [json](std::string_view reason) {
    return InvalidParameter("RedriveAllowPolicy", json, reason);
  };
  Parameters object;
  const std::string fault = ReadPolicyObject(json, "redrivePermission", "sourceQueueArns", &object);
  if (!fault.empty()) return invalid(fault);
  policy->permission = object.root()["redrivePermission"].Text().value_or("");
  const bool is_by_queue = policy->permission == "byQueue";
  if (!is_by_queue && policy->permission != "allowAll" && policy->permission != "denyAll") {
    return invalid("redrivePermission must be allowAll, denyAll or byQueue");
  }
  const Field::List sources = object.root()["sourceQueueArns"].Items();
  if (object.TakeError() || sources.size() > kAllowedSourcesMax || is_by_queue == sources.empty()) {
    return invalid("sourceQueueArns must list 1 to 10 queues with byQueue, and none otherwise");
  }
  for (const Field& source : sources) {
    const std::string_view arn = source.Text().value_or("");
    if (!QueueOfArn(arn)) return invalid("Invalid value for sourceQueueArns");
    policy->source_arns.emplace_back(arn);
  }
  return std::nullopt;
}

}  // namespace holdfast::sqs
