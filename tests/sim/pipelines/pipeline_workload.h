// The producers and operators of the profile `pipelines`. Producers try each enqueue once, because
// a limit may reject it for good.
//
// They check nothing. They look at TravelJudge's jobs only to choose commands that have an effect.
//
// Thread-safety: thread-compatible. Ownership: its parts outlive it.

#ifndef HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_WORKLOAD_H_
#define HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_WORKLOAD_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "base/prng.h"
#include "queue/model/command.h"
#include "server/engine/codec/command_codec.h"
#include "tests/sim/patient_client.h"
#include "tests/sim/pipelines/pipeline_plan.h"
#include "tests/sim/pipelines/pipeline_workers.h"
#include "tests/sim/travel/travel_judge.h"

namespace holdfast::sim {

class PipelineWorkload {
 public:
  // Sets up the queues and outboxes, and then starts the workers.
  PipelineWorkload(const PipelinePlan* plan, PatientClient* client, const TravelJudge* judge,
                   PipelineWorkers* workers);

  // One random operation. It does nothing until the queues are set up.
  void Operate();
  // Every command is answered.
  bool idle() const { return busy_ == 0; }

  // These two are for the end of a run.
  void LiftCaps();
  void DeleteBuriedJobs();

 private:
  using Place = TravelJudge::Place;
  struct OpenBatch {
    std::string_view queue;
    std::string_view name;
    bool strict = false;
  };

  void AddJob(JobSpec spec, uint32_t hops, EnqueueEncoder* command);
  void Produce();
  void ProduceExpiring();
  void AddToBatch();
  void AddDuplicate(std::string_view queue, const BatchChange* batch);
  void Kick();
  void Cancel();
  void Move();
  void Discard();
  void TryDiscard(const DiscardCommand& command, int tries_left);

  const std::string& AnyStage() const;
  // A random job that passes the test; nullptr if there is none.
  const Place* PickJob(const std::function<bool(const Place&)>& test) const;
  void Enqueue(std::string_view queue, const EnqueueEncoder& command);
  void Send(const CommandBody& body, PatientClient::OnOutcome done = nullptr);

  const PipelinePlan* const plan_;
  PatientClient* const client_;
  const TravelJudge* const judge_;
  PipelineWorkers* const workers_;
  Prng& random_;
  std::vector<OpenBatch> batches_;
  size_t busy_ = 0;
  bool is_set_up_ = false;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_PIPELINES_PIPELINE_WORKLOAD_H_
