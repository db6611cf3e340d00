// Workers that behave like those of the libraries. They keep the lease of a rejected Complete and
// try it again, skip only a queue that has enough of those, and release a job that is cancelled.
//
// Bounds: each job allows fewer generations of follow-ups than its parent, and a run has at most
// 150, so all work ends.
// Thread-safety: thread-compatible. Ownership: its parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_WORKERS_H_
#define HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_WORKERS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>
#include <string_view>

#include "base/prng.h"
#include "base/types.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/engine.h"
#include "server/services/why/wait_facts.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/pipelines/pipeline_limits.h"
#include "tests/sim/pipelines/pipeline_plan.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class PipelineWorkers {
 public:
  // A job that a worker holds.
  struct Task {
    size_t worker = 0;
    std::string queue = {};
    uint64_t payload_bytes = 0;
    CompleteCommand complete = {};
    RequestIdentity request = {};
    std::optional<CompleteLimit> limit = std::nullopt;  // that rejected its Complete last
    SimTime rejected{0};                                // for the first time
    bool is_over = false;
  };

  PipelineWorkers(const PipelinePlan* plan, const PipelineLimits* limits, PatientClient* client)
      : plan_(plan), limits_(limits), client_(client), random_(client->random()) {}

  void Start();
  // From now on, no worker dies with its job.
  void Heal() { is_healed_ = true; }
  void Stop() { is_stopped_ = true; }

  // A new, unique body, which lives as long as the run.
  std::string_view NewBody(uint32_t hops, size_t padding = 0);
  std::string_view Keep(std::string text);

  // nullptr unless a worker waits with the Complete of this lease.
  const Task* FindWait(const LeaseRef& lease) const;
  // Whether the queue has workers, and all of them skip it.
  bool AllSkip(const std::string& queue) const;
  // As the nodes would report them. With a job, `completes` is only about that.
  WorkerFacts FactsOf(const std::string& queue, JobId job) const;

 private:
  void Poll(size_t worker);
  void Begin(size_t worker, const Grant& grant, std::string_view payload);
  void AddFollowUps(const Grant& grant, const PayloadView& payload, CompleteCommand* command);
  void Complete(Task* task);
  void OnCompleted(Task* task, const ExecuteResult& result);
  void Renew(Task* task);
  bool Skips(size_t worker, const std::string& queue) const;

  const PipelinePlan* const plan_;
  const PipelineLimits* const limits_;
  PatientClient* const client_;
  Prng& random_;
  std::deque<Task> tasks_;
  std::deque<std::string> texts_;
  uint64_t follow_ups_left_ = 150;
  bool is_healed_ = false;
  bool is_stopped_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_WORKERS_H_
