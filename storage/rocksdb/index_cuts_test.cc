// The files that a compaction of the index table leaves.

#include "storage/rocksdb/index_cuts.h"

#include <cstdint>
#include <string>
#include <vector>

#include "base/check.h"
#include "base/coding.h"
#include "gtest/gtest.h"
#include "rocksdb/metadata.h"
#include "storage/rocksdb/database.h"
#include "storage/rocksdb/rocksdb_state_store.h"
#include "storage/rocksdb/scratch_directory.h"

namespace holdfast {
namespace {

using Counts = std::vector<uint64_t>;

// `runs`: the number of rows with each prefix. Returns the number of rows in each file.
Counts CompactIntoFiles(const Counts& runs) {
  const ScratchDirectory directory;
  const RocksDbStateStoreOptions options{.directory = directory.path() + "/state"};
  StateBatch batch;
  for (uint64_t run = 0; run < runs.size(); ++run) {
    for (uint64_t row = 0; row < runs[run]; ++row) {
      std::string key(kIndexPrefixSize - 8, '\0');
      PutBigEndian64(&key, run);
      PutBigEndian64(&key, row);
      batch.Put(Table::kIndex, key, "");
    }
  }
  CHECK(OpenRocksDbStateStore(options).value()->Flush(batch).ok());

  const auto database = Database::Open(options, Database::Missing::kCreate).value();
  rocksdb::ColumnFamilyHandle* const family = database->family(Table::kIndex);
  rocksdb::CompactRangeOptions everything;
  everything.bottommost_level_compaction = rocksdb::BottommostLevelCompaction::kForce;
  CHECK(database->db()->CompactRange(everything, family, nullptr, nullptr).ok());
  rocksdb::ColumnFamilyMetaData metadata;
  database->db()->GetColumnFamilyMetaData(family, &metadata);
  Counts files;
  for (const auto& file : metadata.levels.back().files) files.push_back(file.num_entries);
  return files;
}

TEST(IndexCuts, KeepShortRunsTogether) {
  EXPECT_EQ(CompactIntoFiles(Counts(300, 100)), Counts{30'000});
}

TEST(IndexCuts, SeparateALongRunFromItsNeighbours) {
  EXPECT_EQ(CompactIntoFiles({10, 50'000, 20, 30}),
            (Counts{10 + kLongIndexRunRows, 50'000 - kLongIndexRunRows, 50}));
}

TEST(IndexCuts, LimitTheRowsOfAFile) {
  EXPECT_EQ(CompactIntoFiles({kIndexFileRowsMax + 7}), (Counts{kIndexFileRowsMax, 7}));
}

}  // namespace
}  // namespace holdfast
