// Deleted rows leave the disk, however they were deleted and whatever happened meanwhile.

#include <chrono>
#include <cstdint>
#include <memory>
#include <string>

#include "absl/synchronization/notification.h"
#include "base/coding.h"
#include "base/prng.h"
#include "gtest/gtest.h"
#include "storage/rocksdb/rocksdb_state_store.h"
#include "storage/rocksdb/scratch_directory.h"

namespace holdfast {
namespace {

class DeletedRows : public testing::Test {
 protected:
  static constexpr uint64_t kBytes = 4 << 20;
  static constexpr uint64_t kLargeRows = 128;
  static constexpr uint64_t kSmallRows = 16384;

  DeletedRows() { Open(); }

  static std::string KeyOfRow(uint64_t row) {
    std::string key = "rows";
    PutBigEndian64(&key, row);
    return key;
  }

  template <class Condition>
  static bool Eventually(Condition holds) {
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(30);
    while (!holds()) {
      if (std::chrono::steady_clock::now() > deadline) return false;
      absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(5));
    }
    return true;
  }

  void Open() {
    store_.reset();
    auto store = OpenRocksDbStateStore({.directory = directory_.path() + "/state"});
    ASSERT_TRUE(store.ok()) << store.status();
    store_ = *std::move(store);
  }

  void Fill(uint64_t rows) { Put(kBytes / rows, 0, rows); }

  void Put(uint64_t row_bytes, uint64_t begin, uint64_t end, uint64_t step = 1) {
    Prng prng(begin + 1);
    StateBatch batch;
    for (uint64_t row = begin; row < end; row += step) {
      std::string value;
      while (value.size() < row_bytes) PutFixed64(&value, prng.Next());
      batch.Put(Table::kPayload, KeyOfRow(row), value);
    }
    ASSERT_TRUE(store_->Flush(batch).ok());
  }

  void Delete(uint64_t begin, uint64_t end, uint64_t step = 1) {
    StateBatch batch;
    for (uint64_t row = begin; row < end; row += step) batch.Delete(Table::kPayload, KeyOfRow(row));
    ASSERT_TRUE(store_->Flush(batch).ok());
  }

  // Overlapping flushes land in levels 2 and 1. Four more fill level 0, which starts a compaction.
  void DeleteAndAwaitUselessCompaction() {
    const uint64_t written = store_->Stats().written_bytes;
    for (uint64_t flush = 0; flush < 6; ++flush) Delete(flush, kLargeRows, 6);
    ASSERT_TRUE(Eventually([&] { return store_->Stats().written_bytes > written + kBytes; }));
    ASSERT_GT(store_->Stats().disk_bytes, kBytes);
  }

  // Does what an idle node does.
  void ExpectSpaceToReturn() {
    const uint64_t flushes = store_->Stats().flushes;
    EXPECT_TRUE(Eventually([&] {
      store_->Reclaim();
      return store_->Flush(StateBatch()).ok() && store_->Stats().disk_bytes < kBytes / 10;
    })) << store_->Stats().disk_bytes;
    EXPECT_LE(store_->Stats().flushes, flushes + 1);
  }

  const ScratchDirectory directory_;
  std::unique_ptr<StateStore> store_;
};

TEST_F(DeletedRows, AreFreedAfterACompactionDuringWhichAReaderSawThem) {
  Fill(kLargeRows);
  auto reader = store_->Snapshot();
  DeleteAndAwaitUselessCompaction();
  reader.reset();
  ExpectSpaceToReturn();
}

TEST_F(DeletedRows, AreFreedAfterACompactionDuringWhichThePinSawThem) {
  Fill(kLargeRows);
  Open();
  DeleteAndAwaitUselessCompaction();
  ExpectSpaceToReturn();
}

TEST_F(DeletedRows, AreFreedAfterAUselessCompactionAndARestart) {
  Fill(kLargeRows);
  Open();
  DeleteAndAwaitUselessCompaction();
  Open();
  ExpectSpaceToReturn();
}

TEST_F(DeletedRows, AreFreedAfterARestart) {
  Fill(kLargeRows);
  Delete(0, kLargeRows);
  Open();
  ExpectSpaceToReturn();
}

TEST_F(DeletedRows, AreFreedAfterASlowDrain) {
  Fill(kSmallRows);
  for (uint64_t row = 0; row < kSmallRows; row += 1024) {
    Delete(row, row + 1024);
    store_->Reclaim();
  }
  ExpectSpaceToReturn();
}

TEST_F(DeletedRows, AreFreedFromManySmallFiles) {
  for (uint64_t row = 0; row < 4000; row += 100) Put(1000, row, row + 100);
  for (uint64_t row = 0; row < 4000; row += 100) {
    Delete(row, row + 100);
    store_->Reclaim();
  }
  ExpectSpaceToReturn();
}

TEST_F(DeletedRows, AreFreedFromHigherLevels) {
  Put(1, 0, 4001, 4000);
  Put(1000, 1, 4000);
  Delete(0, 4001);
  ExpectSpaceToReturn();
}

}  // namespace
}  // namespace holdfast
