// Gives any bytes to each parser of the client: URLs, allow lists, Retry-After and answers.
// libcurl parses the answers, so these are only the lines that it could pass on.

#include <curl/curl.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/check.h"
#include "base/url.h"
#include "server/config/push_allow.h"
#include "server/net/http_client/answer_reader.h"
#include "server/net/http_client/push_url.h"
#include "server/net/http_client/retry_after.h"

namespace holdfast {
namespace {

void FuzzUrl(const std::string& text) {
  const absl::StatusOr<PushUrl> url = ParsePushUrl(text);
  if (!url.ok()) return;
  CHECK(url->target.starts_with('/') && url->port != 0);
  CHECK(std::ranges::all_of(url->authority + url->target, absl::ascii_isgraph));
  const std::string origin = absl::StrCat(url->is_https ? "https://" : "http://", url->authority);
  const PushUrl again = ParsePushUrl(origin).value();
  CHECK(again.host == url->host && again.port == url->port && again.credentials.empty());
  // libcurl must take every URL that a queue can store.
  const std::unique_ptr<CURLU, decltype(&curl_url_cleanup)> parsed(curl_url(), &curl_url_cleanup);
  CHECK(curl_url_set(parsed.get(), CURLUPART_URL, origin.c_str(), 0) == CURLUE_OK);
  const std::string shown = DefaultNameOfUrl(text);
  CHECK(shown.starts_with(origin) && shown.find('?') == std::string::npos);
}

void FuzzShownUrl(const std::string& text) {
  const UrlParts url = SplitUrl(text);
  std::string whole;
  for (const std::string_view part :
       {url.scheme, url.login, url.host, url.path, url.query, url.fragment})
    whole += part;
  CHECK(whole == text && url.host.find_first_of("@/?#") == std::string_view::npos);
  for (const UrlForm form : {UrlForm::kOrigin, UrlForm::kWithPath}) {
    CHECK(ShownUrl(text, form).find_first_of("@?#") == std::string::npos);
  }
  // As a password, a path or a query, no text shows.
  for (const std::string& secret :
       {"http://u:" + text + "@h", "http://h/" + text, "http://h?" + text}) {
    const std::string shown = ShownUrl(secret, UrlForm::kOrigin);
    CHECK(shown == "http://h" || shown == "(URL)");
  }
  const std::string label = ShownUrl("http://h/k" + text, UrlForm::kLabel);
  CHECK_EQ(label.size(), std::string_view("http://h/...5f0c21aa").size());
}

void FuzzAllowList(const std::string& text) {
  const absl::StatusOr<PushAllowList> list = PushAllowList::Parse(text);
  if (!list.ok()) return;
  PushAddress address;
  std::copy_n(text.begin(), std::min(text.size(), address.bytes.size()), address.bytes.begin());
  // A list that is exclusive allows nothing more.
  if (PushAllowList::Parse(text + ",only").value().Check(address, 80).ok()) {
    CHECK(list->Check(address, 80).ok());
  }
  if (const std::optional<PushAddress> own = PushAddress::Parse(text); own && own->is_ipv4()) {
    CHECK(list->Check(*own, 80).ok());
  }
}

void FuzzRetryAfter(std::string_view text) {
  const size_t end = std::min(text.find('\n'), text.size());
  const LogDuration pause =
      ParseRetryAfter(text.substr(0, end), text.substr(std::min(end + 1, text.size())),
                      absl::UnixEpoch())
          .value_or(LogDuration());
  CHECK(pause >= LogDuration() && pause <= kRetryAfterMax);
}

void FuzzAnswer(std::string_view text, uint32_t status) {
  constexpr size_t kKeptBytes = 16;
  PushAnswerReader reader(kKeptBytes);
  while (!text.empty()) {
    const std::string_view line = text.substr(0, std::min(text.find('\n'), text.size()) + 1);
    text.remove_prefix(line.size());
    reader.AddBody(line);
    if (!reader.AddHeadLine(line, status)) break;
  }
  const PushAnswer answer = reader.Take("closed", absl::UnixEpoch());
  CHECK(answer.status_code != 0 || !answer.text.empty());
  CHECK_LE(answer.text.size(),
           answer.status_code / 100 == 2 ? kKeptBytes : PushAnswerReader::kTextBytesMax);
}

}  // namespace
}  // namespace holdfast

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  const std::string text(reinterpret_cast<const char*>(data), size);
  holdfast::FuzzUrl(text);
  holdfast::FuzzShownUrl(text);
  holdfast::FuzzAllowList(text);
  holdfast::FuzzRetryAfter(text);
  for (const uint32_t status : {100u, 200u, 308u, 429u}) holdfast::FuzzAnswer(text, status);
  return 0;
}
