// Whether this replica leads its shard and may serve clients, and the log time that follows.
//
//   follower ──Begin──▶ leader
//      ▲                  │
//      └──────End─────────┘        Stop: from both to stopped, for good
//
// The log keeps log time (ReplicatedLog::clock). When a term begins, the shard tells it the least
// that log time can be: the time of the last entry, and how long this replica has had that entry.
//
// Thread-safety: loop-bound with its shard. Ownership: all pointers outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_SHARD_LEADERSHIP_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_SHARD_LEADERSHIP_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "base/executor.h"
#include "base/mutant.h"
#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/feature_level.h"
#include "replication/raft/types.h"
#include "replication/replicated_log.h"
#include "server/engine/codec/entry_time.h"

namespace holdfast {

inline bool IsServedLevel(FeatureLevel level) {
  return level >= kOldestServedLevel || MutantIs(Mutant::kServesOldLevel);
}
// UNAVAILABLE: a shard of this level serves no client, and the encoded command is not part of the
// cluster's own housekeeping.
absl::Status CheckTakenAtLevel(FeatureLevel level, std::string_view command);

class ShardLeadership {
 public:
  ShardLeadership(const Executor* executor, const Machine* machine)
      : executor_(executor), machine_(machine) {}

  // Before anything else.
  void AttachLog(ReplicatedLog* log) { log_ = log; }

  // The machine has another state: that of the last flush, or of a snapshot.
  void Restored() { last_ = {.time = std::nullopt, .since_micros = executor_->MonotonicMicros()}; }
  // These were appended to this replica's log.
  void Appended(absl::Span<const raft::Entry> entries) {
    for (auto entry = entries.rbegin(); entry != entries.rend(); ++entry) {
      if (entry->type != raft::EntryType::kCommands || entry->data == nullptr) continue;
      last_ = {.time = LogTimeOf(*entry->data), .since_micros = executor_->MonotonicMicros()};
      return;
    }
  }

  // REQUIRES: not stopped.
  void Begin() {
    const LogTime last = machine_->now();
    const LogTime since = std::min(last_.time.value_or(last), last);
    const int64_t passed = executor_->MonotonicMicros() - last_.since_micros;
    log_->clock()->Begin({.last = last,
                          .least = std::max(last, since + LogDuration::Micros(passed)),
                          .leaders_tell_it = machine_->level() >= kLevelOfToldLogTime});
    phase_ = Phase::kLeader;
  }
  // `why`: what commands that come here are refused with from now on.
  void End(absl::Status why) {
    if (phase_ == Phase::kLeader) phase_ = Phase::kFollower;
    obstacle_ = std::move(why);
  }
  // The node ends: this replica leads no more.
  void Stop() { phase_ = Phase::kStopped; }

  bool leading() const { return phase_ == Phase::kLeader; }
  bool stopped() const { return phase_ == Phase::kStopped; }
  // Why this replica does not lead. REQUIRES: !leading().
  const absl::Status& obstacle() const { return obstacle_; }

  // The shard is to have at least this feature level as soon as it leads.
  void RaiseTo(FeatureLevel level) { wanted_level_ = std::max(wanted_level_, level); }
  // The level at which a command that is submitted now will be applied. A pending raise counts,
  // because it precedes the command in the log.
  FeatureLevel ComingLevel() const { return std::max(machine_->level(), wanted_level_); }
  // False while old data waits for its raise. Any replica can tell.
  bool serves() const { return IsServedLevel(ComingLevel()); }
  // UNAVAILABLE unless serves().
  absl::Status CheckServes() const;

  // The leader's log time: stamps for entries, which never decrease. `proposed`: there are commands
  // that the machine has not applied.
  LogTime Stamp(bool proposed) {
    if (!proposed && machine_->NextDeadline() == LogTime::Never()) log_->clock()->CatchUp();
    return log_->clock()->Now();
  }
  // The monotonic moment at which the leader's log time reaches `when`, at the earliest: it may run
  // 0.5 % fast. A timer for it that finds nothing due is set again for what is left.
  int64_t EarliestMonotonic(LogTime when) {
    const LogTime now = log_->clock()->Now();
    const uint64_t ahead = when > now ? when.micros() - now.micros() : 0;
    const uint64_t wait = std::min<uint64_t>(ahead - ahead / 200, INT64_MAX / 4);
    return executor_->MonotonicMicros() + static_cast<int64_t>(wait);
  }
  // Log time now, on any replica. It goes on between entries.
  LogTime Now() { return std::max(machine_->now(), log_->clock()->Now()); }

 private:
  enum class Phase : uint8_t { kFollower, kLeader, kStopped };
  // The last entry with commands, and since when it is here.
  struct LastEntry {
    std::optional<LogTime> time;  // nullopt: it was here when the machine was restored
    int64_t since_micros = 0;     // monotonic
  };

  const Executor* const executor_;
  const Machine* const machine_;
  ReplicatedLog* log_ = nullptr;
  LastEntry last_;
  Phase phase_ = Phase::kFollower;
  FeatureLevel wanted_level_ = kFirstLevel;
  absl::Status obstacle_ = absl::UnavailableError("the shard is starting");
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_SHARD_LEADERSHIP_H_
