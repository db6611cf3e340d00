#include "server/services/backup/draft_store.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "base/status_macros.h"
#include "server/engine/codec/row_keys.h"

namespace holdfast {
namespace {

using DraftVisit = absl::FunctionRef<bool(std::string_view key, std::string_view value)>;

// The rows of some shards. REQUIRES: no range spans shards.
class DraftBase final : public StateSnapshot {
 public:
  DraftBase(std::shared_ptr<const StateSnapshot> all, const std::vector<ShardId>& shards)
      : all_(std::move(all)) {
    for (const ShardId shard : shards) prefixes_.insert(ShardRange(shard).begin);
  }

  absl::StatusOr<std::optional<std::string>> Get(Table table, std::string_view key) const override {
    if (!Shows(key)) return std::optional<std::string>();
    return all_->Get(table, key);
  }
  absl::Status MultiGet(
      Table table, absl::Span<const std::string_view> keys, Reach reach,
      absl::FunctionRef<void(size_t, std::optional<std::string_view>)> found) const override {
    return all_->MultiGet(table, keys, reach, [&](size_t i, std::optional<std::string_view> value) {
      found(i, Shows(keys[i]) ? value : std::nullopt);
    });
  }
  absl::StatusOr<ScanEnd> Scan(Table table, const ScanRange& range,
                               DraftVisit visit) const override {
    if (!Shows(range.begin)) return ScanEnd();
    return all_->Scan(table, range, visit);
  }
  absl::StatusOr<uint64_t> ApproximateSize(Table table, std::string_view begin,
                                           std::string_view end) const override {
    if (!Shows(begin)) return uint64_t{0};
    return all_->ApproximateSize(table, begin, end);
  }

 private:
  bool Shows(std::string_view key) const {
    return prefixes_.contains(key.substr(0, sizeof(ShardId)));
  }

  const std::shared_ptr<const StateSnapshot> all_;
  std::set<std::string, std::less<>> prefixes_;
};

// Passes a row to the visitor, within the range's limits. False: the scan ends.
bool VisitWithinLimits(const ScanRange& range, const StateBatch::Row& row, DraftVisit visit,
                       ScanEnd* end) {
  if (row.is_delete) return true;
  const uint64_t bytes = end->bytes + row.key.size() + row.value.size();
  end->reached_end = end->rows == 0 || (end->rows < range.rows_max && bytes <= range.bytes_max);
  if (!end->reached_end) return false;
  ++end->rows;
  end->bytes = bytes;
  end->next = row.key;
  if (!range.backward) end->next.push_back('\0');
  end->reached_end = visit(row.key, row.value);
  return end->reached_end;
}

// One flush on top of the rows before it.
class DraftLayer final : public StateSnapshot {
 public:
  DraftLayer(std::shared_ptr<const StateSnapshot> below, const StateBatch& batch);

  absl::StatusOr<std::optional<std::string>> Get(Table table, std::string_view key) const override {
    const std::optional<StateBatch::Row> row = Find(table, key);
    if (!row.has_value()) return below_->Get(table, key);
    return row->is_delete ? std::nullopt : std::optional<std::string>(row->value);
  }
  absl::Status MultiGet(
      Table table, absl::Span<const std::string_view> keys, Reach reach,
      absl::FunctionRef<void(size_t, std::optional<std::string_view>)> found) const override {
    const auto pass = [&](size_t i, std::optional<std::string_view> value) {
      const std::optional<StateBatch::Row> row = Find(table, keys[i]);
      if (row.has_value()) value = row->is_delete ? std::nullopt : std::optional(row->value);
      found(i, value);
    };
    return below_->MultiGet(table, keys, reach, pass);
  }
  absl::StatusOr<ScanEnd> Scan(Table table, const ScanRange& range,
                               DraftVisit visit) const override;
  absl::StatusOr<uint64_t> ApproximateSize(Table table, std::string_view begin,
                                           std::string_view end) const override {
    return below_->ApproximateSize(table, begin, end);
  }

 private:
  using RowOrder = std::vector<uint32_t>;

  RowOrder::const_iterator LowerBound(Table table, std::string_view key) const {
    return std::ranges::partition_point(sorted_[static_cast<size_t>(table)],
                                        [&](uint32_t at) { return own_.At(table, at).key < key; });
  }
  std::optional<StateBatch::Row> Find(Table table, std::string_view key) const {
    const auto at = LowerBound(table, key);
    if (at == sorted_[static_cast<size_t>(table)].end()) return std::nullopt;
    const StateBatch::Row row = own_.At(table, *at);
    return row.key == key ? std::optional(row) : std::nullopt;
  }

  const std::shared_ptr<const StateSnapshot> below_;
  StateBatch own_;
  std::array<RowOrder, kTableCount> sorted_;
};

DraftLayer::DraftLayer(std::shared_ptr<const StateSnapshot> below, const StateBatch& batch)
    : below_(std::move(below)) {
  for (const Table table : kAllTables) {
    for (const uint32_t at : batch.Sorted(table)) {
      const StateBatch::Row row = batch.At(table, at);
      row.is_delete ? own_.Delete(table, row.key) : own_.Put(table, row.key, row.value);
    }
    sorted_[static_cast<size_t>(table)] = own_.Sorted(table);
  }
}

absl::StatusOr<ScanEnd> DraftLayer::Scan(Table table, const ScanRange& range,
                                         DraftVisit visit) const {
  // This layer's rows that the scan has not passed yet.
  auto first = LowerBound(table, range.begin);
  auto last = LowerBound(table, range.end);
  ScanEnd end;
  const auto visit_own = [&] {
    const uint32_t at = range.backward ? *--last : *first++;
    return VisitWithinLimits(range, own_.At(table, at), visit, &end);
  };
  const auto merge = [&](std::string_view key, std::string_view value) {
    while (first != last) {
      const std::string_view own = own_.At(table, range.backward ? *(last - 1) : *first).key;
      if (own == key) return visit_own();
      if ((own < key) == range.backward) break;
      if (!visit_own()) return false;
    }
    return VisitWithinLimits(range, {.key = key, .value = value}, visit, &end);
  };
  const ScanRange all = {.begin = range.begin,
                         .end = range.end,
                         .rows_max = UINT64_MAX,
                         .bytes_max = UINT64_MAX,
                         .backward = range.backward};
  RETURN_IF_ERROR(below_->Scan(table, all, merge).status());
  while (end.reached_end && first != last) visit_own();
  return end;
}

}  // namespace

DraftStore::DraftStore(std::shared_ptr<const StateSnapshot> base,
                       const std::vector<ShardId>& shards)
    : rows_(std::make_shared<const DraftBase>(std::move(base), shards)) {}

absl::Status DraftStore::Flush(const StateBatch& batch) {
  if (batch.empty()) return absl::OkStatus();
  auto layer = std::make_shared<const DraftLayer>(Snapshot(), batch);
  absl::MutexLock lock(&mutex_);
  rows_ = std::move(layer);
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<StateStaging>> DraftStore::Stage(std::string_view,
                                                                std::string_view) {
  return absl::FailedPreconditionError("a dry run cannot replace a shard");
}

std::shared_ptr<const StateSnapshot> DraftStore::Snapshot() const {
  absl::MutexLock lock(&mutex_);
  return rows_;
}

}  // namespace holdfast
