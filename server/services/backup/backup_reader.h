// Reads a backup once, from start to end, and checks every byte of it.
//
// Errors of all methods: DATA_LOSS with the file and the place; FAILED_PRECONDITION if the backup
// needs a later version; those of base/errno_status.h.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_READER_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_READER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "server/services/backup/backup_format.h"
#include "server/services/backup/backup_keys.h"
#include "server/services/backup/backup_seal.h"
#include "server/services/backup/backup_visitor.h"

namespace holdfast {

// Called with the number of bytes done so far.
using BackupProgress = std::function<void(uint64_t)>;

class BackupReader {
 public:
  // OpenLocked, and then Unlock.
  static absl::StatusOr<BackupReader> Open(const std::string& path, const BackupAccess& access);
  // Reads the header, which needs no key. `path`: a backup's directory, a file with a stream, or
  // "-" for standard input.
  static absl::StatusOr<BackupReader> OpenLocked(const std::string& path);
  static absl::StatusOr<BackupReader> OpenLockedStream(BackupFrames frames);

  // Must succeed before Read or Skim, also for a plain backup. FAILED_PRECONDITION, each with its
  // own message: there is no key; no key is the right one; the backup is plain and must not be.
  absl::Status Unlock(const BackupAccess& access);

  // Anybody may have written it, until Read or Skim has passed on a part of an encrypted backup.
  const backup::v1::Header& header() const { return header_; }
  bool is_encrypted() const { return header_.format() == kSealedBackupFormat; }

  // Passes all rows to the visitor and returns the trailer. Also fails if the visitor does. Call
  // either this or Skim, once.
  absl::StatusOr<backup::v1::Trailer> Read(BackupVisitor* visitor, const BackupProgress& progress);
  // Returns the trailer. Skips the shards of a directory; a stream has to be read whole.
  absl::StatusOr<backup::v1::Trailer> Skim();

 private:
  explicit BackupReader(BackupFrames frames) : frames_(std::move(frames)) {}

  // In a directory, moves on to the next file. In a stream, its frames simply follow.
  absl::Status TurnTo(const std::string& file);
  // The next frame's body, as in format 1.
  absl::StatusOr<std::string_view> NextBody(BackupFrameKind kind);
  absl::StatusOr<backup::v1::Trailer> ReadTrailer();

  BackupFrames frames_;
  std::string directory_;  // empty: a stream
  backup::v1::Header header_;
  std::string header_body_;
  bool is_unlocked_ = false;
  std::optional<BackupSeal> seal_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_READER_H_
