#include "server/services/backup/backup_reader.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/errno_status.h"
#include "base/status_macros.h"
#include "server/services/backup/backup_folder.h"
#include "server/services/backup/shard_decoder.h"

namespace holdfast {
namespace {

absl::StatusOr<BackupFrames> OpenFrames(const std::string& path) {
  const bool is_stdin = path == "-";
  const std::string name = is_stdin ? "standard input" : path;
  const std::string what = "open " + name;
  StdioFile file(is_stdin ? fdopen(dup(STDIN_FILENO), "rb") : std::fopen(path.c_str(), "rbe"));
  if (file == nullptr) return ErrnoStatus(errno, what);
  return BackupFrames(std::move(file), name);
}

absl::StatusOr<BackupFrames> OpenPart(const std::filesystem::path& directory,
                                      const std::string& file) {
  const std::string path = directory / file;
  absl::StatusOr<BackupFrames> frames = OpenFrames(path);
  if (!absl::IsNotFound(frames.status())) return frames;
  return absl::DataLossError(
      absl::StrCat(path, " is missing: the directory does not hold a complete backup"));
}

template <class Message>
absl::Status ParseFrame(std::string_view body, const BackupFrames& frames, Message* message) {
  if (message->ParseFromArray(body.data(), static_cast<int>(body.size()))) return absl::OkStatus();
  return frames.Locate(absl::DataLossError("the message is malformed"));
}

}  // namespace

absl::StatusOr<BackupReader> BackupReader::Open(const std::string& path,
                                                const BackupAccess& access) {
  ASSIGN_OR_RETURN(BackupReader reader, OpenLocked(path));
  RETURN_IF_ERROR(reader.Unlock(access));
  return reader;
}

absl::StatusOr<BackupReader> BackupReader::OpenLocked(const std::string& path) {
  std::error_code ignored;  // opening the file reports it
  if (path == "-" || !std::filesystem::is_directory(path, ignored)) {
    ASSIGN_OR_RETURN(BackupFrames frames, OpenFrames(path));
    return OpenLockedStream(std::move(frames));
  }
  if (!std::filesystem::exists(std::filesystem::path(path) / kBackupHeaderFile, ignored)) {
    RETURN_IF_ERROR(CheckIsNoBackupFolder(path));
  }
  ASSIGN_OR_RETURN(BackupFrames frames, OpenPart(path, kBackupHeaderFile));
  ASSIGN_OR_RETURN(BackupReader reader, OpenLockedStream(std::move(frames)));
  // An interrupted backup is refused now, not after hours of reading.
  RETURN_IF_ERROR(OpenPart(path, kBackupTrailerFile).status());
  reader.directory_ = path;
  return reader;
}

absl::StatusOr<BackupReader> BackupReader::OpenLockedStream(BackupFrames frames) {
  BackupReader reader(std::move(frames));
  ASSIGN_OR_RETURN(reader.header_body_, reader.frames_.Next(BackupFrameKind::kHeader));
  RETURN_IF_ERROR(ParseFrame(reader.header_body_, reader.frames_, &reader.header_));
  RETURN_IF_ERROR(reader.frames_.Locate(CheckBackupHeader(reader.header_)));
  return reader;
}

absl::Status BackupReader::Unlock(const BackupAccess& access) {
  const std::string& name = directory_.empty() ? frames_.name() : directory_;
  if (!is_encrypted()) {
    is_unlocked_ = access.keys.empty() || access.allow_plain;
    if (is_unlocked_) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat(name,
                     " is not encrypted, although a key was given, so anybody may have written "
                     "it. If you trust it, add --allow-plain"));
  }
  const std::string needed = BackupKeyIdText(header_.key_id());
  if (access.keys.empty()) {
    return absl::FailedPreconditionError(
        absl::StrCat(name, " is encrypted, and no key was given. Name a file that has the key ",
                     needed, " with --backup-key-file or HOLDFAST_BACKUP_KEY_FILE"));
  }
  constexpr size_t kNamedMax = 20;
  std::vector<std::string> others;
  for (const BackupKey& key : access.keys) {
    const std::string id = BackupKeyIdText(key.Id());
    if (id == needed) {
      seal_.emplace(key.Derive(header_.salt()), header_body_);
      is_unlocked_ = true;
      return absl::OkStatus();
    }
    if (others.size() <= kNamedMax) others.push_back(others.size() < kNamedMax ? id : "...");
  }
  return absl::FailedPreconditionError(
      absl::StrCat("wrong key: ", name, " needs the key ", needed, ", and the key file has only ",
                   absl::StrJoin(others, ", "), ". Add that key to the file"));
}

absl::StatusOr<std::string_view> BackupReader::NextBody(BackupFrameKind kind) {
  CHECK(is_unlocked_);
  ASSIGN_OR_RETURN(const std::string_view stored, frames_.Next(kind));
  if (!seal_.has_value()) return stored;
  absl::StatusOr<std::string_view> body = seal_->Open(kind, stored);
  RETURN_IF_ERROR(frames_.Locate(body.status()));
  return body;
}

absl::Status BackupReader::TurnTo(const std::string& file) {
  if (directory_.empty()) return absl::OkStatus();
  RETURN_IF_ERROR(frames_.ExpectEnd());
  ASSIGN_OR_RETURN(frames_, OpenPart(directory_, file));
  return absl::OkStatus();
}

absl::StatusOr<backup::v1::Trailer> BackupReader::ReadTrailer() {
  RETURN_IF_ERROR(TurnTo(kBackupTrailerFile));
  backup::v1::Trailer trailer;
  ASSIGN_OR_RETURN(const std::string_view body, NextBody(BackupFrameKind::kTrailer));
  RETURN_IF_ERROR(ParseFrame(body, frames_, &trailer));
  if (trailer.backup_id() != header_.backup_id() ||
      static_cast<uint32_t>(trailer.shards_size()) != header_.shards()) {
    return frames_.Locate(absl::DataLossError("this part is from another backup"));
  }
  RETURN_IF_ERROR(frames_.ExpectEnd());
  return trailer;
}

absl::StatusOr<backup::v1::Trailer> BackupReader::Read(BackupVisitor* visitor,
                                                       const BackupProgress& progress) {
  std::vector<uint64_t> chains;
  uint64_t bytes = 0;
  for (uint32_t shard = 0; shard < header_.shards(); ++shard) {
    RETURN_IF_ERROR(TurnTo(BackupShardFile(ShardId(shard))));
    ShardDecoder decoder(SnapshotId(header_.backup_id()), ShardId(shard), visitor);
    while (!decoder.complete()) {
      ASSIGN_OR_RETURN(const std::string_view chunk, NextBody(BackupFrameKind::kChunk));
      RETURN_IF_ERROR(frames_.Locate(decoder.Add(chunk)));
      bytes += chunk.size();
      progress(bytes);
    }
    chains.push_back(decoder.summary().chain());
  }
  ASSIGN_OR_RETURN(backup::v1::Trailer trailer, ReadTrailer());
  for (int shard = 0; shard < trailer.shards_size(); ++shard) {
    if (trailer.shards(shard).chain() == chains[shard]) continue;
    return frames_.Locate(
        absl::DataLossError(absl::StrCat("the trailer does not match shard ", shard)));
  }
  return trailer;
}

absl::StatusOr<backup::v1::Trailer> BackupReader::Skim() {
  if (!directory_.empty()) return ReadTrailer();
  BackupVisitor nobody;
  return Read(&nobody, [](uint64_t) {});
}

}  // namespace holdfast
