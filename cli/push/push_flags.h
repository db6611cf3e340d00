// The --push flags of `holdfast queue set`.

#ifndef HOLDFAST_CLI_PUSH_PUSH_FLAGS_H_
#define HOLDFAST_CLI_PUSH_PUSH_FLAGS_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "cli/flags/context.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {

// Returns the secret in a file, or in standard input for "-". Errors name `flag`, but never have a
// part of a secret.
absl::StatusOr<std::string> ReadPushSecretFile(const std::string& flag, const std::string& path);

// Turns pushing off. It names the subscribers that this removes, and says how to get back the jobs
// that no filter matched. False after a complaint.
bool StopPushing(CliContext* context, const std::string& queue);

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

  // After Apply: fills in the secrets that the server has just made, and that sign requests.
  // Returns how many there are.
  int RevealNewSecrets(push::v1::PushSettings* shown) const;

 private:
  void AddDeliveryFlags(CLI::App* command);
  void AddSecretFlags(CLI::App* command);
  bool has_settings() const;
  absl::Status ReadFlags();
  absl::Status ReadPlainFlags();
  absl::Status ReadSecretFlags();
  absl::Status CheckSecretFlags(const push::v1::PushSettings& current) const;
  absl::Status MergeSubscribers(const push::v1::GetPushResponse& current);
  bool ConfirmRemovals(CliContext* context, const push::v1::GetPushResponse& current);
  bool AskToUnsubscribe(CliContext* context, const std::string& labels) const;

  std::vector<std::string> targets_;
  std::vector<std::string> header_flags_;
  std::optional<std::string> mode_;
  std::optional<bool> ack_later_;
  std::optional<absl::Duration> ack_time_;
  std::optional<absl::Duration> timeout_;
  std::optional<uint32_t> concurrency_;
  std::optional<std::string> pace_;
  std::optional<bool> send_attributes_;
  std::vector<std::string> no_retry_statuses_;
  std::optional<std::string> error_queue_;
  std::optional<std::vector<std::string>> ironmq_;  // the project and the name; empty: off
  std::optional<std::string> secret_file_;
  std::optional<bool> secret_per_subscriber_;
  std::vector<std::string> subscriber_secret_files_;

  bool yes_ = false;
  bool turns_off_ = false;
  bool turns_on_ = false;
  bool drops_headers_ = false;  // a new URL loses some that no flag names
  std::vector<std::pair<std::string, std::string>> headers_;
  push::v1::UpdatePushRequest request_;
  std::set<std::string> known_secrets_;             // those that the subscribers had before
  std::map<std::string, std::string> new_secrets_;  // by subscriber; "": the queue's
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PUSH_PUSH_FLAGS_H_
