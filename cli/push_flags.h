// The --push flags of `holdfast queue set`, and what other commands about pushing share with them.

#ifndef HOLDFAST_CLI_PUSH_FLAGS_H_
#define HOLDFAST_CLI_PUSH_FLAGS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/context.h"
#include "client/client.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {

inline std::string PushMethodPath(const char* method) {
  return std::string("/holdfast.push.v1.Push/") + method;
}

// Returns the secret in a file, or in standard input for "-". Errors name `flag`, but never have a
// part of a secret.
absl::StatusOr<std::string> ReadPushSecretFile(const std::string& flag, const std::string& path);

// Asks the node whether it would accept the request, and changes nothing.
absl::Status RehearsePushUpdate(push::v1::UpdatePushRequest request, Client* client);

// The flags are turned into a request first, and applied later. So a command that also sets options
// can find the mistakes in both before it changes anything.
class PushFlags {
 public:
  // The object must stay in place from then on.
  void AddTo(CLI::App* command);
  bool any() const;

  // These return false after a complaint. Call them in this order; Rehearse is optional.
  bool Prepare(CliContext* context, const std::string& queue);
  bool Rehearse(CliContext* context) const;
  bool Apply(CliContext* context);

  // After Apply: the secret that the server has made, if pushing was off. Otherwise empty.
  const std::string& new_secret() const { return new_secret_; }

 private:
  bool has_settings() const;
  absl::Status ReadFlags();
  void ReadPlainFlags();
  absl::Status MergeSubscribers(const push::v1::GetPushResponse& current);

  std::vector<std::string> targets_;
  std::vector<std::string> header_flags_;
  std::optional<std::string> mode_;
  std::optional<bool> ack_later_;
  std::optional<absl::Duration> ack_time_;
  std::optional<absl::Duration> timeout_;
  std::optional<uint32_t> concurrency_;
  std::optional<std::string> secret_file_;

  bool turns_off_ = false;
  bool turns_on_ = false;
  std::vector<std::pair<std::string, std::string>> headers_;
  push::v1::UpdatePushRequest request_;
  std::string new_secret_;
  std::string private_host_;  // of a new subscriber that only --push-allow makes reachable
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PUSH_FLAGS_H_
