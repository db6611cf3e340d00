#include "server/services/backup/backup_writer.h"

#include <pthread.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/errno_status.h"
#include "base/private_files.h"
#include "base/status_macros.h"
#include "storage/posix_file_system.h"

namespace holdfast {
namespace {

constexpr char kUnfinishedTrailerFile[] = "trailer.hfb.new";
// One large sync at the end would stall the log of a node that shares the disk.
constexpr uint64_t kBackupSyncBytes = 2 << 20;

absl::Status BackupIoError(const char* operation, const std::string& path) {
  const int error = errno;
  return ErrnoStatus(error, absl::StrCat(operation, " ", path));
}

absl::Status RemoveInterruptedBackup(const std::string& directory) {
  ASSIGN_OR_RETURN(std::vector<std::string> names, PosixFileSystem().List(directory));
  std::erase(names, "lost+found");
  for (const std::string& name : names) {
    const bool is_shard = name.starts_with("shard-") && name.ends_with(".hfb");
    if (is_shard || name == kBackupHeaderFile || name == kUnfinishedTrailerFile) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        directory, " already has ", name == kBackupTrailerFile ? "a backup" : "'" + name + "'",
        ": give each backup a new or empty directory"));
  }
  for (const std::string& name : names) {
    RETURN_IF_ERROR(PosixFileSystem().Remove(absl::StrCat(directory, "/", name)));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<StdioFile> LockBackupDirectory(const std::string& path) {
  CreatePrivateFiles();
  if (mkdir(path.c_str(), 0700) == 0) {
    RETURN_IF_ERROR(PosixFileSystem().SyncDirectory(path + "/.."));
  } else if (errno != EEXIST) {
    return BackupIoError("create directory", path);
  }
  StdioFile lock(std::fopen(path.c_str(), "re"));
  if (lock == nullptr) return BackupIoError("open", path);
  // Some network file systems cannot lock a directory. That is no reason to go without a backup.
  if (flock(fileno(lock.get()), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
    return absl::FailedPreconditionError(absl::StrCat("another backup is writing to ", path));
  }
  return lock;
}

absl::StatusOr<BackupWriter> BackupWriter::Create(const std::string& path) {
  BackupWriter writer;
  if (path == "-") {
    writer.name_ = "standard output";
    writer.file_.reset(fdopen(dup(STDOUT_FILENO), "wb"));
    if (writer.file_ == nullptr) return BackupIoError("open", writer.name_);
    return writer;
  }
  writer.directory_ = path;
  ASSIGN_OR_RETURN(writer.lock_, LockBackupDirectory(path));
  RETURN_IF_ERROR(RemoveInterruptedBackup(path));
  RETURN_IF_ERROR(PosixFileSystem().SyncDirectory(path + "/.."));
  return writer;
}

absl::StatusOr<BackupWriter> BackupWriter::CreateFile(const std::string& path) {
  CreatePrivateFiles();
  BackupWriter writer;
  writer.name_ = path;
  writer.file_.reset(std::fopen(path.c_str(), "wbxe"));
  if (writer.file_ == nullptr) return BackupIoError("create", path);
  return writer;
}

absl::Status BackupWriter::Sync() {
  unsynced_bytes_ = 0;
  // EINVAL: a pipe or a socket.
  if (fdatasync(fileno(file_.get())) != 0 && errno != EINVAL) return BackupIoError("sync", name_);
  return absl::OkStatus();
}

absl::Status BackupWriter::TurnTo(const std::string& file) {
  if (directory_.empty()) return absl::OkStatus();
  if (file_ != nullptr) RETURN_IF_ERROR(Sync());
  name_ = absl::StrCat(directory_, "/", file);
  file_.reset();
  file_.reset(std::fopen(name_.c_str(), "wbxe"));
  return file_ == nullptr ? BackupIoError("create", name_) : absl::OkStatus();
}

absl::Status BackupWriter::Write(BackupFrameKind kind, std::string_view body) {
  // Sealing adds a little to a body that does not compress.
  if (body.size() > kBackupFrameBytesMax) {
    return absl::OutOfRangeError(
        absl::StrCat("cannot write a part of ", body.size(), " bytes to ", name_));
  }
  const std::string head = BackupFrameHead(kind, body);
  if (std::fwrite(head.data(), 1, head.size(), file_.get()) != head.size() ||
      std::fwrite(body.data(), 1, body.size(), file_.get()) != body.size() ||
      std::fflush(file_.get()) != 0) {
    return BackupIoError("write", name_);
  }
  unsynced_bytes_ += body.size();
  return unsynced_bytes_ >= kBackupSyncBytes ? Sync() : absl::OkStatus();
}

absl::Status BackupWriter::WriteSealedChunk() {
  if (!sealed_chunk_.valid()) return absl::OkStatus();
  return Write(BackupFrameKind::kChunk, sealed_chunk_.get());
}

void BackupWriter::EncryptWith(const BackupKey& key) {
  CHECK_EQ(header_.format(), 0u);
  key_ = key;
}

absl::Status BackupWriter::WriteHeader(const backup::v1::Header& header) {
  RETURN_IF_ERROR(TurnTo(kBackupHeaderFile));
  header_ = key_.has_value() ? SealedBackupHeader(header, *key_) : header;
  const std::string body = header_.SerializeAsString();
  RETURN_IF_ERROR(Write(BackupFrameKind::kHeader, body));
  if (key_.has_value()) seal_ = std::make_shared<BackupSeal>(key_->Derive(header_.salt()), body);
  return absl::OkStatus();
}

absl::Status BackupWriter::BeginShard(ShardId shard) {
  RETURN_IF_ERROR(WriteSealedChunk());
  return TurnTo(BackupShardFile(shard));
}

absl::Status BackupWriter::WriteChunk(std::string_view chunk) {
  if (seal_ == nullptr) return Write(BackupFrameKind::kChunk, chunk);
  RETURN_IF_ERROR(WriteSealedChunk());
  auto seal_chunk = [seal = seal_, body = std::string(chunk), caller = pthread_self()] {
    if (pthread_self() != caller) pthread_setname_np(pthread_self(), "backup-seal");
    return seal->Seal(BackupFrameKind::kChunk, body);
  };
  // If the system has no thread to spare, this policy runs it on the caller's.
  sealed_chunk_ = std::async(std::launch::async | std::launch::deferred, std::move(seal_chunk));
  return absl::OkStatus();
}

absl::Status BackupWriter::WriteTrailer(const backup::v1::Trailer& trailer) {
  RETURN_IF_ERROR(WriteSealedChunk());
  RETURN_IF_ERROR(TurnTo(kUnfinishedTrailerFile));
  std::string body = trailer.SerializeAsString();
  if (seal_ != nullptr) body = seal_->Seal(BackupFrameKind::kTrailer, body);
  RETURN_IF_ERROR(Write(BackupFrameKind::kTrailer, body));
  RETURN_IF_ERROR(Sync());
  if (directory_.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(PosixFileSystem().SyncDirectory(directory_));
  RETURN_IF_ERROR(
      PosixFileSystem().Rename(name_, absl::StrCat(directory_, "/", kBackupTrailerFile)));
  return PosixFileSystem().SyncDirectory(directory_);
}

}  // namespace holdfast
