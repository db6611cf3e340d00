#include "server/services/jobs/admin_service.h"

#include "server/api/failure.h"

namespace holdfast {

void AdminService::GetNodeInfo(rpc::Call* call, const v1::GetNodeInfoRequest*,
                               v1::NodeInfo* response) {
  *response = info_();
  call->Finish(grpc::Status::OK);
}

void AdminService::ListReplicas(rpc::Call* call, const v1::ListReplicasRequest*,
                                v1::ListReplicasResponse* response) {
  engine_->Ask(ReplicasQuery(), [call, response](ReplicasResult result) {
    if (!result.status.ok()) return call->Finish(FailureOf(result.status).ToGrpc());
    for (const ReplicaView& replica : result.replicas) {
      v1::Replica* const told = response->add_replicas();
      told->set_shard(replica.shard.value());
      told->set_leading(replica.leading);
      told->set_applied_index(replica.applied.value());
      told->set_state_hash(replica.state_hash);
    }
    call->Finish(grpc::Status::OK);
  });
}

}  // namespace holdfast
