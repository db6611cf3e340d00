// The warnings that only a shard's state can reveal. base/warnings/table.toml has their texts.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_COMMAND_WARNING_H_
#define HOLDFAST_QUEUE_MODEL_COMMAND_WARNING_H_

#include <cstddef>
#include <cstdint>
#include <string>

#include "base/types.h"
#include "queue/model/feature_level.h"
#include "queue/model/queue_options.h"

namespace holdfast {

// The numbers are logged, as the bits of Rejections::causes.
enum class WarningCause : uint8_t {
  kDelayBeyondTtl = 0,
  kJobWithoutGroup = 1,
  kDelayedJobOvertaken = 2,
  kBatchSkipsDuplicate = 3,
  kFollowUpDropped = 4,
  kJobRefused = 5,  // found only if it is rejected; otherwise the items say so
  kBatchStaysFailed = 6,
  kCancelBreaksOrder = 7,
  kCleanupPending = 8,
  kDedupWindowEnded = 9,
  // Only in a replay. The API counts it, because other frontends derive their ids and may add
  // other details to a retry.
  kRequestIdReused = 10,
  kBuriedKeyTaken = 11,
  kMessagesUnread = 12,
  kStepsNearLimit = 13,
};
inline constexpr size_t kWarningCauses = 14;
// The bits of Rejections::causes that a shard knows below kLevelOfKeptKeys.
inline constexpr uint32_t kCausesOfLevel8 = (1 << 10) - 1;

struct CommandWarning {
  WarningCause cause = {};
  std::string queue = {};

  auto operator<=>(const CommandWarning&) const = default;
};

// A command that would get one of these warnings changes nothing, and has the code
// kWarningRejected, with the cause as its number. A request id does not remember that refusal, and
// a request that is remembered is never rejected.
struct Rejections {
  uint32_t causes = 0;
  // The command is only checked, so that one for several shards can be rejected as a whole.
  // REQUIRES: there are causes, and the command names its jobs by id.
  bool is_dry_run = false;

  bool Has(WarningCause cause) const { return (causes >> static_cast<int>(cause) & 1) != 0; }
  void Add(WarningCause cause) { causes |= uint32_t{1} << static_cast<int>(cause); }
  bool operator==(const Rejections&) const = default;
};

inline FeatureLevel LevelOfRejections(Rejections rejects) {
  if (rejects.causes > kCausesOfLevel8) return kLevelOfKeptKeys;
  return rejects == Rejections() ? kFirstLevel : kLevelOfWarnings;
}

// True if the queue promises the order within each group.
inline bool IsOrdered(const QueueOptions& options) {
  return options.group_runs ||
         (options.group_max_reserved == 1 && options.group_failure != GroupFailure::kNext);
}

// The times that decide whether a new job can ever run.
struct FirstWait {
  LogDuration delay = {};
  LogDuration ttl = {};  // 0: the queue's

  // `queue_ttl`: 0 if there is none.
  bool OutlastsTtl(LogDuration queue_ttl) const {
    const LogDuration limit = ttl == LogDuration() ? queue_ttl : ttl;
    return limit != LogDuration() && delay >= limit;
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_COMMAND_WARNING_H_
