// Greedy workers on a queue with a rate limit, while its options are put again and again.
//
// Checks, in log time: no span has more hand-outs than burst + rate * (span + 50 ms), and none
// falls into a hold. Two probes check that the limit is not too strict: an undelivered job returns
// its token, and a waiting worker wakes for the next token.
//
// Thread-safety: thread-compatible. Ownership: the client outlives it.

#ifndef HOLDFAST_TESTS_SIM_ENGINE_RATE_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_ENGINE_RATE_WORKLOAD_H_

#include <deque>
#include <string>
#include <vector>

#include "tests/sim/patient_client.h"

namespace holdfast::sim {

class RateWorkload {
 public:
  explicit RateWorkload(PatientClient* client);

  // Stops the workers and judges. REQUIRES: the cluster has healed.
  void Finish();
  bool finished() const { return woke_; }

 private:
  void PutRate(std::string_view queue, const RateLimit& rate, PatientClient::OnOutcome done);
  // Creates a queue with a rate and `jobs` jobs.
  void Prepare(const std::string& queue, const RateLimit& rate, size_t jobs,
               PatientClient::OnOutcome done);
  void Work();
  void Settle(const std::vector<Grant>& grants);
  void ProbeCredit(JobId job);
  void ProbeWake();
  void AwaitToken(const std::string& queue, int jobs_left);
  void Judge();

  PatientClient* const client_;
  RateLimit rate_;
  std::deque<std::string> queues_;  // commands point to these names
  std::vector<LogTime> hand_outs_;
  std::vector<LogTime> holds_;  // when each began
  bool finishing_ = false;
  bool woke_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_ENGINE_RATE_WORKLOAD_H_
