#include "server/services/backup/draft_store.h"

#include <gtest/gtest.h>

#include <optional>
#include <string>
#include <string_view>

#include "base/prng.h"
#include "storage/memory_state/memory_state_store.h"

namespace holdfast {
namespace {

constexpr ShardId kDraftShard(0x6b657920);  // its keys begin with "key "

std::string RandomDraftKey(Prng* prng) { return "key " + std::to_string(prng->Below(40)); }

StateBatch RandomDraftBatch(Prng* prng) {
  StateBatch batch;
  for (int i = 0; i < 15; ++i) {
    const std::string key = RandomDraftKey(prng);
    prng->Chance(1, 3) ? batch.Delete(Table::kJob, key)
                       : batch.Put(Table::kJob, key, std::to_string(prng->Below(1000)));
  }
  return batch;
}

// Each page of the range is one line.
std::string DraftPages(const StateStore& store, ScanRange range) {
  std::string text;
  const auto add = [&](std::string_view key, std::string_view value) {
    text.append(key).append("=").append(value).append(",");
    return !value.ends_with('7');
  };
  for (ScanEnd end;; (range.backward ? range.end : range.begin) = end.next) {
    end = store.Snapshot()->Scan(Table::kJob, range, add).value();
    if (end.rows > 0) text += "\n";
    if (end.reached_end) return text;
  }
}

TEST(DraftStore, ReadsLikeAStoreWithTheSameFlushes) {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    SCOPED_TRACE(testing::Message() << "seed " << seed);
    Prng prng(seed);
    MemoryStateStore model;
    ASSERT_TRUE(model.Flush(RandomDraftBatch(&prng)).ok());
    DraftStore draft(model.Snapshot(), {kDraftShard});
    EXPECT_EQ(DraftPages(DraftStore(model.Snapshot(), {ShardId(1)}), {"key ", "key!"}), "");
    for (int round = 0; round < 6; ++round) {
      const StateBatch batch = RandomDraftBatch(&prng);
      ASSERT_TRUE(model.Flush(batch).ok() && draft.Flush(batch).ok());
      const ScanRange range = {.begin = "key 12",
                               .end = "key 7",
                               .rows_max = 1 + prng.Below(8),
                               .bytes_max = 1 + prng.Below(80),
                               .backward = prng.Chance(1, 2)};
      EXPECT_EQ(DraftPages(draft, range), DraftPages(model, range));

      const std::string key = RandomDraftKey(&prng);
      const std::optional<std::string> expected = model.Snapshot()->Get(Table::kJob, key).value();
      EXPECT_EQ(draft.Snapshot()->Get(Table::kJob, key).value(), expected);
      std::optional<std::string> found = "not called";
      const auto keep = [&](size_t, std::optional<std::string_view> value) { found = value; };
      ASSERT_TRUE(draft.Snapshot()
                      ->MultiGet(Table::kJob, {std::string_view(key)}, Reach::kDevice, keep)
                      .ok());
      EXPECT_EQ(found, expected);
    }
  }
}

}  // namespace
}  // namespace holdfast
