// The queue state machine of one shard: pure, deterministic, total.
//
// Apply() is the only thing that changes the state. Two machines that applied the same commands
// with the same log times are in the same state (StateHash), whatever was in memory or on disk.
//
// Hot and cold. Every job has a durable row once the shell has flushed it. A job is *hot* when
// its record is in memory. Of each ordered set the machine keeps at least every member before the
// set's window end hot; the tail may be cold, its members known only by their number. A job whose
// latest change is not flushed is always hot. So for every cold job the durable row is the truth.
// Apply() never reads a disk: NeedsOf() says what must be loaded before a command can be applied.
//
// How the shell drives it, for each log entry:
//   for each command: while NeedsOf(command, now) is not empty: fetch those rows, Load() them;
//                     Apply(command, now)
//   DrainChanges(sink): what to store.
// and when a flush of everything drained before some point has become durable: Flushed().
//
// Invariants: CheckInvariants() lists and checks them all.
// Bounds: hot jobs <= Options::hot_jobs_max + unflushed jobs + the windows' minimum of one
// command + a MemoryLoan; work a command is O(log n) in hot jobs, whatever the backlog and queues.
// Thread-safety: thread-compatible; owned by one shard. Reads no clock, draws no randomness,
// iterates no hash map where order could show.

#ifndef HOLDFAST_QUEUE_MACHINE_H_
#define HOLDFAST_QUEUE_MACHINE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "queue/model/change_sink.h"
#include "queue/model/command.h"
#include "queue/model/ended_lease.h"
#include "queue/model/feature_level.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "queue/model/totals.h"
#include "queue/paging/cold_rows.h"

namespace holdfast {

class Catalog;        // catalog.h
struct MachineParts;  // machine_parts.h
class ScheduleTable;  // schedule_table.h

class Machine {
 public:
  struct Options {
    ShardId shard;
    uint32_t shards = 1;            // S: ids are sequence * S + shard
    size_t window_jobs_max = 8192;  // hot members a set aims to keep at most
    size_t window_jobs_low = 1024;  // fewer hot than this, and cold ones: WantsRefill names it
    size_t hot_jobs_max = 400'000;  // over all sets of the shard, flushed jobs only
  };

  explicit Machine(const Options& options);
  ~Machine();
  Machine(const Machine&) = delete;
  Machine& operator=(const Machine&) = delete;

  // --- Restore: from the durable rows of one flush point, before anything else. Jobs stay cold.
  // REQUIRES: a globals row's level is at most kNewestLevel.
  void Restore(const QueueRecord& record);
  void Restore(const SmallRowKey& key, const SmallRow& row);

  // --- Commands.
  // What must be loaded before Apply(command, now); empty: nothing.
  Needs NeedsOf(const Command& command, LogTime now) const;
  void Load(Loaded loaded);
  // Cold tails that should be fetched soon, ahead of need: at most `max` scans, each at most once
  // until its rows arrive or `CancelRefills`. Never changes an outcome.
  std::vector<Needs::Scan> WantsRefill(size_t max);
  void CancelRefills();
  // REQUIRES: NeedsOf(command, now).empty(), and now >= the last now.
  Outcome Apply(const Command& command, LogTime now);

  // --- What changed since the last call.
  void DrainChanges(ChangeSink* sink);
  // Queues in which a job may have become available to a waiting reserve since the last call
  // (enqueue, release, expiry, kick, resume, room under a limit); each once.
  std::vector<std::string> TakeWakeups();
  // Leases that ended since the last call (ended_lease.h says which), for cancel notices.
  using EndedLease = holdfast::EndedLease;
  std::vector<EndedLease> TakeEndedLeases();
  // These jobs' latest changes are durable (the shell leaves out those changed since): they may
  // leave memory. Same for dedup entries and groups. Cheap; shrinks windows that are too large.
  void Flushed(const std::vector<JobId>& jobs, const std::vector<DedupRef>& dedups,
               FlushedPart part = FlushedPart::kLast, const std::vector<GroupId>& groups = {});

  // --- Queries. Hot state only; the caller loads what is cold.
  // The earliest log time at which an Expire would do something; Never() if none. May be early.
  LogTime NextDeadline() const;
  // True if purged, deleted, cancelled or lost-holder jobs wait to be collected by Expire at once.
  bool HasGarbage() const;
  const Job* FindHotJob(JobId id) const;
  // True if the job is in memory or known not to exist: no durable row need be read.
  bool IsJobKnown(JobId id) const;
  // False for a job that a purge or a queue's deletion has ended (loaded or hot), or that IsHidden.
  bool IsAlive(const Job& job) const;
  const QueueRecord* FindQueue(std::string_view name) const;
  const QueueRecord* FindQueue(QueueId id) const;
  // Names in byte order, from the first one > `after`, at most `limit`.
  std::vector<std::string> ListQueues(std::string_view after, size_t limit) const;
  // The set of a queue's state, and the hot members of a set of jobs from `from` on, at most
  // `limit`.
  SetRef StateSet(QueueId queue, JobState state) const;
  std::vector<Job> HotRange(const SetRef& set, SetKey from, size_t limit,
                            SetOrder order = SetOrder::kAscending) const;
  bool IsFullyHot(const SetRef& set) const;
  // The first member of the set if it is known from memory alone; nullptr and *cold = true if
  // the head must be loaded first; nullptr and *cold = false if the set is empty.
  const Job* Front(const SetRef& set, bool* cold) const;
  LogTime now() const;  // of the last Apply
  // Of queues that have no retry policy.
  const RetryPolicy& default_retry() const;
  // True if the outcome of a request with this id is remembered. False for a session's requests.
  bool Remembers(const RequestIdentity& request) const;
  const ClusterRecordRow& cluster_record() const;
  const Catalog& catalog() const;
  const ScheduleTable& schedules() const;
  FeatureLevel level() const;
  // Of each node that has holders here, of runs that may be lost and are not: the newest run.
  // Ascending.
  std::vector<NodeRun> OpenRuns() const;
  // Holders of this and earlier incarnations of the node are closed; 0: none.
  uint64_t LostIncarnation(NodeId node) const;

  using Totals = ShardTotals;
  Totals totals() const;

  // Equal iff the states are (with overwhelming likelihood), whatever is hot; cheap.
  uint64_t StateHash() const;
  // CHECKs everything that memory shows; O(hot). For tests and after restores.
  void CheckInvariants() const;

 private:
  friend class GroupQueries;
  friend class HistoryQueries;
  friend class JobNewsFeed;
  friend class KeyQueries;
  friend class MemoryLoan;
  friend class PushQueries;
  friend class TravelQueries;

  const std::unique_ptr<MachineParts> parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_MACHINE_H_
