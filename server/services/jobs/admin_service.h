// The service holdfast.v1.Admin.
//
// Thread-safety: thread-safe. Ownership: the engine outlives it.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_ADMIN_SERVICE_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_ADMIN_SERVICE_H_

#include <functional>
#include <utility>

#include "proto/holdfast/v1/admin.pb.h"
#include "rpc/service.h"
#include "server/engine/engine.h"

namespace holdfast {

class AdminService final : public rpc::Service {
 public:
  // `info` tells the node's state at each call; thread-safe, never blocks.
  AdminService(std::function<v1::NodeInfo()> info, Engine* engine)
      : Service("holdfast.v1.Admin", rpc::Audience::kOperators),
        info_(std::move(info)),
        engine_(engine) {
    Serve("GetNodeInfo", &AdminService::GetNodeInfo);
    Serve("ListReplicas", &AdminService::ListReplicas);
  }

  void GetNodeInfo(rpc::Call* call, const v1::GetNodeInfoRequest* request, v1::NodeInfo* response);
  void ListReplicas(rpc::Call* call, const v1::ListReplicasRequest* request,
                    v1::ListReplicasResponse* response);

 private:
  const std::function<v1::NodeInfo()> info_;
  Engine* const engine_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_ADMIN_SERVICE_H_
