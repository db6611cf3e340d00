// The flags for a job's fields, as `holdfast enqueue` and `holdfast schedule set` take them.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLI_FLAGS_JOB_FLAGS_H_
#define HOLDFAST_CLI_FLAGS_JOB_FLAGS_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/time/time.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

struct JobFlags {
  // Generated from queue/model/job_fields.toml (flag members). Do not edit.
  std::optional<uint32_t> priority;
  std::optional<absl::Duration> delay;
  std::optional<absl::Time> run_at;
  std::optional<absl::Duration> max_delay;
  std::optional<absl::Duration> lease;
  std::optional<absl::Duration> ttl;
  std::optional<absl::Duration> keep_finished;
  std::string group;
  std::string dedup_key;
  std::string dedup_scope;
  std::string on_repeat = "keep";
  // End of generated code.

  // The command writes to this object when it is parsed.
  void AddToEnqueue(CLI::App* command);
  void AddToSchedule(CLI::App* command);
  void Fill(v1::JobSpec* job) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_JOB_FLAGS_H_
