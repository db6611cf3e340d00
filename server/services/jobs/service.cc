#include "server/services/jobs/service.h"

#include <string_view>

#include "proto/methods.h"
#include "server/auth/caller.h"
#include "server/services/jobs/enqueue_stream.h"
#include "server/services/jobs/follow_up_targets.h"
#include "server/services/jobs/reserve_call.h"
#include "server/services/jobs/work_stream.h"

namespace holdfast {

HoldfastService::HoldfastService(const CallEnvironment& environment)
    : Service("holdfast.v1.Holdfast", rpc::Audience::kClients),
      environment_(environment),
      follow_ups_(std::make_shared<FollowUpTargets>(environment.engine)) {
  methods::ForEachJobHandler<HoldfastService>(
      [this](std::string_view name, auto handler) { Serve(name, handler); });
  ServeStream("EnqueueStream",
              [this](rpc::Call* call) { EnqueueStreamCall::Start(EnvironmentOf(call), call); });
  ServeStream("Work",
              [this](rpc::Call* call) { WorkStreamCall::Start(EnvironmentOf(call), call); });
}

void HoldfastService::Reserve(rpc::Call* call, const v1::ReserveRequest* request,
                              v1::ReserveResponse* response) {
  ReserveCall::Start(environment_, EngineOf(call), call, *request, response);
}

Engine* HoldfastService::EngineOf(rpc::Call* call) const {
  return auth::EngineOf(call, environment_.engine).get();
}

CallEnvironment HoldfastService::EnvironmentOf(rpc::Call* call) const {
  CallEnvironment environment = environment_;
  environment.engine = EngineOf(call);
  environment.follow_ups = follow_ups_.get();
  return environment;
}

}  // namespace holdfast
