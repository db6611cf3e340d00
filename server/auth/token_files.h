// The tokens that --tokens-dir declares. NAME.token holds a secret, and NAME.allow its permissions.
// They apply to this node only, and never reach the log or a backup.
//
// An unusable file disables its own token, so it cannot keep another token from being revoked.
//
// Bounds: kTokensMax tokens. Thread-safety: Load and Poll from one thread; the rest is thread-safe.

#ifndef HOLDFAST_SERVER_AUTH_TOKEN_FILES_H_
#define HOLDFAST_SERVER_AUTH_TOKEN_FILES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "server/auth/caller.h"

namespace holdfast::auth {

class TokenFiles {
 public:
  static constexpr size_t kTokensMax = 100;
  static constexpr char kNamePrefix[] = "file:";

  // "": there are no tokens.
  explicit TokenFiles(std::string directory) : directory_(std::move(directory)) {}

  // Uses the files as they are now. Returns problem().
  absl::Status Load();
  // Uses changed files once two calls have seen the same, because a writer may be half done.
  // Revokes the tokens that are gone or have changed.
  void Poll();
  // INVALID_ARGUMENT names an unusable file, and never quotes a secret.
  absl::Status problem() const;

  // nullptr: no file has this secret.
  std::shared_ptr<Caller> Find(std::string_view secret) const;
  // By identity: a hash of the secret, the permissions and `salt`. It would let an attacker test
  // guesses of a weak secret, so only other nodes may see it.
  std::map<std::string, uint64_t> Fingerprints(std::string_view salt) const;

 private:
  struct Declared {
    std::string name;
    Permissions permissions;
    bool operator==(const Declared& other) const {
      return name == other.name && permissions.entries() == other.permissions.entries();
    }
  };
  struct Contents {
    std::map<std::string, Declared> by_digest;
    absl::Status problem;
    bool operator==(const Contents&) const = default;
  };

  Contents Read() const;
  absl::Status ReadToken(const std::string& name, Contents* contents) const;
  void Install(const Contents& contents);

  const std::string directory_;
  Contents installed_;
  Contents polled_;
  int unsettled_polls_ = 0;
  mutable absl::Mutex mutex_;
  absl::Status problem_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::shared_ptr<Caller>> callers_ ABSL_GUARDED_BY(mutex_);  // by digest
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_TOKEN_FILES_H_
