// The edges of pages of steps. flush_model_test.cc has random changes and flushes.

#include "server/engine/shard/overlay/step_reader.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "gtest/gtest.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/shard/overlay/dirty_steps.h"
#include "server/engine/shard/overlay/flush_batch.h"
#include "storage/memory_state/memory_state_store.h"

namespace holdfast {
namespace {

class StepReaderTest : public ::testing::Test {
 protected:
  void Add(uint32_t count, size_t value_bytes = 1) {
    const std::string value(value_bytes, 'v');
    const std::string step = EncodeStep({.name = "a", .result = {ResultKind::kText, value}});
    for (; count > 0; --count) {
      const uint32_t number = job_.kin.steps++;
      overlay_.StepAdded(job_.id, number, {LogTime::FromMicros(number), step});
    }
  }
  void Flush() {
    const auto frozen = overlay_.Freeze();
    StateBatch batch;
    AddToBatch(*frozen, {}, &batch);
    ASSERT_TRUE(store_.Flush(batch).ok());
    overlay_.Release();
  }
  // The number of rows in the page from `first` on. They must be the right ones.
  size_t RowsFrom(uint32_t first) {
    StepReader reader(shard_, job_, first, overlay_);
    EXPECT_TRUE(reader.complete() || reader.ReadStored(*store_.Snapshot()).ok());
    const std::vector<std::string> rows = reader.TakeRows();
    for (const std::string& row : rows) EXPECT_EQ(DecodeStepRow(row)->time.micros(), first++);
    return rows.size();
  }
  absl::Status ReadAll() {
    return StepReader(shard_, job_, 0, overlay_).ReadStored(*store_.Snapshot());
  }

  const ShardId shard_ = ShardId(1);
  Job job_ = {.id = JobId(5), .queue = {}};
  MemoryStateStore store_;
  DirtyOverlay overlay_ = DirtyOverlay(shard_, 4);
};

TEST_F(StepReaderTest, PageOf1000RowsSpansTheStoreAndBothGenerations) {
  Add(600);
  Flush();
  Add(300);
  overlay_.Freeze();
  Add(300);
  EXPECT_EQ(RowsFrom(0), 1000U);
  EXPECT_EQ(RowsFrom(599), 601U);
  EXPECT_TRUE(StepReader(shard_, job_, 600, overlay_).complete());
  EXPECT_EQ(RowsFrom(1199), 1U);
  EXPECT_EQ(RowsFrom(1200), 0U);
  EXPECT_EQ(RowsFrom(UINT32_MAX), 0U);
}

TEST_F(StepReaderTest, PageEndsWithTheRowThatReaches3MiB) {
  Add(14, kResultBytesMax);
  Flush();
  Add(14, kResultBytesMax);
  for (const uint32_t first : {0, 2, 8, 14}) EXPECT_EQ(RowsFrom(first), 12U) << first;
}

TEST_F(StepReaderTest, MissingOrMalformedRowIsDataLoss) {
  Add(3);
  Flush();
  for (const uint32_t number : {2, 1}) {
    StateBatch batch;
    batch.Delete(Table::kMeta, StepRowKey(shard_, job_.id, number));
    if (number == 1)
      batch.Put(Table::kMeta, StepRowKey(shard_, job_.id, 2),
                EncodeStepRow({{}, EncodeStep({.name = "a"})}));
    ASSERT_TRUE(store_.Flush(batch).ok());
    EXPECT_EQ(ReadAll(),
              absl::DataLossError("step " + std::to_string(number) + " of job 5 is missing"));
  }
  StateBatch batch;
  batch.Put(Table::kMeta, StepRowKey(shard_, job_.id, 1), "x");
  ASSERT_TRUE(store_.Flush(batch).ok());
  EXPECT_TRUE(absl::IsDataLoss(ReadAll()));
  EXPECT_NE(ReadAll().ToString().find("table kMeta, key 0000000144"), std::string::npos);
}

TEST(DirtySteps, KeepsNothingOfAJobThatCameAndWent) {
  const StepRow row = {{}, std::string(5000, 's')};
  DirtySteps steps;
  steps.Add(JobId(1), 0, row);
  EXPECT_GT(steps.bytes(), 5000U);
  steps.Remove(JobId(1), 1);
  EXPECT_TRUE(steps.empty());
  EXPECT_EQ(steps.bytes(), 0U);
  // The deletes of earlier rows remain.
  steps.Add(JobId(2), 3, row);
  steps.Remove(JobId(2), 4);
  EXPECT_FALSE(steps.empty());
  EXPECT_FALSE(steps.Find(JobId(2), 3).has_value());
  EXPECT_LT(steps.bytes(), 5000U);
}

}  // namespace
}  // namespace holdfast
