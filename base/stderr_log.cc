#include "base/stderr_log.h"

#include <spdlog/details/os.h>
#include <spdlog/logger.h>
#include <spdlog/sinks/base_sink.h>
#include <unistd.h>

#include <chrono>
#include <mutex>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/logging.h"

namespace holdfast {
namespace {

// Never freed, because its thread may be stuck in a write when the process exits.
LineWriter* stderr_writer = nullptr;

class StderrSink final : public spdlog::sinks::base_sink<std::mutex> {
 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    // By spdlog's levels, from trace to off.
    constexpr const char* kColors[] = {"37", "36", "32", "1;33", "1;31", "1;41", "0"};
    spdlog::memory_buf_t buffer;
    formatter_->format(message, buffer);
    std::string line(buffer.data(), buffer.size());
    if (has_colors_ && message.color_range_end > message.color_range_start) {
      line.insert(message.color_range_end, "\033[m");
      line.insert(message.color_range_start, absl::StrCat("\033[", kColors[message.level], "m"));
    }
    const bool is_audit = message.logger_name == kAuditLoggerName;
    stderr_writer->Write(std::move(line),
                         is_audit ? LineWriter::Kind::kAudit : LineWriter::Kind::kOrdinary);
  }
  void flush_() override { stderr_writer->Flush(); }

  const bool has_colors_ = isatty(STDERR_FILENO) != 0 && spdlog::details::os::is_color_terminal();
};

void LogGapInLog(const DroppedLines& gap) {
  LogEvent(
      Severity::kError, "log_lines_dropped",
      absl::StrCat("dropped ", gap.lines, " log lines, because standard error did not take them"),
      {{"lines", gap.lines}, {"audit_records", gap.audit_records}});
}

}  // namespace

std::shared_ptr<spdlog::logger> NewStderrLogger(const std::string& name) {
  stderr_writer = new LineWriter(STDERR_FILENO, LogGapInLog);
  auto logger = std::make_shared<spdlog::logger>(name, std::make_shared<StderrSink>());
  logger->flush_on(spdlog::level::critical);
  return logger;
}

DroppedLines DroppedLogLines() {
  return stderr_writer != nullptr ? stderr_writer->dropped() : DroppedLines();
}

std::string DroppedLinesFinding() {
  const DroppedLines dropped = DroppedLogLines();
  const auto age = std::chrono::steady_clock::now() - dropped.last;
  if (dropped.lines == 0 || age > std::chrono::minutes(15)) return "";
  return absl::StrCat("it has dropped ", dropped.lines, " log lines, including ",
                      dropped.audit_records,
                      " audit records. Check the program or disk that takes its standard error");
}

}  // namespace holdfast
