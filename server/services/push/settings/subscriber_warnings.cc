#include "server/services/push/settings/subscriber_warnings.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/warnings/warning_table.h"
#include "server/net/http_client/push_url.h"
#include "server/services/push/push_plan.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

constexpr size_t kFilterBytesShown = 80;
// A rejection's message must fit into a gRPC trailer.
constexpr size_t kRemovalBytesShown = 600;

std::string ShownFilterText(const std::string& text) {
  return Printable(text.substr(0, kFilterBytesShown));
}

bool IsQuotedMatchItem(std::string_view item) {
  if (item.size() < 2) return false;
  const bool has_quotes =
      (item.front() == '"' || item.front() == '\'') && item.back() == item.front();
  return has_quotes || item.starts_with("[\"") || item.starts_with("['");
}

bool HasMatchOperator(std::string_view item) {
  // Base64 ends with '=', and a URL has one in its query.
  const bool has_condition = item.find('=') < item.find('?') && !item.ends_with('=');
  // A message id is in angle brackets.
  const bool compares = item.size() > 1 && item.find_first_of("<>!^") == 0 && !item.ends_with('>');
  const bool has_wildcard = item.find('*') != std::string_view::npos || item == "#" ||
                            item.starts_with("#.") || item.ends_with(".#");
  return has_condition || compares || has_wildcard || IsQuotedMatchItem(item);
}

using SubscriberRefs = std::vector<const PushSubscriber*>;

// The subscribers that take the place of `old`. Jobs know their recipients by name, so only a
// default name can be replaced. Headers may select a tenant behind a URL, so that needs the same
// values.
SubscriberRefs SuccessorsOfSubscriber(const PushSubscriber& old, const PushSettings& after) {
  const bool is_unnamed = old.name == DefaultNameOfSubscriber(old);
  SubscriberRefs found;
  for (const PushSubscriber& each : after.subscribers) {
    const auto differs = [&each](const PushHeader& was) {
      return std::ranges::any_of(each.headers, [&was](const PushHeader& now) {
        return absl::EqualsIgnoreCase(now.name, was.name) && now.value != was.value;
      });
    };
    const bool has_target =
        is_unnamed && each.url == old.url && std::ranges::none_of(old.headers, differs);
    if (each.queue == old.queue && (each.name == old.name || has_target)) found.push_back(&each);
  }
  return found;
}

std::vector<std::string> HeadersLostBy(const PushSubscriber& old, const PushSubscriber* next) {
  std::vector<std::string> lost;
  for (const PushHeader& was : old.headers) {
    const auto is_same = [&was](const PushHeader& now) {
      return absl::EqualsIgnoreCase(now.name, was.name);
    };
    if (std::ranges::none_of(next->headers, is_same)) lost.push_back(ShownFilterText(was.name));
  }
  return lost;
}

// Describes the jobs that `old` gets and `next` does not, as in "type=paid".
std::vector<std::string> MatchesLostBy(const PushSubscriber& old, const PushSubscriber* next) {
  std::vector<std::string> lost;
  for (const AttributeCondition& now : next->match) {
    const std::string name = ShownFilterText(now.attribute);
    const auto was = std::ranges::find(old.match, now.attribute, &AttributeCondition::attribute);
    if (was == old.match.end()) {
      lost.push_back(absl::StrCat("an unlisted or missing ", name));
      continue;
    }
    const auto has_prefix = [&now](const std::string& text) {
      return std::ranges::any_of(
          now.prefixes, [&text](const std::string& prefix) { return text.starts_with(prefix); });
    };
    for (const std::string& value : was->values) {
      if (has_prefix(value) || std::ranges::count(now.values, value) > 0) continue;
      lost.push_back(absl::StrCat(name, "=", ShownFilterText(value)));
    }
    for (const std::string& prefix : was->prefixes) {
      if (has_prefix(prefix)) continue;
      lost.push_back(absl::StrCat(name, " beginning with '", ShownFilterText(prefix), "'"));
    }
  }
  return lost;
}

// Whether the filter of `next` has some or none of the attributes of `old`, but not all or others.
bool DropsFilterKeys(const PushSubscriber& old, const PushSubscriber* next) {
  return next->match.size() < old.match.size() &&
         std::ranges::all_of(next->match, [&old](const AttributeCondition& now) {
           return std::ranges::count(old.match, now.attribute, &AttributeCondition::attribute) > 0;
         });
}

std::string ListOfRemovals(const std::vector<std::string>& items, const char* separator) {
  std::string text;
  for (size_t i = 0; i < items.size(); ++i) {
    if (text.size() > kRemovalBytesShown)
      return absl::StrCat(text, " and ", items.size() - i, " more");
    absl::StrAppend(&text, i == 0 ? "" : separator, items[i]);
  }
  return text;
}

bool MayPushTo(const PushUrl& url, const PushAllowList& allowed) {
  const auto allows = [&](const std::string& host) {
    const std::optional<PushAddress> address = PushAddress::Parse(host);
    return !address.has_value() || allowed.Check(*address, url.port).ok();
  };
  return url.host == "localhost" ? allows("127.0.0.1") || allows("::1") : allows(url.host);
}

// What a change takes from its subscribers, in words.
struct SubscriberLosses {
  std::vector<std::string> removed;
  std::vector<std::string> narrowed;
  std::vector<std::string> unfiltered;
};

void AddLossesOfSubscriber(const PushSubscriber& old, const SubscriberRefs& next,
                           SubscriberLosses* losses) {
  const std::string label = SubscriberLabel(old.name);
  if (next.empty()) {
    const bool hides_queue = !old.queue.empty() && old.queue != old.name;
    losses->removed.push_back(hides_queue ? absl::StrCat(label, " (queue ", old.queue, ")")
                                          : label);
    return;
  }
  const auto named = std::ranges::find(next, old.name, &PushSubscriber::name);
  const auto keeps_jobs = [&old](const PushSubscriber* each) {
    return MatchesLostBy(old, each).empty();
  };
  const auto keeper = std::ranges::find_if(next, keeps_jobs);
  const PushSubscriber* const closest = named != next.end()    ? *named
                                        : keeper != next.end() ? *keeper
                                                               : next.front();
  for (const std::string& header : HeadersLostBy(old, closest)) {
    losses->removed.push_back(absl::StrCat("the header ", header, " of ", label));
  }
  if (keeper == next.end()) {
    losses->narrowed.push_back(absl::StrCat(label, " no longer gets jobs with ",
                                            ListOfRemovals(MatchesLostBy(old, closest), ", ")));
  } else if (DropsFilterKeys(old, closest)) {
    losses->unfiltered.push_back(closest->match.empty() ? label : absl::StrCat(label, " in part"));
  }
}

// Unicast receivers stand in for each other, and IronMQ's do not verify signatures.
std::set<std::string> HostsWithQueueSecret(const PushSettings& settings) {
  std::set<std::string> hosts;
  if (settings.secret_per_subscriber || settings.mode == PushMode::kUnicast ||
      !settings.iron_project.empty()) {
    return hosts;
  }
  for (const PushSubscriber& each : settings.subscribers) {
    if (const absl::StatusOr<PushUrl> url = ParsePushUrl(each.url); url.ok())
      hosts.insert(url->host);
  }
  return hosts;
}

SettingWarnings SharedSecretWarnings(const PushSettings& before, const PushSettings& after) {
  const std::set<std::string> hosts = HostsWithQueueSecret(after);
  if (hosts.size() < 2 || std::ranges::includes(HostsWithQueueSecret(before), hosts)) return {};
  return {{&kWarnSecretShared, absl::StrCat("The queue would push to ", *hosts.begin(), " and ",
                                            *hosts.rbegin(), ".")}};
}

// The subscriber without the values and prefixes that its name or its target already had.
PushSubscriber WithNewMatchItems(PushSubscriber subscriber, const PushSettings& before) {
  const auto erase = [](const std::vector<std::string>& known, std::vector<std::string>* items) {
    std::erase_if(*items,
                  [&](const std::string& item) { return std::ranges::count(known, item) > 0; });
  };
  for (const PushSubscriber& old : before.subscribers) {
    if (old.queue != subscriber.queue ||
        (old.name != subscriber.name && old.url != subscriber.url)) {
      continue;
    }
    for (AttributeCondition& now : subscriber.match) {
      const auto was = std::ranges::find(old.match, now.attribute, &AttributeCondition::attribute);
      if (was == old.match.end()) continue;
      erase(was->values, &now.values);
      erase(was->prefixes, &now.prefixes);
    }
  }
  return subscriber;
}

}  // namespace

SettingWarnings FilterWarnings(const PushSubscriber& subscriber) {
  for (const AttributeCondition& condition : subscriber.match) {
    const std::string& name = condition.attribute;
    const bool compares = name.ends_with('!') || name.ends_with('<') || name.ends_with('>') ||
                          name.ends_with('~') || IsQuotedMatchItem(name);
    for (const auto* const items : {&condition.values, &condition.prefixes}) {
      const auto item = compares ? items->begin() : std::ranges::find_if(*items, HasMatchOperator);
      if (item == items->end()) continue;
      return {{&kWarnFilterIsPlainText,
               absl::StrCat("The attribute '", ShownFilterText(name), "' is compared with '",
                            ShownFilterText(*item), "'.")}};
    }
  }
  return {};
}

SettingWarnings RemovalWarnings(const PushSettings& before, const PushSettings& after) {
  SubscriberLosses losses;
  for (const PushSubscriber& old : before.subscribers) {
    AddLossesOfSubscriber(old, SuccessorsOfSubscriber(old, after), &losses);
  }
  const auto& [removed, narrowed, unfiltered] = losses;
  SettingWarnings found;
  if (!removed.empty()) {
    found.push_back({&kWarnSubscriberRemoved,
                     absl::StrCat("The change removes ", ListOfRemovals(removed, ", "), ".")});
  }
  if (!narrowed.empty()) {
    found.push_back({&kWarnFilterNarrowed,
                     absl::StrCat("The subscriber ", ListOfRemovals(narrowed, "; "), ".")});
  }
  if (!unfiltered.empty()) {
    found.push_back({&kWarnFilterRemoved, absl::StrCat("The change removes the filter of ",
                                                       ListOfRemovals(unfiltered, ", "), ".")});
  }
  return found;
}

SettingWarnings AddressWarnings(const PushSubscriber& subscriber, const PushAllowList& allowed) {
  const absl::StatusOr<PushUrl> url = ParsePushUrl(subscriber.url);
  if (!url.ok() || MayPushTo(*url, allowed)) return {};
  return {{&kWarnPushAddressNotAllowed, absl::StrCat("A subscriber is at ", url->authority, ".")}};
}

SettingWarnings CopyWarnings(std::string_view topic, const QueueRecord& subscriber) {
  if (!subscriber.name.ends_with(".fifo") || topic.ends_with(".fifo")) return {};
  return {{&kWarnCopyIgnoresSqsSettings, absl::StrCat("The subscriber is ", subscriber.name, ".")}};
}

PushSettings WithoutBorrowedNames(const PushSettings& before, PushSettings after,
                                  const std::set<std::string>& given) {
  const auto target_of = [](const PushSubscriber& subscriber) {
    return ParsePushUrl(subscriber.url).value_or(PushUrl()).target;
  };
  for (PushSubscriber& each : after.subscribers) {
    const auto old = std::ranges::find(before.subscribers, each.name, &PushSubscriber::name);
    if (old == before.subscribers.end() || given.contains(each.name)) continue;
    if (target_of(*old) != target_of(each)) each.name.clear();
  }
  return after;
}

SettingWarnings SubscriberChangeWarnings(std::string_view topic, const PushSettings& before,
                                         const PushSettings& after) {
  if (before == after) return {};
  SettingWarnings found = RemovalWarnings(before, after);
  const auto add = [&found](const SettingWarnings& more) {
    found.insert(found.end(), more.begin(), more.end());
  };
  for (const PushSubscriber& each : after.subscribers) {
    add(FilterWarnings(WithNewMatchItems(each, before)));
    if (std::ranges::count(before.subscribers, each.queue, &PushSubscriber::queue) > 0) continue;
    QueueRecord queue;
    queue.name = each.queue;
    add(CopyWarnings(topic, queue));
  }
  add(SharedSecretWarnings(before, after));
  return found;
}

}  // namespace holdfast
