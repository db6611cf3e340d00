#include "server/services/jobs/service.h"

#include "server/auth/caller.h"
#include "server/services/jobs/enqueue_stream.h"
#include "server/services/jobs/reserve_call.h"
#include "server/services/jobs/work_stream.h"

namespace holdfast {

HoldfastService::HoldfastService(const CallEnvironment& environment)
    : Service("holdfast.v1.Holdfast", rpc::Audience::kClients), environment_(environment) {
  Serve("Enqueue", &HoldfastService::Enqueue);
  Serve("Reserve", &HoldfastService::Reserve);
  Serve("Delete", &HoldfastService::Delete);
  Serve("Release", &HoldfastService::Release);
  Serve("Touch", &HoldfastService::Touch);
  Serve("Bury", &HoldfastService::Bury);
  Serve("Kick", &HoldfastService::Kick);
  Serve("KickJobs", &HoldfastService::KickJobs);
  Serve("Peek", &HoldfastService::Peek);
  Serve("ListJobs", &HoldfastService::ListJobs);
  Serve("DeleteJobs", &HoldfastService::DeleteJobs);
  Serve("PurgeQueue", &HoldfastService::PurgeQueue);
  Serve("PauseQueue", &HoldfastService::PauseQueue);
  Serve("ResumeQueue", &HoldfastService::ResumeQueue);
  Serve("GetQueue", &HoldfastService::GetQueue);
  Serve("UpdateQueue", &HoldfastService::UpdateQueue);
  Serve("ListQueues", &HoldfastService::ListQueues);
  Serve("DeleteQueue", &HoldfastService::DeleteQueue);
  Serve("GetQueueDefaults", &HoldfastService::GetQueueDefaults);
  Serve("UpdateQueueDefaults", &HoldfastService::UpdateQueueDefaults);
  ServeStream("EnqueueStream",
              [this](rpc::Call* call) { EnqueueStreamCall::Start(EnvironmentOf(call), call); });
  ServeStream("Work",
              [this](rpc::Call* call) { WorkStreamCall::Start(EnvironmentOf(call), call); });
}

void HoldfastService::Reserve(rpc::Call* call, const v1::ReserveRequest* request,
                              v1::ReserveResponse* response) {
  ReserveCall::Start(EnvironmentOf(call), call, *request, response);
}

Engine* HoldfastService::EngineOf(rpc::Call* call) const {
  return auth::EngineOf(call, environment_.engine).get();
}

CallEnvironment HoldfastService::EnvironmentOf(rpc::Call* call) const {
  CallEnvironment environment = environment_;
  environment.engine = EngineOf(call);
  return environment;
}

}  // namespace holdfast
