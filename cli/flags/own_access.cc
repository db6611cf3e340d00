#include "cli/flags/own_access.h"

#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status_macros.h"
#include "proto/holdfast/auth/v1/auth.pb.h"

namespace holdfast {

std::string OwnAccess::LimitText(auth::Permission permission) const {
  if (permissions.MayAll(permission)) return "";
  if (!permissions.MayAny(permission)) {
    return absl::StrCat("'", name, "' lacks the permission ", auth::NameOf(permission));
  }
  std::vector<std::string> patterns;
  for (const auth::QueuePattern& pattern : permissions.PatternsOf(permission)) {
    patterns.push_back(pattern.Text());
  }
  return absl::StrCat("'", name, "' has the permission ", auth::NameOf(permission), " only for ",
                      absl::StrJoin(patterns, ", "));
}

absl::StatusOr<OwnAccess> FetchOwnAccess(Client* client) {
  const ClientCredentials& credentials = client->options().credentials;
  if (credentials.token.empty() && !credentials.token_source && credentials.cert_pem.empty()) {
    return OwnAccess();
  }
  ASSIGN_OR_RETURN(const auth::v1::Identity identity,
                   client->Call<auth::v1::Identity>("/holdfast.auth.v1.Tokens/GetIdentity",
                                                    auth::v1::GetIdentityRequest()));
  if (identity.name().empty()) return OwnAccess();
  const std::vector<std::string> entries(identity.allow().begin(), identity.allow().end());
  absl::StatusOr<auth::Permissions> permissions = auth::Permissions::Parse(entries);
  if (!permissions.ok()) {
    return absl::UnimplementedError("the token has a permission that this version does not know");
  }
  return OwnAccess{.name = identity.name(), .permissions = *std::move(permissions)};
}

}  // namespace holdfast
