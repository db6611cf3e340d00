// Follows each job through all shards, and judges every committed command by the promises of the
// outbox, Complete, dead letters and cancels. It knows a job by its body, which must be unique.
//
// It reads commands, outcomes and changed job rows, but none of the machine's lanes, channels or
// batches: it keeps its own. Commands must come in an order that respects their causes, as they do
// when each is judged before any replica applies it.
//
// It does not model holders, default retry policies, or a ttl that deletes its job. Only an enqueue
// may have a dedup key, and only for one job.
//
// Thread-safety: thread-compatible. Ownership: the checker and the stats outlive it.

#ifndef HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_JUDGE_H_
#define HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_JUDGE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/failure_record.h"
#include "queue/model/job.h"
#include "queue/model/queue_options.h"
#include "queue/model/records.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/open_leases.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"
#include "tests/sim/travel/batch_judge.h"

namespace holdfast::sim {

class TravelJudge {
 public:
  struct Origin {
    std::string queue = {};  // empty: none
    JobId job = {};
    BuriedReason reason = BuriedReason::kNone;
    uint32_t attempts = 0;

    bool operator==(const Origin&) const = default;
  };
  // A job's row in one shard.
  struct Place {
    std::string body = {};
    std::string group = {};
    std::string dedup_key = {};
    uint32_t priority = 0;
    std::string queue = {};   // of an outbox entry: its source
    std::string target = {};  // empty unless it is an outbox entry
    uint64_t departure = 0;   // of an outbox entry: its number among all departures
    Job row = {};
    BatchJudge::Member member = {};
    bool is_letter = false;
    bool is_retry = false;      // of an outbox entry: it was moved while its group waited for it
    bool is_cancelled = false;  // it is reserved, and must end with its lease
    Origin origin = {};
    std::map<uint32_t, FailureRecord> failures = {};  // by slot
    bool is_spent = false;  // the job has ended or is elsewhere, and the row only waits to go

    bool is_queued() const { return !is_spent && target.empty(); }
    bool is_travelling() const { return !is_spent && !target.empty(); }
    bool is_waiting_letter() const { return is_queued() && row.awaits_outbox; }
  };

  TravelJudge(uint32_t shards, RaftChecker* checker, RunStats* stats)
      : shards_(shards), checker_(checker), stats_(stats), batches_(checker, stats) {}

  void Judge(const AppliedCommand& command);
  // Promise 9. `copies`: how often each body is in the shards' states as of `cut`.
  void JudgeCut(const std::vector<LogIndex>& cut, std::map<std::string, int> copies);

  const std::map<JobId, Place>& places() const { return places_; }
  BatchJudge& batches() { return batches_; }
  // These three are as of the last entries.
  bool IsAnyOutboxPaused() const;
  // Whether the outbox of the queue's shard has room for a job to `target`.
  bool HasRoom(std::string_view queue, std::string_view target) const;
  const QueueOptions& OptionsOf(std::string_view queue) const;

 private:
  struct Moment {
    ShardId shard;
    LogIndex index;
  };
  struct Life {
    Moment began;
    std::optional<Moment> ended = std::nullopt;
  };
  enum class Order : uint8_t { kKept, kPassesOutbox };
  struct ShardFacts {
    uint64_t outbox_jobs_max = OutboxRow().jobs_max;
    LogTime paused_until = {};
    LogTime now = {};
  };

  void On(const EnqueueCommand& command);
  void On(const ReserveCommand& command);
  void On(const DeleteCommand& command);
  void On(const DeleteJobCommand& command);
  void On(const PurgeQueueCommand& command);
  void On(const DeleteQueueCommand& command);
  void On(const PutQueueOptionsCommand& command);
  void On(const CompleteCommand& command);
  // False if the command has added no jobs.
  bool JudgeOutcome(const CompleteCommand& command, const Place* held);
  void On(const MoveCommand& command);
  void On(const DeliverCommand& command);
  void On(const DiscardCommand& command);
  void On(const PutOutboxCommand& command);
  void On(const CancelBatchCommand& command) { batches_.OnCancel(command); }
  void On(const FinishBatchCommand& command);
  // The other commands neither add jobs nor end them.
  template <class Body>
  void On(const Body& /*command*/) {}

  // The row that the command has made with this payload; nullptr if there is none.
  const AppliedCommand::JobChange* FindNewRow(uint64_t payload_digest) const;
  Place* Begin(const AppliedCommand::JobChange& row, std::string_view payload, uint32_t priority);
  // nullptr if the command has not changed the job.
  const AppliedCommand::JobChange* FindChange(JobId job) const;
  void Adopt(JobId job, BatchJudge::Batch* batch);
  void JudgeOtherBatch(std::string_view queue, std::string_view key,
                       const BatchJudge::Batch* batch);
  void EndReplaced(std::string_view queue, std::string_view key, BatchJudge::Batch* batch);
  void AddFollowUp(const AddressedJob& job, const std::string& source, BatchJudge::Batch* batch,
                   Order order = Order::kKept);
  void Arrive(const Arrival& arrival, const AppliedCommand::JobChange& row);
  void JudgeOrder(const std::string& source, std::string_view target, uint64_t departure);
  void Depart(Place* place, std::string_view target);
  void End(Place* place);
  void SendWaitingLetters();
  // True if the lease is no longer valid, but may still finish the job.
  bool HasLapsed(const LeaseRef& lease, const Place& place) const;
  // A lapsed lease finishes the job. If that is buried by now, it counts as kicked.
  void UnburyLapsed(Place* place);
  // Whether a failed job stays buried, and becomes no dead letter.
  bool StopsItsGroup(const Place& place) const;
  void JudgeDeath(const Job& after, const Place& place);
  // Whether a cancel has to wait for the end of the job's lease.
  bool DefersCancel(const Place& place) const;
  void DeferCancel(Place* place);
  void FollowBurials(const Job& after, Place* place);
  void LeaveBatch(Place* place, MemberEnd end);
  // The job that a command has acted on; nullptr after a violation.
  Place* Named(JobId job);
  void JudgeChange(const AppliedCommand::JobChange& change);
  void JudgeRemoval(JobId job, Place* place);
  void JudgeLetter(const Job& after, Place* place);
  // The job was not buried before the command. If it is now, it must have had no right to leave.
  // `waiting`: the queues in which letters were waiting then.
  void JudgeStay(JobId job, const std::set<std::string>& waiting);
  bool Expect(bool holds, const char* rule, std::string_view subject) const;

  std::vector<ShardFacts> shards_;
  RaftChecker* const checker_;
  RunStats* const stats_;
  BatchJudge batches_;
  OpenLeases leases_;
  std::map<JobId, Place> places_;
  std::map<std::string, Life> lives_;  // by body
  std::map<std::string, QueueOptions, std::less<>> options_;
  std::set<JobId> records_;
  std::set<uint64_t> completes_;  // the request ids of those that took effect
  uint64_t departures_ = 0;
  const AppliedCommand* applied_ = nullptr;  // during Judge
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_TRAVEL_TRAVEL_JUDGE_H_
