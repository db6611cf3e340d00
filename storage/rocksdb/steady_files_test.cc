#include "storage/rocksdb/steady_files.h"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <memory>
#include <string>
#include <utility>

#include "gtest/gtest.h"
#include "rocksdb/file_system.h"
#include "storage/rocksdb/scratch_directory.h"

namespace holdfast {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

struct Syncs {
  size_t unsynced_bytes = 0;
  size_t unsynced_bytes_max = 0;
  IOStatus result;
};

class CountedFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  CountedFile(std::unique_ptr<rocksdb::FSWritableFile> file, Syncs* syncs)
      : FSWritableFileOwnerWrapper(std::move(file)), syncs_(syncs) {}
  using FSWritableFileOwnerWrapper::Append;
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* context) override {
    syncs_->unsynced_bytes += data.size();
    syncs_->unsynced_bytes_max = std::max(syncs_->unsynced_bytes_max, syncs_->unsynced_bytes);
    return target()->Append(data, options, context);
  }
  IOStatus Sync(const IOOptions&, IODebugContext*) override {
    syncs_->unsynced_bytes = 0;
    return syncs_->result;
  }

 private:
  Syncs* const syncs_;
};

class CountedFiles final : public rocksdb::FileSystemWrapper {
 public:
  explicit CountedFiles(Syncs* syncs)
      : FileSystemWrapper(rocksdb::FileSystem::Default()), syncs_(syncs) {}
  const char* Name() const override { return "CountedFiles"; }
  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* context) override {
    IOStatus status = target()->NewWritableFile(path, options, file, context);
    if (status.ok()) *file = std::make_unique<CountedFile>(std::move(*file), syncs_);
    return status;
  }

 private:
  Syncs* const syncs_;
};

class SteadyFilesTest : public testing::Test {
 protected:
  SteadyFilesTest() {
    for (int i = 0; bytes_.size() <= 2 * kTableStepBytesMax; ++i) bytes_ += std::to_string(i);
  }
  IOStatus Write() { return rocksdb::WriteStringToFile(files_.get(), bytes_, path_); }
  bool IsWhole(const std::string& path) {
    std::string read;
    return rocksdb::ReadFileToString(files_.get(), path, &read).ok() && read == bytes_;
  }

  const ScratchDirectory directory_;
  const std::string path_ = directory_.path() + "/1.sst";
  Syncs syncs_;
  const std::shared_ptr<rocksdb::FileSystem> files_ =
      NewSteadyFiles(std::make_shared<CountedFiles>(&syncs_));
  std::string bytes_;
};

TEST_F(SteadyFilesTest, OneLargeAppendIsSyncedInSteps) {
  ASSERT_TRUE(Write().ok());
  EXPECT_LE(syncs_.unsynced_bytes_max, kTableStepBytesMax);
  EXPECT_TRUE(IsWhole(path_));
}

// The kernel reports a failed write only once, so the table's last sync might succeed.
TEST_F(SteadyFilesTest, FailedSyncFailsTheAppend) {
  syncs_.result = IOStatus::NoSpace("full");
  EXPECT_TRUE(Write().IsNoSpace());
}

TEST_F(SteadyFilesTest, DeletingOneNameLeavesTheOtherWhole) {
  ASSERT_TRUE(Write().ok());
  const std::string link = directory_.path() + "/2.sst";
  std::filesystem::create_hard_link(path_, link);
  ASSERT_TRUE(files_->DeleteFile(path_, {}, nullptr).ok());
  EXPECT_TRUE(IsWhole(link));
  ASSERT_TRUE(files_->DeleteFile(link, {}, nullptr).ok());
  EXPECT_TRUE(std::filesystem::is_empty(directory_.path()));
  EXPECT_FALSE(files_->DeleteFile(link, {}, nullptr).ok());
}

}  // namespace
}  // namespace holdfast
