#include "cli/placement/remove_command.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "cli/cluster/cluster_output.h"
#include "cli/cluster/node_argument.h"
#include "cli/flags/confirmation.h"
#include "cli/placement/placement_output.h"
#include "proto/holdfast/placement/v1/placement.pb.h"
#include "queue/model/feature_level.h"

namespace holdfast {
namespace {

namespace plv1 = placement::v1;

struct RemoveArguments {
  uint64_t node = 0;
  bool dry_run = false;
  bool yes = false;
};

// UNIMPLEMENTED: the cluster has old data without placement. Its raise may wait for this removal.
absl::StatusOr<plv1::PlacementOutcome> FetchRemovalPlan(Client* client, uint64_t node) {
  plv1::PlanRemovalRequest request;
  request.set_node_id(node);
  auto plan =
      client->Call<plv1::PlacementOutcome>("/holdfast.placement.v1.Placement/PlanRemoval", request);
  if (!absl::IsFailedPrecondition(plan.status())) return plan;
  const auto view = client->Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
  if (!view.ok() || view->feature_level() >= kLevelOfPlacement.value()) return plan;
  return absl::UnimplementedError(
      "the cluster cannot check a removal until it has raised its feature level");
}

void RunRemovalDryRun(CliContext* context, uint64_t node) {
  const auto plan = FetchRemovalPlan(&context->client(), node);
  if (!plan.ok()) return context->Fail(plan.status());
  if (context->json()) return context->PrintJson(PlacementOutcomeJson(*plan));
  std::fputs(context->Pastable(PlacementOutcomeText(*plan)).c_str(), stdout);
}

// A repeated removal succeeds, so a mistyped number would look like success. True if it warned.
bool WarnIfNoMember(CliContext* context, uint64_t node) {
  const auto view = context->client().Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
  if (!view.ok() || std::ranges::count(view->members(), node, &v1::Member::node_id) > 0)
    return false;
  const std::string line = absl::StrCat("holdfast: warning: node ", node,
                                        " is not a member, so there is nothing to remove\n");
  std::fputs(line.c_str(), stderr);
  return true;
}

// True if the node should be removed.
bool ConfirmRemoval(CliContext* context, const RemoveArguments& arguments) {
  const auto plan = FetchRemovalPlan(&context->client(), arguments.node);
  std::vector<std::string> risks;
  if (plan.ok()) {
    risks.assign(plan->risks().begin(), plan->risks().end());
  } else if (absl::IsUnimplemented(plan.status()) || absl::IsResourceExhausted(plan.status()) ||
             (absl::IsFailedPrecondition(plan.status()) && arguments.yes)) {
    // The plan reflects one node's view. The removal itself gets the cluster's decision.
    risks.emplace_back(plan.status().message());
  } else {
    context->Fail(plan.status());
    return false;
  }
  if (WarnIfNoMember(context, arguments.node)) return true;
  for (const std::string& risk : risks) {
    std::fprintf(stderr, "holdfast: warning: %s\n", context->Pastable(Printable(risk)).c_str());
  }
  if (risks.empty() || arguments.yes) return true;
  const std::string action = absl::StrCat("remove node ", arguments.node, " permanently");
  return isatty(STDIN_FILENO) != 0 ? AskToConfirm(context, action) : ConfirmRisk(context, action);
}

// With a number of replicas, a removal goes on after the command, and may have to wait.
std::string RemovalOutlookText(const v1::ClusterView& view, uint64_t node) {
  if (view.replicas() == 0) return "";
  const auto& members = view.members();
  if (std::ranges::count(members, node, &v1::Member::node_id) == 0) {
    return absl::StrCat("node ", node, " is not a member now\n");
  }
  std::string text =
      absl::StrCat("node ", node, " leaves once its shards have moved. ",
                   "holdfast cluster placement shows the progress, and what they wait for\n");
  const int64_t voters = std::ranges::count_if(members, [](const v1::Member& member) {
    return member.state() == v1::MEMBER_STATE_VOTER && member.disk_id() != 0;
  });
  if (voters >= int64_t{view.replicas()}) return text;
  return absl::StrCat(text, "warning: each shard should have ", view.replicas(),
                      " replicas, but will have only ", voters,
                      ". Add a node (holdfast cluster add)\n");
}

void RunRemoveMember(CliContext* context, const RemoveArguments& arguments) {
  if (arguments.dry_run) return RunRemovalDryRun(context, arguments.node);
  if (!ConfirmRemoval(context, arguments)) return;
  v1::RemoveMemberRequest request;
  request.set_node_id(arguments.node);
  const auto view = context->Call(&v1::Cluster::Stub::RemoveMember, request);
  if (!view.has_value()) return;
  if (context->json()) return context->PrintJson(ClusterJson(*view));
  const std::string text = ClusterText(*view) + RemovalOutlookText(*view, arguments.node);
  std::fputs(context->Pastable(text).c_str(), stdout);
}

}  // namespace

void AddRemoveCommand(CLI::App* cluster, CliContext* context) {
  const auto arguments = std::make_shared<RemoveArguments>();
  CLI::App* const command =
      cluster->add_subcommand("remove", "Removes a node from the cluster permanently");
  AddNodeArgument(command, &arguments->node);
  command->add_flag("--dry-run", arguments->dry_run, "Only list the moves and the risks");
  command->add_flag("--yes", arguments->yes, "Do not ask, and remove the node despite any risk");
  command->callback([context, arguments] { RunRemoveMember(context, *arguments); });
}

}  // namespace holdfast
