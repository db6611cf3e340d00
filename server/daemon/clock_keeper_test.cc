// The cluster's time across restarts: what is in clock.json, when it is written, and what a damaged
// one does.

#include "server/daemon/clock_keeper.h"

#include <atomic>
#include <cstdint>
#include <cstdlib>
#include <memory>
#include <string>
#include <utility>

#include "base/types.h"
#include "gtest/gtest.h"
#include "replication/node/cluster_clock.h"
#include "server/cluster/data_dir/data_dir.h"
#include "server/cluster/data_dir/saved_clock.h"

namespace holdfast {
namespace {

constexpr int64_t kSecond = 1'000'000;
constexpr int64_t kDay = 86'400 * kSecond;
constexpr int64_t kStart = 20'000 * kDay;

class TestClocks final : public MachineClocks {
 public:
  int64_t BootMicros() const override { return boot; }
  int64_t WallMicros() const override { return wall; }
  std::string BootId() const override { return "a"; }
  void Pass(int64_t micros) {
    boot += micros;
    wall += micros;
  }
  int64_t boot = kSecond;
  int64_t wall = kStart;
};

class ClockKeeperTest : public ::testing::Test {
 protected:
  ClockKeeperTest() {
    std::string path = ::testing::TempDir() + "clockXXXXXX";
    EXPECT_NE(mkdtemp(path.data()), nullptr);
    data_ = *DataDir::Open(path, {});
  }
  int64_t Time(ClockKeeper* keeper) const { return clocks_.boot + keeper->clock()->offset(); }

  TestClocks clocks_;
  std::unique_ptr<DataDir> data_;
};

TEST_F(ClockKeeperTest, TimeGoesOnAfterARestart) {
  const ClockKeeper first(data_.get(), &clocks_);
  clocks_.Pass(5 * kSecond);
  clocks_.wall -= kDay;
  ClockKeeper next(data_.get(), &clocks_);
  EXPECT_EQ(Time(&next), kStart + 5 * kSecond);
}

TEST_F(ClockKeeperTest, WritesOnceAMinuteAndWhenAClockWasSet) {
  ClockKeeper keeper(data_.get(), &clocks_);
  std::string last = *data_->ReadClock();
  const auto writes = [&] {
    keeper.Keep();
    return std::exchange(last, *data_->ReadClock()) != last;
  };
  clocks_.Pass(59 * kSecond);
  EXPECT_FALSE(writes());
  clocks_.Pass(kSecond);
  EXPECT_TRUE(writes());
  clocks_.Pass(kSecond);
  EXPECT_FALSE(writes());
  clocks_.wall += kDay;
  EXPECT_TRUE(writes());
  std::atomic<int64_t>* log_time = keeper.clock()->LogTimeOffset(ShardId(3));
  *log_time = keeper.clock()->offset();
  EXPECT_TRUE(writes());
  *log_time += kSecond / 100;
  EXPECT_FALSE(writes());
  *log_time -= 2 * kSecond;
  EXPECT_TRUE(writes());
  keeper.clock()->Correct(keeper.clock()->offset() + kSecond);
  EXPECT_TRUE(writes());
  EXPECT_FALSE(writes());
}

TEST_F(ClockKeeperTest, RestartDoesNotContinueFromALateMessage) {
  ClockKeeper first(data_.get(), &clocks_);
  std::atomic<int64_t>* log_time = first.clock()->LogTimeOffset(ShardId(3));
  const int64_t right = first.clock()->offset();
  *log_time = right - 20 * kSecond;
  first.Keep();
  clocks_.Pass(kSecond);
  *log_time = right;
  first.Keep();

  ClockKeeper next(data_.get(), &clocks_);
  EXPECT_EQ(next.clock()->LogTimeOffset(ShardId(3))->load(), right);
}

TEST_F(ClockKeeperTest, ADamagedFileIsNotBelieved) {
  const std::string right = ToText({.boot_id = "a", .boot_micros = 0, .cluster_micros = 5 * kDay});
  for (size_t i = 0; i < right.size(); ++i) {
    std::string text = right;
    text[i] = text[i] == '7' ? '8' : '7';
    ASSERT_FALSE(SavedClockOf(text).ok()) << text;
    if (i + 1 == right.size()) continue;  // only the end of the line is missing
    ASSERT_FALSE(SavedClockOf(right.substr(0, i)).ok()) << i;
  }
  ASSERT_TRUE(data_->WriteClock(right.substr(1)).ok());
  ClockKeeper keeper(data_.get(), &clocks_);
  EXPECT_EQ(Time(&keeper), kStart);
  EXPECT_TRUE(SavedClockOf(*data_->ReadClock()).ok()) << "it is replaced";
}

TEST(SavedClock, KeepsItsBytes) {
  const ClusterClock::Saved saved{.boot_id = "7e8f",
                                  .boot_micros = 5'023'000'000,
                                  .wall_micros = -1,
                                  .cluster_micros = 1'766'000'000'000'000,
                                  .log_times = {{ShardId(3), -250}}};
  EXPECT_EQ(ToText(saved),
            "{\n"
            "  \"boot_id\": \"7e8f\",\n"
            "  \"boot_micros\": 5023000000,\n"
            "  \"checksum\": \"69ab6818\",\n"
            "  \"cluster_micros\": 1766000000000000,\n"
            "  \"format\": 1,\n"
            "  \"log_times\": {\n"
            "    \"3\": -250\n"
            "  },\n"
            "  \"wall_micros\": -1\n"
            "}\n");
  EXPECT_EQ(*SavedClockOf(ToText(saved)), saved);
}

}  // namespace
}  // namespace holdfast
