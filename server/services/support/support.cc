#include "server/services/support/support.h"

#include <grpcpp/support/status.h>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "proto/holdfast/manage/v1/support.pb.h"
#include "server/api/failure.h"
#include "server/cluster/members/membership.h"
#include "server/services/calls/call_thread.h"
#include "server/services/support/member_calls.h"
#include "server/services/support/own_diagnostics.h"
#include "server/services/support/runtime_settings.h"

namespace holdfast {
namespace {

constexpr int kDiagnosedNodesMax = 4;

Violation CheckSupportedMember(const char* field, uint64_t node, const MembersView& members) {
  if (members.Find(NodeId(node)) != nullptr) return nullptr;
  return MakeViolation(field, absl::StrCat(node, " is not a member of the cluster"));
}

}  // namespace

class NodeSupportService final : public rpc::Service {
 public:
  explicit NodeSupportService(const Support::Parts& parts)
      : Service("holdfast.manage.v1.NodeSupport", rpc::Audience::kNodes), parts_(parts) {
    Serve("DiagnoseNode", &NodeSupportService::DiagnoseNode);
    Serve("TuneNode", &NodeSupportService::TuneNode);
  }

  void Diagnose(manage::v1::NodeDiagnostics* out) { diagnostics_.Collect(out); }

  // REQUIRES: the change is valid.
  void Tune(const manage::v1::NodeSupportRequest& request,
            manage::v1::NodeRuntimeSettings* out) const {
    if (request.has_change()) parts_.settings->Apply(request.change());
    out->set_node_id(parts_.self.value());
    parts_.settings->Fill(out);
  }

  void Stop() {
    diagnostics_.Stop();
    thread_.Stop();
  }

 private:
  // Another node may have taken over the address of a member.
  bool RejectsStray(rpc::Call* call, const manage::v1::NodeSupportRequest& request) const {
    if (request.cluster_id() == parts_.cluster_id && request.node_id() == parts_.self.value())
      return false;
    call->Finish(
        FailureOf(absl::FailedPreconditionError("Another node has this address.")).ToGrpc());
    return true;
  }

  void DiagnoseNode(rpc::Call* call, const manage::v1::NodeSupportRequest* request,
                    manage::v1::NodeDiagnostics* response) {
    if (RejectsStray(call, *request)) return;
    thread_.Answer(call, [this, response]() -> std::optional<Failure> {
      Diagnose(response);
      return std::nullopt;
    });
  }

  void TuneNode(rpc::Call* call, const manage::v1::NodeSupportRequest* request,
                manage::v1::NodeRuntimeSettings* response) {
    if (RejectsStray(call, *request)) return;
    const Violation wrong =
        request->has_change() ? RuntimeSettings::Check(request->change()) : nullptr;
    if (wrong != nullptr) return call->Finish(FailureOf(*wrong).ToGrpc());
    Tune(*request, response);
    call->Finish(grpc::Status::OK);
  }

  const Support::Parts parts_;
  OwnDiagnostics diagnostics_{parts_};
  // Separate from the threads that wait for other nodes, or two nodes could wait for each other.
  CallThread thread_{"diagnose"};
};

class SupportService final : public rpc::Service {
 public:
  explicit SupportService(const Support::Parts& parts)
      : Service("holdfast.manage.v1.Support", rpc::Audience::kOperators), parts_(parts) {
    Serve("GetDiagnostics", &SupportService::GetDiagnostics);
    Serve("GetRuntimeSettings", &SupportService::GetRuntimeSettings);
    Serve("UpdateRuntimeSettings", &SupportService::UpdateRuntimeSettings);
  }

  std::vector<rpc::Service*> services() { return {this, &own_}; }

  void Stop() {
    members_.Stop();
    own_.Stop();
    for (CallThread* const thread : {&bundle_thread_, &read_thread_, &update_thread_})
      thread->Stop();
  }

 private:
  using Result = std::optional<Failure>;

  // Adds a response for each node. `ask_self` fills this node's.
  template <class Response>
  void AskEach(const std::set<NodeId>& nodes, const std::string& method,
               const manage::v1::NodeSupportRequest& request,
               const std::function<void(Response*)>& ask_self,
               google::protobuf::RepeatedPtrField<Response>* out) {
    std::map<NodeId, Response> responses;
    std::map<NodeId, rpc::Message*> others;
    for (const NodeId node : nodes) {
      if (node != parts_.self) others[node] = &responses[node];
    }
    const auto errors = members_.Ask(method, request, others, [&] {
      if (nodes.contains(parts_.self)) ask_self(&responses[parts_.self]);
    });
    for (auto& [node, response] : responses) {
      if (errors.contains(node)) {
        response.Clear();
        response.set_error(errors.at(node));
      }
      response.set_node_id(node.value());
      *out->Add() = std::move(response);
    }
  }

  void GetDiagnostics(rpc::Call* call, const manage::v1::GetDiagnosticsRequest* request,
                      manage::v1::GetDiagnosticsResponse* response) {
    bundle_thread_.Answer(call, [=, this]() -> Result {
      if (request->node_ids_size() > kDiagnosedNodesMax) {
        return FailureOf(*MakeViolation(
            "node_ids", absl::StrCat("has ", request->node_ids_size(), " nodes, and at most ",
                                     kDiagnosedNodesMax, " fit into one response")));
      }
      const Membership::View members = parts_.membership->Get();
      std::set<NodeId> nodes;
      for (const uint64_t node : request->node_ids()) {
        if (auto wrong = CheckSupportedMember("node_ids", node, *members)) return FailureOf(*wrong);
        nodes.insert(NodeId(node));
      }
      if (nodes.empty()) nodes.insert(parts_.self);
      for (const auto& member : members->members) response->add_member_ids(member.first.value());
      AskEach<manage::v1::NodeDiagnostics>(
          nodes, "DiagnoseNode", {}, [this](auto* own) { own_.Diagnose(own); },
          response->mutable_nodes());
      return std::nullopt;
    });
  }

  void GetRuntimeSettings(rpc::Call* call, const manage::v1::GetRuntimeSettingsRequest* request,
                          manage::v1::RuntimeSettingsResponse* response) {
    read_thread_.Answer(call, [=, this] { return TuneNodes(request->node_id(), {}, response); });
  }

  void UpdateRuntimeSettings(rpc::Call* call, const RuntimeSettings::Change* request,
                             manage::v1::RuntimeSettingsResponse* response) {
    update_thread_.Answer(call, [=, this]() -> Result {
      if (const Violation wrong = RuntimeSettings::Check(*request)) return FailureOf(*wrong);
      manage::v1::NodeSupportRequest relayed;
      *relayed.mutable_change() = *request;
      return TuneNodes(request->node_id(), relayed, response);
    });
  }

  // `node` 0: all members.
  Result TuneNodes(uint64_t node, const manage::v1::NodeSupportRequest& request,
                   manage::v1::RuntimeSettingsResponse* response) {
    const Membership::View members = parts_.membership->Get();
    if (node != 0) {
      if (auto wrong = CheckSupportedMember("node_id", node, *members)) return FailureOf(*wrong);
    }
    std::set<NodeId> nodes;
    for (const auto& member : members->members) {
      if (node == 0 || member.first.value() == node) nodes.insert(member.first);
    }
    AskEach<manage::v1::NodeRuntimeSettings>(
        nodes, "TuneNode", request, [&](auto* own) { own_.Tune(request, own); },
        response->mutable_nodes());
    return std::nullopt;
  }

  const Support::Parts parts_;
  NodeSupportService own_{parts_};
  MemberCalls members_{parts_};
  // Separate, so that a change never waits behind reads that wait for a silent node.
  CallThread bundle_thread_{"bundle"};
  CallThread read_thread_{"get-settings"};
  CallThread update_thread_{"set-settings"};
};

Support::Support(const Parts& parts) : service_(std::make_unique<SupportService>(parts)) {}
Support::~Support() { Stop(); }

std::vector<rpc::Service*> Support::services() { return service_->services(); }
void Support::Stop() { service_->Stop(); }

}  // namespace holdfast
