// Authentication, permissions, limits and the audit log of one node, put together.
//
// Thread-safety: Start and Stop from one thread; the rest is thread-safe.
// Ownership: destroy it after the engine has stopped and the servers have been destroyed.

#ifndef HOLDFAST_SERVER_AUTH_AUTH_H_
#define HOLDFAST_SERVER_AUTH_AUTH_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "rpc/guard.h"
#include "rpc/service.h"
#include "server/auth/auth_options.h"
#include "server/auth/fetched_keys.h"

namespace holdfast {
class Engine;
class MetricsText;
}  // namespace holdfast

namespace holdfast::auth {

class Gatekeeper;

class Auth {
 public:
  using KeysFetched = std::function<void(FetchedKeys)>;
  struct Options {
    AuthOptions settings;
    std::string data_dir;
    Engine* engine = nullptr;         // for tokens, which must not show in the request metrics
    Engine* client_engine = nullptr;  // the one that the frontends use
    std::function<bool()> has_other_nodes;
    // Set if the JWT keys are fetched. It must not block, and must answer once, on any thread,
    // before it is destroyed.
    std::function<void(KeysFetched)> fetch_keys = nullptr;
    // Whether the cluster's feature level allows tokens for SQS clients.
    std::function<bool()> has_sqs_level = nullptr;
  };

  // Errors: the JWT settings, token files or audit log are unusable, as the message says.
  static absl::StatusOr<std::unique_ptr<Auth>> Create(Options options);
  // The checks of Create that read no file.
  static absl::Status CheckSettings(const AuthOptions& settings);
  ~Auth();

  // Call them after the engine has started, and before it stops.
  void Start();
  void Stop();
  // False until the node has read the cluster's tokens, if it requires or knows any, and until
  // the first fetch of the JWT keys has succeeded or failed.
  bool IsReady() const;

  rpc::Guard* guard();
  rpc::Service* service();
  Gatekeeper* gatekeeper();
  // One sentence for each fault that needs an operator.
  std::vector<std::string> Warnings() const;
  // The sentences of token_expiry.h for this node's clients, up to a second old. They name tokens.
  std::vector<std::string> ExpiryFindings() const;
  // As TokenFiles::Fingerprints. nullopt unless tokens are required, because only then must the
  // callers of the nodes' services have a node's certificate.
  std::optional<std::map<std::string, uint64_t>> FileTokenFingerprints(
      const std::string& cluster_id) const;
  void WriteMetrics(MetricsText* text) const;

 private:
  struct Parts;

  explicit Auth(Options options);
  void Tick();
  void FollowKeysAndFiles();
  void SurveyExpiry();
  void LogKeyProblem();

  const std::unique_ptr<Parts> parts_;
};

}  // namespace holdfast::auth

#endif  // HOLDFAST_SERVER_AUTH_AUTH_H_
