#include "cli/security/cluster_check.h"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/notification.h"
#include "base/monotonic_time.h"
#include "base/printable.h"
#include "cli/cluster/cluster_health.h"
#include "proto/holdfast/placement/v1/placement.pb.h"
#include "server/auth/calendar.h"
#include "server/cluster/status/finding_list.h"

namespace holdfast {
namespace {

// As in the alert for backups.
constexpr absl::Duration kCheckedBackupAgeMax = absl::Hours(26);
constexpr absl::Duration kCheckClusterEvery = absl::Seconds(1);

struct ClusterVerdict {
  const char* name;
  const char* success;
  std::string failure;

  bool ok() const { return failure.empty(); }
};

std::string WhyMemberIsOpen(const v1::NodeStatus& status) {
  if (!status.requires_tls()) {
    return " accepts clients without TLS. Set tls-dir, remove any tls-mode, and restart it";
  }
  if (!status.requires_tokens()) {
    return " accepts clients without a token. Set auth = required, and restart it";
  }
  const std::string door = FindingOf(status, "node_open");
  return door.empty() ? "" : ": " + door;
}

std::vector<ClusterVerdict> JudgeCluster(const v1::ClusterView& view) {
  return {{"security", "every node requires TLS and tokens", WhyClusterIsOpen(view)},
          {"backup", "the last one is less than 26 hours old",
           WhyBackupIsMissing(view, auth::CalendarNow())},
          {"redundancy", "the cluster can lose any one node", WhyNoNodeCanBeLost(view)},
          {"restart", "no node has found a file that would stop its next start",
           WhyNodeCannotRestart(view)}};
}

// It appears only as a failure, because no node can rule out a cluster that it does not reach.
void AddSecondClusterVerdict(const v1::ClusterView& view, std::vector<ClusterVerdict>* verdicts) {
  for (const v1::Member& member : view.members()) {
    const std::string why = FindingOf(member.status(), "second_cluster");
    if (why.empty()) continue;
    verdicts->insert(verdicts->begin(), {"second_cluster", "", why});
    return;
  }
}

void PrintClusterVerdicts(const std::vector<ClusterVerdict>& verdicts, CliContext* context) {
  nlohmann::json json;
  for (const ClusterVerdict& verdict : verdicts) {
    const std::string text = verdict.ok() ? verdict.success : verdict.failure;
    json[verdict.name] = {{"ok", verdict.ok()}, {"text", text}};
    context->Say(
        absl::StrCat(verdict.ok() ? "ok      " : "FAILED  ", verdict.name, ": ", Printable(text)));
    if (!verdict.ok()) context->SetExit(kExitRefused);
  }
  if (context->json()) context->PrintJson(json);
}

// For this call, the nodes read the files of their next start. A status then has their findings.
void RequestFileCheck(Client* client) {
  client
      ->Call<placement::v1::PlacementView>("/holdfast.placement.v1.Placement/GetPlacement",
                                           placement::v1::GetPlacementRequest())
      .IgnoreError();
}

void RunClusterCheck(absl::Duration wait, CliContext* context) {
  const MonotonicTime deadline = MonotonicTime::Now() + wait;
  for (;;) {
    RequestFileCheck(&context->client());
    const auto view =
        context->client().Call(&v1::Cluster::Stub::GetCluster, v1::GetClusterRequest());
    const bool is_last = MonotonicTime::Now() >= deadline || context->exit_code() != kExitOk;
    if (view.ok()) {
      std::vector<ClusterVerdict> verdicts = JudgeCluster(*view);
      AddSecondClusterVerdict(*view, &verdicts);
      if (is_last || std::ranges::all_of(verdicts, &ClusterVerdict::ok)) {
        return PrintClusterVerdicts(verdicts, context);
      }
    } else if (is_last || absl::IsUnauthenticated(view.status()) ||
               absl::IsPermissionDenied(view.status())) {
      return context->Fail(view.status());
    }
    absl::Notification().WaitForNotificationWithTimeout(kCheckClusterEvery);
  }
}

}  // namespace

std::string WhyClusterIsOpen(const v1::ClusterView& view) {
  std::string unknown;
  for (const v1::Member& member : view.members()) {
    const std::string name = absl::StrCat("node ", member.node_id());
    if (member.has_status()) {
      if (const std::string why = WhyMemberIsOpen(member.status()); !why.empty()) return name + why;
    } else if (member.disk_id() != 0 && member.state() != v1::MEMBER_STATE_LEAVING) {
      // A node that runs without TLS looks like this to the others.
      unknown = name +
                " does not respond, so its settings are unknown. Start it with the same "
                "settings as the others";
    }
  }
  for (const v1::Member& member : view.members()) {
    if (std::string why = FindingOf(member.status(), "tokens_differ"); !why.empty()) return why;
  }
  return unknown;
}

std::string WhyBackupIsMissing(const v1::ClusterView& view, absl::Time now) {
  int64_t last_seconds = 0;
  for (const v1::Member& member : view.members()) {
    last_seconds = std::max(last_seconds, member.status().last_backup_time().seconds());
  }
  const absl::Duration age = now - absl::FromUnixSeconds(last_seconds);
  if (age < kCheckedBackupAgeMax) return "";
  return absl::StrCat(
      last_seconds == 0 ? "no node knows of one"
                        : absl::StrCat("the last one is ", absl::ToInt64Hours(age), " hours old"),
      ". Enable holdfast-backup.timer, or schedule backups yourself. If the timer is on, read "
      "journalctl -u holdfast-backup");
}

std::string WhyNoNodeCanBeLost(const v1::ClusterView& view) {
  if (const ClusterHealth health = HealthOf(view); health.exit_code != kExitOk) {
    const bool all_respond = std::ranges::all_of(view.members(), &v1::Member::has_status);
    return absl::StrCat(health.text, all_respond ? "" : ". Start or replace each failed node",
                        ": see holdfast cluster status");
  }
  int voters = 0;
  for (const v1::Member& member : view.members()) {
    if (member.state() == v1::MEMBER_STATE_VOTER) ++voters;
  }
  if (voters < 3) {
    return absl::StrCat("the cluster needs 3 voters to survive the loss of one, but has ", voters,
                        ". Add nodes: see holdfast cluster add --help");
  }
  for (const v1::Member& member : view.members()) {
    if (!DoesQuorumNeedNode(view, member.node_id())) continue;
    return absl::StrCat("a shard would stop without node ", member.node_id(),
                        ": see holdfast cluster placement");
  }
  return "";
}

std::string WhyNodeCannotRestart(const v1::ClusterView& view) {
  for (const v1::Member& member : view.members()) {
    const std::string why = FindingOf(member.status(), "start_blocked");
    if (why.empty() || member.state() == v1::MEMBER_STATE_LEAVING) continue;
    return absl::StrCat("node ", member.node_id(), ": ", why);
  }
  return "";
}

void AddClusterCheckCommand(CLI::App* cluster, CliContext* context) {
  CLI::App* const command = cluster->add_subcommand(
      "check",
      "Fails if the cluster is open, has no recent backup, or cannot lose or restart a node");
  const auto timeout = std::make_shared<std::optional<absl::Duration>>();
  CLI::Option* const wait =
      command->add_flag("--wait")->description("Wait until the cluster passes");
  AddDuration(command, "--wait-timeout", timeout.get(), "Stop waiting after this long; default: 2m")
      ->needs(wait);
  command->callback([wait, timeout, context] {
    RunClusterCheck(wait->count() > 0 ? timeout->value_or(absl::Minutes(2)) : absl::ZeroDuration(),
                    context);
  });
}

}  // namespace holdfast
