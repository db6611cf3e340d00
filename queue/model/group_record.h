// The durable records of groups: the jobs of one queue that name the same key.
//
// A group exists while it has jobs, overrides, a hold or a rate bucket that is not full.
// group_rules.h has the rules, and server/engine/codec/group_codec.h the stored form.
//
// Plain data.

#ifndef HOLDFAST_QUEUE_MODEL_GROUP_RECORD_H_
#define HOLDFAST_QUEUE_MODEL_GROUP_RECORD_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"
#include "queue/model/sparse.h"

namespace holdfast {

inline constexpr size_t kGroupNameBytesMax = 128;
// The longest run (QueueOptions::group_runs), in jobs.
inline constexpr size_t kRunJobsMax = 100;
// The groups of one queue that may have overrides.
inline constexpr uint64_t kOverriddenGroupsMax = 100'000;

// Why a group gets no turn. If several apply, kPaused counts, or else the first. The numbers are
// stored.
enum class GroupWait : uint8_t {
  kNone = 0,
  kBuried = 1,  // GroupFailure::kStop, and one of its jobs is buried
  kRetry = 2,   // GroupFailure::kWait or kStop, and one of its jobs waits for its next try
  kHold = 3,    // a worker has put it on hold
  kLimit = 4,   // group_max_reserved of its jobs are reserved
  kRun = 5,     // group_runs, and an earlier job is reserved
  kRate = 6,    // group_max_rate allows no hand-out yet
  kPaused = 7,  // GroupOverrides::paused
};
inline constexpr size_t kGroupWaits = 8;

// What applies to one group in place of its queue's options, from kLevelOfGroupOverrides on. Only
// an UpdateGroupCommand changes it, and only the deletion of the queue ends it otherwise.
struct GroupOverrides {
  std::optional<uint64_t> max_reserved = std::nullopt;  // for group_max_reserved; 0: no limit
  std::optional<RateLimit> max_rate = std::nullopt;     // for group_max_rate; none(): no limit
  bool paused = false;                                  // the group hands out nothing
  LogTime paused_since = {};                            // set by the machine; 0 unless it is paused
  // For group_max_jobs, from kLevelOfGroupCaps on. 0: no limit.
  std::optional<uint64_t> max_jobs = std::nullopt;

  // The OverrideField bits of those that are set. The numbers are stored.
  uint8_t fields() const;
  bool operator==(const GroupOverrides&) const = default;
};
enum OverrideField : uint8_t {
  kOverrideMaxReserved = 1,
  kOverrideMaxRate = 2,
  kOverridePaused = 4,
  kOverrideMaxJobs = 8,
  kAllOverrideFields = 15,
};
inline uint8_t GroupOverrides::fields() const {
  return static_cast<uint8_t>((max_reserved.has_value() ? kOverrideMaxReserved : 0) |
                              (max_rate.has_value() ? kOverrideMaxRate : 0) |
                              (paused ? kOverridePaused : 0) |
                              (max_jobs.has_value() ? kOverrideMaxJobs : 0));
}

// A token bucket that counts what is missing, so that a full one needs no row. The units are those
// of hand_out_limits.h.
struct GroupBucket {
  uint64_t spent = 0;  // as of `time`
  LogTime time = {};   // of the last hand-out, or of the review after a change of the limit
  // The limit at that time. A review may come much later than the change.
  LogDuration period = {};
  uint32_t jobs = 0;

  bool operator==(const GroupBucket&) const = default;
};

// What the rules need to know of a group's jobs, without reading any of them.
struct GroupState {
  std::array<uint64_t, kJobStates> counts = {};
  uint64_t retries = 0;  // delayed jobs that have been handed out before
  // Bounds of the ready jobs' places (ReadyKeyOf); both 0 without any. They stay when a job leaves,
  // because the next one may not be in memory. A reserve corrects `first` when it gets there.
  SetKey first = {};
  uint64_t last_key = 0;
  std::vector<SetKey> run = {};  // with group_runs: the places of the reserved jobs, ascending
  LogTime held_until = {};       // 0: no hold
  GroupBucket bucket = {};
  Sparse<GroupOverrides> overrides = {};  // empty if and only if it has none

  uint64_t jobs_in(JobState state) const { return counts[static_cast<size_t>(state)]; }
  uint64_t jobs() const { return counts[0] + counts[1] + counts[2] + counts[3]; }
  bool operator==(const GroupState&) const = default;
};

// Everything that a group's places in its queue's ordered sets follow from.
struct GroupPlaces {
  uint64_t review = 0;              // in kGroups: the latest review of the queue that it has had
  SetKey turn = {};                 // in kTurns: (priority, RankOfTurn). Rank 0: it has no turn
  uint32_t epoch = 0;               // of that set: the purge epoch of the queue's ready jobs
  LogTime wake = LogTime::Never();  // in kGroupWakes: when time gives it a turn, or ends it

  bool has_turn() const { return turn.id != 0; }
  bool operator==(const GroupPlaces&) const = default;
};

struct GroupRecord {
  GroupId id = {};  // the id of the job that made it, or one that no job has
  QueueId queue = {};
  std::string name = {};
  GroupPlaces places = {};
  GroupWait wait = GroupWait::kNone;  // kNone too if it has no ready job
  uint64_t offered = 0;               // jobs that it could hand out when it last changed
  GroupState state = {};

  bool operator==(const GroupRecord&) const = default;
};

// Sums over the groups that have overrides. They never wait for a review.
struct OverrideTotals {
  uint64_t groups = 0;
  uint64_t rated = 0;        // those with a rate limit among their overrides
  uint64_t paused = 0;       // those that are paused
  uint64_t paused_jobs = 0;  // the ready jobs of these

  bool operator==(const OverrideTotals&) const = default;
};

// What a queue's record knows of its groups. All 0 while it has none.
//
// A purge, a resume or a change of options concerns every group, and most of them may be cold. So
// it only begins a *review*. Each group catches up when a command next touches it, and expire
// commands visit the others.
struct GroupTotals {
  uint64_t groups = 0;                             // members of kGroups
  uint64_t turns = 0;                              // members of kTurns
  uint64_t wakes = 0;                              // members of kGroupWakes
  uint64_t hash = 0;                               // the sum over the groups' records
  uint64_t ready = 0;                              // ready jobs that have a group
  uint64_t offered = 0;                            // the sum over the groups
  std::array<uint64_t, kGroupWaits> waiting = {};  // groups by their `wait`; kNone is not counted
  uint64_t last_turn = 0;                          // the number that was drawn last
  uint64_t plain_turn = 0;                         // the number of the jobs without a group
  LogTime held_until = {};                         // the end of the longest hold
  uint64_t review = 0;                             // how many have begun
  uint64_t unreviewed = 0;                         // groups that have not had the latest one
  std::array<uint64_t, kJobStates> purged = {};    // the review that a state's last purge began
  uint64_t resumed = 0;                            // the review that the last resume began
  // While it counts no group, this and waiting[kPaused] are 0, and neither stored nor hashed.
  OverrideTotals overridden = {};

  bool operator==(const GroupTotals&) const = default;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MODEL_GROUP_RECORD_H_
