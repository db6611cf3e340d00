// Judges what clients and disks show of jobs and records. An answer must agree with a version that
// HistoryJudge has seen between the question and the answer.
//
// Thread-safety: thread-compatible. Ownership: the judge and the surroundings outlive it.

#ifndef HOLDFAST_TESTS_SIM_HISTORY_HISTORY_ANSWERS_H_
#define HOLDFAST_TESTS_SIM_HISTORY_HISTORY_ANSWERS_H_

#include <cstdint>
#include <string>

#include "base/types.h"
#include "server/engine/engine.h"
#include "storage/state_store.h"
#include "tests/sim/history/history_judge.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/raft_checker.h"
#include "tests/sim/run_result.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class HistoryAnswers {
 public:
  // The log when a question was asked.
  struct Asked {
    LogIndex index;
    LogTime time;
  };
  // How much a waiter may have missed of a job that left without a record.
  enum class Missed : uint8_t {
    kNothing,
    kEnding,  // its replica has installed a snapshot
    kJob,     // the job may have left before the replica looked for it
  };

  HistoryAnswers(const HistoryJudge* judge, const PatientClient::Surroundings& around)
      : judge_(judge), timeline_(around.timeline), checker_(around.checker), stats_(around.stats) {}

  // The judge has seen another command.
  void NoteLogTime();

  Asked Ask() const { return {judge_->index(), judge_->now()}; }

  // REQUIRES, for these four: the status is OK, and the judge knows the job.
  void Judge(const JobQuery& query, Asked asked, const JobResult& result);
  void Judge(const JobListQuery& query, Asked asked, const JobListResult& result);
  void Judge(const QueueQuery& query, Asked asked, const QueueResult& result);
  void JudgeWait(JobId job, Asked asked, Missed missed, const JobResult& result);

  // Compares a node's job, payload and note rows with the log at their index, which it returns.
  LogIndex JudgeStored(const StateSnapshot& rows);

 private:
  // No replica believes that log time is later.
  LogTime LatestTime() const;
  bool IsRightPeek(const JobQuery& query, Asked asked, const JobResult& result) const;
  void Fail(const char* rule, JobId job, Asked asked, const JobResult& result);

  const HistoryJudge* const judge_;
  const Timeline* const timeline_;
  RaftChecker* const checker_;
  RunStats* const stats_;
  LogTime start_;  // of the run, by the command that was committed most quickly
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_HISTORY_HISTORY_ANSWERS_H_
