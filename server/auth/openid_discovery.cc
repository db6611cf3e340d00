#include "server/auth/openid_discovery.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "base/url.h"
#include "server/auth/jose_json.h"

namespace holdfast::auth {
namespace {

bool IsHttpsUrl(const std::string& text) { return absl::StartsWithIgnoreCase(text, "https://"); }

bool IsWebUrl(const std::string& text) {
  return IsHttpsUrl(text) || absl::StartsWithIgnoreCase(text, "http://");
}

std::string QuotedKeysUrl(const std::string& url) {
  return QuotedJose(ShownUrl(url, UrlForm::kWithPath));
}

}  // namespace

absl::StatusOr<OpenIdDiscovery> OpenIdDiscovery::Of(const std::string& issuer) {
  // Section 4.1 drops a trailing slash, but only for this URL. Comparisons keep it.
  const std::string base = issuer.substr(0, issuer.find_last_not_of('/') + 1);
  if (!IsWebUrl(base)) return absl::InvalidArgumentError("it does not begin with https://HOST");
  if (!std::all_of(issuer.begin(), issuer.end(), absl::ascii_isgraph))
    return absl::InvalidArgumentError("it has a blank, or a character that is not ASCII");
  if (issuer.find_first_of("?#") != std::string::npos)
    return absl::InvalidArgumentError("it has a query or a fragment");
  if (base.ends_with(kDiscoveryPath))
    return absl::InvalidArgumentError(absl::StrCat("it must not include ", kDiscoveryPath));
  OpenIdDiscovery discovery;
  discovery.issuer_ = issuer;
  discovery.document_url_ = base + kDiscoveryPath;
  return discovery;
}

absl::StatusOr<DiscoveredKeys> OpenIdDiscovery::Read(const std::string& document) const {
  const nlohmann::json fields = ParseJoseJson(document);
  if (!fields.is_object()) return absl::InvalidArgumentError("it is not a JSON object");
  if (JoseText(fields, "issuer") != issuer_) {
    return absl::InvalidArgumentError(absl::StrCat("it has the issuer ",
                                                   QuotedJose(JoseField(fields, "issuer")),
                                                   ", which --jwt-issuer must match exactly"));
  }
  const std::string url = JoseText(fields, "jwks_uri");
  if (url.empty()) return absl::InvalidArgumentError("it has no jwks_uri. Set --jwt-keys");
  // Plain http is for a provider on this machine. A remote one must not reach local ports with it.
  if (IsHttpsUrl(issuer_) ? !IsHttpsUrl(url) : !IsWebUrl(url)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "its jwks_uri ", QuotedKeysUrl(url),
        " does not begin with https://. Correct the provider's public URL, or set --jwt-keys"));
  }
  return DiscoveredKeys{
      .url = url,
      .shown = QuotedKeysUrl(url),
      .is_at_issuer = absl::StartsWithIgnoreCase(url, SplitUrl(document_url_).origin() + "/")};
}

}  // namespace holdfast::auth
