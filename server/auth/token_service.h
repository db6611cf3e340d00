// The service holdfast.auth.v1.Tokens.
//
// Thread-safety: thread-safe; the work runs on the store's loop.
// Ownership: the loop runs until every call has finished.

#ifndef HOLDFAST_SERVER_AUTH_TOKEN_SERVICE_H_
#define HOLDFAST_SERVER_AUTH_TOKEN_SERVICE_H_

#include <cstdint>
#include <functional>
#include <optional>

#include "base/executor.h"
#include "proto/holdfast/auth/v1/auth.pb.h"
#include "rpc/service.h"
#include "server/auth/gatekeeper.h"
#include "server/auth/token_store.h"
#include "server/engine/engine.h"

namespace holdfast::auth {

class TokenService final : public rpc::Service {
 public:
  // `spread_micros` says how long a change needs to reach the other nodes. The response waits for
  // that long, so that a new token works everywhere when its creator gets it.
  TokenService(Engine* engine, TokenStore* store, Executor* loop,
               std::function<int64_t()> spread_micros, const Gatekeeper* gatekeeper,
               std::function<bool()> has_sqs_level);

  void CreateToken(rpc::Call* call, const v1::CreateTokenRequest* request,
                   v1::CreateTokenResponse* response);
  void ListTokens(rpc::Call* call, const v1::ListTokensRequest* request,
                  v1::ListTokensResponse* response);
  void RevokeToken(rpc::Call* call, const v1::RevokeTokenRequest* request,
                   v1::RevokeTokenResponse* response);
  void GetIdentity(rpc::Call* call, const v1::GetIdentityRequest* request, v1::Identity* response);

 private:
  // Runs `work` with the current tokens if the caller may still manage them, or finishes the call.
  void AsAdmin(rpc::Call* call, std::function<void()> work);
  // Deletes one expired token and runs `retry`, or finishes the call. Expired tokens stay until
  // then, so that their clients get a clear error, and a wrong clock deletes as few as possible.
  void MakeRoom(rpc::Call* call, std::function<void()> retry);
  // Fails the call, or runs `finish` once the other nodes know of the change.
  TokenStore::Written FinishWhenSpread(rpc::Call* call, Trouble on_conflict,
                                       std::function<void()> finish);
  std::optional<Failure> CheckSqsToken(const v1::Token& token, const Caller& creator) const;
  // Creating the first token does not close a node, although its creator may expect that.
  std::optional<Failure> GuardFirstToken(const rpc::Call* call) const;

  Engine* const engine_;
  TokenStore* const store_;
  Executor* const loop_;
  const std::function<int64_t()> spread_micros_;
  const Gatekeeper* const gatekeeper_;
  const std::function<bool()> has_sqs_level_;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_TOKEN_SERVICE_H_
