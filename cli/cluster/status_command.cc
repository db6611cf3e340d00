#include "cli/cluster/status_command.h"

#include <cstdint>
#include <cstdio>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cli/cluster/cluster_health.h"
#include "cli/cluster/status_report.h"
#include "cli/flags/own_access.h"

namespace holdfast {
namespace {

constexpr uint32_t kStatusQueuesMax = 5;
constexpr int kDiagnosedNodesMax = 4;  // the limit of GetDiagnostics

// Makes the calls that the credentials allow, because a rejection would go into the audit log.
class StatusCalls {
 public:
  StatusCalls(Client* client, const OwnAccess* access) : client_(client), access_(access) {}

  template <class Response, class Request>
  absl::StatusOr<Response> Ask(auth::Permission needed, const std::string& method,
                               const Request& request) {
    if (!access_->permissions.MayAny(needed)) {
      return absl::PermissionDeniedError(access_->LimitText(needed));
    }
    if (!silence_.ok()) return silence_;
    absl::StatusOr<Response> response = client_->Call<Response>("/holdfast." + method, request);
    const absl::Status& status = response.status();
    if (absl::IsDeadlineExceeded(status) || absl::IsUnavailable(status)) {
      if (DetailsOf(status).reason.empty()) silence_ = status;
    }
    return response;
  }

 private:
  Client* const client_;
  const OwnAccess* const access_;
  absl::Status silence_;  // Once no node responds, each further call would wait for its timeout.
};

// Only the nodes' metrics count the warnings of calls.
absl::StatusOr<manage::v1::GetDiagnosticsResponse> FetchStatusDiagnostics(
    const absl::StatusOr<v1::ClusterView>& cluster, StatusCalls* calls) {
  manage::v1::GetDiagnosticsRequest request;
  if (cluster.ok()) {
    if (HealthOf(*cluster).exit_code == kExitNoLeader) {
      return absl::UnavailableError("not requested while shards do not serve");
    }
    for (const v1::Member& member : cluster->members()) {
      if (!member.has_status() || request.node_ids_size() == kDiagnosedNodesMax) continue;
      request.add_node_ids(member.node_id());
    }
  }
  return calls->Ask<manage::v1::GetDiagnosticsResponse>(
      auth::Permission::kAdmin, "manage.v1.Support/GetDiagnostics", request);
}

void FetchStatusFacts(Client* client, StatusFacts* facts) {
  using auth::Permission;
  StatusCalls calls(client, &facts->access);
  facts->cluster = calls.Ask<v1::ClusterView>(Permission::kMonitor, "v1.Cluster/GetCluster",
                                              v1::GetClusterRequest());
  const bool monitors = facts->access.permissions.MayAny(Permission::kMonitor);
  facts->overview = calls.Ask<manage::v1::Overview>(
      monitors ? Permission::kMonitor : Permission::kInspect, "manage.v1.Manage/GetOverview",
      manage::v1::GetOverviewRequest());
  v1::ListQueuesRequest queues;
  queues.set_order(v1::QUEUE_ORDER_TROUBLE);
  queues.set_page_size(kStatusQueuesMax);
  queues.set_allow_partial(true);
  facts->queues =
      calls.Ask<v1::ListQueuesResponse>(Permission::kInspect, "v1.Holdfast/ListQueues", queues);
  manage::v1::ListWorkersRequest workers;
  workers.set_limit(1000);
  facts->workers = calls.Ask<manage::v1::ListWorkersResponse>(
      Permission::kInspect, "manage.v1.Manage/ListWorkers", workers);
  facts->diagnostics = FetchStatusDiagnostics(facts->cluster, &calls);
}

void RunStatusCommand(CliContext* context) {
  const absl::StatusOr<v1::NodeInfo> node = context->client().GetNodeInfo();
  if (!node.ok()) return context->Fail(node.status());
  const absl::StatusOr<OwnAccess> access = FetchOwnAccess(&context->client());
  if (!access.ok()) return context->Fail(access.status());
  StatusFacts facts;
  facts.node = *node;
  facts.access = *access;
  FetchStatusFacts(&context->client(), &facts);
  const StatusReport report = ReportStatus(facts);
  context->SetExit(report.exit_code);
  if (context->json()) return context->PrintJson(report.json);
  std::fputs(context->Pastable(report.text).c_str(), stdout);
}

}  // namespace

void AddStatusCommand(CLI::App* app, CliContext* context) {
  app->add_subcommand("status", "Shows whether all is well: nodes, backlog, workers and problems")
      ->callback([context] { RunStatusCommand(context); });
}

}  // namespace holdfast
