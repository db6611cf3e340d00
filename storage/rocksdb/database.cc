#include "storage/rocksdb/database.h"

#include <algorithm>
#include <cerrno>
#include <cstdarg>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "rocksdb/env.h"
#include "rocksdb/file_system.h"
#include "rocksdb/sst_file_reader.h"
#include "rocksdb/table_properties.h"
#include "storage/rocksdb/status.h"
#include "storage/rocksdb/steady_files.h"
#include "storage/rocksdb/table_options.h"

namespace holdfast {
namespace {

class SilentLogger final : public rocksdb::Logger {
 public:
  using rocksdb::Logger::Logv;
  void Logv(const char*, va_list) override {}
};

class WarningLogger final : public rocksdb::Logger {
 public:
  explicit WarningLogger(void (*on_warning)(const char*))
      : rocksdb::Logger(rocksdb::WARN_LEVEL), on_warning_(on_warning) {}

  void Logv(const char*, va_list) override {}
  void Logv(rocksdb::InfoLogLevel level, const char* format, va_list arguments) override {
    if (level < rocksdb::WARN_LEVEL || level == rocksdb::HEADER_LEVEL) return;
    // True of every file that a flush adds, and harmless.
    if (absl::StrContains(format, "without unique ID")) return;
    char message[1024];
    if (std::vsnprintf(message, sizeof(message), format, arguments) > 0) on_warning_(message);
  }

 private:
  void (*const on_warning_)(const char*);
};

bool GivesPlace(const std::string& message) { return absl::StrContains(message, " offset "); }

// RocksDB says at which offset of which file a block is damaged. Of the parts that a table has once
// it says neither file nor offset. Names the tables that cannot be opened by themselves, and the
// part; empty if there are none.
std::string DamagedTables(const std::string& directory) {
  const rocksdb::Options options(rocksdb::DBOptions(), TableOptions(Table::kJob, nullptr));
  std::string damaged;
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    if (entry.path().extension() != ".sst") continue;
    rocksdb::SstFileReader reader(options);
    rocksdb::Status status = reader.Open(entry.path().string());
    if (status.ok()) status = CheckSequenceNumber(*reader.GetTableProperties());
    if (status.ok()) continue;
    const std::string message = status.ToString();
    absl::StrAppend(&damaged, "; ", entry.path().string(), ": ", message);
    if (GivesPlace(message)) continue;
    absl::StrAppend(&damaged,
                    absl::StrContains(message, "seqno") || absl::StrContains(message, "propert")
                        ? ", in its properties"
                        : ", in its footer");
  }
  return damaged;
}

// FromRocksDb, and the message of kDataLoss names the damaged files and places.
absl::Status DamageNamed(const rocksdb::Status& status, const std::string& what,
                         const std::string& directory) {
  const absl::Status plain = FromRocksDb(status, what);
  if (plain.code() != absl::StatusCode::kDataLoss) return plain;
  // A missing table is looked for under a second name, which is the one that RocksDB tells.
  std::string message = absl::StrReplaceAll(std::string(plain.message()), {{".ldb", ".sst"}});
  const bool is_unreadable = status.IsIOError() && absl::StrContains(message, std::strerror(EIO));
  if (!GivesPlace(message) && !is_unreadable) absl::StrAppend(&message, DamagedTables(directory));
  return absl::DataLossError(message);
}

}  // namespace

rocksdb::Status CheckSequenceNumber(const rocksdb::TableProperties& properties) {
  const auto& collected = properties.user_collected_properties;
  const auto it = collected.find("rocksdb.external_sst_file.global_seqno");
  if (it == collected.end() || it->second == std::string(8, '\0')) return rocksdb::Status::OK();
  return rocksdb::Status::Corruption("global seqno is not 0");
}

std::string Database::ManifestPath(const std::string& directory) {
  std::string name;
  std::ifstream current(directory + "/CURRENT");
  std::getline(current, name);
  return absl::StrCat(directory, "/", name.empty() ? "CURRENT" : name);
}

void BackgroundWork::OnCompactionCompleted(rocksdb::DB*, const rocksdb::CompactionJobInfo& info) {
  compacted_bytes_.fetch_add(info.stats.total_output_bytes, std::memory_order_relaxed);
}

void BackgroundWork::OnBackgroundError(rocksdb::BackgroundErrorReason reason,
                                       rocksdb::Status* status) {
  const absl::Status error = DamageNamed(*status, "compact the state store", directory_);
  if (reason == rocksdb::BackgroundErrorReason::kCompaction && absl::IsResourceExhausted(error)) {
    // Nothing but new files of its own has been touched: RocksDB tries it again after a second.
    *status = rocksdb::Status::OK();
    return;
  }
  absl::MutexLock lock(&mutex_);
  if (health_.ok()) health_ = error;
}

absl::Status BackgroundWork::health() const {
  absl::MutexLock lock(&mutex_);
  return health_;
}

absl::Status Database::OpenWith(const RocksDbStateStoreOptions& options,
                                rocksdb::DBOptions db_options, Access access) {
  rocksdb::LRUCacheOptions cache;
  cache.capacity = options.block_cache_bytes;
  cache.num_shard_bits = 4;
  cache.high_pri_pool_ratio = 0.4;
  cache_ = rocksdb::NewLRUCache(cache);
  directory_ = options.directory;
  on_damage_ = options.on_damage;
  background_ = std::make_shared<BackgroundWork>(directory_);
  db_options.listeners = {background_, gate_};
  static rocksdb::Env* const kSteadyEnv =
      rocksdb::NewCompositeEnv(NewSteadyFiles(rocksdb::FileSystem::Default())).release();
  db_options.env = options.env != nullptr ? options.env : kSteadyEnv;

  std::vector<rocksdb::ColumnFamilyDescriptor> families;
  families.emplace_back(rocksdb::kDefaultColumnFamilyName, TableOptions(Table::kMeta, cache_));
  for (const Table table : kAllTables) {
    families.emplace_back(TableName(table), TableOptions(table, cache_));
  }
  for (rocksdb::ColumnFamilyDescriptor& family : families) {
    family.options.disable_auto_compactions = options.compactions_max == 0;
  }
  const std::string manifest = ManifestPath(options.directory);  // Opening makes a new one.
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  rocksdb::DB* db = nullptr;
  const rocksdb::Status status =
      access == Access::kReadWrite
          ? rocksdb::DB::Open(db_options, options.directory, families, &handles, &db)
          : rocksdb::DB::OpenForReadOnly(db_options, options.directory, families, &handles, &db);
  if (!status.ok()) {
    return Error(status, absl::StrCat("open the state store with ", manifest, ", which ",
                                      options.directory, "/CURRENT names"));
  }
  db_.reset(db);
  CHECK_EQ(handles.size(), kTableCount + 1);
  default_family_ = handles[0];
  for (size_t i = 0; i < kTableCount; ++i) families_[i] = handles[i + 1];
  return absl::OkStatus();
}

absl::StatusOr<std::shared_ptr<Database>> Database::Open(const RocksDbStateStoreOptions& options,
                                                         Missing missing) {
  std::shared_ptr<Database> database(new Database());
  rocksdb::DBOptions db_options = DatabaseOptions(options.open_files_max);
  if (options.read_only) {
    db_options.info_log = std::make_shared<SilentLogger>();
    RETURN_IF_ERROR(database->OpenWith(options, std::move(db_options), Access::kReadOnly));
    return database;
  }
  // RocksDB keeps one job for memtables, which stay empty.
  db_options.max_background_jobs = options.compactions_max + 1;
  if (missing == Missing::kCreate && !std::filesystem::exists(options.directory + "/CURRENT")) {
    // What a crash left of the last attempt; RocksDB creates nothing over it.
    const rocksdb::Status status = rocksdb::DestroyDB(options.directory, rocksdb::Options());
    if (!status.ok()) return FromRocksDb(status, "clear " + options.directory);
  }
  if (options.on_warning != nullptr) {
    db_options.info_log = std::make_shared<WarningLogger>(options.on_warning);
  }
  db_options.create_if_missing = missing == Missing::kCreate;
  db_options.create_missing_column_families = missing == Missing::kCreate;
  RETURN_IF_ERROR(database->OpenWith(options, std::move(db_options), Access::kReadWrite));
  return database;
}

absl::StatusOr<std::optional<std::string>> Database::ReadMetaUnopened(
    const RocksDbStateStoreOptions& options, std::string_view key) {
  Database database;
  rocksdb::DBOptions db_options = DatabaseOptions(options.open_files_max);
  db_options.info_log = std::make_shared<SilentLogger>();
  RETURN_IF_ERROR(database.OpenWith(options, std::move(db_options), Access::kReadOnly));
  std::string value;
  const rocksdb::Status status =
      database.db()->Get(ReadOptions(), database.family(Table::kMeta), SliceOf(key), &value);
  if (status.IsNotFound()) return std::optional<std::string>();
  if (!status.ok()) return database.Error(status, "read the flush number of the state store");
  return std::optional<std::string>(std::move(value));
}

absl::Status Database::Ingest(const std::vector<rocksdb::IngestExternalFileArg>& files) {
  rocksdb::Status status;
  gate_->WithoutCommits([&] { status = db_->IngestExternalFiles(files); });
  return Error(status, "add a flush to the state store");
}

FileEdges Database::Edges(Table table) const {
  rocksdb::ColumnFamilyMetaData metadata;
  db_->GetColumnFamilyMetaData(family(table), &metadata);
  FileEdges edges;
  for (const rocksdb::LevelMetaData& level : metadata.levels) {
    for (const rocksdb::SstFileMetaData& file : level.files) {
      edges.begins.push_back(file.smallestkey);
      edges.ends.push_back(file.largestkey);
    }
  }
  std::sort(edges.begins.begin(), edges.begins.end());
  std::sort(edges.ends.begin(), edges.ends.end());
  return edges;
}

absl::Status Database::Error(const rocksdb::Status& status, const std::string& what) const {
  return DamageNamed(status, what, directory_);
}

absl::Status Database::ReadError(const rocksdb::Status& status, Table table) const {
  absl::Status error =
      Error(status, absl::StrCat("read table ", TableName(table), " of the state store"));
  if (absl::IsDataLoss(error) && on_damage_ != nullptr) on_damage_(error);
  return error;
}

Database::~Database() {
  if (db_ == nullptr) return;
  for (rocksdb::ColumnFamilyHandle* family : families_) db_->DestroyColumnFamilyHandle(family);
  db_->DestroyColumnFamilyHandle(default_family_);
}

}  // namespace holdfast
