// One client that checks the safe defaults of feature level 10 in short episodes:
//
//   keys    a cancelled job frees its key, unless it has started. A follow-up gets its job's key
//   order   a cancelled job keeps its group until its lease ends, and a failed one stays buried
//   leases  a late worker can finish its job, unless it has failed it or another worker had it
//
// It sends one command at a time, so it knows each outcome exactly. Each episode has a new key, and
// leaves the queue empty. An episode that never ends is a lack of progress.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_DEFAULTS_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_ENGINE_DEFAULTS_WORKLOAD_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <string_view>

#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class DefaultsWorkload {
 public:
  DefaultsWorkload(uint64_t seed, PatientClient::Surroundings around);

  void Finish() { finishing_ = true; }
  bool finished() const { return finishing_ && steps_.empty(); }

 private:
  // A step's command is made when its turn comes, because it names jobs of earlier steps.
  using MakeCommand = std::function<CommandBody()>;
  using Holds = std::function<bool(const Outcome&)>;
  enum class Keyed : uint8_t { kNo, kYes };

  // Each of these plans an episode.
  void CancelBeforeStart();
  void CancelAfterStart();
  void PassKeyOn();
  void StopGroup();
  void FinishLate();

  // Each of these plans a step.
  void Plan(MakeCommand make, const char* rule, Holds holds);
  void PlanUntil(MakeCommand make, Holds holds);
  void PlanEnqueue(Keyed keyed, uint32_t jobs, const char* rule, Holds holds);
  void PlanNewJob(Keyed keyed, LeaseRef* job, const char* rule);
  void PlanReserve(LeaseRef* job);
  void PlanLapse(const LeaseRef* job);
  void PlanRemoval(const LeaseRef* job);

  void Check(const Outcome& outcome, const char* rule, const Holds& holds);
  void RunFirstStep();
  JobSpec Spec(Keyed keyed) const;
  std::string_view Keep(std::string text);

  PatientClient client_;
  std::deque<std::function<void()>> steps_;
  std::deque<std::string> texts_;  // commands point into them
  std::string_view key_;
  LeaseRef first_;
  LeaseRef second_;
  bool finishing_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_DEFAULTS_WORKLOAD_H_
