#include "server/services/backup/last_backup.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <array>
#include <memory>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "absl/status/statusor.h"
#include "base/status_macros.h"
#include "storage/posix_file_system.h"

namespace holdfast {
namespace {

constexpr size_t kLastBackupBytesMax = 1024;

absl::StatusOr<std::string> ReadLastBackupFile(const std::string& path) {
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file, PosixFileSystem().Open(path, OpenMode::kRead));
  std::array<char, kLastBackupBytesMax> buffer = {};
  ASSIGN_OR_RETURN(const size_t size, file->Read(0, buffer));
  return std::string(buffer.data(), size);
}

}  // namespace

LastBackup::LastBackup(Options options)
    : options_(std::move(options)), path_(options_.data_path + "/last_backup.json") {
  const absl::StatusOr<std::string> text = ReadLastBackupFile(path_);
  if (absl::IsNotFound(text.status())) return;
  nlohmann::json json =
      nlohmann::json::parse(text.value_or(""), nullptr, /*allow_exceptions=*/false);
  if (!json.is_object() || !json["cluster_id"].is_string() ||
      !json["start_time_micros"].is_number_integer()) {
    spdlog::warn("{} is unreadable, so this node does not know the time of the last backup", path_);
    return;
  }
  if (json["cluster_id"].get<std::string>() != options_.cluster_id) return;
  saved_micros_ = std::max<int64_t>(0, json["start_time_micros"].get<int64_t>());
  start_micros_ = saved_micros_;
}

bool LastBackup::IsInFuture(int64_t micros) const {
  return micros > options_.wall_micros() + kAheadMicrosMax;
}

int64_t LastBackup::StartMicros() const {
  const int64_t micros = start_micros_;
  return IsInFuture(micros) ? 0 : micros;
}

absl::Status LastBackup::Note(int64_t start_micros) {
  if (IsInFuture(start_micros)) {
    return absl::FailedPreconditionError(
        "by this node's clock, the backup began in the future: synchronize the nodes' clocks");
  }
  if (start_micros > StartMicros()) start_micros_ = start_micros;
  return absl::OkStatus();
}

absl::Status LastBackup::Write() const {
  const nlohmann::json json = {{"cluster_id", options_.cluster_id},
                               {"start_time_micros", start_micros_.load()}};
  const std::string text = json.dump();
  const std::array<std::string_view, 2> pieces = {text, "\n"};
  const std::string temporary = path_ + ".new";
  PosixFileSystem().Remove(temporary).IgnoreError();  // exists only after a crash or an error
  ASSIGN_OR_RETURN(const std::unique_ptr<File> file,
                   PosixFileSystem().Open(temporary, OpenMode::kCreate));
  RETURN_IF_ERROR(file->Write(0, pieces));
  RETURN_IF_ERROR(file->Sync());
  RETURN_IF_ERROR(PosixFileSystem().Rename(temporary, path_));
  return PosixFileSystem().SyncDirectory(options_.data_path);
}

void LastBackup::Save() {
  if (saved_micros_ == start_micros_) return;
  const absl::Status status = Write();
  if (status.ok()) {
    saved_micros_ = start_micros_;
  } else if (!save_fails_) {
    spdlog::warn("cannot save the time of the last backup: {}", status.ToString());
  }
  save_fails_ = !status.ok();
}

}  // namespace holdfast
