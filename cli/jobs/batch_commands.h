// `holdfast batch`, and the flags that put the jobs of an enqueue into a batch.

#ifndef HOLDFAST_CLI_JOBS_BATCH_COMMANDS_H_
#define HOLDFAST_CLI_JOBS_BATCH_COMMANDS_H_

#include <CLI/CLI.hpp>
#include <optional>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "cli/flags/context.h"
#include "proto/holdfast/v1/enqueue.pb.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

void AddBatchCommands(CLI::App* app, CliContext* context);

struct BatchFlags {
  std::string name;  // empty: no batch
  bool close = false;
  bool strict = false;
  std::vector<v1::FollowUp> on_success;
  std::vector<v1::FollowUp> on_end;
  std::optional<absl::Duration> keep;

  void AddTo(CLI::App* command);
  // Everything but `close`.
  v1::BatchSpec ToSpec() const;
};

// An enqueue without jobs, which opens, changes or closes a batch. False after a complaint.
bool ChangeBatch(CliContext* context, const std::string& queue, const v1::BatchSpec& spec);
bool CloseBatch(CliContext* context, const std::string& queue, const std::string& name);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_BATCH_COMMANDS_H_
