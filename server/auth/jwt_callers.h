// The identities of verified JWTs, and the key file behind them. Each JWT is verified once.
//
// Bounds: kJwtsMax JWTs; those that no connection uses make room for new ones.
// Thread-safety: Reload from one thread; the rest is thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_JWT_CALLERS_H_
#define HOLDFAST_SERVER_AUTH_JWT_CALLERS_H_

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "server/auth/auth_options.h"
#include "server/auth/caller.h"
#include "server/auth/freshness.h"
#include "server/auth/jwt_verifier.h"

namespace holdfast::auth {

class JwtCallers {
 public:
  static constexpr size_t kJwtsMax = 20'000;

  explicit JwtCallers(AuthOptions options) : options_(std::move(options)) {}

  bool is_enabled() const { return !options_.jwt_keys.empty(); }
  // Reads the key file, revokes the JWTs whose key is gone, and forgets expired ones. Every key set
  // replaces the previous one. Errors: INVALID_ARGUMENT if the set has only unusable keys; also if
  // the file is unreadable or holds no set, and then the keys stay but freshness() runs out.
  absl::Status Reload(MonotonicTime now);
  // Confirmed whenever the file holds a key set.
  const Freshness& freshness() const { return freshness_; }
  // The result of the last Reload.
  absl::Status problem() const;
  // The keys in use.
  std::shared_ptr<const JwtVerifier> verifier() const;

  // Errors: UNAUTHENTICATED; RESOURCE_EXHAUSTED if kJwtsMax are in use.
  absl::StatusOr<std::shared_ptr<Caller>> Find(std::string_view jwt);
  std::vector<std::shared_ptr<Caller>> WithStorageLimits() const;

 private:
  struct Entry {
    std::shared_ptr<Caller> caller;
    JwtSigning signing;
  };

  absl::Status ReadKeys(MonotonicTime now);

  const AuthOptions options_;
  std::string keys_text_;
  Freshness freshness_;
  mutable absl::Mutex mutex_;
  absl::Status problem_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const JwtVerifier> verifier_ ABSL_GUARDED_BY(mutex_) =
      std::make_shared<JwtVerifier>();
  std::unordered_map<std::string, Entry> by_digest_ ABSL_GUARDED_BY(mutex_);
  std::unordered_map<std::string, std::weak_ptr<Usage>> by_subject_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_JWT_CALLERS_H_
