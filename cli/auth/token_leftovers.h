// Names the schedules and bulk tasks that outlast a revoked token. They keep running, because most
// revocations are part of a rotation.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_AUTH_TOKEN_LEFTOVERS_H_
#define HOLDFAST_CLI_AUTH_TOKEN_LEFTOVERS_H_

#include "client/client.h"
#include "proto/holdfast/auth/v1/auth.pb.h"

namespace holdfast {

// Prints up to 20 commands of each kind on standard error, or says that a search failed. Schedules
// do not record their author, so it names all that the token was allowed to set.
void WarnOfTokenLeftovers(const auth::v1::Token& token, Client* client);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_AUTH_TOKEN_LEFTOVERS_H_
