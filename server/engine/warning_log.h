// Counts and logs this process's warnings, so that operators also see those that no client shows.
//
// Bounds: each code is logged at most once in 10 s.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_SERVER_ENGINE_WARNING_LOG_H_
#define HOLDFAST_SERVER_ENGINE_WARNING_LOG_H_

#include <cstdint>
#include <string_view>

#include "base/warnings/warning_kind.h"
#include "queue/model/command_warning.h"

namespace holdfast {

// nullptr if the cause is retired.
const WarningKind* WarningKindOf(WarningCause cause);

// REQUIRES: `kind` is a row of the table, and `queue` is a valid name or empty.
// `detail` is logged, so it must not quote the caller.
void NoteWarning(const WarningKind& kind, std::string_view queue, std::string_view detail = "");
// The number of times that it was noted since the process started.
uint64_t WarningCount(const WarningKind& kind);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_WARNING_LOG_H_
