// The check of an open log's files.

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "gtest/gtest.h"
#include "storage/faulty/faulty_file_system.h"
#include "storage/log/segment_log_store.h"

namespace holdfast {
namespace {

class LogVerifyTest : public testing::Test {
 protected:
  // Leaves segments that an open found, segments that were filled since, and one that is in use.
  LogVerifyTest() {
    for (uint64_t index = 1; index <= 23; ++index) {
      if (index == 1 || index == 10) {
        log_.reset();
        log_ = SegmentLogStore::Open(&files_, "log", {.segment_bytes = 16 << 10}).value();
      }
      LogBatch batch;
      batch.Append(ShardId(0), Term(1), LogIndex(index), 0, payload_);
      EXPECT_TRUE(log_->Write(batch, SyncMode::kNow).ok());
    }
  }
  absl::Status Verify(const std::string& path) {
    return log_->VerifyFile(path, [](uint64_t) { return true; });
  }

  const std::string payload_ = std::string(3000, 'p');
  FaultyFileSystem files_;
  std::unique_ptr<SegmentLogStore> log_;
};

TEST_F(LogVerifyTest, FindsDamageFromTheHeaderToTheLastEntryOfEachSegment) {
  ASSERT_GT(log_->ListFiles().size(), 3u);
  for (const std::string& path : log_->ListFiles()) {
    EXPECT_EQ(Verify(path), absl::OkStatus());
    const std::string sound = files_.Contents(path);
    for (const size_t offset : {size_t{20}, sound.find(payload_), sound.rfind(payload_)}) {
      std::string damaged = sound;
      damaged.at(offset) ^= 1;
      files_.SetContents(path, damaged);
      EXPECT_TRUE(absl::IsDataLoss(Verify(path))) << path << " at " << offset;
    }
  }
}

TEST_F(LogVerifyTest, FindsASegmentThatSomeoneDeleted) {
  const std::string path = log_->ListFiles().front();
  ASSERT_TRUE(files_.Remove(path).ok());
  EXPECT_TRUE(absl::IsDataLoss(Verify(path)));
}

}  // namespace
}  // namespace holdfast
