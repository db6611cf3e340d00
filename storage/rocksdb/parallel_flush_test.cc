// A flush whose files are written by several threads.

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <map>
#include <memory>
#include <string>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/match.h"
#include "absl/synchronization/notification.h"
#include "base/coding.h"
#include "gtest/gtest.h"
#include "rocksdb/env.h"
#include "rocksdb/file_system.h"
#include "storage/rocksdb/batch_runs.h"
#include "storage/rocksdb/rocksdb_state_store.h"
#include "storage/rocksdb/scratch_directory.h"

namespace holdfast {
namespace {

// While `fails` is set, the first file of the jobs finds the disk full. Then the first file of the
// payloads, which has begun by that time, fails with `second_error`.
class TwoFailingFiles final : public rocksdb::FileSystemWrapper {
 public:
  TwoFailingFiles() : FileSystemWrapper(rocksdb::FileSystem::Default()) {}
  const char* Name() const override { return "TwoFailingFiles"; }
  rocksdb::IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                                    std::unique_ptr<rocksdb::FSWritableFile>* file,
                                    rocksdb::IODebugContext* context) override {
    if (fails && absl::EndsWith(path, "-job-0.sst")) {
      second_has_begun_.WaitForNotification();
      first_has_failed_.Notify();
      return rocksdb::IOStatus::NoSpace("full");
    }
    if (fails && absl::EndsWith(path, "-payload-0.sst")) {
      second_has_begun_.Notify();
      first_has_failed_.WaitForNotification();
      return second_error;
    }
    return FileSystemWrapper::NewWritableFile(path, options, file, context);
  }

  std::atomic<bool> fails{false};
  rocksdb::IOStatus second_error;

 private:
  absl::Notification second_has_begun_;
  absl::Notification first_has_failed_;
};

class ParallelFlush : public testing::Test {
 protected:
  using Rows = std::map<std::pair<Table, std::string>, std::string>;
  static constexpr uint32_t kShards = 3;

  ParallelFlush() {
    // Each shard gets a file in each table.
    for (const Table table : {Table::kJob, Table::kPayload, Table::kIndex}) {
      for (uint32_t n = 0; n < kShards * kLongRunRows; ++n) {
        std::string key;
        PutBigEndian32(&key, n % kShards);
        PutBigEndian32(&key, n);
        batch_.Put(table, key, rows_[{table, key}] = std::to_string(n));
      }
    }
  }

  std::unique_ptr<StateStore> OpenStore(const std::string& name) {
    auto store = OpenRocksDbStateStore({.directory = PathOf(name), .env = env_.get()});
    EXPECT_TRUE(store.ok()) << store.status();
    return *std::move(store);
  }
  std::string PathOf(const std::string& name) const { return directory_.path() + "/" + name; }

  // With a thread for each step.
  absl::Status FlushTo(StateStore* store) const {
    return store->FlushInParallel(batch_, [](size_t count, absl::FunctionRef<void(size_t)> step) {
      std::vector<std::thread> threads;
      threads.reserve(count);
      for (size_t i = 0; i < count; ++i) threads.emplace_back([step, i] { step(i); });
      for (std::thread& thread : threads) thread.join();
    });
  }

  static Rows RowsIn(const StateStore& store) {
    Rows rows;
    const ScanRange all = {
        .begin = std::string_view("\0", 1), .end = "\x7f", .rows_max = UINT64_MAX};
    for (const Table table : kAllTables) {
      const auto end =
          store.Snapshot()->Scan(table, all, [&](std::string_view key, std::string_view value) {
            rows[{table, std::string(key)}] = value;
            return true;
          });
      EXPECT_TRUE(end.ok() && end->reached_end);
    }
    return rows;
  }

  const ScratchDirectory directory_;
  const std::shared_ptr<TwoFailingFiles> files_ = std::make_shared<TwoFailingFiles>();
  const std::unique_ptr<rocksdb::Env> env_ = rocksdb::NewCompositeEnv(files_);
  StateBatch batch_;
  Rows rows_;
};

TEST_F(ParallelFlush, WritesTheSameRowsAndFilesAsOneThread) {
  const std::unique_ptr<StateStore> serial = OpenStore("serial");
  ASSERT_TRUE(serial->Flush(batch_).ok());
  EXPECT_EQ(serial->Stats().file_count, 3 * kShards + 1);
  ASSERT_TRUE(FlushTo(OpenStore("parallel").get()).ok());
  const std::unique_ptr<StateStore> parallel = OpenStore("parallel");
  EXPECT_EQ(parallel->Stats().file_count, serial->Stats().file_count);
  EXPECT_TRUE(RowsIn(*parallel) == rows_);
}

TEST_F(ParallelFlush, AFullDiskLeavesNothingAndAllowsARetry) {
  const std::unique_ptr<StateStore> store = OpenStore("state");
  files_->second_error = rocksdb::IOStatus::NoSpace("full");
  files_->fails = true;
  EXPECT_TRUE(absl::IsResourceExhausted(FlushTo(store.get())));
  EXPECT_TRUE(RowsIn(*store).empty());
  EXPECT_TRUE(std::filesystem::is_empty(PathOf("state/incoming")));
  files_->fails = false;
  ASSERT_TRUE(FlushTo(store.get()).ok());
  EXPECT_TRUE(RowsIn(*store) == rows_);
}

TEST_F(ParallelFlush, AFullDiskDoesNotHideTheFailureOfAnotherFile) {
  const std::unique_ptr<StateStore> store = OpenStore("state");
  files_->second_error = rocksdb::IOStatus::IOError("broken");
  files_->fails = true;
  const absl::Status status = FlushTo(store.get());
  EXPECT_TRUE(absl::IsInternal(status)) << status;
  EXPECT_EQ(store->Stats().health, status);
}

}  // namespace
}  // namespace holdfast
