#include "server/config/push_proxy.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "base/url.h"
#include "server/config/address.h"
#include "server/config/serve_config.h"

namespace holdfast {
namespace {

constexpr char kProxyNameCharacters[] = "abcdefghijklmnopqrstuvwxyz0123456789-_.";

std::vector<std::string> ExemptionEntries(const std::string& text) {
  return absl::StrSplit(absl::AsciiStrToLower(text), absl::ByAnyChar(", \t\r\n"),
                        absl::SkipEmpty());
}

// Whether the entry is meant as an address or a range. No name ends with a number.
bool IsAddressEntry(const std::string& entry) {
  const std::string host = entry.substr(0, entry.find_first_of(":/"));
  return entry.starts_with('[') || std::ranges::count(entry, ':') > 1 ||
         (!host.empty() && host.find_first_not_of("0123456789.") == std::string::npos);
}

// "example.com" of "*.example.com", ".example.com" and "example.com.". Empty: it is no name.
std::string ExemptDomainOf(absl::string_view name) {
  if (!absl::ConsumePrefix(&name, "*.")) absl::ConsumePrefix(&name, ".");
  absl::ConsumeSuffix(&name, ".");
  const bool is_name = name.find_first_not_of(kProxyNameCharacters) == absl::string_view::npos;
  return is_name ? std::string(name) : "";
}

}  // namespace

absl::StatusOr<ProxyExemptions> ProxyExemptions::Parse(const std::string& text) {
  ProxyExemptions exemptions;
  std::string ranges = "only";
  for (const std::string& entry : ExemptionEntries(text)) {
    if (entry.find('@') != std::string::npos) {
      return absl::InvalidArgumentError("an entry has a user name: list only hosts");
    }
    const absl::Status wrong = absl::InvalidArgumentError(absl::StrCat(
        "'", Printable(entry), "' is not a name, an address or a range, such as example.com, ",
        "10.0.0.5:8080, 10.1.0.0/16 or [fd00::/8]:443"));
    if (IsAddressEntry(entry)) {
      if (!PushAllowList::Parse(entry).ok()) return wrong;
      absl::StrAppend(&ranges, ",", entry);
      continue;
    }
    const size_t colon = entry.find(':');
    const std::string host = entry.substr(0, colon);
    int port = 0;
    if (colon != std::string::npos &&
        (!absl::SimpleAtoi(entry.substr(colon + 1), &port) || port < 1 || port > UINT16_MAX)) {
      return wrong;
    }
    Domain domain = {.name = ExemptDomainOf(host), .port = static_cast<uint16_t>(port)};
    if (domain.name.empty() && host != "*") return wrong;
    exemptions.domains_.push_back(std::move(domain));
  }
  ASSIGN_OR_RETURN(exemptions.ranges_, PushAllowList::Parse(ranges));
  return exemptions;
}

bool ProxyExemptions::Covers(const std::string& host, uint16_t port) const {
  const std::optional<PushAddress> address = PushAddress::Parse(host);
  if (address.has_value() && ranges_.has_value() && ranges_->Check(*address, port).ok()) {
    return true;
  }
  const std::string name = absl::StrCat(".", absl::StripSuffix(host, "."));
  return std::ranges::any_of(domains_, [&](const Domain& domain) {
    if (domain.port != 0 && domain.port != port) return false;
    return domain.name.empty() || (!address.has_value() && name.ends_with("." + domain.name));
  });
}

absl::Status ReadPushProxy(const std::string& text, ServeConfig* config) {
  std::string url(absl::StripAsciiWhitespace(text));
  if (url.empty()) return absl::InvalidArgumentError("the value is empty");
  if (url.find("://") == std::string::npos) url.insert(0, "http://");
  const size_t begin = url.find("://") + 3;
  const std::string scheme = absl::AsciiStrToLower(url.substr(0, begin));
  if (scheme != "http://" && scheme != "https://") {
    return absl::InvalidArgumentError("the URL must begin with http:// or https://");
  }
  const std::string authority(absl::StripSuffix(url.substr(begin), "/"));
  if (authority.find_first_of("/?#\\") != std::string::npos) {
    return absl::InvalidArgumentError(
        "the URL cannot have a path or a query. Percent-encode a password, or put it into "
        "--push-proxy-credentials-file");
  }
  // Programs disagree on a proxy's default port.
  if (!IsHostAndPort(authority.substr(authority.rfind('@') + 1), 1)) {
    return absl::InvalidArgumentError(
        "the URL must end with a host and a port, as http://proxy.example.com:3128 does");
  }
  config->push_proxy = scheme + authority;
  return absl::OkStatus();
}

absl::Status ReadPushNoProxy(const std::string& text, ServeConfig* config) {
  const std::string list = absl::StrJoin(ExemptionEntries(text), ",");
  if (list.empty()) return absl::InvalidArgumentError("the value is empty");
  RETURN_IF_ERROR(ProxyExemptions::Parse(list).status());
  config->push_no_proxy = list;
  return absl::OkStatus();
}

absl::Status CheckProxyFlags(const ServeConfig& config) {
  const bool has_file = !config.push_proxy_credentials_file.empty();
  if (config.push_proxy.empty()) {
    const char* const flag = has_file                        ? "--push-proxy-credentials-file"
                             : !config.push_no_proxy.empty() ? "--push-no-proxy"
                             : config.push_proxy_by_name     ? "--push-proxy-by-name"
                             : config.jwt_keys_proxy         ? "--jwt-keys-proxy"
                                                             : nullptr;
    if (flag == nullptr) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat(flag, " needs --push-proxy"));
  }
  if (config.jwt_keys_proxy && config.jwt_issuer.empty()) {
    return absl::InvalidArgumentError("--jwt-keys-proxy needs --jwt-issuer");
  }
  // The error for a missing file would repeat the password.
  const std::string& path = config.push_proxy_credentials_file;
  if (path.find(':') < path.find('/')) {
    return absl::InvalidArgumentError(
        "--push-proxy-credentials-file takes a path, not the credentials");
  }
  if (has_file && config.push_proxy.find('@') != std::string::npos) {
    return absl::InvalidArgumentError(
        "--push-proxy and --push-proxy-credentials-file both have credentials: keep one");
  }
  return absl::OkStatus();
}

std::string ProxyUrlWithoutCredentials(const std::string& url) {
  return url.empty() ? url : ShownUrl(url, UrlForm::kMaskedLogin);
}

}  // namespace holdfast
