#include "cli/apply/omitted_keys.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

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
};

bool SectionDecidesKey(const YamlNode& section, const std::string& key) {
  const YamlNode* const attributes = section.Find("sqs");
  return section.Find(key) != nullptr ||
         std::ranges::any_of(kKeysDecidedByOthers, [&](const auto& pair) {
           return pair.first == key &&
                  (section.Find(pair.second) != nullptr ||
                   (attributes != nullptr && attributes->Find(pair.second) != nullptr));
         });
}

}  // namespace

std::vector<std::string> OmittedKeysOf(const ApplyStep& step, const YamlNode& section) {
  std::vector<std::string> keys;
  for (const auto& [key, before, after] : step.differences) {
    if (!before.has_value()) continue;
    const bool is_nested = key.find_first_of(".[") != std::string::npos;
    const bool is_omitted = is_nested ? key.starts_with("attributes.") && !after.has_value()
                                      : !SectionDecidesKey(section, key);
    if (is_omitted) keys.push_back(key);
  }
  return keys;
}

std::vector<std::string> OmittedSubscriberKeys(const push::v1::PushSettings& stored,
                                               const push::v1::UpdatePushRequest& request) {
  std::vector<std::string> keys;
  for (int at = 0; at < request.settings().subscribers_size(); ++at) {
    const push::v1::Subscriber& after = request.settings().subscribers(at);
    for (const push::v1::Subscriber& before : stored.subscribers()) {
      if (before.name() != after.name()) continue;
      const std::string path = absl::StrCat("subscribers[", at, "].");
      if (after.match_size() < before.match_size()) keys.push_back(path + "match");
      for (const auto& header : before.headers()) {
        const auto is_same = [&header](const auto& other) {
          return absl::EqualsIgnoreCase(header.first, other.first);
        };
        if (std::none_of(after.headers().begin(), after.headers().end(), is_same)) {
          keys.push_back(absl::StrCat(path, "headers.", header.first));
        }
      }
    }
  }
  std::ranges::sort(keys);
  return keys;
}

}  // namespace holdfast
