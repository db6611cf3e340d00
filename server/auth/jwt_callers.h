// The identities of verified JWTs, and the keys behind them. Each JWT is verified once.
//
// Bounds: kJwtsMax JWTs; those that no connection uses make room for new ones.
// Thread-safety: Reload and TakeFetched from one thread; the rest is thread-safe.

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
#include "server/auth/fetched_keys.h"
#include "server/auth/freshness.h"
#include "server/auth/jwt_verifier.h"
#include "server/auth/key_fetches.h"

namespace holdfast::auth {

class JwtCallers {
 public:
  static constexpr size_t kJwtsMax = 20'000;
  static constexpr size_t kKeySetBytesMax = 1 << 20;
  // How long fetched keys outlast an outage of the provider.
  static constexpr absl::Duration kFetchedKeysLast = absl::Hours(24);

  explicit JwtCallers(AuthOptions options)
      : options_(std::move(options)), fetches_(options_.jwt_keys_refresh) {}

  bool is_enabled() const { return !options_.jwt_keys.empty() || options_.discovers_jwt_keys(); }
  // Reads the key file, revokes the JWTs whose key is gone, and forgets expired ones. Every key set
  // replaces the previous one. Errors: INVALID_ARGUMENT if the set has only unusable keys; also if
  // the file is unreadable or holds no set, and then the keys stay but freshness() runs out.
  // With a URL, it only forgets expired JWTs.
  absl::Status Reload(MonotonicTime now);
  KeyFetches& fetches() { return fetches_; }
  // Ends a fetch, and treats its result as Reload treats the file. After a failed discovery, the
  // keys replace the previous ones, but do not renew freshness().
  void TakeFetched(const FetchedKeys& fetched, MonotonicTime now);
  // Confirmed whenever the file or the URL has a key set.
  const Freshness& freshness() const { return freshness_; }
  // The result of the last read or fetch.
  absl::Status problem() const;
  // The keys in use.
  std::shared_ptr<const JwtVerifier> verifier() const;
  // Whether any JWT can be valid now.
  bool HasKeys() const { return freshness_.IsCurrent() && verifier()->usable_keys() > 0; }

  // Errors: UNAUTHENTICATED; RESOURCE_EXHAUSTED if kJwtsMax are in use; UNAVAILABLE until
  // the provider has been asked for the JWT's key.
  absl::StatusOr<std::shared_ptr<Caller>> Find(std::string_view jwt);
  std::vector<std::shared_ptr<Caller>> WithStorageLimits() const;

 private:
  struct Entry {
    std::shared_ptr<Caller> caller;
    JwtSigning signing;
  };

  absl::Status InstallKeys(const absl::StatusOr<std::string>& text);
  absl::Status CheckUsableKeys() const;
  void SetProblem(const absl::Status& cause);
  absl::StatusOr<JwtClaims> Verify(std::string_view jwt);
  // Logs at most once an hour.
  void WarnOfScope(const std::string& subject) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_);

  const AuthOptions options_;
  KeyFetches fetches_;
  std::string keys_text_;
  Freshness freshness_;
  mutable absl::Mutex mutex_;
  absl::Status problem_ ABSL_GUARDED_BY(mutex_);
  std::shared_ptr<const JwtVerifier> verifier_ ABSL_GUARDED_BY(mutex_) =
      std::make_shared<JwtVerifier>();
  std::unordered_map<std::string, Entry> by_digest_ ABSL_GUARDED_BY(mutex_);
  std::unordered_map<std::string, std::weak_ptr<Usage>> by_subject_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_scope_warning_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_JWT_CALLERS_H_
