// Says on standard error why the command found nothing: a mistyped queue, or a missing permission.
//
// The server reports a queue or a job beyond the caller's permissions as missing. The hints keep
// that secret, because they use only the caller's own permissions and the queues that it may list.
// They ignore errors, and never change the exit code.
//
// Bounds: one call for the permissions. For each of at most 3 queues, one small call if it exists,
// and otherwise up to 3 more, for 1,000 queues each. Thread-safety: as the context.

#ifndef HOLDFAST_CLI_FLAGS_MISSING_HINTS_H_
#define HOLDFAST_CLI_FLAGS_MISSING_HINTS_H_

#include <string>

#include "cli/flags/context.h"

namespace holdfast {

// For QUEUE_NOT_FOUND.
void ExplainMissingQueue(CliContext* context);
// For a result that is the same for an empty queue and a missing one.
void SayIfQueueIsMissing(CliContext* context);
// For a worker, which may well start before its queue exists. Speaks only if another queue has a
// similar name. Each call gets a second, so that a node that is down hardly delays the worker.
void SayIfQueueLooksMistyped(CliContext* context);
// For a job, a task or a schedule that was not found. Prints the lines `message` first, unless a
// missing permission is certainly the cause.
void ExplainMissingItem(CliContext* context, const std::string& message = "");
// For an empty list of what the queues have, which any caller may request.
void ExplainEmptyList(CliContext* context);

}  // namespace holdfast

#endif  // HOLDFAST_CLI_FLAGS_MISSING_HINTS_H_
