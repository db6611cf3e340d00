#include "cli/placement/switchover_command.h"

#include <algorithm>
#include <cstdint>
#include <cstdio>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "cli/cluster/cluster_output.h"
#include "cli/flags/confirmation.h"
#include "cli/flags/terminal.h"
#include "cli/jobs/wait_command.h"
#include "cli/placement/switchover_state.h"

namespace holdfast {
namespace {

namespace plv1 = placement::v1;

constexpr absl::Duration kSwitchoverTimeout = absl::Minutes(10);
// A standby is unprotected for a moment after an election, and for 6 s after its demotion.
constexpr absl::Duration kSwitchoverGrace = absl::Seconds(20);
constexpr absl::Duration kSwitchoverPause = absl::Milliseconds(200);

struct SwitchoverArguments {
  std::string to;
  std::optional<absl::Duration> timeout;
  bool dry_run = false;
  bool yes = false;
};

absl::StatusOr<std::set<uint64_t>> ParseSwitchoverTargets(const std::string& text) {
  std::set<uint64_t> targets;
  const std::vector<std::string> words = absl::StrSplit(text, ',');
  for (std::string word : words) {
    absl::StripAsciiWhitespace(&word);
    const uint64_t node = ParseNumber(word).value_or(0);
    if (node == 0) {
      return absl::InvalidArgumentError(
          absl::StrCat("--to: '", text, "' is not a list of node ids, such as 10,11,12"));
    }
    if (!targets.insert(node).second) {
      return absl::InvalidArgumentError(absl::StrCat("--to names node ", node, " twice"));
    }
  }
  return targets;
}

// Anything else may pass, even a refusal: the cluster demotes no voter while too many are down.
bool EndsSwitchover(const absl::Status& status) {
  return absl::IsPermissionDenied(status) || absl::IsUnauthenticated(status) ||
         absl::IsUnimplemented(status) || absl::IsInvalidArgument(status);
}

// One run of the command.
class Switchover {
 public:
  Switchover(CliContext* context, const SwitchoverArguments* arguments, std::set<uint64_t> targets)
      : context_(context),
        arguments_(*arguments),
        timeout_(arguments->timeout.value_or(kSwitchoverTimeout)),
        targets_(std::move(targets)) {}

  void Run() {
    if (!AwaitReadiness() || !Confirm()) return;
    if (arguments_.dry_run) {
      for (const uint64_t id : state_.ToPromote()) Record(Change::kPromote, id);
      for (const uint64_t id : state_.ToDemote()) Record(Change::kDemote, id);
    } else if (!AwaitEnd()) {
      return;
    }
    const std::string endpoints = state_.Endpoints(placement_);
    if (context_->json()) {
      nlohmann::json json = {
          {"promoted", promoted_}, {"demoted", demoted_}, {"dry_run", arguments_.dry_run}};
      if (!arguments_.dry_run) json["endpoints"] = endpoints;
      context_->PrintJson(json);
    } else if (arguments_.dry_run) {
      context_->Say("nothing was changed");
    } else {
      context_->Say(absl::StrCat("the cluster now runs on ", TargetsText()));
      // A node that has always been alone has no address.
      if (!endpoints.empty())
        context_->Say(absl::StrCat("connect the clients to ", Printable(endpoints)));
    }
  }

 private:
  enum class Change : uint8_t { kPromote, kDemote };

  // This and the next two return false after they have reported a failure.
  bool AwaitReadiness() {
    const MonotonicTime deadline = MonotonicTime::Now() + std::min(timeout_, kSwitchoverGrace);
    for (;;) {
      absl::Status status = FetchView();
      if (status.ok()) status = state_.CheckPossible();
      if (!status.ok()) return Refuse(status);
      const std::string obstacle = state_.Obstacle();
      if (obstacle.empty()) return true;
      if (MonotonicTime::Now() >= deadline) {
        return Refuse(absl::FailedPreconditionError("cannot switch over: " + obstacle));
      }
      ShowAndPause(TargetsText() + " to be ready");
    }
  }

  bool Confirm() {
    for (const std::string& warning : state_.Warnings()) {
      std::fprintf(stderr, "holdfast: warning: %s\n", warning.c_str());
    }
    if (arguments_.dry_run || arguments_.yes || !WasTypedAtTerminal()) return true;
    const std::vector<uint64_t> others = state_.ToDemote();
    if (others.empty() && state_.ToPromote().empty()) return true;
    const std::string question = absl::StrCat(
        "switch over ", others.empty() ? "" : "from " + NumberedText("node", others) + " ", "to ",
        TargetsText());
    // The answer may take long, so check again.
    return AskToConfirm(context_, question) && AwaitReadiness();
  }

  bool AwaitEnd() {
    const MonotonicTime deadline = MonotonicTime::Now() + timeout_;
    for (;;) {
      const absl::StatusOr<std::string> step = Advance();
      if (!step.ok() && EndsSwitchover(step.status())) return Refuse(step.status());
      if (const absl::Status status = CheckUndisturbed(); !status.ok()) return Refuse(status);
      if (step.ok() && step->empty()) return true;
      const std::string awaited =
          step.ok() ? *step
                    : absl::StrCat("a call to succeed (",
                                   Printable(std::string(step.status().message())), ")");
      if (MonotonicTime::Now() >= deadline) {
        std::fprintf(stderr,
                     "holdfast: timed out while waiting for %s. To continue, run the command "
                     "again. To go back, run it with the old voters\n",
                     awaited.c_str());
        context_->SetExit(kExitJobPending);
        return false;
      }
      ShowAndPause(awaited);
    }
  }

  // Makes the changes that are due. Returns what it waits for then, or "" at the end.
  absl::StatusOr<std::string> Advance() {
    RETURN_IF_ERROR(PromoteTargets());
    RETURN_IF_ERROR(FetchView());
    if (!IsViewCurrent()) return absl::StrCat("node ", view_.node_id(), " to learn of the change");
    RETURN_IF_ERROR(CheckUndisturbed());
    if (std::string awaited = state_.AwaitedPromotion(); !awaited.empty()) return awaited;
    if (const std::vector<uint64_t> others = state_.ToDemote(); !others.empty()) {
      for (const uint64_t id : others) {
        RETURN_IF_ERROR(ChangeMember(&v1::Cluster::Stub::DemoteMember, id));
        Record(Change::kDemote, id);
      }
      return NumberedText("node", others) + " to hand over";
    }
    ASSIGN_OR_RETURN(placement_, context_->client().Call<plv1::PlacementView>(
                                     "/holdfast.placement.v1.Placement/GetPlacement",
                                     plv1::GetPlacementRequest()));
    return state_.AwaitedDemotion(placement_);
  }

  // Includes the targets that seem to vote, because the view may be older than their demotion.
  absl::Status PromoteTargets() {
    for (const uint64_t id : targets_) {
      if (asked_.contains(id)) continue;
      RETURN_IF_ERROR(ChangeMember(&v1::Cluster::Stub::PromoteMember, id));
      asked_.insert(id);
      if (std::ranges::count(state_.ToPromote(), id) > 0) Record(Change::kPromote, id);
    }
    return absl::OkStatus();
  }

  // Two switch-overs in opposite directions must not undo each other without end.
  absl::Status CheckUndisturbed() const {
    RETURN_IF_ERROR(state_.CheckPossible());
    if (asked_ != targets_ || !IsViewCurrent()) return absl::OkStatus();
    const std::vector<uint64_t> undone = state_.ToPromote();
    if (undone.empty()) return absl::OkStatus();
    return absl::AbortedError(
        absl::StrCat("another command has demoted ", NumberedText("node", undone),
                     ", so this switch-over ends; see holdfast cluster status"));
  }

  template <class Request>
  absl::Status ChangeMember(grpc::Status (v1::Cluster::Stub::*method)(grpc::ClientContext*,
                                                                      const Request&,
                                                                      v1::ClusterView*),
                            uint64_t id) {
    Request request;
    request.set_node_id(id);
    ASSIGN_OR_RETURN(const v1::ClusterView changed, context_->client().Call(method, request));
    version_ = std::max(version_, changed.version());
    return absl::OkStatus();
  }

  absl::Status FetchView() {
    ASSIGN_OR_RETURN(
        view_, context_->client().Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest()));
    return absl::OkStatus();
  }

  bool IsViewCurrent() const { return view_.version() >= version_; }

  std::string TargetsText() const {
    return NumberedText("node", std::vector<uint64_t>(targets_.begin(), targets_.end()));
  }

  void Record(Change change, uint64_t id) {
    if (!(change == Change::kPromote ? promoted_ : demoted_).insert(id).second) return;
    context_->Say(absl::StrCat(change == Change::kPromote ? "promote node " : "demote node ", id));
  }

  bool Refuse(const absl::Status& status) {
    context_->Fail(status);
    return false;
  }

  void ShowAndPause(const std::string& awaited) {
    if (awaited != shown_ && !context_->json()) {
      std::fprintf(stderr, "waiting for %s\n", awaited.c_str());
    }
    shown_ = awaited;
    absl::Notification().WaitForNotificationWithTimeout(kSwitchoverPause);
  }

  CliContext* const context_;
  const SwitchoverArguments& arguments_;
  const absl::Duration timeout_;
  const std::set<uint64_t> targets_;
  v1::ClusterView view_;
  const SwitchoverState state_{&view_, &targets_};
  plv1::PlacementView placement_;
  uint64_t version_ = 0;      // of the members, with this run's changes
  std::set<uint64_t> asked_;  // the targets whose promotion the cluster has acknowledged
  std::set<uint64_t> promoted_;
  std::set<uint64_t> demoted_;
  std::string shown_;
};

}  // namespace

void AddSwitchoverCommand(CLI::App* cluster, CliContext* context) {
  const auto arguments = std::make_shared<SwitchoverArguments>();
  CLI::App* const command = cluster->add_subcommand(
      "switchover", "Makes standbys the voters, and the other voters standbys, without a loss");
  command->add_option("--to", arguments->to, "The ids of the new voters, such as 10,11,12")
      ->type_name("NODES")
      ->required();
  AddDuration(command, "--wait-timeout", &arguments->timeout,
              "Stop waiting after this long, with exit code 10; default: 10m");
  command->add_flag("--dry-run", arguments->dry_run, "Only check the nodes and list the steps");
  AddYesFlag(command, &arguments->yes);
  command->callback([context, arguments] {
    absl::StatusOr<std::set<uint64_t>> targets = ParseSwitchoverTargets(arguments->to);
    if (!targets.ok()) return context->Misuse(targets.status());
    Switchover(context, arguments.get(), *std::move(targets)).Run();
  });
}

}  // namespace holdfast
