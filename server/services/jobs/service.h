// The service holdfast.v1.Holdfast: each method checks its request, makes one command or query of
// it, and answers when the engine has.
//
// No thread ever waits: a call's answer is sent from the engine's callback. Methods are in files
// by duty: service.cc (Reserve and the streams), service_enqueue.cc, service_settle.cc,
// service_kick.cc, service_update.cc,
// service_inspect.cc, service_queues.cc, service_batches.cc, service_rerun.cc,
// service_edit.cc, service_pending.cc, service_report.cc, service_workflows.cc, wait_call.cc.
//
// Thread-safety: thread-safe (every loop calls it). Ownership: engine and registry
// must outlive it.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_SERVICE_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_SERVICE_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>

#include "proto/holdfast/v1/holdfast.pb.h"
#include "rpc/service.h"
#include "server/engine/engine.h"
#include "server/services/jobs/call_registry.h"

namespace holdfast {

class FollowUpTargets;
class Inspector;
class RequestGate;
class WorkerRegistry;

// What every call works with.
struct CallEnvironment {
  Engine* engine = nullptr;
  CallRegistry* calls = nullptr;
  const RequestGate* gate = nullptr;
  size_t body_bytes_max = 1 << 20;
  WorkerRegistry* workers = nullptr;  // may be nullptr
  Inspector* inspector = nullptr;     // may be nullptr
  // The feature level of the cluster. nullptr: the newest.
  const std::atomic<uint32_t>* level = nullptr;
  WallShift wall_shift = engine == nullptr ? WallShift() : engine->Info().wall_shift;
  // HoldfastService sets this for its calls.
  FollowUpTargets* follow_ups = nullptr;

  bool Has(FeatureLevel wanted) const { return level == nullptr || *level >= wanted.value(); }
};

class HoldfastService final : public rpc::Service {
 public:
  explicit HoldfastService(const CallEnvironment& environment);

  void Enqueue(rpc::Call*, const v1::EnqueueRequest*, v1::EnqueueResponse*);
  void EnqueuePending(rpc::Call*, const v1::EnqueuePendingRequest*, v1::EnqueuePendingResponse*);
  void SettlePending(rpc::Call*, const v1::SettlePendingRequest*, v1::SettlePendingResponse*);
  void Reserve(rpc::Call*, const v1::ReserveRequest*, v1::ReserveResponse*);
  void Delete(rpc::Call*, const v1::DeleteRequest*, v1::DeleteResponse*);
  void Release(rpc::Call*, const v1::ReleaseRequest*, v1::ReleaseResponse*);
  void Touch(rpc::Call*, const v1::TouchRequest*, v1::TouchResponse*);
  void Bury(rpc::Call*, const v1::BuryRequest*, v1::BuryResponse*);
  void Complete(rpc::Call*, const v1::CompleteRequest*, v1::CompleteResponse*);
  void AddSteps(rpc::Call*, const v1::AddStepsRequest*, v1::AddStepsResponse*);
  void ReportLeases(rpc::Call*, const v1::ReportLeasesRequest*, v1::ReportLeasesResponse*);
  void ListSteps(rpc::Call*, const v1::ListStepsRequest*, v1::ListStepsResponse*);
  void FinishJob(rpc::Call*, const v1::FinishJobRequest*, v1::FinishJobResponse*);
  void SendMessage(rpc::Call*, const v1::SendMessageRequest*, v1::SendMessageResponse*);
  void Kick(rpc::Call*, const v1::KickRequest*, v1::KickResponse*);
  void KickJobs(rpc::Call*, const v1::KickJobsRequest*, v1::KickJobsResponse*);
  void Peek(rpc::Call*, const v1::PeekRequest*, v1::PeekResponse*);
  void ListJobs(rpc::Call*, const v1::ListJobsRequest*, v1::ListJobsResponse*);
  void WaitForJob(rpc::Call*, const v1::WaitForJobRequest*, v1::WaitForJobResponse*);
  void RerunJob(rpc::Call*, const v1::RerunJobRequest*, v1::RerunJobResponse*);
  void EditJob(rpc::Call*, const v1::EditJobRequest*, v1::EditJobResponse*);
  void ListGroups(rpc::Call*, const v1::ListGroupsRequest*, v1::ListGroupsResponse*);
  void UpdateGroup(rpc::Call*, const v1::UpdateGroupRequest*, v1::JobGroup*);
  void GetBatch(rpc::Call*, const v1::GetBatchRequest*, v1::Batch*);
  void ListBatches(rpc::Call*, const v1::ListBatchesRequest*, v1::ListBatchesResponse*);
  void CancelBatch(rpc::Call*, const v1::CancelBatchRequest*, v1::Batch*);
  void DeleteJobs(rpc::Call*, const v1::DeleteJobsRequest*, v1::DeleteJobsResponse*);
  void PurgeQueue(rpc::Call*, const v1::PurgeQueueRequest*, v1::PurgeQueueResponse*);
  void PauseQueue(rpc::Call*, const v1::PauseQueueRequest*, v1::PauseQueueResponse*);
  void ResumeQueue(rpc::Call*, const v1::ResumeQueueRequest*, v1::ResumeQueueResponse*);
  void GetQueue(rpc::Call*, const v1::GetQueueRequest*, v1::Queue*);
  void UpdateQueue(rpc::Call*, const v1::UpdateQueueRequest*, v1::Queue*);
  void ListQueues(rpc::Call*, const v1::ListQueuesRequest*, v1::ListQueuesResponse*);
  void DeleteQueue(rpc::Call*, const v1::DeleteQueueRequest*, v1::DeleteQueueResponse*);
  void GetQueueDefaults(rpc::Call*, const v1::GetQueueDefaultsRequest*, v1::QueueDefaults*);
  void UpdateQueueDefaults(rpc::Call*, const v1::UpdateQueueDefaultsRequest*, v1::QueueDefaults*);
  // EnqueueStream: EnqueueStreamCall. Work: WorkStreamCall.

 private:
  // The engine, confined to what the caller may do. Valid for as long as the call.
  Engine* EngineOf(rpc::Call* call) const;
  // environment_ with that engine.
  CallEnvironment EnvironmentOf(rpc::Call* call) const;
  // Enqueue, once the lifetime of its request id is known. 0: as the request says.
  void EnqueueFor(LogDuration id_lifetime, rpc::Call*, const v1::EnqueueRequest*,
                  v1::EnqueueResponse*);
  // KickJobs with steps.
  void KickSteps(rpc::Call*, const v1::KickJobsRequest*, v1::KickJobsResponse*);

  const CallEnvironment environment_;
  const std::shared_ptr<FollowUpTargets> follow_ups_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_SERVICE_H_
