// The log of `holdfast serve`: one line on stderr for each message, as text or JSON. If stderr is
// journald, each line begins with its syslog priority (sd-daemon(3)).
//
// Thread-safety: call SetUpLogging before other threads start; the rest is thread-safe.

#ifndef HOLDFAST_BASE_LOGGING_H_
#define HOLDFAST_BASE_LOGGING_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

namespace holdfast {

enum class LogStyle : uint8_t { kText, kJson };

// Sets spdlog's default logger, and sends the messages of gRPC and protobuf there.
// `level`: debug, info, warning or error.
void SetUpLogging(const std::string& level, LogStyle style);

enum class Severity : uint8_t { kDebug, kInfo, kWarning, kError };

struct LogField {
  std::string_view name;
  std::variant<std::string, uint64_t> value;
};

// Logs a message for people, with an event name and fields that programs can rely on.
// docs/monitoring.md lists the events.
void LogEvent(Severity severity, const char* event, std::string_view message,
              std::vector<LogField> fields = {});

}  // namespace holdfast

#endif  // HOLDFAST_BASE_LOGGING_H_
