// A server's stderr as a logger that never blocks. See base/line_writer.h.
//
// Thread-safety: thread-safe, once NewStderrLogger has returned.

#ifndef HOLDFAST_BASE_STDERR_LOG_H_
#define HOLDFAST_BASE_STDERR_LOG_H_

#include <memory>
#include <string>

#include "base/line_writer.h"

namespace spdlog {
class logger;
}

namespace holdfast {

// The lines of a clone with this name are audit records.
inline constexpr char kAuditLoggerName[] = "audit";

// Once in a process. It flushes after each critical line. Flush it before any other exit.
std::shared_ptr<spdlog::logger> NewStderrLogger(const std::string& name);

DroppedLines DroppedLogLines();
// A sentence for operators. "": no line was dropped in the last 15 minutes.
std::string DroppedLinesFinding();

}  // namespace holdfast

#endif  // HOLDFAST_BASE_STDERR_LOG_H_
