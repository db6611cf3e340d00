#include "storage/rocksdb/batch_files.h"

#include <atomic>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/status_macros.h"
#include "rocksdb/sst_file_writer.h"
#include "storage/rocksdb/database.h"
#include "storage/rocksdb/status.h"

namespace holdfast {
namespace {

class FileWriter {
 public:
  FileWriter(const rocksdb::Options& options, std::string path)
      : writer_(rocksdb::EnvOptions(options), options) {
    file_.path = std::move(path);
  }

  rocksdb::Status Open() { return writer_.Open(file_.path); }
  rocksdb::Status Add(const StateBatch::Row& row) {
    if (file_.puts + file_.deletes == 0) file_.first = row.key;
    last_ = row.key;
    ++(row.is_delete ? file_.deletes : file_.puts);
    if (row.is_delete) return writer_.Delete(SliceOf(row.key));
    return writer_.Put(SliceOf(row.key), SliceOf(row.value));
  }
  // Syncs too.
  rocksdb::Status Finish() {
    file_.last = last_;
    return writer_.Finish();
  }
  BatchFile Take() {
    file_.size = writer_.FileSize();
    return std::move(file_);
  }

 private:
  rocksdb::SstFileWriter writer_;
  BatchFile file_;
  std::string_view last_;
};

// One table's rows in key order, and the files that they become.
struct TablePlan {
  std::vector<uint32_t> sorted;
  std::vector<BatchRun> runs;
};

TablePlan PlanTableFiles(const StateBatch& batch, Table table, const TableTarget& target) {
  TablePlan plan;
  plan.sorted = batch.Sorted(table);
  plan.runs = CutIntoRuns(batch, table, plan.sorted, target.there);
  if (target.extra != nullptr) {
    if (plan.runs.empty()) plan.runs.push_back({0, 0});
    CHECK(plan.sorted.empty() || batch.At(table, plan.sorted.back()).key < target.extra->key);
  }
  return plan;
}

absl::Status WriteRunFile(const StateBatch& batch, Table table, const TableTarget& target,
                          const TablePlan& plan, size_t number, BatchFile* file) {
  const BatchRun& run = plan.runs[number];
  FileWriter writer(*target.options, absl::StrCat(target.path_prefix, number, ".sst"));
  rocksdb::Status status = writer.Open();
  for (size_t i = run.begin; status.ok() && i < run.end; ++i) {
    status = writer.Add(batch.At(table, plan.sorted[i]));
  }
  if (status.ok() && run.end == plan.sorted.size() && target.extra != nullptr) {
    status = writer.Add(*target.extra);
  }
  if (status.ok()) status = writer.Finish();
  if (!status.ok()) {
    return FromRocksDb(status, absl::StrCat("write rows of table ", TableName(table)));
  }
  *file = writer.Take();
  if (table != Table::kPayload || file->deletes == 0) return absl::OkStatus();
  for (size_t i = run.begin; i < run.end; ++i) {
    const StateBatch::Row row = batch.At(table, plan.sorted[i]);
    if (row.is_delete) file->deleted_payloads.emplace_back(row.key);
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<TableFiles> WriteBatchFiles(const StateBatch& batch,
                                           const std::array<TableTarget, kTableCount>& targets,
                                           ParallelFor parallel) {
  std::array<TablePlan, kTableCount> plans;
  parallel(kTableCount,
           [&](size_t t) { plans[t] = PlanTableFiles(batch, kAllTables[t], targets[t]); });

  TableFiles files;
  std::vector<std::pair<size_t, size_t>> steps;  // A table, and the number of a file in it.
  for (size_t t = 0; t < kTableCount; ++t) {
    files[t].resize(plans[t].runs.size());
    for (size_t number = 0; number < files[t].size(); ++number) steps.emplace_back(t, number);
  }
  std::vector<absl::Status> results(steps.size());
  std::atomic<bool> has_failed{false};
  parallel(steps.size(), [&](size_t i) {
    if (has_failed.load()) return;
    const auto [t, number] = steps[i];
    results[i] =
        WriteRunFile(batch, kAllTables[t], targets[t], plans[t], number, &files[t][number]);
    if (!results[i].ok()) has_failed.store(true);
  });

  // The caller retries on a full disk, so that error must not hide a failed device.
  for (const absl::Status& result : results) {
    if (!absl::IsResourceExhausted(result)) RETURN_IF_ERROR(result);
  }
  for (const absl::Status& result : results) RETURN_IF_ERROR(result);
  return files;
}

}  // namespace holdfast
