#include "server/services/backup/backup_seal.h"

#include <cstddef>
#include <cstdio>
#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/escaping.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "base/input_file.h"
#include "base/status_macros.h"
#include "gtest/gtest.h"
#include "server/services/backup/backup_keys.h"
#include "server/services/backup/backup_reader.h"

namespace holdfast {
namespace {

constexpr char kRecordedKeyFile[] = "server/services/backup/testdata/format2.key";
constexpr char kRecordedSealedFile[] = "server/services/backup/testdata/corpus/format2.hfb";

absl::Status ReadSealedStream(std::string bytes, const BackupAccess& access) {
  StdioFile file(fmemopen(bytes.data(), bytes.size(), "rb"));
  ASSIGN_OR_RETURN(BackupReader reader,
                   BackupReader::OpenLockedStream(BackupFrames(std::move(file), "input")));
  RETURN_IF_ERROR(reader.Unlock(access));
  return reader.Skim().status();
}

size_t SealedBodySize(std::string_view frame) {
  uint32_t size = 0;
  EXPECT_TRUE(ByteReader(frame.substr(5)).Fixed32(&size));
  return size;
}

// Gives the frame at `begin` the checksums that a forger would.
void RepairSealedFrame(size_t begin, std::string* stream) {
  const std::string_view frame = std::string_view(*stream).substr(begin);
  std::string head(frame.substr(0, 9));
  PutFixed32(&head, Crc32c(frame.substr(kBackupFrameHeadBytes, SealedBodySize(frame))));
  PutFixed32(&head, Crc32c(head));
  stream->replace(begin, head.size(), head);
}

class RecordedSealedBackup : public testing::Test {
 protected:
  const BackupAccess access_ = {.keys = ReadBackupKeys(kRecordedKeyFile).value()};
  const std::string stream_ = InputFile::Open(kRecordedSealedFile).value().ReadAll(1 << 20).value();
};

TEST_F(RecordedSealedBackup, KeyGivesTheDocumentedValues) {
  const BackupKey& key = access_.keys.at(0);
  std::string salt;
  for (char byte = 32; byte < 64; ++byte) salt += byte;
  const BackupKey derived = key.Derive(salt);
  EXPECT_EQ(BackupKeyIdText(key.Id()), "422d88dba5b828a2");
  EXPECT_EQ(absl::BytesToHexString(std::string(derived.data(), derived.data() + 32)),
            "1811fb3b99f7c8272483a9e3bed81f4d342c368627d433ab74fb4fb009c428d9");
}

TEST_F(RecordedSealedBackup, EveryChangedByteIsRefusedDespiteRepairedChecksums) {
  ASSERT_EQ(ReadSealedStream(stream_, access_), absl::OkStatus());
  for (size_t begin = 0, end = 0; begin < stream_.size(); begin = end) {
    end = begin + kBackupFrameHeadBytes + SealedBodySize(std::string_view(stream_).substr(begin));
    std::string repaired = stream_;
    RepairSealedFrame(begin, &repaired);
    ASSERT_EQ(repaired, stream_);
    for (size_t at = begin; at < end; ++at) {
      std::string forged = stream_;
      forged[at] = static_cast<char>(forged[at] ^ (1 << (at % 8)));
      // A repair would undo the change of a checksum.
      if (at < begin + 9 || at >= begin + kBackupFrameHeadBytes) RepairSealedFrame(begin, &forged);
      EXPECT_FALSE(ReadSealedStream(forged, access_).ok()) << "byte " << at;
    }
  }
}

TEST_F(RecordedSealedBackup, EveryTruncationIsRefused) {
  for (size_t size = 1; size < stream_.size(); ++size) {
    EXPECT_TRUE(absl::IsDataLoss(ReadSealedStream(stream_.substr(0, size), access_))) << size;
  }
}

TEST(BackupSeal, FrameOpensOnlyAsItsOwnKind) {
  const BackupKey key = BackupKey::Draw();
  const std::string sealed(BackupSeal(key, "header").Seal(BackupFrameKind::kChunk, "body"));
  EXPECT_EQ(BackupSeal(key, "header").Open(BackupFrameKind::kChunk, sealed).value(), "body");
  EXPECT_FALSE(BackupSeal(key, "header").Open(BackupFrameKind::kTrailer, sealed).ok());
}

}  // namespace
}  // namespace holdfast
