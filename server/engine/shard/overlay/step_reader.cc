#include "server/engine/shard/overlay/step_reader.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/status_macros.h"
#include "server/engine/codec/row_codec.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"
#include "storage/state_batch.h"

namespace holdfast {

StepReader::StepReader(ShardId shard, const Job& job, uint32_t first, const DirtyOverlay& overlay)
    : shard_(shard), job_(job.id), first_(std::min<uint32_t>(first, job.kin.steps)) {
  const uint32_t end = std::min<uint32_t>(first_ + kRowsMax, job.kin.steps);
  size_t bytes = 0;
  for (uint32_t number = first_; number < end && bytes < kBytesMax; ++number) {
    if (const std::optional<std::string_view> row = overlay.FindStepRow(job_, number)) {
      bytes += rows_.emplace_back(*row).size();
    } else {
      ++stored_;
    }
  }
}

absl::Status StepReader::ReadStored(const StateSnapshot& snapshot) {
  const std::string begin = StepRowKey(shard_, job_, first_);
  const std::string end = StepRowKey(shard_, job_, first_ + stored_);
  std::vector<std::string> rows;
  size_t bytes = 0;
  absl::Status damage;
  const auto visit = [&](std::string_view key, std::string_view row) {
    if (key != StepRowKey(shard_, job_, first_ + static_cast<uint32_t>(rows.size()))) return false;
    damage = DecodeStepRow(row).status();
    if (!damage.ok()) damage = RowError(damage, "kMeta", key);
    bytes += rows.emplace_back(row).size();
    return damage.ok() && bytes < kBytesMax;
  };
  const ScanRange range = {
      .begin = begin, .end = end, .rows_max = stored_, .bytes_max = UINT64_MAX};
  RETURN_IF_ERROR(snapshot.Scan(Table::kMeta, range, visit).status());
  RETURN_IF_ERROR(damage);
  if (rows.size() < stored_ && bytes < kBytesMax) {
    return absl::DataLossError("step " + std::to_string(first_ + rows.size()) + " of job " +
                               std::to_string(job_.value()) + " is missing");
  }
  for (auto row = rows_.begin(); row != rows_.end() && bytes < kBytesMax; ++row) {
    bytes += rows.emplace_back(std::move(*row)).size();
  }
  rows_ = std::move(rows);
  stored_ = 0;
  return absl::OkStatus();
}

}  // namespace holdfast
