#include "storage/rocksdb/commit_gate.h"

#include <memory>
#include <string>
#include <thread>

#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "gtest/gtest.h"
#include "rocksdb/compaction_filter.h"
#include "rocksdb/db.h"
#include "storage/rocksdb/scratch_directory.h"

namespace holdfast {
namespace {

// Long enough for a commit that nothing holds back.
constexpr absl::Duration kTimeToCommit = absl::Milliseconds(200);

class PausedMerge final : public rocksdb::CompactionFilter {
 public:
  const char* Name() const override { return "PausedMerge"; }
  bool Filter(int, const rocksdb::Slice&, const rocksdb::Slice&, std::string*,
              bool*) const override {
    if (!begun.HasBeenNotified()) begun.Notify();
    resumed.WaitForNotification();
    return false;
  }

  mutable absl::Notification begun;
  absl::Notification resumed;
};

class CommitGateTest : public testing::Test {
 protected:
  void OpenWithOverlappingFiles(int files, const rocksdb::CompactionFilter* filter) {
    rocksdb::Options options;
    options.create_if_missing = true;
    options.listeners = {gate_};
    options.compaction_filter = filter;
    rocksdb::DB* db = nullptr;
    ASSERT_TRUE(rocksdb::DB::Open(options, directory_.path(), &db).ok());
    db_.reset(db);
    for (int i = 0; i < files; ++i) {
      ASSERT_TRUE(db->Put({}, "a", "").ok() && db->Put({}, "z", "").ok() && db->Flush({}).ok());
    }
  }
  void BeginCompaction() {
    thread_ = std::jthread([this] {
      EXPECT_TRUE(db_->CompactRange({}, nullptr, nullptr).ok());
      compacted_.Notify();
    });
  }
  std::string UnmergedFilesAfter(absl::Duration wait) {
    compacted_.WaitForNotificationWithTimeout(wait);
    std::string count;
    EXPECT_TRUE(db_->GetProperty("rocksdb.num-files-at-level0", &count));
    return count;
  }

  const ScratchDirectory directory_;
  const std::shared_ptr<CommitGate> gate_ = std::make_shared<CommitGate>();
  PausedMerge merge_;
  std::unique_ptr<rocksdb::DB> db_;
  absl::Notification compacted_;
  std::jthread thread_;
};

TEST_F(CommitGateTest, HoldsBackTheMoveOfAFile) {
  OpenWithOverlappingFiles(1, nullptr);
  gate_->WithoutCommits([&] {
    BeginCompaction();
    EXPECT_EQ(UnmergedFilesAfter(kTimeToCommit), "1");
  });
  EXPECT_EQ(UnmergedFilesAfter(absl::Minutes(1)), "0");
}

TEST_F(CommitGateTest, ClosesDuringAMergeAndHoldsBackItsCommit) {
  OpenWithOverlappingFiles(2, &merge_);
  BeginCompaction();
  merge_.begun.WaitForNotification();
  gate_->WithoutCommits([&] {
    merge_.resumed.Notify();
    EXPECT_EQ(UnmergedFilesAfter(kTimeToCommit), "2");
  });
  EXPECT_EQ(UnmergedFilesAfter(absl::Minutes(1)), "0");
}

TEST_F(CommitGateTest, WaitsForACommitThatHasBegun) {
  const rocksdb::CompactionJobInfo job{};
  gate_->OnCompactionBegin(nullptr, job);
  absl::Notification worked;
  const std::jthread flush([&] { gate_->WithoutCommits([&] { worked.Notify(); }); });
  EXPECT_FALSE(worked.WaitForNotificationWithTimeout(kTimeToCommit));
  gate_->OnCompactionCompleted(nullptr, job);
  EXPECT_TRUE(worked.WaitForNotificationWithTimeout(absl::Minutes(1)));
}

}  // namespace
}  // namespace holdfast
