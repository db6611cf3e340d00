// Authenticates clients and checks their requests against rules.h. Every protocol asks this class,
// and it records each refusal in the audit log.
//
// Thread-safety: thread-safe. Ownership: the parts in its options outlive it, and it outlives its
// watches.

#ifndef HOLDFAST_SERVER_AUTH_GATEKEEPER_H_
#define HOLDFAST_SERVER_AUTH_GATEKEEPER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "server/auth/anonymous_callers.h"
#include "server/auth/audit_log.h"
#include "server/auth/auth_options.h"
#include "server/auth/jwt_callers.h"
#include "server/auth/login.h"
#include "server/auth/rules.h"
#include "server/auth/token_files.h"
#include "server/auth/token_index.h"

namespace holdfast::auth {

// The first kind that is present counts.
struct Credentials {
  std::string_view peer;
  std::string_view secret = {};
  std::span<const std::string> certificate_names = {};  // verified
  int64_t certificate_expires_seconds = 0;
  std::string_view listener_identity = {};
  std::string_view sqs_key_id = {};  // with a verified signature
};

// The secret in the value of an `authorization` header. "": it has another scheme than Bearer.
std::string_view BearerOf(std::string_view authorization);

class Gatekeeper {
 public:
  struct Options {
    AuthOptions settings;
    std::string data_dir;
    const TokenIndex* tokens = nullptr;
    JwtCallers* jwts = nullptr;
    AuditLog* audit = nullptr;
    const TokenFiles* token_files = nullptr;  // nullptr: no --tokens-dir
  };
  // No callback runs after its destruction.
  using Watch = std::shared_ptr<void>;

  explicit Gatekeeper(Options options) : options_(std::move(options)) {}

  const AuthOptions& settings() const { return options_.settings; }
  bool is_required() const { return settings().mode == Mode::kRequired; }
  AuditLog* audit() const { return options_.audit; }
  // LogIn counts the anonymous clients that it admits.
  AnonymousCallers& anonymous() const { return anonymous_; }
  // Whether the node has tokens or JWT keys.
  bool HasIdentities() const;
  // Whether the text begins like a stored token, or is the secret of a token file.
  bool IsToken(std::string_view text) const;
  // False if the node uses no authentication and the text does not look like a token. It may then
  // be a proxy's header or an ordinary job.
  bool TakesAsSecret(std::string_view text) const;

  // Failures, which it does not record: NOT_AUTHENTICATED; NODE_UNAVAILABLE if the node cannot
  // know, or lacks the token's key file.
  std::optional<Failure> FindSqsSecret(std::string_view key_id, std::string* secret) const;
  // Whether there are SQS tokens, and this node's key files fit none of them.
  bool HasWrongSqsKeys() const;
  // Names an SQS token whose key file this node lacks. Empty if there is none.
  std::string SqsKeyWarning() const;

  // Sets `login`, to nullptr for an anonymous client. Wrong credentials never count as none.
  // Failures: NOT_AUTHENTICATED, IDENTITY_LIMIT, OVERLOADED; NODE_UNAVAILABLE if the node cannot
  // know.
  std::optional<Failure> LogIn(const Credentials& credentials, std::string_view action,
                               std::shared_ptr<const Login>* login) const;
  // Checks one request or stream message that names these queues, and counts it towards the rates.
  std::optional<Failure> Admit(const Login& login, const Rule& rule,
                               std::span<const std::string_view> queues, size_t bytes) const;
  // Records a refusal, and returns it.
  Failure Refuse(AuditRecord record, Failure failure) const;

  // Calls `end` once, from another thread: with NOT_AUTHENTICATED when the login lapses, or with
  // NODE_UNAVAILABLE when the node can no longer tell. `end` must not destroy a watch.
  // REQUIRES: each request of the watched call or connection passes Admit after this.
  Watch WatchLogin(std::shared_ptr<const Login> login, std::string_view action,
                   std::function<void(const Failure&)> end);
  // Runs the callbacks that are due.
  void EndLapsedLogins();

 private:
  struct Watched {
    std::shared_ptr<const Login> login;
    std::string_view action;  // a constant
    std::function<void(const Failure&)> end;
    MonotonicTime since;
  };

  // These set login->caller, unless the client is anonymous.
  std::optional<Failure> IdentifyBySecret(std::string_view secret, Login* login) const;
  std::optional<Failure> IdentifyByName(const Credentials& credentials, Login* login) const;
  Failure Unknown(std::string message) const;
  // nullopt: it may go on.
  std::optional<Failure> ReasonToEnd(const Watched& watched) const;

  const Options options_;
  mutable AnonymousCallers anonymous_;
  absl::Mutex mutex_;
  std::list<Watched> watched_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_GATEKEEPER_H_
