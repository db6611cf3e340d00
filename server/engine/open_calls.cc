#include "server/engine/open_calls.h"

#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "server/engine/codec/step_codec.h"

namespace holdfast {

absl::Status OpenCalls::Add(const std::vector<std::string>& step_rows) {
  for (const std::string& row : step_rows) {
    const absl::StatusOr<StepView> decoded = DecodeStepRow(row);
    if (!decoded.ok()) return decoded.status();
    const StepView& step = *decoded;
    const std::pair<std::string, std::string> key(step.name, step.queue);
    if (step.kind == StepKind::kCall) {
      calls_[key] = {.row = rows_, .time = step.time, .is_open = true};
    } else if (step.kind == StepKind::kEnd) {
      for (auto call = calls_.lower_bound(key);
           call != calls_.end() && call->first.first == step.name; ++call) {
        call->second.is_open = false;
      }
    }
    ++rows_;
  }
  return absl::OkStatus();
}

std::vector<OpenCalls::Call> OpenCalls::Open() const {
  std::map<uint32_t, Call> by_row;
  for (const auto& [key, made] : calls_) {
    if (made.is_open) by_row[made.row] = {key.first, key.second, made.time};
  }
  std::vector<Call> calls;
  calls.reserve(by_row.size());
  for (auto& [row, call] : by_row) calls.push_back(std::move(call));
  return calls;
}

std::vector<OpenCalls::Call> OpenCalls::All() const {
  std::vector<Call> calls = Open();
  for (const auto& [key, made] : calls_) {
    if (!made.is_open) calls.push_back({key.first, key.second, made.time});
  }
  return calls;
}

}  // namespace holdfast
