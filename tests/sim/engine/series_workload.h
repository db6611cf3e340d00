// A producer that numbers its enqueues in one series, as a relay does. A rival races it for some
// numbers, and old calls arrive late. Each number must have one answer, and add its job at most
// once. With Kind::kSlot it numbers them in a slot instead, as a library does.
//
// Thread-safety: thread-compatible. Ownership: the surroundings outlive it.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_SERIES_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_ENGINE_SERIES_WORKLOAD_H_

#include <cstdint>
#include <map>

#include "base/types.h"
#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class SeriesWorkload {
 public:
  enum class Kind { kSeries, kSlot };

  SeriesWorkload(Kind kind, uint64_t seed, PatientClient::Surroundings around);

  void Finish() { finishing_ = true; }

 private:
  enum class Content { kJob, kEmpty };

  void Next();
  void Send(uint64_t sequence, Content content);
  void Judge(uint64_t sequence, const Outcome& outcome);
  void CountJobs();

  const Kind kind_;
  const char* const queue_;
  const char* const rule_;
  PatientClient client_;
  RequestIdentity series_;
  std::map<uint64_t, JobId> answers_;  // by sequence; 0 if a call without jobs came first
  uint64_t jobs_ = 0;
  bool finishing_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_SERIES_WORKLOAD_H_
