#include "storage/rocksdb/live_files.h"

#include <memory>

#include "rocksdb/file_system.h"
#include "rocksdb/sst_file_reader.h"
#include "storage/rocksdb/status.h"
#include "storage/rocksdb/table_options.h"

namespace holdfast {
namespace {

class PacedTable final : public rocksdb::FSRandomAccessFileOwnerWrapper {
 public:
  PacedTable(std::unique_ptr<rocksdb::FSRandomAccessFile> file, ReadPace pace)
      : FSRandomAccessFileOwnerWrapper(std::move(file)), pace_(pace) {}

  rocksdb::IOStatus Read(uint64_t offset, size_t size, const rocksdb::IOOptions& options,
                         rocksdb::Slice* result, char* scratch,
                         rocksdb::IODebugContext* context) const override {
    if (!pace_(size)) return rocksdb::IOStatus::Aborted("stopped");
    return target()->Read(offset, size, options, result, scratch, context);
  }

 private:
  const ReadPace pace_;
};

class PacedTables final : public rocksdb::FileSystemWrapper {
 public:
  PacedTables(const std::shared_ptr<rocksdb::FileSystem>& base, ReadPace pace)
      : FileSystemWrapper(base), pace_(pace) {}
  const char* Name() const override { return "holdfast.PacedTables"; }

  rocksdb::IOStatus NewRandomAccessFile(const std::string& path,
                                        const rocksdb::FileOptions& options,
                                        std::unique_ptr<rocksdb::FSRandomAccessFile>* file,
                                        rocksdb::IODebugContext* context) override {
    rocksdb::IOStatus status = target()->NewRandomAccessFile(path, options, file, context);
    if (status.ok()) *file = std::make_unique<PacedTable>(std::move(*file), pace_);
    return status;
  }

 private:
  const ReadPace pace_;
};

}  // namespace

std::vector<std::string> LiveFiles::ListFiles() const {
  std::vector<rocksdb::LiveFileMetaData> tables;
  database_->db()->GetLiveFilesMetaData(&tables);
  std::vector<std::string> paths = {Database::ManifestPath(directory_)};
  for (const rocksdb::LiveFileMetaData& table : tables) {
    paths.push_back(directory_ + "/" + table.relative_filename);
  }
  return paths;
}

absl::Status LiveFiles::VerifyFile(const std::string& path, ReadPace pace) const {
  const std::unique_ptr<rocksdb::Env> env = rocksdb::NewCompositeEnv(
      std::make_shared<PacedTables>(database_->db()->GetEnv()->GetFileSystem(), pace));
  rocksdb::Options options;
  options.env = env.get();
  if (!path.ends_with(".sst")) {
    // This reads every record of the MANIFEST, which has a few megabytes.
    std::vector<std::string> names;
    return FromRocksDb(rocksdb::DB::ListColumnFamilies(options, directory_, &names),
                       "read " + path);
  }
  rocksdb::SstFileReader reader(options);
  rocksdb::Status status = reader.Open(path);
  if (status.ok()) status = CheckSequenceNumber(*reader.GetTableProperties());
  if (status.ok()) status = reader.VerifyChecksum(ReadOptions());
  return FromRocksDb(status, "read " + path);
}

}  // namespace holdfast
