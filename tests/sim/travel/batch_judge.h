// Counts the members of each batch, and judges its follow-ups: they come once, only after the batch
// has ended, and with the right counts. TravelJudge tells it what happens to the members.
//
// Thread-safety: thread-compatible. Ownership: the checker and the stats outlive it.

#ifndef HOLDFAST_TESTS_SIM_TRAVEL_BATCH_JUDGE_H_
#define HOLDFAST_TESTS_SIM_TRAVEL_BATCH_JUDGE_H_

#include <cstdint>
#include <deque>
#include <string>
#include <string_view>
#include <vector>

#include "absl/functional/function_ref.h"
#include "queue/model/batch_record.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"

namespace holdfast::sim {

class BatchJudge {
 public:
  struct FollowUp {
    std::string queue = {};
    std::string body = {};  // empty: none
  };
  struct Batch {
    std::string queue = {};
    std::string name = {};
    FollowUp on_success = {};
    FollowUp on_end = {};
    BatchCounts counts = {};
    // Of the cancelled members, those that may have expired first, and then count as failed.
    uint64_t overdue = 0;
    uint64_t arriving = 0;  // members in the outbox
    LogTime created = {};
    bool strict = false;  // it has asked for that, so a cancel spares no job. All batches adopt
    bool closed = false;
    bool cancelled = false;
    bool followed = false;  // its follow-ups were added
    bool dropped = false;   // with its queue

    bool ended() const { return closed && counts.pending() == 0 && arriving == 0; }
    std::vector<FollowUp> DueFollowUps() const;
  };
  // How one job belongs to a batch. At most one of the two pointers is set.
  struct Member {
    Batch* awaited_by = nullptr;  // an outbox entry joins it on arrival
    Batch* failed_in = nullptr;
    bool follows_cancel = false;  // of `failed_in`
    bool is_spared = false;       // by a cancel of `awaited_by`, which has adopted it

    void Join(Batch* batch);
    void Bury();
    // It was buried. True if a batch waits for it again.
    bool Kick(LogTime created);
    void Leave(MemberEnd end);
    // The batch that keeps others from adopting the job while it runs; nullptr if there is none.
    Batch* owner() const { return follows_cancel ? failed_in : awaited_by; }
    // The batch whose cancel would delete the job; nullptr if there is none.
    Batch* cancelled_with() const { return is_spared ? nullptr : owner(); }
    bool is_batch_cancelled() const;
  };

  BatchJudge(RaftChecker* checker, RunStats* stats) : checker_(checker), stats_(stats) {}

  // Returns the batch that the accepted jobs join; nullptr if the command was refused.
  Batch* OnEnqueue(std::string_view queue, const BatchChange& change, const Outcome& outcome,
                   LogTime now);
  void OnCancel(const CancelBatchCommand& command);
  void OnQueueDeleted(std::string_view queue);
  // The command has taken effect. Returns its batch; nullptr after a violation.
  const Batch* OnFinish(const FinishBatchCommand& command);

  // A batch that has ended and still owes follow-ups, none of which is to a blocked queue.
  const Batch* Owing(
      absl::FunctionRef<bool(const Batch&, const std::string& queue)> is_blocked) const;
  // Compares all batches with what the cluster lists. REQUIRES: none has pending jobs or owes any.
  void JudgeList(const std::vector<BatchRow>& rows);

 private:
  Batch* Find(std::string_view queue, std::string_view name);
  void JudgeCounts(const Batch& batch, const BatchCounts& counts);

  RaftChecker* const checker_;
  RunStats* const stats_;
  std::deque<Batch> batches_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_TRAVEL_BATCH_JUDGE_H_
