// An identity with its permissions and limits, as handlers see it.
//
// Thread-safety: thread-safe. Ownership: all connections of the identity share one.

#ifndef HOLDFAST_SERVER_AUTH_CALLER_H_
#define HOLDFAST_SERVER_AUTH_CALLER_H_

#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "server/api/failure.h"
#include "server/auth/permissions.h"
#include "server/auth/usage.h"
#include "server/engine/engine.h"

namespace holdfast::rpc {
class Call;
}  // namespace holdfast::rpc

namespace holdfast::auth {

class Caller {
 public:
  struct Profile {
    std::string name;
    Permissions permissions;
    Limits limits = {};
    absl::Time expires = absl::InfiniteFuture();
    std::shared_ptr<Usage> usage = std::make_shared<Usage>();
  };

  explicit Caller(Profile profile) : profile_(std::move(profile)) {}
  // A client without credentials under `--auth optional`. It has no name and every permission.
  static const Caller& Anonymous();

  const std::string& name() const { return profile_.name; }
  const Permissions& permissions() const { return profile_.permissions; }
  const Limits& limits() const { return profile_.limits; }
  absl::Time expires() const { return profile_.expires; }
  Usage& usage() const { return *profile_.usage; }

  // Leave out the queue for a permission that applies to the cluster.
  bool May(Permission permission, std::string_view queue = {}) const {
    return permissions().May(permission, queue);
  }
  bool MayAll(Permission permission) const { return permissions().MayAll(permission); }
  bool Knows(std::string_view queue) const { return permissions().Knows(queue); }

  // QUEUE_NOT_FOUND if no permission covers the queue, whether or not it exists. NOT_PERMITTED if
  // only others do.
  std::optional<Failure> Check(Permission permission, std::string_view queue) const;
  // For a queue that a request sends jobs on to: NOT_PERMITTED without `enqueue`. A QUEUE_NOT_FOUND
  // would seem to be about the request's own queue.
  std::optional<Failure> CheckTarget(std::string_view queue) const;
  // NOT_PERMITTED unless it has the permission for the cluster, or for at least one queue.
  std::optional<Failure> CheckAny(Permission permission) const;
  // IDENTITY_LIMIT.
  Failure Exceeded(const Excess& excess) const;

  void Revoke() { is_revoked_ = true; }
  bool is_revoked() const { return is_revoked_; }
  void NoteUse() {
    if (marks_.load(std::memory_order_relaxed) != (kUsed | kPresented)) marks_ = kUsed | kPresented;
  }
  // For a request that was rejected because its login has lapsed.
  void NoteLateUse() { marks_ |= kPresented; }
  // Whether NoteUse was called since the last call of this method.
  bool TakeUse() { return (marks_.fetch_and(~kUsed) & kUsed) != 0; }
  // The same for NoteUse and NoteLateUse.
  bool TakePresented() { return (marks_.fetch_and(~kPresented) & kPresented) != 0; }

 private:
  static constexpr unsigned kUsed = 1;
  static constexpr unsigned kPresented = 2;

  const Profile profile_;
  std::atomic<bool> is_revoked_{false};
  std::atomic<unsigned> marks_{0};
};

// The part of a call's guard state that handlers use. Anonymous calls have none.
struct CallAccess {
  const Caller* caller = nullptr;
  Engine* engine = nullptr;
};

// Valid for as long as the call, or a copy of its guard_state().
const Caller& CallerOf(const rpc::Call* call);
// The call's ConfinedEngine, or `unconfined` for an anonymous call. The call keeps it alive, too.
std::shared_ptr<Engine> EngineOf(const rpc::Call* call, Engine* unconfined);

inline Failure Refusal(Trouble trouble, std::string message) {
  return {.answer = &AnswerFor(trouble), .message = std::move(message)};
}

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_CALLER_H_
