#include "cli/placement/placement_commands.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "cli/cluster/node_argument.h"
#include "cli/placement/placement_calls.h"
#include "cli/placement/placement_output.h"
#include "cli/placement/remove_command.h"
#include "cli/placement/resize_command.h"
#include "cli/placement/spread_command.h"
#include "cli/placement/switchover_command.h"
#include "client/duration.h"
#include "proto/holdfast/placement/v1/placement.pb.h"

namespace holdfast {
namespace {

namespace plv1 = placement::v1;

struct PlacementArguments {
  uint64_t node = 0;
  uint32_t shard = 0;
  std::string nodes;
  std::string replicas;
  std::optional<absl::Duration> repair_after;
  std::string balance;
  bool undo = false;
  bool lists_shards = false;
  bool dry_run = false;
  PlacementWait wait;
};

bool IsViewSettled(const plv1::PlacementView& view) { return view.settled(); }

template <class Request>
void ChangePlacement(CliContext* context, const PlacementArguments& arguments, const char* method,
                     Request request, const PlacementGoal& is_reached) {
  request.set_dry_run(arguments.dry_run);
  auto outcome = CallPlacement<plv1::PlacementOutcome>(context, method, request);
  if (!outcome.has_value()) return;
  if (!context->json())
    std::fputs(context->Pastable(PlacementOutcomeText(*outcome)).c_str(), stdout);
  if (arguments.wait.waits) {
    std::fflush(stdout);
    // The node that answers next may not know of the change yet.
    const uint64_t version = outcome->placement().version();
    auto view = AwaitPlacement(context, arguments.wait, [&](const plv1::PlacementView& now) {
      return now.version() >= version && is_reached(now);
    });
    if (!view.has_value()) return;
    if (!context->json()) std::printf("%s\n", PlacementProgressText(*view).c_str());
    *outcome->mutable_placement() = *std::move(view);
  }
  if (context->json()) context->PrintJson(PlacementOutcomeJson(*outcome));
}

// Only GetCluster tells a standby from a learner. Empty if that call fails.
std::set<uint64_t> FetchStandbyIds(Client* client, const plv1::PlacementView& view) {
  std::set<uint64_t> standbys;
  if (std::ranges::count(view.nodes(), v1::MEMBER_STATE_LEARNER, &plv1::NodePlacement::state) ==
      0) {
    return standbys;
  }
  const auto cluster = client->Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
  if (!cluster.ok()) return standbys;
  for (const v1::Member& member : cluster->members()) {
    if (member.has_standby()) standbys.insert(member.node_id());
  }
  return standbys;
}

void RunShowPlacement(CliContext* context, const PlacementArguments& arguments) {
  const auto view = AwaitPlacement(context, arguments.wait, IsViewSettled);
  if (!view.has_value()) return;
  if (context->json()) return context->PrintJson(PlacementJson(*view));
  const std::string text = PlacementText(*view, FetchStandbyIds(&context->client(), *view));
  std::fputs(context->Pastable(text).c_str(), stdout);
  if (arguments.lists_shards) std::printf("\n%s", PlacedShardsText(*view).c_str());
}

void RunSetPlacement(CliContext* context, const PlacementArguments& arguments) {
  plv1::UpdatePlacementRequest request;
  if (!arguments.replicas.empty()) {
    request.set_replicas(static_cast<uint32_t>(ParseNumber(arguments.replicas).value_or(0)));
  }
  if (arguments.repair_after.has_value()) {
    *request.mutable_repair_after() = ToProto(*arguments.repair_after);
  }
  if (!arguments.balance.empty()) request.set_balance(arguments.balance == "on");
  if (!request.has_replicas() && !request.has_repair_after() && !request.has_balance()) {
    return context->Misuse(absl::InvalidArgumentError(
        "give --replicas, --repair-after or --balance; holdfast cluster placement shows them"));
  }
  ChangePlacement(context, arguments, "UpdatePlacement", request, IsViewSettled);
}

void RunDrainNode(CliContext* context, const PlacementArguments& arguments) {
  plv1::DrainNodeRequest request;
  request.set_node_id(arguments.node);
  request.set_undo(arguments.undo);
  ChangePlacement(context, arguments, "DrainNode", request, [&](const plv1::PlacementView& view) {
    return arguments.undo ? view.settled() : IsDrainOver(view, arguments.node);
  });
  // The line before says "not settled" if a member is down.
  if (arguments.wait.waits && !arguments.undo && !context->json() &&
      context->exit_code() == kExitOk) {
    std::puts(absl::StrCat("node ", arguments.node, " is empty").c_str());
  }
}

void RunPinShard(CliContext* context, const PlacementArguments& arguments) {
  plv1::PinShardRequest request;
  request.set_shard(arguments.shard);
  std::vector<std::string> words;
  if (arguments.nodes != "any") words = absl::StrSplit(arguments.nodes, ',');
  for (const std::string& word : words) {
    const uint64_t node = ParseNumber(word).value_or(0);
    if (node == 0) {
      return context->Misuse(absl::InvalidArgumentError(absl::StrCat(
          "NODES: '", arguments.nodes, "' is neither a list of node ids, such as 1,4,7, nor any")));
    }
    request.add_nodes(node);
  }
  ChangePlacement(context, arguments, "PinShard", request, IsViewSettled);
}

void RunCanStop(CliContext* context, const PlacementArguments& arguments) {
  std::string shown;
  const auto view = AwaitPlacement(context, arguments.wait, [&](const plv1::PlacementView& now) {
    const plv1::NodePlacement* const node = FindPlacedNode(now, arguments.node);
    if (node == nullptr || node->can_stop()) return true;
    // An unusable file does not mend itself, so the operator must learn why the wait goes on.
    if (!context->json() && std::exchange(shown, node->stop_obstacle()) != node->stop_obstacle()) {
      std::fprintf(stderr, "%s\n",
                   absl::StrCat("node ", node->node_id(), " cannot stop yet: ", shown).c_str());
    }
    return false;
  });
  if (!view.has_value()) return;
  const plv1::NodePlacement* const node = FindPlacedNode(*view, arguments.node);
  if (node == nullptr) {
    return context->Misuse(absl::InvalidArgumentError(absl::StrCat(
        "node ", arguments.node, " is not a member; holdfast cluster status lists the members")));
  }
  if (context->json()) {
    context->PrintJson({{"node_id", node->node_id()},
                        {"can_stop", node->can_stop()},
                        {"stop_obstacle", node->stop_obstacle()}});
  } else if (node->can_stop()) {
    std::puts(absl::StrCat("node ", node->node_id(), " can stop").c_str());
  }
  if (node->can_stop()) return;
  std::fflush(stdout);
  context->Fail(absl::FailedPreconditionError(
      absl::StrCat("node ", node->node_id(), " cannot stop now: ", node->stop_obstacle())));
}

}  // namespace

void AddPlacementCommands(CLI::App* app, CliContext* context) {
  CLI::App* const cluster = app->get_subcommand("cluster");
  const auto arguments = std::make_shared<PlacementArguments>();
  const auto add = [&](const char* name, const char* help, const char* wait_help,
                       void (*run)(CliContext*, const PlacementArguments&)) {
    CLI::App* const command = cluster->add_subcommand(name, help);
    CLI::Option* const wait = command->add_flag("--wait", arguments->wait.waits, wait_help);
    AddDuration(command, "--wait-timeout", &arguments->wait.timeout,
                "Stop waiting after this long, with exit code 10; default: no limit")
        ->needs(wait);
    return command->callback([context, arguments, run] { run(context, *arguments); });
  };
  const char* const until_settled = "Wait until every shard is up to date and in its place";
  add("placement", "Shows which nodes keep the shards, the moves, and what each waits for",
      until_settled, RunShowPlacement)
      ->add_flag("--shards", arguments->lists_shards, "Also list every shard");
  CLI::App* const set = add("set", "Sets how many nodes keep each shard, and when shards move",
                            until_settled, RunSetPlacement);
  CLI::App* const drain = add("drain", "Moves all shards off a node, which stays a member",
                              "Wait until the node is empty", RunDrainNode);
  CLI::App* const place =
      add("place", "Keeps a shard on the nodes that you choose", until_settled, RunPinShard);
  CLI::App* const can_stop = add(
      "can-stop", "Checks that no shard needs a node for its majority, and that it can start again",
      "Wait until the node can stop", RunCanStop);

  set->add_option("--replicas", arguments->replicas,
                  "How many nodes keep each shard. With 3, a shard survives one failure")
      ->check(CLI::IsMember({"3", "5", "all"}));
  AddDuration(set, "--repair-after", &arguments->repair_after,
              "How long a node may be down before its replicas are rebuilt elsewhere");
  set->add_option("--balance", arguments->balance, "Whether to even out replicas and leaders")
      ->check(CLI::IsMember({"on", "off"}));
  for (CLI::App* const command : {drain, can_stop}) AddNodeArgument(command, &arguments->node);
  drain->add_flag("--undo", arguments->undo, "End the drain, so that the node gets shards again");
  place->add_option("SHARD", arguments->shard, "The shard's number; see holdfast queue get")
      ->required();
  place
      ->add_option("NODES", arguments->nodes,
                   "Node ids with commas, such as 1,4,7, or any to let the cluster choose again")
      ->required();
  for (CLI::App* const command : {set, drain, place}) {
    command->add_flag("--dry-run", arguments->dry_run, "Only list the moves and their bytes")
        ->excludes("--wait");
  }
  AddRemoveCommand(cluster, context);
  AddResizeCommand(cluster, context);
  AddSwitchoverCommand(cluster, context);
  AddSpreadCommand(app->get_subcommand("queue"), context);
}

}  // namespace holdfast
