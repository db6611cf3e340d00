// A buried job's rival is another job that has taken its dedup key, and that waits or runs.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_KEY_RIVAL_H_
#define HOLDFAST_SERVER_API_KEY_RIVAL_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "queue/model/workflow.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"

namespace holdfast {

// For each call, because every job takes a read.
inline constexpr uint32_t kJobsCheckedForRivalsMax = 100;

// nullopt unless the job is buried and its payload has a key.
inline std::optional<JobKeyQuery> QueryForRivalOf(const JobView& view) {
  if (view.job.state != JobState::kBuried) return std::nullopt;
  const auto payload = DecodePayload(view.payload.bytes);
  if (!payload.ok() || payload->dedup_key.empty()) return std::nullopt;
  return JobKeyQuery{.queue = view.queue,
                     .dedup_key = std::string(payload->dedup_key),
                     .stale = true,
                     .with_payload = false};
}

// A sentence that names both jobs, given that query's result. Empty: there is no rival.
inline std::string DescribeRival(const JobView& buried, const JobsPart& found) {
  if (found.jobs.empty()) return "";
  const Job& other = found.jobs.front().job;
  if (other.id == buried.job.id || (other.state == JobState::kBuried && !IsBuriedWithKey(other)) ||
      other.is_cancelled)
    return "";
  return absl::StrCat("Job ", other.id.value(), " has the key of job ", buried.job.id.value(), ".");
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_KEY_RIVAL_H_
