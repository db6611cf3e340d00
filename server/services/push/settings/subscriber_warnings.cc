#include "server/services/push/settings/subscriber_warnings.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/warnings/warning_table.h"
#include "server/api/sqs_delay.h"
#include "server/net/http_client/push_url.h"

namespace holdfast {
namespace {

constexpr size_t kFilterBytesShown = 80;

bool HasMatchOperator(std::string_view item) {
  // Base64 ends with '=', and a URL has one in its query.
  const bool has_condition = item.find('=') < item.find('?') && !item.ends_with('=');
  return has_condition || item.ends_with('*');
}

bool MayPushTo(const PushUrl& url, const PushAllowList& allowed) {
  const auto allows = [&](const std::string& host) {
    const std::optional<PushAddress> address = PushAddress::Parse(host);
    return !address.has_value() || allowed.Check(*address, url.port).ok();
  };
  return url.host == "localhost" ? allows("127.0.0.1") || allows("::1") : allows(url.host);
}

}  // namespace

SettingWarnings FilterWarnings(const PushSubscriber& subscriber) {
  for (const AttributeCondition& condition : subscriber.match) {
    const std::string& name = condition.attribute;
    const bool compares = name.ends_with('!') || name.ends_with('<') || name.ends_with('>');
    for (const auto* const items : {&condition.values, &condition.prefixes}) {
      const auto item = compares ? items->begin() : std::ranges::find_if(*items, HasMatchOperator);
      if (item == items->end()) continue;
      return {{&kWarnFilterIsPlainText,
               absl::StrCat("The attribute '", Printable(name.substr(0, kFilterBytesShown)),
                            "' is compared with '", Printable(item->substr(0, kFilterBytesShown)),
                            "'.")}};
    }
  }
  return {};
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
