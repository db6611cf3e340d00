#include "server/net/http_client/push_url.h"

#include <arpa/inet.h>
#include <netinet/in.h>

#include <algorithm>
#include <charconv>
#include <system_error>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/escapes.h"
#include "base/status_macros.h"
#include "base/url.h"
#include "base/utf8.h"

namespace holdfast {
namespace {

constexpr size_t kUrlHostBytesMax = 253;
constexpr size_t kUrlLabelBytesMax = 63;
constexpr PlainBytes kPlainInUrlTargets = AlphanumericsAnd("-._~!$&'()*+,;=:@/?%[]|");

// Spaces and marks without a glyph, which come along when a URL is copied from a page or a chat.
constexpr std::pair<char32_t, char32_t> kInvisibleInUrls[] = {
    {0x80, 0xA0},     {0xAD, 0xAD},     {0x61C, 0x61C},   {0x1680, 0x1680}, {0x180E, 0x180E},
    {0x2000, 0x200F}, {0x2028, 0x202F}, {0x205F, 0x206F}, {0x3000, 0x3000}, {0xFEFF, 0xFEFF}};

absl::Status CheckUrlIsVisible(std::string_view text) {
  for (size_t at = 0; at < text.size(); ++at) {
    const auto byte = static_cast<unsigned char>(text[at]);
    if (absl::ascii_iscntrl(byte)) return absl::InvalidArgumentError("has a control character");
    if (byte < 0x80) continue;
    const Utf8Character character = FirstCharacter(text.substr(at));
    for (const auto& [first, last] : kInvisibleInUrls) {
      if (character.bytes == 0 || character.code < first || character.code > last) continue;
      return absl::InvalidArgumentError(absl::StrFormat(
          "has the invisible character U+%04X at byte %d. Remove it, or percent-encode it",
          static_cast<uint32_t>(character.code), at + 1));
    }
  }
  return absl::OkStatus();
}

// Resolvers and browsers take a host with such a last label for an IPv4 address.
bool IsNumericLabel(std::string_view label) {
  return label.starts_with("0x")
             ? label.find_first_not_of("0123456789abcdef", 2) == std::string_view::npos
             : label.find_first_not_of("0123456789") == std::string_view::npos;
}

absl::Status CheckUrlHostName(const std::string& host) {
  if (host.empty()) return absl::InvalidArgumentError("has no host");
  if (in_addr address = {}; inet_pton(AF_INET, host.c_str(), &address) == 1) {
    return absl::OkStatus();
  }
  if (host.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-_.") != std::string::npos) {
    return absl::InvalidArgumentError(
        "has a host with other characters than letters, digits, '-', '_' and '.'. Write an "
        "international name in its xn-- form");
  }
  std::string_view rest = host;
  if (rest.ends_with('.')) rest.remove_suffix(1);
  if (rest.size() > kUrlHostBytesMax) {
    return absl::InvalidArgumentError("has a host of more than 253 bytes");
  }
  std::string_view label;
  for (size_t begin = 0; begin <= rest.size(); begin += label.size() + 1) {
    label = rest.substr(begin, rest.find('.', begin) - begin);
    if (label.empty() || label.size() > kUrlLabelBytesMax) {
      return absl::InvalidArgumentError("has a host with an empty part, or one above 63 bytes");
    }
  }
  if (!IsNumericLabel(label)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "has a host that ends in a number. Write an IPv4 address as four numbers from 0 to 255, "
      "without leading zeros");
}

absl::Status ReadUrlHostAndPort(std::string_view text, PushUrl* url) {
  const bool is_bracketed = text.starts_with('[');
  const size_t end = std::min(text.find(is_bracketed ? ']' : ':'), text.size());
  url->host = absl::AsciiStrToLower(std::string(text.substr(0, end)));
  if (is_bracketed) {
    url->host.erase(0, 1);
    in6_addr address = {};
    if (end == text.size() || inet_pton(AF_INET6, url->host.c_str(), &address) != 1) {
      return absl::InvalidArgumentError("has no IPv6 address in its brackets");
    }
    url->authority = absl::StrCat("[", url->host, "]");
  } else {
    RETURN_IF_ERROR(CheckUrlHostName(url->host));
    url->authority = url->host;
  }
  const std::string_view port = text.substr(is_bracketed ? end + 1 : end);
  const uint16_t usual = url->is_https ? 443 : 80;
  url->port = usual;
  if (port.empty() || port == ":") return absl::OkStatus();
  const auto [stop, error] = std::from_chars(port.data() + 1, port.data() + port.size(), url->port);
  if (port[0] != ':' || error != std::errc() || stop != port.data() + port.size() ||
      url->port == 0) {
    return absl::InvalidArgumentError(
        "has no port from 1 to 65535 after its host. Put an IPv6 address in brackets, and "
        "percent-encode a password");
  }
  if (url->port != usual) absl::StrAppend(&url->authority, ":", url->port);
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<PushUrl> ParsePushUrl(std::string_view text) {
  if (text.size() > kPushUrlBytesMax) {
    return absl::InvalidArgumentError(absl::StrCat("has more than ", kPushUrlBytesMax, " bytes"));
  }
  text.remove_prefix(std::min(text.find_first_not_of(" \t\r\n"), text.size()));
  text = text.substr(0, text.find_last_not_of(" \t\r\n") + 1);
  RETURN_IF_ERROR(CheckUrlIsVisible(text));
  const UrlParts parts = SplitUrl(text);
  const std::string scheme = absl::AsciiStrToLower(std::string(parts.scheme));
  if (scheme != "http://" && scheme != "https://") {
    return absl::InvalidArgumentError("must begin with http:// or https://");
  }
  PushUrl url = {.is_https = scheme == "https://"};
  url.target = PercentEncoded(parts.path.empty() ? "/" : parts.path, kPlainInUrlTargets);
  url.target += PercentEncoded(parts.query, kPlainInUrlTargets);
  // Browsers take it for a slash, and would see another host.
  if (text.find('\\') < scheme.size() + parts.login.size() + parts.host.size()) {
    return absl::InvalidArgumentError("has a backslash before its path");
  }
  const std::string_view user = parts.credentials();
  url.credentials = PercentDecodedLeniently(user);
  if (!user.empty() && user.find(':') == std::string_view::npos) url.credentials += ':';
  RETURN_IF_ERROR(ReadUrlHostAndPort(parts.host, &url));
  return url;
}

std::string DefaultNameOfUrl(std::string_view text) {
  const absl::StatusOr<PushUrl> url = ParsePushUrl(text);
  if (!url.ok()) return "";
  return absl::StrCat(url->is_https ? "https://" : "http://", url->authority,
                      url->target.substr(0, url->target.find('?')));
}

}  // namespace holdfast
