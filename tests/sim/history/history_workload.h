// Clients that end jobs in every way, with and without records, and then try to use the finished
// jobs. Limits are small. A record is kept for two seconds at most, or for longer than any run.
//
// They look at HistoryJudge's jobs only to choose commands that have an effect.
//
// Thread-safety: thread-compatible. Ownership: the parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_HISTORY_HISTORY_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_HISTORY_HISTORY_WORKLOAD_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "tests/sim/history/history_answers.h"
#include "tests/sim/history/history_judge.h"
#include "tests/sim/history/job_waiters.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class HistoryWorkload {
 public:
  struct Parts {
    PatientClient* client;
    const HistoryJudge* judge;
    HistoryAnswers* answers;
    JobWaiters* waiters;
  };

  // The second is the dead letter queue of the first.
  static std::vector<std::string> Queues() { return {"reports", "reports-dead"}; }

  // Sets up the queues.
  explicit HistoryWorkload(const Parts& parts);

  // One random operation.
  void Operate();
  // Every command is answered, and no worker is going to send one.
  bool idle() const { return busy_ == 0; }

  // --- After the faults.

  void WaitForSome();
  // Lists and counts the records of each queue.
  void ReadAll();
  // Cancels or purges all jobs, and removes all records.
  void EndAll();

 private:
  struct Operation {
    uint64_t weight;
    std::function<void()> run;
  };

  void Configure(const std::string& queue);
  void Disrupt();
  void Add();
  void AddWithKey(const std::string& queue, std::string_view key, uint64_t repeats);
  void Enqueue(const std::string& queue, const std::vector<JobSpec>& jobs, std::string_view batch);
  void Work();
  void Handle(const Grant& grant);
  void Settle(const LeaseRef& lease);
  void Poke();
  void Edit();
  void Read();
  template <class Question>
  void Ask(const Question& query);

  JobSpec MakeSpec();
  uint32_t AnyKeepSeconds();
  LogDuration MillisBetween(uint64_t least, uint64_t most);
  const std::string& AnyQueue() { return queues_[random_.Chance(3, 4) ? 0 : 1]; }
  // A random job at that stage, or else any; nullptr if there is none.
  const HistoryJudge::Life* PickJob(HistoryJudge::Stage stage);
  // The text lives as long as the run.
  std::string_view Keep(std::string text);
  void Send(const CommandBody& body);
  void Later(SimTime longest, std::function<void()> next);

  const Parts parts_;
  Prng& random_;
  const std::vector<std::string> queues_ = Queues();
  std::vector<Operation> operations_;
  std::deque<std::string> texts_;
  uint64_t batches_ = 0;
  size_t busy_ = 0;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_HISTORY_HISTORY_WORKLOAD_H_
