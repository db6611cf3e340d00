#include "server/auth/token_expiry.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"

namespace holdfast::auth {
namespace {

constexpr absl::Duration kTokenNoticeMax = absl::Hours(14 * 24);
// Slightly more than a day, because `created` may be rounded, and a daily job may be late.
constexpr absl::Duration kAboutADay = absl::Hours(25);
constexpr absl::Duration kStillPresentedFor = absl::Minutes(10);
// A client may need a rejected call to notice that it must load its next token.
constexpr absl::Duration kTokenSwitchTime = absl::Seconds(5);

// `newest`: when the last working token with the same permissions was created.
bool IsExpiryHarmful(const TokenLife& token, absl::Time newest, absl::Time now) {
  const absl::Duration lifetime = token.expires - token.created;
  const absl::Duration notice = std::min(lifetime / 5, kTokenNoticeMax);
  const bool is_brief = lifetime <= kAboutADay;
  const bool has_expired = now >= token.expires;
  if (!has_expired && (is_brief || token.expires - now > notice)) return false;
  if (!is_brief && newest <= token.created + lifetime / 2) {
    return token.idle <= (has_expired ? kAboutADay : notice);
  }
  return token.idle <= kStillPresentedFor &&
         (!has_expired || now - token.idle >= token.expires + kTokenSwitchTime);
}

std::string ExpirySentence(const TokenLife& token, absl::Time now) {
  return absl::StrCat(
      "the token '", token.name, "' ",
      now < token.expires ? "is in use and expires" : "expired while in use,",
      absl::FormatTime(" at %Y-%m-%dT%H:%M:%SZ", token.expires, absl::UTCTimeZone()),
      ": create another, deploy it, and revoke this one");
}

}  // namespace

std::vector<std::string> TokenExpiryFindings(const std::vector<TokenLife>& tokens, absl::Time now) {
  std::map<size_t, absl::Time> newest;
  for (const TokenLife& token : tokens) {
    absl::Time& created = newest[token.permissions_hash];
    if (now < token.expires) created = std::max(created, token.created);
  }
  std::multimap<absl::Time, const TokenLife*> harmful;
  for (const TokenLife& token : tokens) {
    if (IsExpiryHarmful(token, newest[token.permissions_hash], now)) {
      harmful.emplace(token.expires, &token);
    }
  }
  std::vector<std::string> findings;
  for (const auto& [expires, token] : harmful) {
    if (findings.size() == kExpiringTokensNamedMax) {
      findings.push_back(absl::StrCat("in all, ", harmful.size(),
                                      " tokens in use expire soon or have expired: see holdfast "
                                      "token list"));
      break;
    }
    findings.push_back(ExpirySentence(*token, now));
  }
  return findings;
}

}  // namespace holdfast::auth
