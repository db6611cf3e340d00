#include <algorithm>
#include <cstdio>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/printable.h"
#include "cli/cluster/cluster_health.h"
#include "cli/cluster/cluster_output.h"
#include "cli/cluster/node_argument.h"
#include "cli/flags/confirmation.h"
#include "cli/flags/context.h"

namespace holdfast {
namespace {

struct ClusterArguments {
  uint64_t node = 0;
  std::string address;
  bool learner = false;
  bool standby = false;
  bool yes = false;
  std::vector<uint32_t> shards;
};

void PrintView(CliContext* context, const v1::ClusterView& view) {
  if (context->json()) return context->PrintJson(ClusterJson(view));
  std::fputs(context->Pastable(ClusterText(view)).c_str(), stdout);
}

template <class Request>
void CallAndPrint(CliContext* context,
                  grpc::Status (v1::Cluster::Stub::*method)(grpc::ClientContext*, const Request&,
                                                            v1::ClusterView*),
                  const Request& request) {
  const auto view = context->Call(method, request);
  if (view.has_value()) PrintView(context, *view);
}

// A fourth voter adds neither safety nor capacity to a cluster that keeps everything everywhere.
void SuggestPlacement(const CliContext& context, const v1::ClusterView& view) {
  if (view.replicas() != 0) return;
  if (std::ranges::count(view.members(), v1::MEMBER_STATE_VOTER, &v1::Member::state) != 4) return;
  context.Say(context.Pastable(
      "hint: every node keeps every job, so a fourth node adds no capacity. To spread the shards "
      "over the nodes, run holdfast cluster set --replicas 3"));
}

// The response to a change does not say what the members require.
void SuggestJoin(CliContext* context, const v1::ClusterView& changed, uint64_t node) {
  const auto member = std::ranges::find(changed.members(), node, &v1::Member::node_id);
  if (context->json() || member == changed.members().end() || member->disk_id() != 0) return;
  const auto view = context->client().Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
  if (view.ok()) std::fputs(JoinHintText(*view, *member).c_str(), stdout);
}

// The other nodes use the new address at once, and a cluster without a quorum cannot correct it.
void RunMoveMember(CliContext* context, const ClusterArguments& arguments) {
  v1::UpdateMemberAddressRequest request;
  request.set_node_id(arguments.node);
  request.set_address(arguments.address);
  request.set_force(arguments.yes);
  const auto view = context->Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
  if (!view.has_value()) return;
  const auto member = std::ranges::find(view->members(), arguments.node, &v1::Member::node_id);
  if (DoesQuorumNeedNode(*view, arguments.node) && member->address() != arguments.address) {
    std::fputs(absl::StrCat("holdfast: warning: a quorum needs node ", arguments.node,
                            ", so a move stops queues until it answers at the new address. A wrong "
                            "address cannot be corrected without a quorum\n")
                   .c_str(),
               stderr);
    if (!arguments.yes) {
      const std::string question =
          absl::StrCat("move node ", arguments.node, " to ", Printable(arguments.address));
      if (!ConfirmRisk(context, question)) return;
      request.set_force(true);
    }
  }
  CallAndPrint(context, &v1::Cluster::Stub::UpdateMemberAddress, request);
}

void RunAddMember(CliContext* context, const ClusterArguments& arguments) {
  v1::AddMemberRequest request;
  request.set_node_id(arguments.node);
  request.set_address(arguments.address);
  request.set_learner(arguments.learner || arguments.standby);
  request.set_standby(arguments.standby);
  const auto view = context->Call(&v1::Cluster::Stub::AddMember, request);
  if (!view.has_value()) return;
  PrintView(context, *view);
  SuggestJoin(context, *view, arguments.node);
  if (!request.learner()) SuggestPlacement(*context, *view);
}

void RunReplaceMember(CliContext* context, const ClusterArguments& arguments) {
  v1::ReplaceMemberRequest request;
  request.set_node_id(arguments.node);
  request.set_address(arguments.address);
  const auto view = context->Call(&v1::Cluster::Stub::ReplaceMember, request);
  if (!view.has_value()) return;
  PrintView(context, *view);
  SuggestJoin(context, *view, arguments.node);
}

void RunDemoteMember(CliContext* context, const ClusterArguments& arguments) {
  const auto view = context->Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
  if (!view.has_value()) return;
  if (const std::string risk = RiskOfDemotion(*view, arguments.node); !risk.empty()) {
    std::fprintf(stderr, "holdfast: warning: %s\n", risk.c_str());
    if (!arguments.yes &&
        !ConfirmRisk(context, absl::StrCat("make node ", arguments.node, " a standby"))) {
      return;
    }
  }
  v1::DemoteMemberRequest request;
  request.set_node_id(arguments.node);
  CallAndPrint(context, &v1::Cluster::Stub::DemoteMember, request);
}

// A subcommand about one node.
template <class Run>
CLI::App* AddOnNode(CLI::App* cluster, const char* name, const char* help,
                    const std::shared_ptr<ClusterArguments>& arguments, Run run) {
  CLI::App* const command = cluster->add_subcommand(name, help);
  AddNodeArgument(command, &arguments->node);
  command->callback([arguments, run] { run(*arguments); });
  return command;
}

void AddShow(CLI::App* cluster, CliContext* context) {
  const auto show = [context] {
    const auto view = context->Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
    if (!view.has_value()) return;
    PrintView(context, *view);
    const ClusterHealth health = HealthOf(*view);
    if (health.exit_code == kExitOk) return;
    std::fflush(stdout);
    std::fprintf(stderr, "holdfast: %s\n", context->Pastable(health.text).c_str());
    context->SetExit(health.exit_code);
  };
  cluster->add_subcommand("status", "Shows the state of the members and the shards")
      ->alias("members")
      ->callback(show);
}

void AddChanges(CLI::App* cluster, CliContext* context) {
  auto add = std::make_shared<ClusterArguments>();
  CLI::App* command =
      AddOnNode(cluster, "add", "Adds a node to the cluster. Then start it with --join", add,
                [context](const ClusterArguments& arguments) { RunAddMember(context, arguments); });
  command->add_option("ADDRESS", add->address, "HOST:PORT at which the other nodes reach it")
      ->required();
  command->add_flag("--learner", add->learner,
                    "Add a copy that does not vote until you promote it");
  command->add_flag("--standby", add->standby,
                    "Add a copy in another region, which can take over if this region is lost");

  auto replace = std::make_shared<ClusterArguments>();
  command = AddOnNode(
      cluster, "replace",
      "Replaces the lost disk of a node that is down. Then start it with --join", replace,
      [context](const ClusterArguments& arguments) { RunReplaceMember(context, arguments); });
  command->add_option("ADDRESS", replace->address, "HOST:PORT, if the address has changed");

  AddOnNode(cluster, "promote", "Lets a learner or a standby vote",
            std::make_shared<ClusterArguments>(), [context](const ClusterArguments& arguments) {
              v1::PromoteMemberRequest request;
              request.set_node_id(arguments.node);
              CallAndPrint(context, &v1::Cluster::Stub::PromoteMember, request);
            });

  auto demote = std::make_shared<ClusterArguments>();
  command = AddOnNode(
      cluster, "demote", "Makes a voter or a learner a standby", demote,
      [context](const ClusterArguments& arguments) { RunDemoteMember(context, arguments); });
  command->add_flag("--yes", demote->yes, "Do not ask, and demote the node despite any risk");

  auto move = std::make_shared<ClusterArguments>();
  command = AddOnNode(
      cluster, "move", "Changes the address at which the other nodes reach a node", move,
      [context](const ClusterArguments& arguments) { RunMoveMember(context, arguments); });
  command->add_option("ADDRESS", move->address, "HOST:PORT")->required();
  command->add_flag("--yes", move->yes, "Do not ask, and move the node even if queues then stop");

  auto transfer = std::make_shared<ClusterArguments>();
  command = AddOnNode(cluster, "transfer", "Makes a node the leader of all its shards, or of some",
                      transfer, [context](const ClusterArguments& arguments) {
                        v1::TransferLeadershipRequest request;
                        request.set_node_id(arguments.node);
                        for (const uint32_t shard : arguments.shards) request.add_shards(shard);
                        CallAndPrint(context, &v1::Cluster::Stub::TransferLeadership, request);
                      });
  command->add_option("--shard", transfer->shards, "Only this shard; may be repeated")
      ->allow_extra_args(false);
}

// Whether the leader of each shard has logged the level.
bool EveryShardHas(uint32_t level, const v1::ClusterView& view) {
  std::vector<bool> has(static_cast<size_t>(view.leaders_size()));
  for (const v1::Member& member : view.members()) {
    for (const v1::ReplicaStatus& replica : member.status().replicas()) {
      if (!replica.leading() || replica.shard() >= has.size()) continue;
      if (replica.feature_level() >= level) has[replica.shard()] = true;
    }
  }
  return std::all_of(has.begin(), has.end(), [](bool shard) { return shard; });
}

void Upgrade(CliContext* context, uint32_t level) {
  constexpr int kLooks = 50;
  v1::RaiseFeatureLevelRequest request;
  request.set_level(level);
  auto view = context->Call(&v1::Cluster::Stub::RaiseFeatureLevel, request);
  if (!view.has_value()) return;
  const uint32_t raised = view->feature_level();
  for (int look = 0; look < kLooks && !EveryShardHas(raised, *view); ++look) {
    absl::Notification().WaitForNotificationWithTimeout(absl::Milliseconds(100));
    view = context->Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
    if (!view.has_value()) return;
  }
  PrintView(context, *view);
  if (EveryShardHas(raised, *view)) return;
  std::fflush(stdout);
  std::fprintf(stderr,
               "holdfast: the members agreed on feature level %u, but some shards do not use it "
               "yet; check %s\n",
               raised, context->Pastable("holdfast cluster status").c_str());
  context->SetExit(kExitUnreachable);
}

void AddUpgrade(CLI::App* cluster, CliContext* context) {
  auto level = std::make_shared<uint32_t>(0);
  CLI::App* const command =
      cluster->add_subcommand("upgrade",
                              "Turns on the features of a new version when all nodes run it. The "
                              "previous version cannot start again after that");
  command
      ->add_option("--level", *level,
                   "The feature level; 0: the highest one that the contacted node supports")
      ->check(CLI::Range(0u, 255u));
  command->callback([context, level] { Upgrade(context, *level); });
}

// It works on the data directory of a node that does not run, and parses its own arguments.
void AddRecover(CLI::App* cluster, CliContext* context) {
  const char* const help =
      "Makes a new cluster from one node after the loss of a majority (holdfast cluster recover "
      "--help)";
  cluster->add_subcommand("recover", help)->callback([context] {
    context->Misuse(absl::InvalidArgumentError(
        "'cluster recover' must come before its flags; see holdfast cluster recover --help"));
  });
}

}  // namespace

void AddClusterCommands(CLI::App* app, CliContext* context) {
  CLI::App* const cluster =
      app->add_subcommand("cluster", "Shows and changes the members, and where the shards are");
  cluster->require_subcommand(1);
  AddShow(cluster, context);
  AddChanges(cluster, context);
  AddUpgrade(cluster, context);
  AddRecover(cluster, context);
}

}  // namespace holdfast
