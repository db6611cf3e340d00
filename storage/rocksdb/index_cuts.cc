#include "storage/rocksdb/index_cuts.h"

#include <string_view>

namespace holdfast {
namespace {

constexpr char kName[] = "holdfast.IndexCuts";

std::string_view PrefixOf(const rocksdb::Slice& key) {
  return key.ToStringView().substr(0, kIndexPrefixSize);
}

// Serves one compaction, which asks it between any two keys.
class IndexCuts final : public rocksdb::SstPartitioner {
 public:
  const char* Name() const override { return kName; }

  rocksdb::PartitionerResult ShouldPartition(const rocksdb::PartitionerRequest& request) override {
    ++file_rows_;
    ++run_rows_;
    const bool run_ends = PrefixOf(*request.prev_user_key) != PrefixOf(*request.current_user_key);
    const bool leaves_long_run = run_ends && run_rows_ >= kLongIndexRunRows;
    const bool enters_long_run = run_rows_ == kLongIndexRunRows && file_rows_ > run_rows_;
    if (run_ends) run_rows_ = 0;
    if (!leaves_long_run && !enters_long_run && file_rows_ < kIndexFileRowsMax) {
      return rocksdb::kNotRequired;
    }
    file_rows_ = 0;
    return rocksdb::kRequired;
  }

  bool CanDoTrivialMove(const rocksdb::Slice&, const rocksdb::Slice&) override { return true; }

 private:
  uint64_t file_rows_ = 0;
  uint64_t run_rows_ = 0;
};

class IndexCutsFactory final : public rocksdb::SstPartitionerFactory {
 public:
  const char* Name() const override { return kName; }
  std::unique_ptr<rocksdb::SstPartitioner> CreatePartitioner(
      const rocksdb::SstPartitioner::Context&) const override {
    return std::make_unique<IndexCuts>();
  }
};

}  // namespace

std::shared_ptr<rocksdb::SstPartitionerFactory> NewIndexCuts() {
  return std::make_shared<IndexCutsFactory>();
}

}  // namespace holdfast
