// A subscriber's target and headers, as `holdfast queue set` and `holdfast push subscribe` take
// them. Errors are INVALID_ARGUMENT. They begin with `flag`, and never have a part of a secret.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_PUSH_SUBSCRIBER_FLAGS_H_
#define HOLDFAST_CLI_PUSH_SUBSCRIBER_FLAGS_H_

#include <CLI/CLI.hpp>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/holdfast/push/v1/push.pb.h"

namespace holdfast {

using PushHeaderFlag = std::pair<std::string, std::string>;

inline constexpr std::string_view kQueueTargetPrefix = "queue:";

absl::Status WrongPushFlag(const std::string& flag, const std::string& why);
// A flag that may be repeated. It also takes an empty text, as from an unset shell variable, which
// CLI11 would take for a missing value.
CLI::Option* AddPushListFlag(CLI::App* command, const char* flag, std::vector<std::string>* values,
                             const char* help);
// The lines that are not blank. "-" is standard input.
absl::StatusOr<std::vector<std::string>> ReadPushFileLines(const std::string& path);

// [NAME=]URL or [NAME=]queue:QUEUE, as a subscriber of `queue`.
absl::StatusOr<push::v1::Subscriber> ParsePushTarget(const char* flag, std::string text,
                                                     const std::string& queue);
// `text` is "NAME: VALUE", or @FILE with such lines.
absl::Status AddPushHeaderFlag(const char* flag, const std::string& text,
                               std::vector<PushHeaderFlag>* headers);
// An empty value removes the header.
void SetSubscriberHeader(const PushHeaderFlag& header, push::v1::Subscriber* subscriber);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_PUSH_SUBSCRIBER_FLAGS_H_
