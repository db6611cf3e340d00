#include "server/services/backup/backup_format.h"

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "base/check.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "base/errno_status.h"
#include "base/status_macros.h"
#include "queue/model/feature_level.h"

namespace holdfast {
namespace {

constexpr std::string_view kBackupMagic = "HFBK";
constexpr uint32_t kBackupShardsMax = 4096;

}  // namespace

std::string BackupShardFile(ShardId shard) {
  return absl::StrFormat("shard-%04d.hfb", shard.value());
}

std::string BackupFrameHead(BackupFrameKind kind, std::string_view body) {
  CHECK_LE(body.size(), kBackupFrameBytesMax);
  std::string head(kBackupMagic);
  PutFixed8(&head, static_cast<uint8_t>(kind));
  PutFixed32(&head, static_cast<uint32_t>(body.size()));
  PutFixed32(&head, Crc32c(body));
  PutFixed32(&head, Crc32c(head));
  return head;
}

absl::Status CheckBackupHeader(const backup::v1::Header& header) {
  const auto too_new = [&header](const char* what, uint32_t has, uint32_t supported) {
    return absl::FailedPreconditionError(
        absl::StrCat("the backup has ", what, " ", has, ", and this version supports ", supported,
                     ": use holdfast ", header.version(), " or later"));
  };
  if (header.format() > kSealedBackupFormat) {
    return too_new("format", header.format(), kSealedBackupFormat);
  }
  if (header.feature_level() > kNewestLevel.value()) {
    return too_new("feature level", header.feature_level(), kNewestLevel.value());
  }
  // Sums of such times cannot overflow.
  const auto is_time = [](int64_t micros) {
    return micros > INT64_MIN / 4 && micros < INT64_MAX / 4;
  };
  if (header.format() == 0 || header.feature_level() == 0 || header.backup_id() == 0 ||
      header.shards() == 0 || header.shards() > kBackupShardsMax ||
      !is_time(header.start_time_micros()) || !is_time(header.wall_shift_micros())) {
    return absl::DataLossError("the header has a value that is out of range");
  }
  const bool is_sealed = header.format() == kSealedBackupFormat;
  if (header.key_id().size() != (is_sealed ? kBackupKeyIdBytes : 0) ||
      header.salt().size() != (is_sealed ? kBackupSaltBytes : 0)) {
    return absl::DataLossError("the header's key id or salt does not fit its format");
  }
  return absl::OkStatus();
}

absl::Status BackupFrames::Fill(size_t size) {
  buffer_.resize(size);
  const size_t got = std::fread(buffer_.data(), 1, size, file_.get());
  const int error = errno;
  end_ += got;
  if (got == size) return absl::OkStatus();
  if (std::ferror(file_.get()) != 0) {
    return ErrnoStatus(error, absl::StrCat("read ", name_, " at byte ", end_));
  }
  return absl::DataLossError(absl::StrCat(name_, " ends too early, after ", end_,
                                          " bytes: the backup or its copy was interrupted"));
}

absl::StatusOr<std::string_view> BackupFrames::Next(BackupFrameKind kind) {
  begin_ = end_;
  RETURN_IF_ERROR(Fill(kBackupFrameHeadBytes));
  const std::string_view head = buffer_;
  if (begin_ == 0 && !head.starts_with(kBackupMagic)) {
    return Locate(absl::DataLossError(
        "it does not begin like a Holdfast backup. If it is compressed or encrypted, unpack it"));
  }
  ByteReader in(head.substr(kBackupMagic.size()));
  uint8_t found = 0;
  uint32_t size = 0;
  uint32_t body_crc = 0;
  uint32_t head_crc = 0;
  CHECK(in.Fixed8(&found) && in.Fixed32(&size) && in.Fixed32(&body_crc) && in.Fixed32(&head_crc));
  const auto mismatch = [this] {
    return Locate(absl::DataLossError("the checksum does not match"));
  };
  if (head_crc != Crc32c(head.substr(0, head.size() - sizeof(head_crc)))) return mismatch();
  if (!head.starts_with(kBackupMagic) || found != static_cast<uint8_t>(kind) ||
      size > kBackupFrameBytesMax) {
    return Locate(absl::DataLossError(
        "this part does not belong here. Name the backup's directory, or a whole stream"));
  }
  RETURN_IF_ERROR(Fill(size));
  if (body_crc != Crc32c(buffer_)) return mismatch();
  return std::string_view(buffer_);
}

absl::Status BackupFrames::ExpectEnd() {
  if (std::fgetc(file_.get()) == EOF) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat(name_, " is damaged: it should end after ", end_, " bytes, but it has more"));
}

absl::Status BackupFrames::Locate(const absl::Status& status) const {
  if (!absl::IsDataLoss(status)) return status;
  return absl::DataLossError(absl::StrCat(name_, " is damaged in bytes ", begin_, " to ", end_ - 1,
                                          ": ", status.message()));
}

}  // namespace holdfast
