#include "base/url.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/prng.h"

namespace holdfast {
namespace {

// A label must fit wherever a subscriber's name does.
constexpr size_t kLabelOriginBytesMax = 100;
constexpr size_t kShownHostBytesMax = 260;

bool IsOnlyAnOrigin(const UrlParts& url) {
  if (!url.credentials().empty() || !url.query.empty()) return false;
  if (url.fragment.empty()) return url.path.size() <= 1;
  // Default names of subscribers that would be equal end in "#2", "#3" and so on.
  return url.path == "/" && url.fragment.size() <= std::string_view("#100").size() &&
         std::ranges::all_of(url.fragment.substr(1), absl::ascii_isdigit);
}

std::string LabelOfUrl(std::string_view text, const UrlParts& url) {
  if (url.scheme.empty() || IsOnlyAnOrigin(url)) return std::string(text);
  uint64_t hash = 0;
  for (const char c : text) hash = Prng(hash + static_cast<uint8_t>(c)).Next();
  return absl::StrCat(url.origin().substr(0, kLabelOriginBytesMax), "/...",
                      absl::Hex(hash >> 32, absl::kZeroPad8));
}

// With an "@" after the host, what looks like the host may be the start of a password.
bool HasDoubtfulOrigin(std::string_view text, const UrlParts& url) {
  const std::string_view scheme = url.scheme.substr(0, url.scheme.find("://"));
  return scheme.size() > std::string_view("https").size() ||
         !std::ranges::all_of(scheme, absl::ascii_isalnum) ||
         text.find('@', url.scheme.size() + url.login.size()) != std::string_view::npos;
}

}  // namespace

UrlParts SplitUrl(std::string_view text) {
  const auto take = [&text](size_t bytes) {
    const std::string_view part = text.substr(0, bytes);
    text.remove_prefix(part.size());
    return part;
  };
  UrlParts url;
  const size_t colon = text.find("://");
  url.scheme = take(colon == std::string_view::npos ? 0 : colon + 3);
  const size_t at = text.rfind('@', text.find_first_of("/?#"));
  url.login = take(at == std::string_view::npos ? 0 : at + 1);
  url.host = take(text.find_first_of("/?#"));
  url.path = take(text.find_first_of("?#"));
  url.query = take(text.find('#'));
  url.fragment = text;
  return url;
}

std::string ShownUrl(std::string_view text, UrlForm form) {
  const UrlParts url = SplitUrl(text);
  if (form == UrlForm::kLabel) return LabelOfUrl(text, url);
  if (HasDoubtfulOrigin(text, url) || (url.scheme.empty() && form != UrlForm::kWithPath)) {
    return "(URL)";
  }
  std::string shown(url.scheme);
  if (form == UrlForm::kMaskedLogin && !url.login.empty()) shown += "***@";
  shown += url.host.substr(0, kShownHostBytesMax);
  if (form == UrlForm::kWithPath) shown += url.path;
  return shown;
}

bool LooksLikeKey(std::string_view segment) {
  constexpr size_t kKeyBytesMin = 6;
  constexpr size_t kWordBytesMax = 20;
  size_t letters = 0;
  for (const char c : segment) {
    const auto byte = static_cast<unsigned char>(c);
    if (absl::ascii_isdigit(byte) && segment.size() >= kKeyBytesMin) return true;
    letters = absl::ascii_isalpha(byte) ? letters + 1 : 0;
    if (letters > kWordBytesMax) return true;
  }
  return false;
}

bool HasKeyInPath(const UrlParts& url) {
  const std::string rest = std::string(url.path).append(url.fragment);
  const std::vector<std::string> segments = absl::StrSplit(rest, absl::ByAnyChar("/#"));
  return std::ranges::any_of(segments, LooksLikeKey);
}

}  // namespace holdfast
