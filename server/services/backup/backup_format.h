// The frames that a backup consists of, and the names of its files. Layout: FORMAT.md.
//
// Thread-safety: functions without state; a BackupFrames is thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_FORMAT_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_FORMAT_H_

#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/types.h"
#include "proto/holdfast/backup/v1/backup.pb.h"

namespace holdfast {

inline constexpr uint32_t kBackupFormat = 1;        // plain, and all that a node knows
inline constexpr uint32_t kSealedBackupFormat = 2;  // encrypted by the command line
inline constexpr size_t kBackupKeyIdBytes = 8;
inline constexpr size_t kBackupSaltBytes = 32;
inline constexpr size_t kBackupFrameHeadBytes = 17;
inline constexpr size_t kBackupFrameBytesMax = 4 << 20;  // of a frame's body

// In alphabetical order, so that the files of a directory, concatenated, are a stream.
inline constexpr char kBackupHeaderFile[] = "header.hfb";
std::string BackupShardFile(ShardId shard);
inline constexpr char kBackupTrailerFile[] = "trailer.hfb";

// The numbers are stored.
enum class BackupFrameKind : uint8_t { kHeader = 1, kChunk = 2, kTrailer = 3 };

// The bytes that precede `body`. REQUIRES: it has at most kBackupFrameBytesMax bytes.
std::string BackupFrameHead(BackupFrameKind kind, std::string_view body);

// FAILED_PRECONDITION: the backup needs a later version. DATA_LOSS: no backup has such a header.
absl::Status CheckBackupHeader(const backup::v1::Header& header);

struct StdioCloser {
  void operator()(std::FILE* file) const { std::fclose(file); }
};
using StdioFile = std::unique_ptr<std::FILE, StdioCloser>;

// Reads the frames of one file or pipe. Bounds: one frame in memory.
class BackupFrames {
 public:
  // `name`: what errors call the file.
  BackupFrames(StdioFile file, std::string name) : file_(std::move(file)), name_(std::move(name)) {}

  // The body of the next frame, valid until the next call. Errors: DATA_LOSS with file and place,
  // also if the frame is missing or of another kind; those of base/errno_status.h.
  absl::StatusOr<std::string_view> Next(BackupFrameKind kind);
  // DATA_LOSS if anything follows.
  absl::Status ExpectEnd();

  // Adds the file and the place of the last frame to a DATA_LOSS. Returns other statuses unchanged.
  absl::Status Locate(const absl::Status& status) const;
  const std::string& name() const { return name_; }

 private:
  // Reads exactly `size` bytes into the buffer.
  absl::Status Fill(size_t size);

  StdioFile file_;
  std::string name_;
  std::string buffer_;
  uint64_t begin_ = 0;  // of the last frame
  uint64_t end_ = 0;    // of all that was read
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_FORMAT_H_
