// Finds the push subscribers that a token has added. They outlast its revocation.
//
// Bounds: 1000 subscribers and 3 s. The response says if the search ended early.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_TOKEN_SUBSCRIPTIONS_H_
#define HOLDFAST_SERVER_AUTH_TOKEN_SUBSCRIPTIONS_H_

#include <string>

#include "proto/holdfast/auth/v1/auth.pb.h"
#include "rpc/call.h"
#include "server/engine/engine.h"

namespace holdfast::auth {

// Fills the response, and finishes the call with OK.
void FinishWithSubscriptions(Engine* engine, const std::string& token, rpc::Call* call,
                             v1::RevokeTokenResponse* response);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_TOKEN_SUBSCRIPTIONS_H_
