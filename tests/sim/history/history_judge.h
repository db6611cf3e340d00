// Works out from each committed command what must become of the jobs of some queues: their ends,
// records, results and progress. Then it compares that with the rows and notes that changed.
//
// It takes from the machine only outcomes, and the states and leases of jobs that are in a queue.
// It keeps every version of each job, so that HistoryAnswers can judge what clients saw.
//
// It does not model follow-ups, schedules, or a ttl on a job that has a dedup key or a batch.
//
// Thread-safety: thread-compatible. Ownership: the checker and the stats outlive it.

#ifndef HOLDFAST_TESTS_SIM_HISTORY_HISTORY_JUDGE_H_
#define HOLDFAST_TESTS_SIM_HISTORY_HISTORY_JUDGE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "queue/model/outcome.h"
#include "queue/model/queue_options.h"
#include "queue/model/records.h"
#include "tests/sim/log_replay.h"
#include "tests/sim/open_leases.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"

namespace holdfast::sim {

class HistoryJudge {
 public:
  enum class Stage : uint8_t {
    kQueued,
    kOutboxEntry,
    kRecord,
    kPurged,  // its row waits to be collected
    kGone,
  };
  // A job after one command.
  struct Version {
    LogIndex index = {};
    Stage stage = Stage::kQueued;
    Job row = {};  // the last one that the machine has shown
    Ending ending = Ending::kNone;
    JobId successor = {};
    LogTime ended = {};
    LogTime expires = {};  // of its record; 0: it has had none
    JobNote note = {};     // JobNote(): none
    bool keeps_record = false;
    bool lost_queue = false;  // its queue was deleted while it was an outbox entry
  };
  struct Life {
    std::string queue = {};
    std::string body = {};
    std::string group = {};
    std::string batch = {};  // that it is a member of
    uint64_t payload_bytes = 0;
    uint32_t keep_seconds = 0;
    LogTime created = {};
    bool is_cancelled = false;  // with its batch
    bool is_stopping = false;   // it is cancelled by its id, and ends with its lease
    std::string dedup_key = {};
    Version now = {};
    JobNote machine_note = {};
    std::vector<Version> versions = {};
  };

  HistoryJudge(const std::vector<std::string>& queues, RaftChecker* checker, RunStats* stats);

  void Judge(const AppliedCommand& command);

  const std::map<JobId, Life>& lives() const { return lives_; }
  // Of the last command.
  LogIndex index() const { return index_; }
  LogTime now() const { return now_; }
  bool AreLimitsKept() const;

 private:
  struct QueueFacts {
    LogTime created = LogTime::Never();  // Never(): it does not exist
    QueueOptions options = {};
    std::map<std::string, JobId, std::less<>> last_with_key = {};
  };

  void On(const EnqueueCommand& command);
  void On(const DeliverCommand& command);
  void On(const DeleteCommand& command);
  void On(const CompleteCommand& command);
  void On(const DeleteJobCommand& command);
  void On(const TouchCommand& command);
  void On(const KickJobsCommand& command);
  void On(const MoveCommand& command);
  void On(const PurgeQueueCommand& command);
  void On(const DeleteQueueCommand& command);
  void On(const PutQueueOptionsCommand& command);
  void On(const CancelBatchCommand& command);
  // The other commands end jobs only because of time.
  template <class Body>
  void On(const Body& /*command*/) {}

  void NoteQueue(std::string_view queue);
  Life* Begin(JobId id, std::string_view queue, const JobSpec& spec, std::string_view payload);
  JobId FindReplaced(const Life& successor) const;
  void Replace(const JobSpec& spec, JobId successor, Life* life);
  void Edit(JobId edited, JobId successor, Life* life);
  void JudgeDelay(const JobSpec& spec, const ItemOutcome& item, const Life& life);
  void HandOut(const Grant& grant);
  // `lapsed`: whether a lease that has lapsed counts.
  enum class Lapsed : uint8_t { kRefused, kCounts };
  void Finish(const LeaseRef& lease, Lapsed lapsed, const ResultView& result,
              std::string_view worker);
  void Leave(Ending ending, JobNote note, Life* life);
  void Keep(Life* life);
  // The job that a command has acted on. nullptr if it is of another queue, or after a violation.
  Life* Named(JobId id);

  void NoteBurials();
  void JudgeVersion(JobId id);
  void Follow(const AppliedCommand::JobChange& change, Life* life);
  void EndByTime(const std::optional<Job>& after, Life* life);
  void JudgeRow(const AppliedCommand::JobChange& change, const Life& life);
  void JudgeRemovedRecords();
  bool KeepsRecord(const Life& life) const;
  LogDuration KeepTime(const Life& life) const;
  HistoryTotals RecordsOf(std::string_view queue) const;
  bool Exceeds(const HistoryTotals& totals, const std::string& queue) const;
  bool Expect(bool holds, const char* rule, const Life& life, std::string_view what = "") const;

  RaftChecker* const checker_;
  RunStats* const stats_;
  std::map<std::string, QueueFacts, std::less<>> queues_;
  std::map<JobId, Life> lives_;
  OpenLeases leases_;
  LogIndex index_;
  LogTime now_;

  // During Judge.
  const AppliedCommand* applied_ = nullptr;
  std::set<JobId> touched_;
  std::vector<const Life*> removed_records_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_HISTORY_HISTORY_JUDGE_H_
