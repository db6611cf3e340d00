// The callers that wait for a job at this replica, whoever leads its shard. Nothing is logged.
//
//   Add ─▶ unconfirmed ──read barrier──▶ due ──▶ reading ──▶ answered
//                                         ▲         │ the job goes on
//        news, a snapshot, the deadline ──┴─ idle ◀─┘
//
// A wait is registered before its first read, so it misses no news. That read is linearizable, and
// the later ones see a later state of the same replica. Only the answer about a job that has left
// without a record comes from the news.
//
// In a placed cluster a wait follows the shard's leader. It may miss news on the way, so a job that
// it has seen and that is gone afterwards ends as Ending::kUnknown.
//
// Bounds: kReadsMax reads at a time, and the loop gets a turn between them. The callers bound the
// number of waits. An idle wait costs no time.
// Thread-safety: loop-bound with its shard. Ownership: all pointers outlive it, and it outlives the
// tasks that it has posted.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_JOB_WAITS_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_JOB_WAITS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "base/executor.h"
#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/job.h"
#include "replication/replicated_log.h"
#include "server/engine/engine.h"
#include "server/engine/shard/applier.h"
#include "server/engine/shard/apply_barriers.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {

// A wait on its way to a replica.
struct MovingWait {
  WaitId id = {};
  JobWait request = {};  // with the time that is left
  size_t queue_share = 0;
  std::string queue = {};  // of the job; empty until a read has found that the job goes on
  QueryDone done = nullptr;
};

// The error for a wait whose queue already has `waits`, which is its share.
absl::Status QueueHasTooManyWaits(std::string_view queue, size_t waits);

class JobWaits {
 public:
  static constexpr size_t kReadsMax = 16;
  // After so long without a leader, all waits end with UNAVAILABLE. Longer than an election.
  static constexpr int64_t kLeaderlessMicrosMax = 5'000'000;

  struct Parts {
    Executor* executor = nullptr;
    Machine* machine = nullptr;
    const Applier* applier = nullptr;
    ApplyBarriers* barriers = nullptr;
    ShardQueries* queries = nullptr;
  };

  explicit JobWaits(const Parts& parts) : parts_(parts) {}

  // Before anything else.
  void AttachLog(ReplicatedLog* log) { log_ = log; }

  // As Engine::WaitForJob and CancelWait. RESOURCE_EXHAUSTED if the job goes on and its queue
  // already has `queue_share` waits. REQUIRES: the id is new.
  void Add(WaitId id, JobWait wait, size_t queue_share, QueryDone done);
  void Cancel(WaitId id);

  // As Add, for a wait that may have been at another replica before.
  void Resume(MovingWait wait);
  // Removes this node's own waits without answering them.
  std::vector<MovingWait> TakeOwn();

  // As Resume, for a wait of another node. Ignores its id and share, and returns an id for Cancel.
  // `on_seen` gets the job's queue if the wait learns it here. The wait outlasts Drain.
  using OnSeen = absl::AnyInvocable<void(const std::string& queue) &&>;
  WaitId AddForPeer(MovingWait wait, OnSeen on_seen);

  // An entry was applied. May answer waits before it returns.
  void Applied() {
    if (!waits_.empty()) ReadNews();
  }
  // The machine was made again from a snapshot.
  void Installed();
  // The shard's leader, as far as this node knows. ReplicaId(): none.
  void OnLeader(ReplicaId leader);
  // Ends the waits that there are. New ones may follow.
  void FailAll(const absl::Status& why);
  // Ends this node's waits with UNAVAILABLE, now and from now on. Those of no duration are still
  // answered.
  void Drain();
  // The same for all waits.
  void Stop();

  size_t size() const { return waits_.size(); }

 private:
  enum class Phase : uint8_t { kUnconfirmed, kDue, kReading, kIdle };
  struct Wait {
    JobWait request = {};
    QueryDone done = nullptr;
    OnSeen on_seen = nullptr;
    uint64_t stay = 0;  // tells this one from an earlier stay of the same wait here
    int64_t deadline_micros = 0;
    size_t queue_share = 0;
    std::string queue = {};  // empty until a read has found that the job goes on
    // What to answer if the job is gone. A purge hides a job before there is news of it.
    Ending ending = Ending::kPurged;
    LogTime end_time = {};  // 0: there was no news of its end
    JobId successor = {};
    Phase phase = Phase::kUnconfirmed;
    bool is_outdated = false;  // the read in flight may miss something
    bool is_late = false;      // the next read answers it
  };
  using Waits = std::map<WaitId, Wait>;

  void Begin(MovingWait wait, OnSeen on_seen);
  // nullptr: that stay has ended.
  Wait* Find(WaitId id, uint64_t stay);
  void Confirmed(WaitId id, uint64_t stay, const absl::Status& status);
  void ReadNews();
  void TakeNews();
  void Wake(WaitId id, Wait* wait);
  void ScheduleReads();
  void StartReads();
  void OnRead(WaitId id, uint64_t stay, QueryResult result);
  // nullopt: the wait goes on.
  std::optional<QueryResult> Judge(WaitId id, Wait* wait, QueryResult result);
  // Counts the wait for its queue, unless that has used up its share.
  absl::Status EnterQueue(WaitId id, Wait* wait, const std::string& queue);
  Wait Remove(Waits::iterator it);
  void Answer(Waits::iterator it, QueryResult result);
  void Fail(WaitId id, const absl::Status& why);
  // Ends the waits that have a duration and an id below `end`.
  void FailLasting(WaitId end, const absl::Status& why);
  void Listen(bool on);
  void SetTimer();
  void OnTimer();

  const Parts parts_;
  ReplicatedLog* log_ = nullptr;
  Waits waits_;
  std::map<std::string, size_t> by_queue_;  // own waits; none is 0
  absl::btree_set<std::pair<JobId, WaitId>> by_job_;
  absl::btree_set<std::pair<int64_t, WaitId>> by_deadline_;  // those that are not late
  std::deque<WaitId> due_;                                   // may name waits that have ended
  absl::btree_set<int64_t> timers_;                          // that have not fired
  uint64_t stays_ = 0;
  size_t reads_ = 0;
  bool reads_scheduled_ = false;
  bool draining_ = false;
  ReplicaId last_leader_;
  int64_t give_up_micros_ = INT64_MAX;  // INT64_MAX: there is a leader
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_JOB_WAITS_H_
