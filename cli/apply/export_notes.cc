#include "cli/apply/export_notes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/shell_command.h"
#include "base/url.h"
#include "cli/apply/apply_checks.h"
#include "cli/apply/push_section.h"
#include "client/duration.h"
#include "proto/holdfast/auth/v1/auth.pb.h"
#include "proto/holdfast/placement/v1/placement.pb.h"
#include "server/auth/permissions.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

using ExportLines = std::vector<std::string>;

constexpr size_t kExportNoteNamesMax = 10;
constexpr uint32_t kShardsOfANewCluster = 16;

bool IsRetryOfANewCluster(const v1::RetryPolicy& retry) {
  return retry.max_attempts() == 25 && FromProto(retry.backoff_min()) == absl::Seconds(1) &&
         FromProto(retry.backoff_max()) == absl::Hours(1) && retry.multiplier_percent() == 200;
}

bool IsPlacementOfANewCluster(const placement::v1::PlacementView& view) {
  const placement::v1::PlacementPolicy& policy = view.settings();
  return policy.replicas() == 0 && policy.balance() &&
         FromProto(policy.repair_after()) == absl::Minutes(10) &&
         std::all_of(view.shards().begin(), view.shards().end(),
                     [](const auto& shard) { return shard.pinned().empty(); });
}

bool HasFieldsOfANewerNode(const google::protobuf::Message& message) {
  return !message.GetReflection()->GetUnknownFields(message).empty();
}

std::string ExportNameList(const std::vector<std::string>& names) {
  const size_t shown = std::min(names.size(), kExportNoteNamesMax);
  return absl::StrCat(
      absl::StrJoin(names.begin(), names.begin() + static_cast<ptrdiff_t>(shown), ", "),
      shown < names.size() ? absl::StrCat(" and ", names.size() - shown, " more") : "");
}

// Nothing if there are no names.
void AddExportLine(const char* what, const std::vector<std::string>& names,
                   const std::string& advice, ExportLines* lines) {
  if (names.empty()) return;
  lines->push_back(absl::StrCat("left out: ", what, " ", ExportNameList(names), ". ", advice));
}

void AddPlacementExportLine(Client* client, ExportLines* lines) {
  const auto view = client->Call<placement::v1::PlacementView>(
      "/holdfast.placement.v1.Placement/GetPlacement", placement::v1::GetPlacementRequest());
  if (view.ok() && IsPlacementOfANewCluster(*view)) return;
  lines->push_back(absl::StrCat("left out: ", view.ok() ? "the" : "any",
                                " placement settings and pins. See holdfast cluster placement"));
}

void AddTokenExportLine(Client* client, ExportLines* lines) {
  const auto list = client->Call<auth::v1::ListTokensResponse>(
      "/holdfast.auth.v1.Tokens/ListTokens", auth::v1::ListTokensRequest());
  if (list.ok() && list->tokens().empty()) return;
  lines->push_back(absl::StrCat("left out: ", list.ok() ? "the" : "any",
                                " tokens, with their limits. See holdfast token list"));
}

// Skips the calls that the caller's token forbids, since the audit log would show each refusal.
void AddClusterExportLines(Client* client, ExportLines* lines) {
  if (const auto node = client->GetNodeInfo();
      node.ok() && node->shards() != kShardsOfANewCluster) {
    lines->push_back(absl::StrCat("left out: the number of shards. Start a new cluster with ",
                                  "--shards ", node->shards(), " to keep each queue in its shard"));
  }
  const auth::Permissions own = FetchOwnPermissions(client);
  if (!own.MayAll(auth::Permission::kInspect)) {
    lines->push_back("left out: any queues that you may not inspect");
  }
  if (own.MayAll(auth::Permission::kMonitor)) {
    AddPlacementExportLine(client, lines);
  } else {
    lines->push_back("left out: any placement settings and pins, which you may not see");
  }
  if (own.MayAll(auth::Permission::kAdmin)) {
    AddTokenExportLine(client, lines);
  } else {
    lines->push_back("left out: any tokens and their limits, which you may not see");
  }
}

}  // namespace

void ExportNotes::AddQueue(const v1::Queue& queue) {
  if (queue.paused()) paused_.push_back(queue.name());
  if (HasFieldsOfANewerNode(queue)) with_unknown_fields_.push_back(queue.name());
  if (queue.retry_policy_is_default() && !IsRetryOfANewCluster(queue.retry_policy())) {
    with_default_retry_.push_back(queue.name());
  }
}

void ExportNotes::AddGroup(const std::string& name, const v1::GroupOverrides& overrides) {
  if (overrides.paused()) paused_groups_.push_back(name);
  if (HasFieldsOfANewerNode(overrides)) with_unknown_fields_.push_back(name);
}

void ExportNotes::AddSchedule(const schedule::v1::Schedule& stored) {
  if (stored.paused()) paused_schedules_.push_back(stored.queue() + ":" + stored.name());
  if (HasFieldsOfANewerNode(stored) || HasFieldsOfANewerNode(stored.job())) {
    with_unknown_fields_.push_back(stored.queue() + ":" + stored.name());
  }
}

void ExportNotes::AddPush(const std::string& queue, const push::v1::PushSettings& settings,
                          const YamlNode& section) {
  if (std::any_of(settings.subscribers().begin(), settings.subscribers().end(),
                  [](const push::v1::Subscriber& each) { return !each.url().empty(); })) {
    signing_.push_back(queue);
  }
  if (std::any_of(settings.subscribers().begin(), settings.subscribers().end(),
                  [](const auto& each) {
                    return HasKeyInPath(SplitUrl(each.url())) && !IsSubscriberLabel(each.url());
                  })) {
    with_keys_in_paths_.push_back(queue);
  }
  if (HasKeptValues(section)) with_kept_values_.push_back(queue);
  if (HasFieldsOfANewerNode(settings)) with_unknown_fields_.push_back(queue + " (push)");
}

std::vector<std::string> ExportNotes::Lines(Client* client) const {
  ExportLines lines;
  AddExportLine("the signing secrets of", signing_,
                "Another cluster makes new ones, unless you add the key secret. See holdfast push "
                "show " +
                    (signing_.size() == 1 ? ShellWord(signing_.front()) : "QUEUE") + " --secrets",
                &lines);
  AddExportLine("header values, or secret parts of URLs, of", with_kept_values_,
                "For another cluster, replace each keep with {env: NAME} or {file: PATH}", &lines);
  AddExportLine("the pauses of", paused_, "In another cluster, they hand out their jobs", &lines);
  AddExportLine("the pauses of the groups", paused_groups_,
                "To declare one, add 'paused: true' to the group", &lines);
  AddExportLine("the pauses of the schedules", paused_schedules_, "In another cluster, they run",
                &lines);
  AddExportLine("the cluster's default retry policy, which applies to", with_default_retry_,
                "See holdfast queue defaults", &lines);
  AddExportLine("fields that this command line does not know, of", with_unknown_fields_,
                "Export with the node's version", &lines);
  AddClusterExportLines(client, &lines);
  if (!with_keys_in_paths_.empty()) {
    lines.push_back(
        absl::StrCat("warning: the export shows URLs whose paths look secret, of ",
                     ExportNameList(with_keys_in_paths_),
                     ". Before you commit it, replace them with {env: NAME} or {file: PATH}"));
  }
  return lines;
}

}  // namespace holdfast
