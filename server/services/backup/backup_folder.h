// Adds one backup to a directory of files such as holdfast-20300101T120000Z.hfb, and deletes old
// ones. It leaves all other files alone.
//
//   Begin ─▶ the caller writes the backup ─▶ Publish ─▶ KeepNewest
//
// Invariant: a file with such a name is a complete backup. Errors of all methods: those of
// base/errno_status.h.
// Thread-safety: thread-compatible. Ownership: locks the directory from Begin on. The destructor
// deletes a backup that was not published.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_FOLDER_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_FOLDER_H_

#include <cstddef>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/services/backup/backup_format.h"
#include "server/services/backup/backup_writer.h"

namespace holdfast {

class BackupFolder {
 public:
  explicit BackupFolder(std::string directory) : directory_(std::move(directory)) {}
  ~BackupFolder();
  BackupFolder(const BackupFolder&) = delete;
  BackupFolder& operator=(const BackupFolder&) = delete;

  // Creates the directory if need be, and deletes the files of killed backups. FAILED_PRECONDITION
  // if another backup is writing there, or if the directory is itself a backup.
  absl::StatusOr<BackupWriter> Begin();
  // Gives the file its name, durably, and returns its path. REQUIRES: the trailer is written.
  absl::StatusOr<std::string> Publish();
  // Deletes all but `count` backups like the new one, and returns the number of unlike ones. Those
  // are of another cluster, differ in --stale, have a later name or are unreadable. So a cluster
  // that has come back empty never displaces the backups of its predecessor. It reads only
  // headers, so it needs no keys, and plain and encrypted backups count alike.
  // REQUIRES: Publish has succeeded, and count >= 1.
  absl::StatusOr<size_t> KeepNewest(size_t count) const;
  // Ignores files that it cannot read.
  bool HasEncryptedBackup() const;

 private:
  std::string PathOf(const std::string& name) const;

  const std::string directory_;
  StdioFile lock_;
  std::string name_;        // of the new backup
  std::string unfinished_;  // its path until it is published
};

// INVALID_ARGUMENT if the directory has such files. The message lists the newest, because a
// container may have no other program that can.
absl::Status CheckIsNoBackupFolder(const std::string& directory);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_FOLDER_H_
