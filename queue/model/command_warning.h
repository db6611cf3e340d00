// The warnings that only a shard's state can reveal. base/warnings/table.toml has their texts.
//
// Pure.

#ifndef HOLDFAST_QUEUE_MODEL_COMMAND_WARNING_H_
#define HOLDFAST_QUEUE_MODEL_COMMAND_WARNING_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/types.h"
#include "queue/model/feature_level.h"
#include "queue/model/queue_options.h"

namespace holdfast {

// The numbers are logged, as the bits of Rejections. A shard finds the causes that are marked as
// retired only below kLevelOfGuards, because commands of older nodes can reject them.
enum class WarningCause : uint8_t {
  kDelayBeyondTtl = 0,
  kJobWithoutGroup = 1,
  kDelayedJobOvertaken = 2,
  kBatchSkipsDuplicate = 3,  // retired
  kFollowUpDropped = 4,
  kJobRefused = 5,  // retired
  kBatchStaysFailed = 6,
  kCancelBreaksOrder = 7,  // retired
  kCleanupPending = 8,
  kDedupWindowEnded = 9,  // retired
  kRequestIdReused = 10,  // retired, and only older nodes find it
  kBuriedKeyTaken = 11,
  kMessagesUnread = 12,
  kStepsNearLimit = 13,
  // These are only guards, so Rejections::causes never has them.
  kDuplicateOfCancelledJob = 14,
  kFifoJobWithoutGroup = 15,
};
inline constexpr size_t kWarningCauses = 16;
// Rejections::causes has only the first ones.
inline constexpr size_t kRejectableCauses = 14;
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

  // The rest is only for an enqueue outside a series, from kLevelOfGuards on
  // (queue/commands/admission.h).
  bool is_guarded = false;  // the guards apply, and a reused request id fails
  bool is_whole = false;    // it adds all its jobs or none
  uint32_t accepted = 0;    // the causes of guards that do not apply. REQUIRES: is_guarded

  static constexpr uint32_t BitOf(WarningCause cause) {
    return uint32_t{1} << static_cast<int>(cause);
  }
  bool Has(WarningCause cause) const { return (causes & BitOf(cause)) != 0; }
  void Add(WarningCause cause) { causes |= BitOf(cause); }
  bool Guards(WarningCause cause) const { return is_guarded && (accepted & BitOf(cause)) == 0; }
  bool operator==(const Rejections&) const = default;
};

inline FeatureLevel LevelOfRejections(Rejections rejects) {
  if (rejects.is_guarded || rejects.is_whole) return kLevelOfGuards;
  if (rejects.causes > kCausesOfLevel8) return kLevelOfKeptKeys;
  return rejects == Rejections() ? kFirstLevel : kLevelOfWarnings;
}

// True if the queue promises the order within each group.
inline bool IsOrdered(const QueueOptions& options) {
  return options.group_runs ||
         (options.group_max_reserved == 1 && options.group_failure != GroupFailure::kNext);
}

// True if that order depends on each group's limit of one reserved job.
inline bool IsOrderedByLimit(const QueueOptions& options) {
  return IsOrdered(options) && !options.group_runs;
}

// True if each job needs a group, as in a FIFO queue of SQS.
inline bool RequiresGroups(std::string_view queue, const QueueOptions& options) {
  return queue.ends_with(".fifo") && IsOrdered(options);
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
