#include "storage/rocksdb/steady_files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string>
#include <thread>
#include <utility>

#include "rocksdb/file_system.h"

namespace holdfast {
namespace {

using rocksdb::IODebugContext;
using rocksdb::IOOptions;
using rocksdb::IOStatus;
using StepClock = std::chrono::steady_clock;

// Steps grow until they reach this rate.
constexpr int64_t kTableBytesPerMicroMin = 64;
constexpr off_t kFreedStepBytes = 1 << 20;
// Bounds the rests of a deletion, so that it frees at least 500 MB a second if the disk can.
constexpr auto kFreeingRestMax = std::chrono::milliseconds(1);

bool IsTablePath(const std::string& path) { return path.ends_with(".sst"); }

class SteadyTable final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  using FSWritableFileOwnerWrapper::FSWritableFileOwnerWrapper;

  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  IODebugContext* context) override {
    for (rocksdb::Slice rest = data; !rest.empty();) {
      const size_t size = std::min(rest.size(), step_bytes_ - unsynced_bytes_);
      IOStatus status = target()->Append(rocksdb::Slice(rest.data(), size), options, context);
      rest.remove_prefix(size);
      unsynced_bytes_ += size;
      if (status.ok() && unsynced_bytes_ == step_bytes_) status = EndStep(options, context);
      if (!status.ok()) return status;
    }
    return IOStatus::OK();
  }
  // The checksum is for file systems that verify it, which a local one does not.
  IOStatus Append(const rocksdb::Slice& data, const IOOptions& options,
                  const rocksdb::DataVerificationInfo&, IODebugContext* context) override {
    return Append(data, options, context);
  }

 private:
  IOStatus EndStep(const IOOptions& options, IODebugContext* context) {
    const StepClock::time_point begin = StepClock::now();
    IOStatus status = target()->Sync(options, context);
    const int64_t micros = (StepClock::now() - begin) / std::chrono::microseconds(1);
    step_bytes_ = std::clamp(static_cast<size_t>(micros * kTableBytesPerMicroMin),
                             kTableStepBytesMin, std::min(2 * step_bytes_, kTableStepBytesMax));
    unsynced_bytes_ = 0;
    return status;
  }

  size_t step_bytes_ = kTableStepBytesMin;
  size_t unsynced_bytes_ = 0;
};

// Only if the file has no name left: a flush links its tables into the store and then deletes their
// first names. Errors do not matter, because closing the file frees the rest.
void FreeInSteps(int fd) {
  struct stat info = {};
  if (fstat(fd, &info) != 0 || info.st_nlink != 0) return;
  for (off_t size = info.st_size - kFreedStepBytes; size > 0; size -= kFreedStepBytes) {
    const StepClock::time_point begin = StepClock::now();
    if (ftruncate(fd, size) != 0) return;
    std::this_thread::sleep_for(
        std::min<StepClock::duration>(StepClock::now() - begin, kFreeingRestMax));
  }
}

class SteadyFiles final : public rocksdb::FileSystemWrapper {
 public:
  using FileSystemWrapper::FileSystemWrapper;
  const char* Name() const override { return "holdfast.SteadyFiles"; }

  IOStatus NewWritableFile(const std::string& path, const rocksdb::FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           IODebugContext* context) override {
    IOStatus status = target()->NewWritableFile(path, options, file, context);
    if (status.ok() && IsTablePath(path)) *file = std::make_unique<SteadyTable>(std::move(*file));
    return status;
  }

  IOStatus DeleteFile(const std::string& path, const IOOptions& options,
                      IODebugContext* context) override {
    const int fd = IsTablePath(path) ? open(path.c_str(), O_WRONLY | O_CLOEXEC | O_NOFOLLOW) : -1;
    IOStatus status = target()->DeleteFile(path, options, context);
    if (fd < 0) return status;
    FreeInSteps(fd);
    close(fd);
    return status;
  }
};

}  // namespace

std::shared_ptr<rocksdb::FileSystem> NewSteadyFiles(std::shared_ptr<rocksdb::FileSystem> base) {
  return std::make_shared<SteadyFiles>(std::move(base));
}

}  // namespace holdfast
