// The check of an open store's files.

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/prng.h"
#include "gtest/gtest.h"
#include "storage/rocksdb/rocksdb_state_store.h"
#include "storage/rocksdb/scratch_directory.h"
#include "storage/scrubber.h"

namespace holdfast {
namespace {

StateBatch RandomRows(uint64_t seed) {
  Prng prng(seed);
  StateBatch batch;
  for (uint64_t n = 0; n < 500; ++n) {
    std::string key = "rows";
    PutBigEndian64(&key, n);
    std::string value;
    for (int word = 0; word < 16; ++word) PutFixed64(&value, prng.Next());
    for (const Table table : kAllTables) batch.Put(table, key, value);
  }
  return batch;
}

void FlipByte(const std::string& path, uint64_t offset) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  const int byte = file.seekg(static_cast<std::streamoff>(offset)).get();
  file.seekp(static_cast<std::streamoff>(offset)).put(static_cast<char>(byte ^ 1));
}

class LiveFilesTest : public testing::Test {
 protected:
  absl::Status Verify(const std::string& path) {
    return store_->files()->VerifyFile(path, [&](uint64_t bytes) { return (paced_ += bytes) > 0; });
  }

  const ScratchDirectory directory_;
  const std::unique_ptr<StateStore> store_ =
      OpenRocksDbStateStore({.directory = directory_.path() + "/state"}).value();
  uint64_t paced_ = 0;
};

TEST_F(LiveFilesTest, FindsDamageInEachTableAndTheManifest) {
  ASSERT_TRUE(store_->Flush(RandomRows(1)).ok());
  const std::vector<std::string> paths = store_->files()->ListFiles();
  ASSERT_GT(paths.size(), kTableCount);
  for (const std::string& path : paths) EXPECT_EQ(Verify(path), absl::OkStatus());
  EXPECT_GT(paced_, store_->Stats().disk_bytes * 9 / 10);
  for (const std::string& path : paths) {
    for (const uint64_t offset : {uint64_t{10}, std::filesystem::file_size(path) * 3 / 4}) {
      FlipByte(path, offset);
      const absl::Status status = Verify(path);
      EXPECT_TRUE(absl::IsDataLoss(status)) << path << " at " << offset << ": " << status;
      EXPECT_NE(status.message().find(path), std::string::npos) << status;
      FlipByte(path, offset);
    }
  }
  EXPECT_TRUE(store_->Stats().health.ok());
}

TEST_F(LiveFilesTest, FlushesAndCompactionsDoNotLookLikeDamage) {
  const Scrubber scrubber({.stores = {store_->files()},
                           .bytes_per_second = 1 << 30,
                           .first_wait = absl::ZeroDuration(),
                           .wait_between_passes = absl::ZeroDuration(),
                           .on_damage = [](const std::string& found) { ADD_FAILURE() << found; }});
  for (uint64_t flush = 0; flush < 60; ++flush) ASSERT_TRUE(store_->Flush(RandomRows(flush)).ok());
}

}  // namespace
}  // namespace holdfast
