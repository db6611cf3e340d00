#include "server/services/placement/placement_service.h"

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "proto/holdfast/placement/v1/placement.pb.h"
#include "server/api/failure.h"
#include "server/api/validation.h"
#include "server/cluster/moves/placement_agent.h"
#include "server/net/lazy_loop.h"
#include "server/services/placement/placement_view.h"

namespace holdfast {
namespace {

namespace plv1 = placement::v1;

constexpr int kPlacementCallsMax = 64;
constexpr SpanRange kRepairAfterRange = {LogDuration::Seconds(1),
                                         LogDuration::Seconds(365LL * 86'400), false};

Violation CheckPlacedNodeId(const char* field, uint64_t node) {
  if (node >= 1 && node <= static_cast<uint64_t>(INT64_MAX)) return nullptr;
  return MakeViolation(field, absl::StrCat(node, " is out of [1, 2^63)"));
}

Violation ReadPlacementChange(const plv1::UpdatePlacementRequest& request, PlacementChange* out) {
  if (!request.has_replicas() && !request.has_repair_after() && !request.has_balance()) {
    return MakeViolation("replicas", "is unset, as are repair_after and balance: set one of them");
  }
  SettingsChange change;
  if (request.has_replicas()) {
    const uint32_t replicas = request.replicas();
    if (replicas != kAllReplicas && replicas != 3 && replicas != 5) {
      return MakeViolation("replicas", absl::StrCat(replicas, " is not 3, 5, or 0 for all"));
    }
    change.replicas = replicas;
  }
  if (request.has_repair_after()) {
    LogDuration span;
    if (auto wrong = CheckSpan("repair_after", request.repair_after(), kRepairAfterRange, &span)) {
      return wrong;
    }
    change.repair_after_micros = span.micros();
  }
  if (request.has_balance()) change.balances = request.balance();
  *out = change;
  return nullptr;
}

Violation ReadPlacementChange(const plv1::DrainNodeRequest& request, PlacementChange* out) {
  *out = DrainChange{.node = NodeId(request.node_id()), .drains = !request.undo()};
  return CheckPlacedNodeId("node_id", request.node_id());
}

Violation ReadPlacementChange(const plv1::PinShardRequest& request, PlacementChange* out) {
  if (!request.has_shard()) return MakeViolation("shard", "is required");
  if (static_cast<size_t>(request.nodes_size()) > kMembersMax) {
    return MakeViolation("nodes", absl::StrCat("has ", request.nodes_size(),
                                               " nodes, and a cluster has at most ", kMembersMax));
  }
  PinChange change = {.shard = ShardId(request.shard())};
  for (const uint64_t node : request.nodes()) {
    if (Violation violation = CheckPlacedNodeId("nodes", node)) return violation;
    change.nodes.push_back(NodeId(node));
  }
  *out = std::move(change);
  return nullptr;
}

class PlacementService final : public rpc::Service {
 public:
  PlacementService(PlacementAgent* agent, StartObstaclesSource ask_start_obstacles)
      : Service("holdfast.placement.v1.Placement", rpc::Audience::kOperators),
        agent_(agent),
        ask_start_obstacles_(std::move(ask_start_obstacles)) {
    Serve("GetPlacement", &PlacementService::Get);
    Serve("UpdatePlacement", &PlacementService::Change<plv1::UpdatePlacementRequest>);
    Serve("DrainNode", &PlacementService::Change<plv1::DrainNodeRequest>);
    Serve("PinShard", &PlacementService::Change<plv1::PinShardRequest>);
    Serve("PlanRemoval", &PlacementService::ForecastRemoval);
  }

 private:
  using Fill = std::function<absl::Status(const PlacementCase&)>;

  void Get(rpc::Call* call, const plv1::GetPlacementRequest*, plv1::PlacementView* response) {
    if (!Admit(call)) return;
    // The survey comes last, so that the verdict on the majorities is as recent as possible.
    ask_start_obstacles_([this, call, response](StartObstacles obstacles) {
      agent_->Ask(
          Answer(call, [response, obstacles = std::move(obstacles)](const PlacementCase& now) {
            FillPlacementView(now, response);
            AddStartObstacles(obstacles, response);
            return absl::OkStatus();
          }));
    });
  }

  void ForecastRemoval(rpc::Call* call, const plv1::PlanRemovalRequest* request,
                       plv1::PlacementOutcome* response) {
    if (const Violation violation = CheckPlacedNodeId("node_id", request->node_id())) {
      return call->Finish(FailureOf(*violation).ToGrpc());
    }
    if (!Admit(call)) return;
    response->set_dry_run(true);
    agent_->Ask(
        Answer(call, [node = NodeId(request->node_id()), response](const PlacementCase& now) {
          return FillRemovalOutcome(now, node, response);
        }));
  }

  template <class Request>
  void Change(rpc::Call* call, const Request* request, plv1::PlacementOutcome* response) {
    PlacementChange change;
    if (const Violation violation = ReadPlacementChange(*request, &change)) {
      return call->Finish(FailureOf(*violation).ToGrpc());
    }
    if (!Admit(call)) return;
    response->set_dry_run(request->dry_run());
    using Effect = PlacementAgent::Effect;
    agent_->Change(change, request->dry_run() ? Effect::kDryRun : Effect::kApply,
                   Answer(call, [change, response](const PlacementCase& now) {
                     FillPlacementOutcome(now, change, response);
                     return absl::OkStatus();
                   }));
  }

  // False: it has refused the call.
  bool Admit(rpc::Call* call) {
    if (++calls_ <= kPlacementCallsMax) return true;
    const absl::Status full = absl::ResourceExhaustedError(
        absl::StrCat("This node is answering ", kPlacementCallsMax, " calls about placement."));
    End(call, FailureOf(full, absl::Seconds(1)).ToGrpc());
    return false;
  }

  PlacementAgent::Surveyed Answer(rpc::Call* call, Fill fill) {
    return [this, call,
            fill = std::move(fill)](absl::StatusOr<PlacementAgent::Survey> survey) mutable {
      if (!survey.ok()) return End(call, FailureOf(survey.status()).ToGrpc());
      loop_.Post([this, call, fill = std::move(fill), survey = *std::move(survey)] {
        const absl::Status status = fill(survey.AsCase());
        End(call, status.ok() ? grpc::Status::OK : FailureOf(status).ToGrpc());
      });
    };
  }

  void End(rpc::Call* call, const grpc::Status& status) {
    --calls_;
    call->Finish(status);
  }

  PlacementAgent* const agent_;
  const StartObstaclesSource ask_start_obstacles_;
  std::atomic<int> calls_ = 0;
  LazyLoop loop_{"placement"};
};

}  // namespace

std::unique_ptr<rpc::Service> MakePlacementService(PlacementAgent* agent,
                                                   StartObstaclesSource ask_start_obstacles) {
  return std::make_unique<PlacementService>(agent, std::move(ask_start_obstacles));
}

}  // namespace holdfast
