// Naming a job by its queue and dedup key, or by its queue, parent and step, in place of its id.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_CLI_FLAGS_JOB_KEY_H_
#define HOLDFAST_CLI_FLAGS_JOB_KEY_H_

#include <CLI/CLI.hpp>
#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/flags/context.h"
#include "client/client.h"
#include "proto/holdfast/v1/job.pb.h"

namespace holdfast {

// Adds and returns --dedup-key. Also adds --parent and --step, and --queue unless the command has
// it.
CLI::Option* AddJobKeyFlags(CLI::App* command, std::optional<v1::JobKey>* key);
// Reports the misuse of a command that got neither an id nor a key.
void SayJobIsNotNamed(CliContext* context);

// Needs the permission to inspect the queue, or to enqueue to it. Errors: those of WaitForJob.
absl::StatusOr<uint64_t> FetchIdOfKey(const v1::JobKey& key, Client* client);
// `id`, or the id of the job with `key` if there is a key. nullopt after a complaint.
std::optional<uint64_t> ResolveJobId(CliContext* context, uint64_t id,
                                     const std::optional<v1::JobKey>& key);

// Says that no job has the key, and why that may be.
std::string UnknownKeyText(const v1::JobKey& key);
// Reports the failure of a call that had `key`. NOT_FOUND gives kExitNothing.
void FailWithKey(CliContext* context, const v1::JobKey& key, const absl::Status& status);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_JOB_KEY_H_
