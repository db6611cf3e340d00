// `holdfast init`: writes a producer and a worker to start from.

#ifndef HOLDFAST_CLI_INIT_INIT_COMMAND_H_
#define HOLDFAST_CLI_INIT_INIT_COMMAND_H_

#include <CLI/CLI.hpp>
#include <functional>

#include "absl/status/status.h"

namespace holdfast {

// The command calls `fail` if a file exists or cannot be written. It never overwrites a file.
void AddInitCommand(CLI::App* app, std::function<void(const absl::Status&)> fail);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_INIT_INIT_COMMAND_H_
