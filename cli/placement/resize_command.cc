#include "cli/placement/resize_command.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/warnings/warning_table.h"
#include "cli/cluster/cluster_output.h"
#include "cli/flags/confirmation.h"
#include "cli/flags/terminal.h"
#include "cli/placement/placement_calls.h"

namespace holdfast {
namespace {

namespace plv1 = placement::v1;

// With fewer nodes, a cluster survives no failure.
constexpr uint32_t kShrunkNodesMin = 3;

struct ResizeArguments {
  uint32_t nodes = 0;
  std::string address;
  bool dry_run = false;
  bool undoes_drains = false;
  bool yes = false;
  PlacementWait wait;
};

// One run of the command. Each step returns false after it has reported a failure.
class Resizer {
 public:
  Resizer(CliContext* context, const ResizeArguments* arguments)
      : context_(context), arguments_(*arguments) {}

  void Run() {
    if (!Plan() || !CheckStayingDrains() || !RemoveSurplus() || !AddMissing()) return;
    if (arguments_.wait.waits && !AwaitSettled()) return;
    if (context_->json()) {
      context_->PrintJson(
          {{"added", missing_}, {"removed", surplus_}, {"dry_run", arguments_.dry_run}});
    } else if (arguments_.dry_run) {
      context_->Say("nothing was changed");
    } else {
      context_->Say(absl::StrCat("the members are the nodes 1 to ", arguments_.nodes));
      if (!standbys_.empty())
        context_->Say(absl::StrCat("left alone: ", NumberedText("standby", standbys_)));
    }
  }

 private:
  bool Plan() {
    const auto view = context_->Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
    if (!view.has_value()) return false;
    has_replicas_ = view->replicas() != 0;
    for (uint64_t id = 1; id <= arguments_.nodes; ++id) missing_.push_back(id);
    for (const v1::Member& member : view->members()) {
      if (member.has_standby()) {
        standbys_.push_back(member.node_id());
      } else if (member.node_id() > arguments_.nodes) {
        surplus_.push_back(member.node_id());
      }
      // The cluster refuses to add a node that is leaving, and says when to try again.
      if (member.state() != v1::MEMBER_STATE_LEAVING) std::erase(missing_, member.node_id());
    }
    if (missing_.empty() || absl::StrContains(arguments_.address, "{}")) return true;
    context_->Misuse(absl::InvalidArgumentError(absl::StrCat(
        "to add node ", missing_.front(), ", give --address with {} for the node's id, such as ",
        "'holdfast-{}.holdfast-nodes:7400'")));
    return false;
  }

  bool IsStandby(uint64_t id) const { return std::ranges::binary_search(standbys_, id); }

  // An interrupted shrink leaves drains, but so does an operator who wants a node to stay empty.
  bool CheckStayingDrains() {
    if (!has_replicas_) return true;
    const auto view = AwaitPlacement(context_, {}, nullptr);
    if (!view.has_value()) return false;
    return std::ranges::all_of(view->nodes(), [this](const plv1::NodePlacement& node) {
      if (node.node_id() > arguments_.nodes || !node.draining()) return true;
      if (IsStandby(node.node_id())) return true;
      if (arguments_.undoes_drains) return SetDrain(node.node_id(), DrainStep::kUndo);
      const std::string warning = absl::StrCat("holdfast: node ", node.node_id(),
                                               " stays drained; --undo-drains gives it shards\n");
      std::fputs(warning.c_str(), stderr);
      return true;
    });
  }

  bool AddMissing() {
    return std::ranges::all_of(missing_, [this](uint64_t id) {
      v1::AddMemberRequest request;
      request.set_node_id(id);
      request.set_address(absl::StrReplaceAll(arguments_.address, {{"{}", absl::StrCat(id)}}));
      context_->Say(absl::StrCat("add node ", id, " at ", request.address()));
      return arguments_.dry_run ||
             context_->Call(&v1::Cluster::Stub::AddMember, request).has_value();
    });
  }

  bool RemoveSurplus() {
    if (surplus_.empty()) return true;
    const auto view = AwaitPlacement(context_, {}, nullptr);
    if (!view.has_value()) return false;
    if (const std::string obstacle = ShrinkObstacle(*view); !obstacle.empty()) {
      context_->Fail(absl::FailedPreconditionError(
          absl::StrCat("cannot shrink the cluster to ", arguments_.nodes, ": ", obstacle)));
      return false;
    }
    if (!ConfirmOtherRegion(*view)) return false;
    // On its way to --replicas all, a cluster is still placed, but refuses drains.
    if (view->placed() && view->settings().replicas() != 0 && !Drain(*view)) return false;
    // Nodes that are down go first: the others' removal may need their votes or wait for them.
    std::vector<uint64_t> down;
    std::vector<uint64_t> up;
    for (const uint64_t id : surplus_) {
      const plv1::NodePlacement* const node = FindPlacedNode(*view, id);
      (node != nullptr && node->up() ? up : down).push_back(id);
    }
    return Remove(down) && std::ranges::all_of(up, [this](uint64_t id) { return Remove({id}); });
  }

  // The cluster does not record a switch-over. But one needs --replicas all, and promotes nodes
  // whose ids follow a gap, or whose zone has no node that stays.
  bool ConfirmOtherRegion(const plv1::PlacementView& view) {
    if (has_replicas_) return true;
    uint64_t gap = uint64_t{arguments_.nodes} + 1;
    while (FindPlacedNode(view, gap) != nullptr) ++gap;
    std::vector<uint64_t> apart;
    for (const uint64_t id : surplus_) {
      const plv1::NodePlacement* const node = FindPlacedNode(view, id);
      if (node == nullptr || !node->up() || node->state() != v1::MEMBER_STATE_VOTER) continue;
      const auto stays_in_its_zone = [&](const plv1::NodePlacement& other) {
        return other.node_id() <= arguments_.nodes && other.zone() == node->zone();
      };
      if (id > gap || std::ranges::none_of(view.nodes(), stays_in_its_zone)) apart.push_back(id);
    }
    if (apart.empty() || context_->client().warnings()->Accepts(kWarnResizeRemovesRegion))
      return true;
    const std::string nodes = NumberedText("node", apart);
    const std::string detail = "This concerns " + nodes + ".";
    const bool needs_answer = !arguments_.dry_run && !arguments_.yes;
    if (needs_answer && !WasTypedAtTerminal()) {
      return context_->Warn(kWarnResizeRemovesRegion, "", detail);
    }
    context_->client().warnings()->Log(kWarnResizeRemovesRegion, "", detail);
    return !needs_answer || AskToConfirm(context_, "remove " + nodes);
  }

  std::string ShrinkObstacle(const plv1::PlacementView& view) const {
    const auto has_data = [this](const plv1::NodePlacement& node) {
      return node.node_id() > arguments_.nodes && node.joined() && !IsStandby(node.node_id());
    };
    if (std::ranges::none_of(view.nodes(), has_data)) return "";
    const uint32_t least = std::max(kShrunkNodesMin, view.settings().replicas());
    if (arguments_.nodes < least) {
      return absl::StrCat("its shards need ", least, " nodes. To keep fewer replicas, use ",
                          arguments_.nodes < kShrunkNodesMin ? "holdfast cluster remove"
                                                             : "holdfast cluster set --replicas 3");
    }
    // After a switch-over, the nodes with the low ids are the standbys.
    const std::vector<uint64_t> low(
        standbys_.begin(), std::ranges::upper_bound(standbys_, uint64_t{arguments_.nodes}));
    if (arguments_.nodes - low.size() < least) {
      return absl::StrCat("its shards need ", least, " nodes, not counting ",
                          NumberedText("standby", low));
    }
    for (uint64_t id = 1; id <= arguments_.nodes; ++id) {
      if (IsStandby(id)) continue;
      const plv1::NodePlacement* const node = FindPlacedNode(view, id);
      if (node == nullptr) {
        return absl::StrCat("node ", id,
                            " is to stay, but is not a member. Run holdfast cluster add ", id,
                            " ADDRESS first");
      }
      if (!node->joined() || !node->up()) {
        return absl::StrCat("node ", id, " is to stay, but does not run. Start it first");
      }
      if (node->state() == v1::MEMBER_STATE_LEARNER) {
        return absl::StrCat("node ", id, " is to stay, but does not vote. Promote it first");
      }
    }
    return "";
  }

  // Drains all at once, or shards would move to a node that is about to go.
  bool Drain(const plv1::PlacementView& view) {
    std::vector<uint64_t> draining;
    std::vector<uint64_t> begun;
    for (const plv1::NodePlacement& node : view.nodes()) {
      if (node.node_id() <= arguments_.nodes || !node.joined()) continue;
      if (node.state() != v1::MEMBER_STATE_VOTER) continue;
      draining.push_back(node.node_id());
      if (node.draining()) continue;
      if (!SetDrain(node.node_id(), DrainStep::kBegin)) {
        for (const uint64_t id : begun) SetDrain(id, DrainStep::kUndo);
        return false;
      }
      begun.push_back(node.node_id());
    }
    return arguments_.dry_run || Await([&](const plv1::PlacementView& now) {
             return now.version() >= version_ && std::ranges::all_of(draining, [&](uint64_t id) {
                      return IsDrainOver(now, id);
                    });
           });
  }

  enum class DrainStep : uint8_t { kBegin, kUndo };
  bool SetDrain(uint64_t id, DrainStep step) {
    context_->Say(
        absl::StrCat(step == DrainStep::kUndo ? "undo the drain of node " : "drain node ", id));
    plv1::DrainNodeRequest request;
    request.set_node_id(id);
    request.set_undo(step == DrainStep::kUndo);
    request.set_dry_run(arguments_.dry_run);
    const auto outcome = CallPlacement<plv1::PlacementOutcome>(context_, "DrainNode", request);
    if (outcome.has_value()) version_ = std::max(version_, outcome->placement().version());
    return outcome.has_value();
  }

  bool Remove(const std::vector<uint64_t>& ids) {
    for (const uint64_t id : ids) {
      context_->Say(absl::StrCat("remove node ", id));
      if (arguments_.dry_run) continue;
      v1::RemoveMemberRequest request;
      request.set_node_id(id);
      if (!context_->Call(&v1::Cluster::Stub::RemoveMember, request).has_value()) return false;
    }
    if (arguments_.dry_run || ids.empty()) return true;
    return Await([&ids](const plv1::PlacementView& now) {
      return std::ranges::all_of(ids,
                                 [&](uint64_t id) { return FindPlacedNode(now, id) == nullptr; });
    });
  }

  // The node that answers may not know of the last change yet.
  bool AwaitSettled() {
    return Await([this](const plv1::PlacementView& now) {
      for (uint64_t id = 1; id <= arguments_.nodes; ++id) {
        if (!IsStandby(id) && FindPlacedNode(now, id) == nullptr) return false;
      }
      return now.version() >= version_ && (now.settled() || AwaitsOnlyStandbys(now));
    });
  }

  // A cluster does not settle while a standby has not joined.
  bool AwaitsOnlyStandbys(const plv1::PlacementView& view) const {
    const auto is_in_place = [this](const plv1::NodePlacement& node) {
      if (IsStandby(node.node_id())) return true;
      return node.joined() && node.state() != v1::MEMBER_STATE_LEAVING &&
             node.copies() == node.replicas() && (node.replicas() > 0 || node.draining());
    };
    const auto is_at_rest = [](const plv1::ShardPlacement& shard) {
      return shard.safety() == plv1::SAFETY_SAFE && !shard.has_move() && shard.wait().empty();
    };
    return !std::ranges::all_of(view.nodes(), &plv1::NodePlacement::joined) &&
           std::ranges::all_of(view.nodes(), is_in_place) &&
           std::ranges::all_of(view.shards(), is_at_rest);
  }

  // All waits share one timeout.
  bool Await(const PlacementGoal& is_reached) {
    const absl::Duration left = arguments_.wait.timeout.value_or(absl::InfiniteDuration()) -
                                (MonotonicTime::Now() - start_);
    return AwaitPlacement(context_, {.waits = true, .timeout = left}, is_reached).has_value() &&
           context_->exit_code() == kExitOk;
  }

  CliContext* const context_;
  const ResizeArguments& arguments_;
  const MonotonicTime start_ = MonotonicTime::Now();
  bool has_replicas_ = false;
  std::vector<uint64_t> missing_;
  std::vector<uint64_t> surplus_;
  std::vector<uint64_t> standbys_;  // ascending
  uint64_t version_ = 0;            // of the placement that has this run's drains
};

}  // namespace

void AddResizeCommand(CLI::App* cluster, CliContext* context) {
  const auto arguments = std::make_shared<ResizeArguments>();
  CLI::App* const command = cluster->add_subcommand(
      "resize",
      "Adds, drains and removes nodes until the nodes 1 to NODES are the members. Standbys stay");
  command->add_option("NODES", arguments->nodes, "The number of nodes")
      ->required()
      ->check(CLI::Range(1u, 256u));
  command->add_option("--address", arguments->address,
                      "HOST:PORT of the nodes to add, with {} for the node's id");
  command->add_flag("--undo-drains", arguments->undoes_drains, "End the drains of nodes that stay");
  command->add_flag("--wait", arguments->wait.waits,
                    "Also wait until the new nodes have joined and the cluster has settled");
  AddDuration(command, "--wait-timeout", &arguments->wait.timeout,
              "Stop waiting after this long, with exit code 10; default: no limit");
  command->add_flag("--dry-run", arguments->dry_run, "Only list the steps")->excludes("--wait");
  command->add_flag("--yes", arguments->yes, "Do not ask, and remove the nodes despite any risk");
  command->callback([context, arguments] { Resizer(context, arguments.get()).Run(); });
}

}  // namespace holdfast
