#include "server/services/backup/backup_folder.h"

#include <algorithm>
#include <functional>
#include <random>
#include <string_view>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "base/status_macros.h"
#include "server/services/backup/backup_reader.h"
#include "storage/posix_file_system.h"

namespace holdfast {
namespace {

constexpr char kUnfinishedBackupPrefix[] = ".holdfast-unfinished-";

std::string StampedBackupName(absl::Time time) {
  return absl::FormatTime("holdfast-%Y%m%dT%H%M%SZ.hfb", time, absl::UTCTimeZone());
}

bool IsStampedBackupName(std::string_view name) {
  constexpr std::string_view kPattern = "holdfast-########T######Z.hfb";
  return std::ranges::equal(name, kPattern, [](char c, char wanted) {
    return wanted == '#' ? c >= '0' && c <= '9' : c == wanted;
  });
}

// The newest first.
absl::StatusOr<std::vector<std::string>> StampedBackupsIn(const std::string& directory) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, PosixFileSystem().List(directory));
  std::erase_if(names, [](const std::string& name) { return !IsStampedBackupName(name); });
  std::sort(names.begin(), names.end(), std::greater<>());
  return names;
}

// Backups that begin within one second get later seconds, so that their names stay in order.
std::string NextStampedBackupName(const std::vector<std::string>& names) {
  constexpr int kLookAheadSeconds = 60;
  const auto is_taken = [&names](absl::Time time) {
    return std::ranges::find(names, StampedBackupName(time)) != names.end();
  };
  const absl::Time now = absl::Now();
  absl::Time stamp = now + absl::Seconds(kLookAheadSeconds);
  while (stamp > now && !is_taken(stamp)) stamp -= absl::Seconds(1);
  while (is_taken(stamp)) stamp += absl::Seconds(1);
  return StampedBackupName(stamp);
}

}  // namespace

BackupFolder::~BackupFolder() {
  // If this fails, the next backup deletes the file.
  if (!unfinished_.empty()) PosixFileSystem().Remove(unfinished_).IgnoreError();
}

std::string BackupFolder::PathOf(const std::string& name) const {
  return absl::StrCat(directory_, directory_.ends_with('/') ? "" : "/", name);
}

absl::StatusOr<BackupWriter> BackupFolder::Begin() {
  ASSIGN_OR_RETURN(lock_, LockBackupDirectory(directory_));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, PosixFileSystem().List(directory_));
  if (std::ranges::find(names, std::string(kBackupHeaderFile)) != names.end()) {
    return absl::FailedPreconditionError(
        absl::StrCat(directory_, " is itself a backup: give --keep another directory"));
  }
  for (const std::string& name : names) {
    if (!name.starts_with(kUnfinishedBackupPrefix)) continue;
    RETURN_IF_ERROR(PosixFileSystem().Remove(PathOf(name)));
  }
  name_ = NextStampedBackupName(names);
  // Where locks do not work, the random name keeps a run from publishing another run's file.
  std::random_device random;
  unfinished_ = PathOf(absl::StrCat(kUnfinishedBackupPrefix, random()));
  return BackupWriter::CreateFile(unfinished_);
}

absl::StatusOr<std::string> BackupFolder::Publish() {
  RETURN_IF_ERROR(PosixFileSystem().Rename(unfinished_, PathOf(name_)));
  unfinished_.clear();
  RETURN_IF_ERROR(PosixFileSystem().SyncDirectory(directory_));
  return PathOf(name_);
}

absl::StatusOr<size_t> BackupFolder::KeepNewest(size_t count) const {
  ASSIGN_OR_RETURN(const BackupReader newest, BackupReader::OpenLocked(PathOf(name_)));
  ASSIGN_OR_RETURN(const std::vector<std::string> names, StampedBackupsIn(directory_));
  size_t alike = 0;
  for (const std::string& name : names) {
    if (name > name_) continue;
    const absl::StatusOr<BackupReader> other = BackupReader::OpenLocked(PathOf(name));
    if (!other.ok() || other->header().cluster_id() != newest.header().cluster_id() ||
        other->header().stale() != newest.header().stale()) {
      continue;
    }
    if (++alike > count) RETURN_IF_ERROR(PosixFileSystem().Remove(PathOf(name)));
  }
  return names.size() - alike;
}

bool BackupFolder::HasEncryptedBackup() const {
  const absl::StatusOr<std::vector<std::string>> names = StampedBackupsIn(directory_);
  return names.ok() && std::ranges::any_of(*names, [this](const std::string& name) {
           const absl::StatusOr<BackupReader> reader = BackupReader::OpenLocked(PathOf(name));
           return reader.ok() && reader->is_encrypted();
         });
}

absl::Status CheckIsNoBackupFolder(const std::string& directory) {
  constexpr size_t kListedMax = 200;
  ASSIGN_OR_RETURN(std::vector<std::string> names, StampedBackupsIn(directory));
  if (names.empty()) return absl::OkStatus();
  names.resize(std::min(names.size(), kListedMax));
  return absl::InvalidArgumentError(absl::StrCat(
      directory, " is a directory of backups, so name one of its files. The newest are: ",
      absl::StrJoin(names, ", ")));
}

}  // namespace holdfast
