// `holdfast queue group`: the limits and the pause of one group.

#ifndef HOLDFAST_CLI_QUEUES_OVERRIDE_COMMANDS_H_
#define HOLDFAST_CLI_QUEUES_OVERRIDE_COMMANDS_H_

#include <CLI/CLI.hpp>
#include <string>

#include "absl/status/status.h"
#include "cli/flags/context.h"
#include "proto/holdfast/v1/queue.pb.h"

namespace holdfast {

void AddOverrideCommands(CLI::App* queue, CliContext* context);

// These set one limit from the value of its flag. "unlimited", "none" and "0" mean no limit.
// "inherit" leaves the field unset, so that the queue's option applies.
absl::Status ParseReservedOverride(const std::string& text, v1::GroupOverrides* overrides);
absl::Status ParseJobsOverride(const std::string& text, v1::GroupOverrides* overrides);
absl::Status ParseRateOverride(const std::string& text, v1::GroupOverrides* overrides);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_QUEUES_OVERRIDE_COMMANDS_H_
