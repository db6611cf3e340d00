// Puts every gRPC and JSON call through the Gatekeeper, and audits its result.
//
// A connection keeps its Login, so a further call with the same token costs one comparison instead
// of a digest. An anonymous call allocates nothing.
//
// Thread-safety: as rpc::Guard. Ownership: the gatekeeper and the engine outlive it.

#ifndef HOLDFAST_SERVER_AUTH_CALL_GUARD_H_
#define HOLDFAST_SERVER_AUTH_CALL_GUARD_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <string_view>
#include <unordered_map>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "rpc/call.h"
#include "rpc/guard.h"
#include "server/auth/gatekeeper.h"
#include "server/engine/engine.h"

namespace holdfast::auth {

class CallGuard final : public rpc::Guard {
 public:
  CallGuard(Gatekeeper* gatekeeper, Engine* engine) : gatekeeper_(gatekeeper), engine_(engine) {}

  grpc::Status OnCall(rpc::Call* call) override;
  grpc::Status OnMessage(rpc::Call* call, const rpc::Message& message, size_t size_bytes) override;
  void OnEnd(rpc::Call* call, const rpc::Message* request, const grpc::Status& status) override;

 private:
  std::optional<Failure> CheckNode(const rpc::Call& call) const;
  std::optional<Failure> CheckClient(rpc::Call* call);
  void NoteAnonymous(const rpc::Call* call);
  std::optional<Failure> CheckTarget(const rpc::Call& call, std::string_view queue) const;
  std::optional<Failure> Confine(rpc::Call* call, const Rule& rule,
                                 const std::shared_ptr<const Login>& login) const;

  Gatekeeper* const gatekeeper_;
  Engine* const engine_;
  absl::Mutex mutex_;
  std::unordered_map<const rpc::Call*, AnonymousCallers::Stream> anonymous_streams_
      ABSL_GUARDED_BY(mutex_);
};

// Whether the guard has aborted the call, because its credentials lapsed or can no longer be
// checked. The client is not at fault then. It is true before the observer's OnCancel.
bool WasEndedByGuard(const rpc::Call& call);
// Whether the caller's credentials have been revoked. False if they have only expired.
bool WasRevoked(const rpc::Call& call);

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_CALL_GUARD_H_
