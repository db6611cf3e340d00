#include "base/logging.h"

#include <google/protobuf/stubs/logging.h>
#include <grpc/support/log.h>
#include <spdlog/sinks/base_sink.h>
#include <spdlog/spdlog.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <functional>
#include <memory>
#include <mutex>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/log_format.h"
#include "base/log_limit.h"
#include "base/printable.h"
#include "base/stderr_log.h"

namespace holdfast {
namespace {

// spdlog has no fields, but it formats a message on the thread that logs it.
thread_local const std::vector<LogField>* current_fields = nullptr;
// Never freed: libraries may log while the process exits.
const std::shared_ptr<spdlog::logger>* event_logger = nullptr;
const std::shared_ptr<spdlog::logger>* audit_logger = nullptr;
spdlog::level::level_enum first_level = spdlog::level::info;

// Children inherit the variable, so it must name this very stream (systemd.exec(5)).
bool StderrIsJournal() {
  const char* const stream = secure_getenv("JOURNAL_STREAM");
  struct stat about = {};
  return stream != nullptr && fstat(STDERR_FILENO, &about) == 0 &&
         absl::StrCat(about.st_dev, ":", about.st_ino) == stream;
}

std::string JsonString(std::string_view text) {
  return PrintableJson(
      nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace));
}

std::string FieldsText(LogStyle style) {
  std::string out;
  if (current_fields == nullptr) return out;
  for (const LogField& field : *current_fields) {
    const std::string* const text = std::get_if<std::string>(&field.value);
    out += style == LogStyle::kJson ? "," + JsonString(field.name) + ":"
                                    : " " + std::string(field.name) + "=";
    out += text != nullptr ? JsonString(*text) : absl::StrCat(std::get<uint64_t>(field.value));
  }
  return out;
}

class ServeFormatter final : public spdlog::formatter {
 public:
  explicit ServeFormatter(LogStyle style) : style_(style) {}

  void format(const spdlog::details::log_msg& message, spdlog::memory_buf_t& out) override {
    // By spdlog's levels, from trace to off.
    constexpr int kPriorities[] = {7, 7, 6, 4, 3, 2, 2};
    if (is_journal_) out.append(absl::StrCat("<", kPriorities[message.level], ">"));
    if (style_ == LogStyle::kText) {
      text_->format(message, out);
      out.resize(out.size() - 1);  // the newline
      out.append(FieldsText(style_) + "\n");
      return;
    }
    const auto level = spdlog::level::to_string_view(message.level);
    const std::string time = absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ",
                                              absl::FromChrono(message.time), absl::UTCTimeZone());
    out.append(absl::StrCat(
        "{\"time\":", JsonString(time), ",\"level\":", JsonString({level.data(), level.size()}),
        ",\"message\":", JsonString({message.payload.data(), message.payload.size()}),
        FieldsText(style_), "}\n"));
  }

  std::unique_ptr<spdlog::formatter> clone() const override {
    return std::make_unique<ServeFormatter>(style_);
  }

 private:
  const LogStyle style_;
  const bool is_journal_ = StderrIsJournal();
  const std::unique_ptr<spdlog::formatter> text_ = LogFormat("%Y-%m-%dT%H:%M:%S.%e%z %^%l%$ %v");
};

class ObserverSink final : public spdlog::sinks::base_sink<std::mutex> {
 public:
  explicit ObserverSink(std::function<void(const LoggedLine&)> observer)
      : observer_(std::move(observer)) {}

 private:
  void sink_it_(const spdlog::details::log_msg& message) override {
    const int level = std::clamp<int>(message.level, spdlog::level::debug, spdlog::level::err);
    LoggedLine record = {.time = message.time,
                         .severity = static_cast<Severity>(level - spdlog::level::debug),
                         .event = {},
                         .message = {message.payload.data(), message.payload.size()},
                         .fields = {}};
    if (current_fields != nullptr) {
      record.event = std::get<std::string>(current_fields->front().value);
      record.fields = std::span(*current_fields).subspan(1);
    }
    observer_(record);
  }
  void flush_() override {}

  const std::function<void(const LoggedLine&)> observer_;
};

// `logger`: nullptr before SetUpLogging.
void LogEventTo(const std::shared_ptr<spdlog::logger>* logger, Severity severity, const char* event,
                std::string_view message, std::vector<LogField> fields) {
  constexpr spdlog::level::level_enum kLevels[] = {spdlog::level::debug, spdlog::level::info,
                                                   spdlog::level::warn, spdlog::level::err};
  spdlog::logger* const target = logger != nullptr ? logger->get() : spdlog::default_logger_raw();
  fields.insert(fields.begin(), LogField{"event", std::string(event)});
  current_fields = &fields;
  target->log(kLevels[static_cast<size_t>(severity)],
              spdlog::string_view_t(message.data(), message.size()));
  current_fields = nullptr;
}

void LogForGrpc(gpr_log_func_args* line) {
  // gRPC sends less than errors only if GRPC_VERBOSITY asks for it.
  if (line->severity != GPR_LOG_SEVERITY_ERROR)
    return LogEvent(Severity::kInfo, "grpc", line->message);
  // Both accompany a line with the TLS alert, such as for an expired certificate. No data is
  // corrupt.
  const std::string_view message = line->message;
  if (message.starts_with("Corruption detected") || message.starts_with("Decryption error")) return;
  // It logs each failed handshake, and a node redials several times a second.
  static LogLimit tls_errors;
  const std::string_view file = line->file;
  const bool is_of_tls = file.find("/tsi/") != file.npos || file.find("/security/") != file.npos;
  if (!is_of_tls || tls_errors.Count() > 0) LogEvent(Severity::kError, "grpc", line->message);
}

void LogForProtobuf(google::protobuf::LogLevel level, const char* /*file*/, int /*line*/,
                    const std::string& message) {
  // Its errors are about malformed requests, and the client gets those in its answer.
  LogEvent(level == google::protobuf::LOGLEVEL_FATAL ? Severity::kError : Severity::kDebug,
           "protobuf", message);
}

}  // namespace

void SetUpLogging(const std::string& level, LogStyle style) {
  auto logger = NewStderrLogger("holdfast");
  logger->set_formatter(std::make_unique<ServeFormatter>(style));
  first_level = spdlog::level::from_str(level);
  logger->set_level(first_level);
  event_logger = new std::shared_ptr<spdlog::logger>(logger);
  audit_logger = new std::shared_ptr<spdlog::logger>(logger->clone(kAuditLoggerName));
  spdlog::set_default_logger(std::move(logger));
  gpr_set_log_function(LogForGrpc);
  google::protobuf::SetLogHandler(LogForProtobuf);
}

void SetLogLevel(const std::string& level) {
  if (event_logger == nullptr) return;
  const spdlog::level::level_enum wanted = spdlog::level::from_str(level);
  (*event_logger)->set_level(wanted);
  (*audit_logger)->set_level(std::min(wanted, first_level));
}

void LogEvent(Severity severity, const char* event, std::string_view message,
              std::vector<LogField> fields) {
  LogEventTo(event_logger, severity, event, message, std::move(fields));
}

void LogAuditEvent(const char* event, std::string_view message, std::vector<LogField> fields) {
  LogEventTo(audit_logger, Severity::kInfo, event, message, std::move(fields));
}

void ObserveLog(std::function<void(const LoggedLine&)> observer) {
  const auto sink = std::make_shared<ObserverSink>(std::move(observer));
  (*event_logger)->sinks().push_back(sink);
  (*audit_logger)->sinks().push_back(sink);
}

}  // namespace holdfast
