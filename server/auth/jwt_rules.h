// The rules of --jwt-rules, which grant permissions for a provider's own roles and subjects.
//
//   # CLAIM = VALUE -> PERMISSIONS
//   realm_access.roles = Mail Team      -> inspect:mail.*, manage:mail.*
//   sub = system:serviceaccount:mail:*  -> work:mail.*
//
// Bounds: kRulesMax rules in a file of 1 MiB. Thread-safety: an immutable value.

#ifndef HOLDFAST_SERVER_AUTH_JWT_RULES_H_
#define HOLDFAST_SERVER_AUTH_JWT_RULES_H_

#include <cstddef>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"

namespace holdfast::auth {

class JwtRules {
 public:
  static constexpr size_t kRulesMax = 1000;
  using ValuesOfClaim = std::function<std::set<std::string>(const std::string& claim)>;

  // Errors: INVALID_ARGUMENT, "line N: REASON".
  static absl::StatusOr<JwtRules> Parse(const std::string& text);
  // Errors: INVALID_ARGUMENT, with the flag and the file.
  static absl::StatusOr<JwtRules> Read(const std::string& path);

  // Warns of rules on claims that users can often change themselves.
  void LogEditableClaims() const;
  // The permissions of all rules that match.
  std::set<std::string> Grants(const ValuesOfClaim& values_of) const;

 private:
  struct Grant {
    std::string value;
    bool is_prefix = false;
    std::vector<std::string> permissions;
  };

  absl::Status Add(const std::string& line);

  std::map<std::string, std::vector<Grant>> by_claim_;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_JWT_RULES_H_
