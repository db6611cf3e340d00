// One recurring job, which the nodes' own tickers run. Meanwhile a client saves the schedule again,
// and plays a confused former leader that sends ticks too early, too late and twice.
//
// Checks: every tick is counted exactly once, every run has exactly one job, no job is early, and
// ticks are dropped only as the schedule's policy allows. A schedule that runs its missed ticks in
// turn gets a worker instead of the confused leader, and must skip no tick of a backlog.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_TICK_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_ENGINE_TICK_WORKLOAD_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "server/services/schedule/schedule_spec.h"
#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class TickWorkload {
 public:
  explicit TickWorkload(PatientClient* client);

  // Waits for the schedule to catch up, and judges its jobs. REQUIRES: the cluster has healed.
  void Finish();
  bool finished() const { return finished_; }

 private:
  void Create(LogTime now);
  void Watch();
  void Interfere(const ScheduleRow& row);
  bool runs_in_turn() const { return spec_.no_overlap && spec_.outage.missed == MissedTicks::kAll; }
  // Deletes the schedule's job, if there is one.
  void Work(const std::function<void()>& then);
  void FinishTurns(const ScheduleRow& row);
  void CheckCounts(const ScheduleRow& row) const;
  void CheckJobs(const ScheduleRow& row, const std::vector<JobView>& jobs) const;

  PatientClient* const client_;
  const ScheduleKey key_ = {"recurring", "tick"};
  ScheduleSpec spec_;
  std::string encoded_;
  LogTime first_;
  std::deque<std::optional<ScheduledJob>> sent_jobs_;  // commands point to them
  std::map<JobId, JobView> worked_;
  std::optional<uint64_t> runs_at_finish_;
  bool created_ = false;
  bool finishing_ = false;
  bool finished_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_TICK_WORKLOAD_H_
