#include "server/services/support/shareable.h"

#include <google/protobuf/message.h>
#include <google/protobuf/util/json_util.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>
#include <variant>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "server/auth/secret.h"
#include "server/config/serve_settings.h"

namespace holdfast {
namespace {

constexpr char kWithheld[] = "(withheld)";

// clang-format off
// The messages of the other problems of queues quote a reason for a pause, a receiver's error, or
// the name of a worker, batch or schedule. The log uses these kinds as events, too.
constexpr std::string_view kShareableQueueProblems[] = {
    "outbox_stuck", "queue_buried", "queue_expiring", "queue_failing", "queue_groups_paused",
    "queue_groups_stopped", "queue_growing", "queue_held", "queue_late", "queue_no_workers",
    "worker_blocked", "group_suspended", "workflow_stranded", "queue_unmatched",
    "workers_too_old", "queue_awaits_answers", "queue_dead_letters"};

// The events of libraries are absent, because they may quote headers, requests and stored keys.
constexpr std::string_view kShareableEvents[] = {
    "anonymous_caller", "audit", "audit_log_failed", "ballast_released", "ballast_restored",
    "clock_recovered", "clock_skew", "data_damaged", "data_raised", "data_rebuilding",
    "detour_ended", "raise_waits",
    "disk_filling", "disk_full", "disk_recovered", "disk_sick", "disk_well", "http_port_taken",
    "jwt_keys_loaded", "link_broken", "member_caught_up", "member_connected", "member_lagging",
    "member_lost", "member_refused", "notify_failed", "plaintext_listener", "problem_ended",
    "queue_recovered", "quorum_lost", "quorum_recovered", "recovery_refused", "recovery_waiting",
    "replica_dropped", "second_cluster", "settings_changed", "settings_need_restart",
    "settings_reloaded", "shard_recovered", "slow_sync", "standby_protected",
    "standby_unprotected", "task_ended", "tls_expiring", "tls_refused", "tls_reload_failed",
    "tls_reloaded", "token_files_loaded"};

// Fields with a number are always safe.
constexpr std::string_view kShareableFields[] = {
    "action", "kind", "listener", "log_level", "peer", "queue", "result", "state"};

constexpr std::string_view kShareableLabels[] = {
    "avoidable", "cluster_id", "code", "kind", "le", "listener", "majority_zone", "member",
    "method", "node_id", "queue", "reason", "result", "safety", "shard", "state", "version"};

// The forms of settings whose values are checked, and so cannot hold a secret.
constexpr std::string_view kShareableForms[] = {
    "ADDRESS", "DURATION", "HOST:PORT", "HOST:PORT,...", "ID=HOST:PORT,...", "LEVEL", "NUMBER",
    "SIZE", "all|3|5", "builtin|library", "off|allow|prefer|require", "optional|required",
    "text|json", "yes|no"};
constexpr std::string_view kShareableSettings[] = {
    "data-dir", "http-hosts", "memory", "push-allow", "shards", "sqs-region", "sync", "zone"};
// clang-format on

bool IsListedIn(std::span<const std::string_view> list, std::string_view word) {
  return std::ranges::find(list, word) != list.end();
}

bool HasShareableMessage(const LoggedLine& record) {
  // Debug lines explain what was wrong with a client's request.
  if (record.severity == Severity::kDebug) return false;
  if (record.event == "rocksdb") {
    return record.message.find("] Stalling writes because") != std::string_view::npos ||
           record.message.find("] Stopping writes because") != std::string_view::npos;
  }
  return record.event.empty() || IsListedIn(kShareableEvents, record.event) ||
         IsListedIn(kShareableQueueProblems, record.event);
}

void CleanJsonStrings(nlohmann::ordered_json* json) {
  if (json->is_string()) *json = ShareableText(json->get_ref<const std::string&>());
  if (!json->is_structured()) return;
  for (nlohmann::ordered_json& item : *json) CleanJsonStrings(&item);
}

std::string CleanJsonOf(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  options.always_print_primitive_fields = true;
  std::string text;
  if (!google::protobuf::util::MessageToJsonString(message, &text, options).ok()) return "null\n";
  auto json = nlohmann::ordered_json::parse(text, nullptr, /*allow_exceptions=*/false);
  if (json.is_discarded()) return "null\n";
  CleanJsonStrings(&json);
  return json.dump(1, ' ', false, nlohmann::json::error_handler_t::replace) + "\n";
}

// The position of the quote that ends a label's value, or the size of `text`.
size_t EndOfLabelValue(std::string_view text, size_t at) {
  while (at < text.size() && text[at] != '"') at += text[at] == '\\' ? 2 : 1;
  return std::min(at, text.size());
}

}  // namespace

std::string ShareableText(std::string_view text) {
  std::string clean = auth::WithoutSecrets(std::string(text));
  for (size_t at = clean.find("://"); at != std::string::npos; at = clean.find("://", at)) {
    // A URL may contain spaces, so it ends only where a message goes on to the cause.
    const size_t end = std::min(clean.find(": ", at), clean.size());
    while (at > 0 && absl::ascii_isalpha(static_cast<unsigned char>(clean[at - 1]))) --at;
    clean.replace(at, end - at, "(URL)");
  }
  return Printable(clean);
}

std::string ShareableLogLine(const LoggedLine& record) {
  constexpr const char* kLevels[] = {"debug", "info", "warning", "error"};
  const auto cut = [](std::string_view text) {
    // Printable mends a character that the cut has split.
    return Printable(ShareableText(text).substr(0, kShareableLineBytesMax));
  };
  std::string line = absl::StrCat(
      absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ ", absl::FromChrono(record.time), absl::UTCTimeZone()),
      kLevels[static_cast<size_t>(record.severity)], " ",
      HasShareableMessage(record) ? cut(record.message) : kWithheld);
  if (!record.event.empty()) absl::StrAppend(&line, " event=", std::string(record.event));
  for (const LogField& field : record.fields) {
    const std::string name(field.name);
    if (const uint64_t* const number = std::get_if<uint64_t>(&field.value)) {
      absl::StrAppend(&line, " ", name, "=", *number);
    } else if (IsListedIn(kShareableFields, name)) {
      absl::StrAppend(&line, " ", name, "=\"", cut(std::get<std::string>(field.value)), "\"");
    }
  }
  return line + "\n";
}

std::string ShareableMetrics(std::string_view text) {
  std::map<std::string_view, size_t> numbers;
  std::string out;
  size_t done = 0;
  for (size_t at = text.find("=\""); at != std::string_view::npos; at = text.find("=\"", done)) {
    const size_t name = text.find_last_of("{,", at) + 1;
    const size_t end = EndOfLabelValue(text, at + 2);
    const std::string_view value = text.substr(at + 2, end - at - 2);
    out += text.substr(done, at + 2 - done);
    if (IsListedIn(kShareableLabels, text.substr(name, at - name))) {
      out += auth::WithoutSecrets(std::string(value));
    } else {
      absl::StrAppend(&out, "#", numbers.try_emplace(value, numbers.size() + 1).first->second);
    }
    done = end;
  }
  out += text.substr(done);
  return out;
}

std::string ShareableSettings(const ServeConfig& config) {
  const ServeConfig defaults;
  std::string text;
  for (const ServeSetting& setting : ServeSettings()) {
    const std::string value = setting.write(config);
    const bool is_shown = value == setting.write(defaults) ||
                          IsListedIn(kShareableForms, setting.form) ||
                          IsListedIn(kShareableSettings, setting.name);
    absl::StrAppend(&text, setting.name, " = ", is_shown ? ShareableText(value) : kWithheld, "\n");
  }
  return text;
}

std::string ShareableJson(const v1::NodeInfo& info) { return CleanJsonOf(info); }
std::string ShareableJson(const v1::Member& member) { return CleanJsonOf(member); }
std::string ShareableJson(const v1::ClusterView& cluster) { return CleanJsonOf(cluster); }
std::string ShareableJson(const placement::v1::PlacementView& placement) {
  return CleanJsonOf(placement);
}

std::string ShareableJson(manage::v1::Overview overview) {
  for (manage::v1::Problem& problem : *overview.mutable_problems()) {
    if (problem.queue().empty() || IsListedIn(kShareableQueueProblems, problem.kind())) continue;
    problem.set_message(kWithheld);
  }
  return CleanJsonOf(overview);
}

}  // namespace holdfast
