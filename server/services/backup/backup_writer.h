// Writes a backup to a directory, a file or standard output.
//
//   [EncryptWith] ─▶ WriteHeader ─▶ for each shard: BeginShard, WriteChunk ... ─▶ WriteTrailer
//
// The trailer's file appears atomically, after everything else is on stable storage. So a directory
// with a trailer holds a complete backup. Errors of all methods: those of base/errno_status.h.
//
// Compressing a chunk takes as long as fetching it. So an encrypted chunk is sealed on a thread
// while the caller fetches the next one, and the next call writes it and reports its errors.
//
// Thread-safety: thread-compatible. Ownership: locks the directory until it is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_WRITER_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_WRITER_H_

#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "server/services/backup/backup_format.h"
#include "server/services/backup/backup_keys.h"
#include "server/services/backup/backup_seal.h"

namespace holdfast {

// Creates the directory if need be, and locks it until the result is closed. FAILED_PRECONDITION if
// another backup has the lock.
absl::StatusOr<StdioFile> LockBackupDirectory(const std::string& path);

class BackupWriter {
 public:
  // `path`: "-" for standard output, or a directory, which is created if need be. Removes the files
  // of an interrupted backup. FAILED_PRECONDITION, and nothing changes, if the directory is in use
  // or has a complete backup or other files.
  static absl::StatusOr<BackupWriter> Create(const std::string& path);
  // Writes a stream to a file, which must not exist.
  static absl::StatusOr<BackupWriter> CreateFile(const std::string& path);

  // Makes it a backup of format 2. REQUIRES: nothing is written yet.
  void EncryptWith(const BackupKey& key);

  // `header`: as the node sent it.
  absl::Status WriteHeader(const backup::v1::Header& header);
  absl::Status BeginShard(ShardId shard);
  absl::Status WriteChunk(std::string_view chunk);
  absl::Status WriteTrailer(const backup::v1::Trailer& trailer);

  // As WriteHeader has stored it.
  const backup::v1::Header& header() const { return header_; }

 private:
  BackupWriter() = default;

  // In a directory, syncs the current file and creates the next one.
  absl::Status TurnTo(const std::string& file);
  absl::Status Write(BackupFrameKind kind, std::string_view body);
  // Waits for the chunk that is being sealed, if any, and writes it.
  absl::Status WriteSealedChunk();
  absl::Status Sync();

  std::string directory_;  // empty: a stream
  StdioFile lock_;         // the open directory
  StdioFile file_;
  std::string name_;  // of the current file
  uint64_t unsynced_bytes_ = 0;
  backup::v1::Header header_;
  std::optional<BackupKey> key_;
  std::shared_ptr<BackupSeal> seal_;  // only the thread uses it while sealed_chunk_ is valid
  std::future<std::string_view> sealed_chunk_;  // its destructor joins the thread
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_WRITER_H_
