#include "storage/scrubber.h"

#include <atomic>
#include <string>
#include <vector>

#include "absl/synchronization/mutex.h"
#include "gtest/gtest.h"

namespace holdfast {
namespace {

// Two files, of which "b" reads as the test says.
class TwoFiles final : public StoredFiles {
 public:
  std::vector<std::string> ListFiles() const override {
    return is_freed ? std::vector<std::string>{"a"} : std::vector<std::string>{"a", "b"};
  }
  absl::Status VerifyFile(const std::string& path, ReadPace pace) const override {
    {
      absl::MutexLock lock(&mutex);
      ++reads;
    }
    if (!pace(1 << 20)) return absl::DataLossError("cut short");
    if (path == "a") return absl::OkStatus();
    if (is_freed_during_read) is_freed = true;
    return absl::Status(code, "b is bad");
  }

  std::atomic<absl::StatusCode> code = absl::StatusCode::kOk;
  std::atomic<bool> is_freed_during_read = false;
  mutable std::atomic<bool> is_freed = false;
  mutable absl::Mutex mutex;  // wakes those who wait for reads
  mutable std::atomic<int> reads = 0;
};

class ScrubberTest : public testing::Test {
 protected:
  Scrubber::Options Hurried(uint64_t bytes_per_second = 1 << 30) {
    return {.stores = {&files_},
            .bytes_per_second = bytes_per_second,
            .first_wait = absl::ZeroDuration(),
            .wait_between_passes = absl::Milliseconds(1),
            .wait_while_damaged = absl::Milliseconds(1),
            .on_damage = [this](const std::string&) { ++reports_; }};
  }
  bool AwaitReads(int total, absl::Duration limit = absl::Minutes(1)) {
    const auto is_reached = [&] { return files_.reads >= total; };
    absl::MutexLock lock(&files_.mutex);
    return files_.mutex.AwaitWithTimeout(absl::Condition(&is_reached), limit);
  }
  void AwaitPasses() { ASSERT_TRUE(AwaitReads(files_.reads + 8)); }

  TwoFiles files_;
  std::atomic<int> reports_ = 0;
};

TEST_F(ScrubberTest, ReportsLaterDamageOnceAndUntilTheFileIsFreed) {
  const Scrubber scrubber(Hurried());
  AwaitPasses();
  EXPECT_EQ(scrubber.damage(), "");
  files_.code = absl::StatusCode::kDataLoss;
  AwaitPasses();
  EXPECT_EQ(scrubber.damage(), "b is bad");
  files_.is_freed = true;
  AwaitPasses();
  EXPECT_EQ(scrubber.damage(), "");
  EXPECT_EQ(reports_, 1);
}

TEST_F(ScrubberTest, AFileThatIsFreedDuringItsReadIsNotDamaged) {
  files_.code = absl::StatusCode::kDataLoss;
  files_.is_freed_during_read = true;
  const Scrubber scrubber(Hurried());
  AwaitPasses();
  EXPECT_EQ(reports_, 0);
}

TEST_F(ScrubberTest, OtherErrorsAreNotDamage) {
  files_.code = absl::StatusCode::kResourceExhausted;
  const Scrubber scrubber(Hurried());
  AwaitPasses();
  EXPECT_EQ(reports_, 0);
}

TEST_F(ScrubberTest, KeepsItsPaceAndStopsInTheMiddleOfAFile) {
  {
    const Scrubber scrubber(Hurried(/*bytes_per_second=*/1));
    ASSERT_TRUE(AwaitReads(1));
    EXPECT_FALSE(AwaitReads(2, absl::Milliseconds(20)));
  }
  EXPECT_EQ(files_.reads, 1);
  EXPECT_EQ(reports_, 0);
}

}  // namespace
}  // namespace holdfast
