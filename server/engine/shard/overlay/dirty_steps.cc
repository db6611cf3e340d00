#include "server/engine/shard/overlay/dirty_steps.h"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/check.h"
#include "server/engine/codec/row_keys.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {
namespace {

// A row's share of its vector, of the map and of the flush's batch.
constexpr size_t kStepExtraBytes = 96;

}  // namespace

void DirtySteps::Add(JobId job, uint32_t number, const StepRow& row) {
  Steps& steps = jobs_.try_emplace(job, Steps{.earlier = number, .rows = {}}).first->second;
  CHECK_EQ(steps.earlier + steps.rows.size(), size_t{number});
  bytes_ += steps.rows.emplace_back(EncodeStepRow(row)).size() + kStepExtraBytes;
}

void DirtySteps::Remove(JobId job, uint32_t count) {
  Steps& steps = jobs_.try_emplace(job, Steps{.earlier = count, .rows = {}}).first->second;
  for (const std::string& row : steps.rows) bytes_ -= row.size() + kStepExtraBytes;
  steps.rows = std::vector<std::string>();
  bytes_ += steps.earlier * kStepExtraBytes;
  steps.removed += std::exchange(steps.earlier, 0);
  if (steps.removed == 0) jobs_.erase(job);
}

std::optional<std::string_view> DirtySteps::Find(JobId job, uint32_t number) const {
  const auto found = jobs_.find(job);
  if (found == jobs_.end()) return std::nullopt;
  const auto& [earlier, rows, removed] = found->second;
  if (number < earlier || number - earlier >= rows.size()) return std::nullopt;
  return rows[number - earlier];
}

void DirtySteps::AddTo(ShardId shard, StateBatch* batch) const {
  for (const auto& [job, steps] : jobs_) {
    for (auto number = static_cast<uint32_t>(steps.rows.size()); number < steps.removed; ++number) {
      batch->Delete(Table::kMeta, StepRowKey(shard, job, number));
    }
    uint32_t number = steps.earlier;
    for (const std::string& row : steps.rows) {
      batch->PutReference(Table::kMeta, StepRowKey(shard, job, number++), row);
    }
  }
}

}  // namespace holdfast
