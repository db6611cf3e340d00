// What the groups of one queue promise, stated over whole lists of jobs. It shares no code with the
// machine's rules. The oracle and the simulator show it the jobs after each command, and ask it to
// judge each hand-out.
//
// The machine gives turns lazily, so the model answers two questions. A group *may go* if no limit
// forbids it, and any other hand-out breaks a rule. It *has a turn* if the machine must have
// noticed that. Fairness, priority and liveness are owed to the groups that have a turn.
//
// The jobs without a group are group 0. Of a job, the model reads the id, group, priority, state,
// due time and reserves. The due time of a ready job is its place at the back, or 0.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_QUEUE_TESTING_GROUP_MODEL_H_
#define HOLDFAST_QUEUE_TESTING_GROUP_MODEL_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "base/types.h"
#include "queue/model/group_record.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"

namespace holdfast {

// The order of the ready jobs of a queue or a group.
bool GoesBefore(const Job& a, const Job& b);

class GroupModel {
 public:
  // Which groups the machine has looked at.
  enum class Visited : uint8_t {
    kNone,     // after a purge
    kChanged,  // those whose jobs have changed
    kAll,      // nothing is due any more
  };

  // The queue after a command. `now` may be earlier than the command's log time.
  void Update(const std::vector<Job>& jobs, const QueueOptions& options, LogTime now,
              Visited visited);
  void Hold(GroupId group, LogTime until);
  void EndHolds();
  // Replaces the group's overrides. The machine notices that at once.
  void Override(GroupId group, const GroupOverrides& overrides, LogTime now);
  // A job that was charged at `granted` comes back undelivered.
  void ReturnToken(GroupId group, LogTime granted);

  // --- A reserve at exactly `now`.
  void BeginReserve(LogTime now);
  // The job that is due next, if any group has a turn.
  std::optional<Job> Next() const;
  // Returns the rule that this hand-out breaks, or nullptr. REQUIRES: the job is ready.
  const char* HandOut(const Job& job);
  // A reserve by id, which ignores turns.
  void Charge(GroupId group, LogTime now);

  // --- One group.
  bool HasTurn(GroupId group) const;
  bool IsAtLimit(GroupId group) const;
  const GroupOverrides& OverridesOf(GroupId group) const { return Find(group).overrides; }
  // Its own, or else the queue's.
  uint64_t LimitOf(GroupId group) const;
  RateLimit RateOf(GroupId group) const { return RateOf(Find(group)); }
  bool HasOlderLeases(GroupId group) const { return Find(group).has_older_leases; }
  // Whether its pause, hold and rate allow a hand-out. nullopt: a new rate has left that open.
  std::optional<bool> RateAllows(GroupId group, LogTime now) const;
  // True if it has no jobs or overrides, and has had no hold and a full bucket since `time`.
  bool IsIdleSince(GroupId group, LogTime time) const;

  OverrideTotals Overridden() const;

 private:
  struct Group {
    std::vector<Job> jobs;  // by GoesBefore
    GroupOverrides overrides;
    LogTime held_until;
    // The missing tokens at the last charge, times the period. The bounds differ only after a
    // change of the rate.
    int64_t debt_min = 0;
    int64_t debt_max = 0;
    LogTime charged;
    bool has_old_rate = false;      // its debt may not have been converted to the new rate yet
    bool has_older_leases = false;  // they are part of no run, and may make the group wait
    bool has_old_rank = false;      // its turn may not follow group_balance yet
    uint64_t turn = 0;              // the step that began its turn; 0: it has none
    uint64_t waits_since = 0;       // from this step on, it has certainly kept its place
    uint64_t served = 0;            // the step of its last hand-out
  };

  const Group& Find(GroupId group) const;
  RateLimit RateOf(const Group& group) const;
  bool HasToken(const Group& group, int64_t debt, LogTime now) const;
  bool ContinuesRun(const Job& job) const;
  // The rule that forbids a hand-out of the group's first job, or nullptr. Ignores the rate.
  const char* Obstacle(const Job& first, LogTime now) const;
  bool CertainlyMayGo(GroupId id, LogTime now) const;
  std::optional<Job> NextOfRun() const;
  size_t Reserved(GroupId group) const;
  // Its reserved jobs if they make it busy, and otherwise 0.
  size_t Load(GroupId group) const;
  bool HasMostLeases(GroupId group) const;
  // The rule that forbids `own` to go before `other`, which has a turn at the same priority.
  const char* JudgeTurn(GroupId own, GroupId other) const;
  const char* Judge(const Job& job) const;
  void UpdateDebt(const RateLimit& old_rate, bool visited, Group* group) const;
  void UpdateTurn(GroupId id, LogTime visit);

  QueueOptions options_;
  LogTime now_;
  std::map<GroupId, Group> groups_;
  uint64_t step_ = 0;
  std::optional<Job> run_;  // the latest job of the run that the current reserve is taking
  std::set<JobId> run_jobs_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TESTING_GROUP_MODEL_H_
