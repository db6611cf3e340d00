// Bulk tasks on the command line: `holdfast jobs retry|move|delete` and `holdfast task`.

#ifndef HOLDFAST_CLI_JOBS_TASK_COMMANDS_H_
#define HOLDFAST_CLI_JOBS_TASK_COMMANDS_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "cli/flags/context.h"
#include "proto/holdfast/manage/v1/manage.pb.h"

namespace holdfast {

enum class BulkAction : uint8_t { kRetry, kMove, kDelete };

// Adds the flags that select jobs. The result starts the task, once they are parsed.
std::function<void()> AddBulkOptions(CLI::App* command, CliContext* context, BulkAction action);
// Adds --match, and its short forms --group NAME and --batch NAME.
void AddMatchOption(CLI::App* command, std::vector<std::string>* matches);
// Also sets the filter's bound, and shows the warnings that a task with `action` would get. nullopt
// after a complaint.
std::optional<uint64_t> CountMatchingJobs(
    CliContext* context, const std::string& queue, v1::JobState state, v1::JobFilter* filter,
    manage::v1::TaskAction action = manage::v1::TASK_ACTION_UNSPECIFIED);
void AddTaskCommands(CLI::App* app, CliContext* context);

template <class Response, class Request>
std::optional<Response> CallManage(CliContext* context, const std::string& method,
                                   const Request& request) {
  return context->Call<Response>("/holdfast.manage.v1.Manage/" + method, request);
}

}  // namespace holdfast

#endif  // HOLDFAST_CLI_JOBS_TASK_COMMANDS_H_
