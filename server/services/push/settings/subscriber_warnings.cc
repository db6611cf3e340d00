#include "server/services/push/settings/subscriber_warnings.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/warnings/warning_table.h"
#include "server/api/sqs_delay.h"
#include "server/net/http_client/push_url.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

constexpr size_t kFilterBytesShown = 80;
// A rejection's message must fit into a gRPC trailer.
constexpr size_t kRemovalBytesShown = 600;
// Of subscribers with one target, whose filters may be long.
constexpr size_t kOverlapComparisonsMax = 1000;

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

// The subscribers that take the place of `old`.
std::vector<const PushSubscriber*> SuccessorsOfSubscriber(const PushSubscriber& old,
                                                          const PushSettings& after) {
  std::vector<const PushSubscriber*> found;
  for (const PushSubscriber& each : after.subscribers) {
    if (each.queue == old.queue && (each.url == old.url || each.name == old.name)) {
      found.push_back(&each);
    }
  }
  return found;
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

bool AcceptsAnItemOf(const AttributeCondition& condition, const AttributeCondition& other) {
  const auto has_prefix = [&condition](const std::string& text) {
    return std::ranges::any_of(condition.prefixes,
                               [&text](const std::string& each) { return text.starts_with(each); });
  };
  return std::ranges::any_of(other.values, has_prefix) ||
         std::ranges::any_of(other.prefixes, has_prefix) ||
         std::ranges::find_first_of(other.values, condition.values) != other.values.end();
}

// Headers may select a tenant behind a URL.
bool SubscribersShareTarget(const PushSubscriber& one, const PushSubscriber& other) {
  return one.queue == other.queue && one.url == other.url && one.headers == other.headers;
}

// Whether one job can pass both filters.
bool SubscribersOverlap(const PushSubscriber& one, const PushSubscriber& other) {
  return std::ranges::all_of(one.match, [&other](const AttributeCondition& ours) {
    const auto theirs =
        std::ranges::find(other.match, ours.attribute, &AttributeCondition::attribute);
    return theirs == other.match.end() || AcceptsAnItemOf(ours, *theirs) ||
           AcceptsAnItemOf(*theirs, ours);
  });
}

bool AlreadyGetsCopies(const PushSubscriber& subscriber, const PushSettings& before) {
  const auto old = std::ranges::find(before.subscribers, subscriber.name, &PushSubscriber::name);
  return before.mode == PushMode::kMulticast && old != before.subscribers.end() &&
         old->queue == subscriber.queue && old->url == subscriber.url &&
         old->headers == subscriber.headers && old->match == subscriber.match;
}

SettingWarnings OverlapWarnings(const PushSettings& before, const PushSettings& after) {
  if (after.mode == PushMode::kUnicast) return {};
  size_t comparisons = 0;
  for (const PushSubscriber& changed : after.subscribers) {
    if (AlreadyGetsCopies(changed, before)) continue;
    for (const PushSubscriber& other : after.subscribers) {
      if (&other == &changed || !SubscribersShareTarget(changed, other)) continue;
      if (++comparisons > kOverlapComparisonsMax) return {};
      if (!SubscribersOverlap(changed, other)) continue;
      return {{&kWarnSubscribedTwice,
               absl::StrCat("The subscriber ", SubscriberLabel(changed.name), " overlaps with ",
                            SubscriberLabel(other.name), ".")}};
    }
  }
  return {};
}

// A domain is the last two labels of a host. IP addresses and single labels name no owner. Unicast
// receivers stand in for each other, and IronMQ's do not verify signatures.
std::set<std::string> DomainsWithQueueSecret(const PushSettings& settings) {
  std::set<std::string> domains;
  if (settings.secret_per_subscriber || settings.mode == PushMode::kUnicast ||
      !settings.iron_project.empty()) {
    return domains;
  }
  for (const PushSubscriber& each : settings.subscribers) {
    const absl::StatusOr<PushUrl> url = ParsePushUrl(each.url);
    if (!url.ok() || PushAddress::Parse(url->host).has_value()) continue;
    std::string_view host = url->host;
    if (host.ends_with('.')) host.remove_suffix(1);
    const size_t last_dot = host.rfind('.');
    if (last_dot == std::string_view::npos) continue;
    const size_t dot = host.substr(0, last_dot).rfind('.');
    domains.emplace(dot == std::string_view::npos ? host : host.substr(dot + 1));
  }
  return domains;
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
  std::vector<std::string> removed;
  std::vector<std::string> narrowed;
  std::vector<std::string> unfiltered;
  for (const PushSubscriber& old : before.subscribers) {
    const std::string label = SubscriberLabel(old.name);
    const std::vector<const PushSubscriber*> next = SuccessorsOfSubscriber(old, after);
    const auto loses = [&old](const PushSubscriber* each) {
      return !MatchesLostBy(old, each).empty();
    };
    const auto named = std::ranges::find(next, old.name, &PushSubscriber::name);
    if (next.empty()) {
      const bool hides_queue = !old.queue.empty() && old.queue != old.name;
      removed.push_back(hides_queue ? absl::StrCat(label, " (queue ", old.queue, ")") : label);
    } else if (std::ranges::all_of(next, loses)) {
      const PushSubscriber* const closest = named == next.end() ? next.front() : *named;
      narrowed.push_back(absl::StrCat(label, " no longer gets jobs with ",
                                      ListOfRemovals(MatchesLostBy(old, closest), ", ")));
    } else if (named != next.end() && DropsFilterKeys(old, *named)) {
      unfiltered.push_back((*named)->match.empty() ? label : absl::StrCat(label, " in part"));
    }
  }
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

SettingWarnings SharingWarnings(const PushSettings& before, const PushSettings& after) {
  SettingWarnings found = OverlapWarnings(before, after);
  const std::set<std::string> domains = DomainsWithQueueSecret(after);
  if (domains.size() > 1 && !std::ranges::includes(DomainsWithQueueSecret(before), domains)) {
    found.push_back({&kWarnSecretShared, absl::StrCat("The queue pushes to ", *domains.begin(),
                                                      " and ", *domains.rbegin(), ".")});
  }
  return found;
}

SettingWarnings AddressWarnings(const PushSubscriber& subscriber, const PushAllowList& allowed) {
  const absl::StatusOr<PushUrl> url = ParsePushUrl(subscriber.url);
  if (!url.ok() || MayPushTo(*url, allowed)) return {};
  return {{&kWarnPushAddressNotAllowed, absl::StrCat("A subscriber is at ", url->authority, ".")}};
}

SettingWarnings CopyWarnings(std::string_view topic, const QueueRecord& subscriber) {
  const bool delays = SqsDelaySecondsOf(subscriber.options) > 0;
  // A FIFO topic has dropped the duplicates already.
  const bool deduplicates =
      !topic.ends_with(".fifo") &&
      subscriber.options.labels.Find("holdfast:sqs:ContentBasedDeduplication") == "true";
  if (!delays && !deduplicates) return {};
  return {{&kWarnCopyIgnoresSqsSettings,
           absl::StrCat("The queue ", subscriber.name, " has ",
                        delays ? "DelaySeconds." : "ContentBasedDeduplication.")}};
}

}  // namespace holdfast
