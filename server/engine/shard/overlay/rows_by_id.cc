#include "server/engine/shard/overlay/rows_by_id.h"

#include <algorithm>
#include <numeric>
#include <vector>

#include "absl/status/statusor.h"
#include "base/status_macros.h"

namespace holdfast {
namespace {

// A few lookups are cheaper than an iterator.
constexpr size_t kScannedIdsMin = 32;
// Rows stepped over for each that is wanted: stepping costs about a tenth of a lookup.
constexpr uint64_t kScanSpanMax = 2;

// True if the ids, sorted, lie so close together that reading all rows from the first to the last
// is cheaper than looking each one up. The ids of a shard's jobs differ by multiples of the number
// of shards, which is the smallest distance if any two are neighbours.
bool AreDense(absl::Span<const uint64_t> ids, absl::Span<const uint32_t> order) {
  if (ids.size() < kScannedIdsMin) return false;
  uint64_t step = UINT64_MAX;
  for (size_t i = 1; i < order.size(); ++i) {
    step = std::min(step, ids[order[i]] - ids[order[i - 1]]);
  }
  const uint64_t span = ids[order.back()] - ids[order.front()];
  return step > 0 && span / step < kScanSpanMax * ids.size();
}

// Finds the first keys by one scan, as many as it reaches within its bound; how many those are.
// REQUIRES: `keys` ascending.
absl::StatusOr<size_t> ScanRows(const StateSnapshot& snapshot, Table table,
                                absl::Span<const std::string> keys, RowFound found) {
  const std::string past = keys.back() + '\0';
  const ScanRange range = {.begin = keys.front(),
                           .end = past,
                           .rows_max = kScanSpanMax * keys.size(),
                           .bytes_max = UINT64_MAX};
  size_t next = 0;
  ASSIGN_OR_RETURN(const ScanEnd end,
                   snapshot.Scan(table, range, [&](std::string_view key, std::string_view value) {
                     while (next < keys.size() && keys[next] < key) found(next++, std::nullopt);
                     if (next < keys.size() && keys[next] == key) found(next++, value);
                     return true;
                   }));
  while (end.reached_end && next < keys.size()) found(next++, std::nullopt);
  return next;
}

}  // namespace

absl::Status ReadRowsById(const StateSnapshot& snapshot, Table table,
                          absl::Span<const uint64_t> ids,
                          absl::FunctionRef<std::string(uint64_t)> key_of, Reach reach,
                          RowFound found) {
  std::vector<uint32_t> order(ids.size());
  std::iota(order.begin(), order.end(), 0);
  if (!std::is_sorted(ids.begin(), ids.end())) {
    std::sort(order.begin(), order.end(), [&](uint32_t a, uint32_t b) { return ids[a] < ids[b]; });
  }
  std::vector<std::string> keys;
  keys.reserve(ids.size());
  for (const uint32_t i : order) keys.push_back(key_of(ids[i]));
  size_t scanned = 0;
  if (reach == Reach::kDevice && AreDense(ids, order)) {
    ASSIGN_OR_RETURN(scanned, ScanRows(snapshot, table, keys,
                                       [&](size_t i, std::optional<std::string_view> value) {
                                         found(order[i], value);
                                       }));
  }
  const std::vector<std::string_view> rest(keys.begin() + static_cast<ptrdiff_t>(scanned),
                                           keys.end());
  return snapshot.MultiGet(
      table, rest, reach,
      [&](size_t i, std::optional<std::string_view> value) { found(order[scanned + i], value); });
}

}  // namespace holdfast
