#include "cli/apply/omitted_keys.h"

#include <algorithm>
#include <set>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "cli/apply/match_key.h"
#include "cli/apply/section_diff.h"

namespace holdfast {
namespace {

constexpr std::string_view kVisibilityFileKey = "labels.holdfast:sqs:VisibilityTimeout";

// A file that has the second key of a pair has also decided the first.
constexpr std::pair<std::string_view, const char*> kKeysDecidedByOthers[] = {
    {"group-max-reserved", "group-ordered"},
    {"group-failure", "group-ordered"},
    {"cron", "every"},
    {"time-zone", "every"},
    {"every", "cron"},
    {"start", "cron"},
    {"default-lease", "VisibilityTimeout"},
    {"ttl", "MessageRetentionPeriod"},
    {"dead-letter-queue", "RedrivePolicy"},
    {"max-attempts", "RedrivePolicy"},
    {kVisibilityFileKey, "default-lease"},
};

constexpr std::string_view kSqsLabelKeys = "labels.holdfast:sqs:";

bool SectionDecidesKey(const YamlNode& section, const std::string& key) {
  const YamlNode* const attributes = section.Find("sqs");
  const auto has_attribute = [attributes](const std::string& name) {
    return attributes != nullptr && attributes->Find(name) != nullptr;
  };
  if (key.starts_with(kSqsLabelKeys) && has_attribute(key.substr(kSqsLabelKeys.size())))
    return true;
  return section.Find(key) != nullptr ||
         std::ranges::any_of(kKeysDecidedByOthers, [&](const auto& pair) {
           return pair.first == key &&
                  (section.Find(pair.second) != nullptr || has_attribute(pair.second));
         });
}

// Version 0.5 stored these values for a file that omits their keys.
bool IsFormerDefault(const YamlNode& section, const KeyDifference& difference) {
  if (difference.key == "timeout") return difference.before == "10s";
  return difference.key == "group-failure" && difference.before == "next" &&
         section.Find("group-runs") != nullptr;
}

std::string SectionNameOfStep(const ApplyStep& step) {
  if (step.kind == ApplyStep::Kind::kGroup) return "group " + step.name;
  if (step.kind == ApplyStep::Kind::kSchedule) return "schedule " + step.name;
  return step.kind == ApplyStep::Kind::kPush ? "push" : "queue";
}

AppliedSetting SettingOfHeader(const push::v1::Subscriber& subscriber, const std::string& header) {
  return {.section = "subscriber " + subscriber.name(),
          .key = "headers." + absl::AsciiStrToLower(header)};
}

// The stored subscriber with that name, or else the one that only gets another name.
const push::v1::Subscriber* FindFormerSubscriber(const push::v1::Subscriber& wanted,
                                                 const push::v1::PushSettings& stored,
                                                 const push::v1::UpdatePushRequest& request) {
  const auto find_name = [](const push::v1::PushSettings& settings, const std::string& name) {
    const auto& all = settings.subscribers();
    const auto found = std::find_if(all.begin(), all.end(),
                                    [&name](const auto& each) { return each.name() == name; });
    return found == all.end() ? nullptr : &*found;
  };
  if (const auto* const namesake = find_name(stored, wanted.name())) return namesake;
  for (const push::v1::Subscriber& old : stored.subscribers()) {
    const bool has_target = old.url() == wanted.url() && old.queue() == wanted.queue();
    if (has_target && find_name(request.settings(), old.name()) == nullptr) return &old;
  }
  return nullptr;
}

}  // namespace

std::vector<std::string> OmittedKeysOf(const ApplyStep& step, const YamlNode& section,
                                       const AppliedSettings& applied) {
  std::vector<std::string> keys;
  for (const KeyDifference& difference : step.differences) {
    const auto& [key, before, after] = difference;
    if (!before.has_value() || SectionDecidesKey(section, key)) continue;
    const bool is_nested = key.find_first_of(".[") != std::string::npos;
    const bool is_in_map = key.starts_with("attributes.") || key.starts_with("labels.");
    // The key sqs gives this label a default, so a new value need not come from the file.
    const bool is_reset =
        !after.has_value() || (key == kVisibilityFileKey && section.Find("sqs") != nullptr);
    if (is_nested && !(is_in_map && is_reset)) continue;
    if (IsFormerDefault(section, difference)) continue;
    if (!applied.Has({SectionNameOfStep(step), key, *before})) keys.push_back(key);
  }
  return keys;
}

void NoteAppliedKeys(const ApplyStep& step, const YamlNode& section, const YamlNode& written,
                     AppliedSettings* applied) {
  const YamlNode* const labels = section.Find("labels");
  for (const auto& [key, before, after] : DiffSections(YamlNode(), written)) {
    // The queue only keeps the reserved labels that the file does not declare.
    const std::string label = key.substr(key.find('.') + 1);
    const bool is_kept =
        key.starts_with("labels.") && section.Find("sqs") == nullptr &&
        !SectionDecidesKey(section, key) &&
        (labels == nullptr || std::ranges::count(labels->children, label, &YamlNode::key) == 0);
    if (is_kept || key.starts_with("subscribers[")) continue;
    applied->Add({SectionNameOfStep(step), key, after.value_or("")});
  }
}

std::vector<std::string> OmittedSubscriberKeys(const push::v1::PushSettings& stored,
                                               const push::v1::UpdatePushRequest& request,
                                               const AppliedSettings& applied) {
  std::vector<std::string> keys;
  for (int at = 0; at < request.settings().subscribers_size(); ++at) {
    const push::v1::Subscriber& after = request.settings().subscribers(at);
    const push::v1::Subscriber* const before = FindFormerSubscriber(after, stored, request);
    if (before == nullptr) continue;
    const std::string path = absl::StrCat("subscribers[", at, "].");
    if (after.match_size() < before->match_size() && !applied.Has(SettingOfSubscriber(*before))) {
      keys.push_back(path + "match");
    }
    for (const auto& header : before->headers()) {
      const auto is_same = [&header](const auto& other) {
        return absl::EqualsIgnoreCase(header.first, other.first);
      };
      if (std::none_of(after.headers().begin(), after.headers().end(), is_same) &&
          !applied.Has(SettingOfHeader(*before, header.first))) {
        keys.push_back(absl::StrCat(path, "headers.", header.first));
      }
    }
  }
  std::ranges::sort(keys);
  return keys;
}

void NoteAppliedSubscriber(const push::v1::Subscriber& subscriber, AppliedSettings* applied) {
  applied->Add(SettingOfSubscriber(subscriber));
  // A map of a message has no fixed order, and the limit must always cut at the same place.
  std::set<std::string> names;
  for (const auto& header : subscriber.headers()) names.insert(header.first);
  for (const std::string& name : names) applied->Add(SettingOfHeader(subscriber, name));
}

AppliedSetting SettingOfSubscriber(const push::v1::Subscriber& subscriber) {
  AppliedSetting setting = {.section = "subscriber " + subscriber.name(), .key = "match"};
  for (const auto& [key, before, after] : DiffSections(YamlNode(), WriteMatchKey(subscriber))) {
    absl::StrAppend(&setting.value, key, "=", after.value_or(""), "\n");
  }
  return setting;
}

}  // namespace holdfast
