#include "server/auth/jwt_rules.h"

#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/logging.h"
#include "base/printable.h"
#include "base/status_macros.h"
#include "server/auth/permissions.h"
#include "server/auth/settings_file.h"

namespace holdfast::auth {
namespace {

// Returns a claim or a value without its blanks and quotes. It refuses the typing mistakes with
// which a rule would silently never match.
absl::StatusOr<std::string> WordOfJwtRule(std::string text, const char* part) {
  const auto wrong = [part](const char* why) {
    return absl::InvalidArgumentError(absl::StrCat("the ", part, " ", why));
  };
  absl::StripAsciiWhitespace(&text);
  if (Printable(text) != text) return wrong("has a control character, or is not UTF-8");
  if (text.starts_with('"') || text.starts_with('\'')) {
    if (text.find(text.front(), 1) != text.size() - 1)
      return wrong("must end at its closing quote");
    text = text.substr(1, text.size() - 2);
  } else {
    for (const char* sign :
         {"=", ",", "\"", "[", "\u00a0", "\u200b", "\ufeff", "\u201c", "\u201d", "\u2018"}) {
      if (!absl::StrContains(text, sign)) continue;
      return wrong(
          "has an equals sign, comma, bracket, quote or invisible character. A rule has one claim "
          "and one value. If the character belongs there, use straight quotes");
    }
  }
  if (text.empty()) return wrong("is empty");
  return text;
}

}  // namespace

absl::Status JwtRules::Add(const std::string& line) {
  const size_t equals = line.find('=');
  const size_t arrow = line.find("->", equals);
  if (arrow == std::string::npos)
    return absl::InvalidArgumentError("a rule has the form CLAIM = VALUE -> PERMISSIONS");
  ASSIGN_OR_RETURN(const std::string claim, WordOfJwtRule(line.substr(0, equals), "claim"));
  ASSIGN_OR_RETURN(std::string value,
                   WordOfJwtRule(line.substr(equals + 1, arrow - equals - 1), "value"));
  const bool is_prefix = value.ends_with('*');
  if (is_prefix) value.pop_back();
  if (absl::StrContains(claim + value, "*"))
    return absl::InvalidArgumentError("a * may stand only at the end of the value");
  const std::string granted = line.substr(arrow + 2);
  const absl::StatusOr<Permissions> permissions =
      Permissions::Parse({granted.substr(0, granted.find('#'))});
  if (!permissions.ok())
    return absl::InvalidArgumentError(absl::StrCat("the rule ", permissions.status().message()));
  if (permissions->entries().empty())
    return absl::InvalidArgumentError("the rule has no permissions");
  by_claim_[claim].push_back({std::move(value), is_prefix, permissions->entries()});
  return absl::OkStatus();
}

absl::StatusOr<JwtRules> JwtRules::Parse(const std::string& text) {
  JwtRules rules;
  size_t number = 0;
  size_t count = 0;
  for (const absl::string_view raw : absl::StrSplit(text, '\n')) {
    ++number;
    const std::string line(absl::StripAsciiWhitespace(raw));
    if (line.empty() || line.starts_with('#')) continue;
    const absl::Status status =
        ++count <= kRulesMax
            ? rules.Add(line)
            : absl::InvalidArgumentError(absl::StrCat("there are more than ", kRulesMax, " rules"));
    if (!status.ok())
      return absl::InvalidArgumentError(absl::StrCat("line ", number, ": ", status.message()));
  }
  return rules;
}

absl::StatusOr<JwtRules> JwtRules::Read(const std::string& path) {
  const absl::StatusOr<std::string> text = ReadSettingsFile(path, 1 << 20);
  absl::StatusOr<JwtRules> rules = text.ok() ? Parse(*text) : text.status();
  if (!rules.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("could not use --jwt-rules ", Printable(path),
                                                   ": ", rules.status().message()));
  }
  return rules;
}

void JwtRules::LogEditableClaims() const {
  for (const char* claim :
       {"email", "name", "given_name", "family_name", "nickname", "preferred_username"}) {
    if (!by_claim_.contains(claim)) continue;
    LogEvent(Severity::kWarning, "jwt_claim_editable",
             absl::StrCat("--jwt-rules matches the claim ", claim,
                          ". If users can edit it, they can grant themselves permissions. Match "
                          "sub, a role or a group instead"));
  }
}

std::set<std::string> JwtRules::Grants(const ValuesOfClaim& values_of) const {
  std::set<std::string> granted;
  for (const auto& [claim, grants] : by_claim_) {
    const std::set<std::string> values = values_of(claim);
    for (const Grant& grant : grants) {
      const auto next = values.lower_bound(grant.value);
      if (next == values.end()) continue;
      if (grant.is_prefix ? next->starts_with(grant.value) : *next == grant.value)
        granted.insert(grant.permissions.begin(), grant.permissions.end());
    }
  }
  return granted;
}

}  // namespace holdfast::auth
