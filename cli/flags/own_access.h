// What the command's own credentials may do.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_FLAGS_OWN_ACCESS_H_
#define HOLDFAST_CLI_FLAGS_OWN_ACCESS_H_

#include <string>

#include "absl/status/statusor.h"
#include "client/client.h"
#include "server/auth/permissions.h"

namespace holdfast {

struct OwnAccess {
  std::string name;  // empty: anonymous
  auth::Permissions permissions = auth::Permissions::Admin();

  // Such as "'shop' has the permission inspect only for mail, shop.*", or "'shop' lacks the
  // permission monitor". Empty: it has the permission without a limit.
  std::string LimitText(auth::Permission permission) const;
};

// Makes no call without credentials, because a node admits either all anonymous calls or none.
// Errors: those of GetIdentity; UNIMPLEMENTED for a permission that this version does not know.
absl::StatusOr<OwnAccess> FetchOwnAccess(Client* client);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_OWN_ACCESS_H_
