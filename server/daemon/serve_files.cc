#include "server/daemon/serve_files.h"

#include <unistd.h>

#include <filesystem>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/logging.h"
#include "base/status_macros.h"
#include "server/auth/audit_log.h"
#include "server/auth/secret.h"
#include "server/daemon/serve_data.h"
#include "server/daemon/serve_push.h"
#include "server/daemon/serve_security.h"

namespace holdfast {
namespace {

// It creates no file, and opens no pipe, whose reader would see the end.
absl::Status CheckAuditLogOpens(const std::string& path) {
  std::error_code ignored;
  if (path.empty() || std::filesystem::is_other(path, ignored)) return absl::OkStatus();
  const std::filesystem::path folder = std::filesystem::absolute(path, ignored).parent_path();
  const bool can_be_created =
      !std::filesystem::exists(path, ignored) && access(folder.c_str(), W_OK | X_OK) == 0;
  return can_be_created ? absl::OkStatus() : auth::AuditLog::CheckFile(path);
}

absl::Status CheckFilesOfNextStart(const ServeConfig& next) {
  ServedProcess process;
  RETURN_IF_ERROR(ReadServeFiles(next, &process));
  RETURN_IF_ERROR(CheckAuditLogOpens(next.audit_log));
  return CheckDataDirReopens(next, *process.tls);
}

// A parser's message may quote a password, which the permission `monitor` must not reveal.
std::string WithoutQuotedSettings(const absl::Status& error, const std::string& file) {
  const std::string message(error.message());
  if (!absl::IsInvalidArgument(error)) return message;
  const size_t line = message.find(", line ");
  const std::string where = line == std::string::npos ? absl::StrCat("'", file, "'")
                                                      : message.substr(0, message.find(':', line));
  return absl::StrCat("the settings in ", where, " are not valid. Its log says why");
}

// Runs on the thread of the check.
class NextStartReader {
 public:
  explicit NextStartReader(const ServeConfig& running)
      : running_(running), reads_settings_(CanReadServeAgain(running)) {}

  std::string operator()() {
    const absl::StatusOr<ServeConfig> next =
        reads_settings_ ? ReadServeAgain(running_) : absl::StatusOr<ServeConfig>(running_);
    const absl::Status status = next.ok() ? CheckFilesOfNextStart(*next) : next.status();
    if (std::exchange(logged_, status) != status) Log(status);
    if (status.ok()) return "";
    return auth::WithoutSecrets(absl::StrCat(
        "it would not start again: ", next.ok()
                                          ? std::string(status.message())
                                          : WithoutQuotedSettings(status, running_.config_file)));
  }

 private:
  static void Log(const absl::Status& status) {
    if (status.ok()) {
      return LogEvent(Severity::kInfo, "start_unblocked", "this node's files are usable again");
    }
    LogEvent(
        Severity::kWarning, "start_blocked",
        auth::WithoutSecrets(absl::StrCat("this node would not start again: ", status.message())));
  }

  ServeConfig running_;
  bool reads_settings_;
  absl::Status logged_;
};

}  // namespace

absl::Status ReadServeFiles(const ServeConfig& config, ServedProcess* process) {
  RETURN_IF_ERROR(CheckPushFiles(config));
  ASSIGN_OR_RETURN(process->auth_settings, ReadAuthFiles(config));
  return OpenTls(config, process);
}

std::unique_ptr<StartCheck> MakeStartCheck(const ServeConfig& config, ServedMember* member) {
  return std::make_unique<StartCheck>(StartCheck::Parts{
      .loop = member->reporter->executor(),
      .post_to_reader = [member](Task task) { member->start_check_thread.Post(std::move(task)); },
      .read = NextStartReader(config)});
}

}  // namespace holdfast
