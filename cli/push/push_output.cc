#include "cli/push/push_output.h"

#include <map>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "cli/flags/values.h"
#include "cli/output/span_text.h"

namespace holdfast {
namespace {

std::string PushModeWord(const push::v1::PushSettings& settings) {
  return EnumWord(PushMode_Name(settings.mode()), "PUSH_MODE_");
}

std::string PushStateWord(const push::v1::PushStatus& status) {
  return EnumWord(PushState_Name(status.state()), "PUSH_STATE_");
}

std::map<std::string, std::string> SortedHeadersOf(const push::v1::Subscriber& subscriber) {
  return {subscriber.headers().begin(), subscriber.headers().end()};
}

// Nothing if there is no value.
void AppendPushLine(std::string* out, const std::string& name, const std::string& value) {
  if (!value.empty()) absl::StrAppend(out, Printable(name), ": ", Printable(value), "\n");
}

void AppendPushSecretLines(std::string* out, const std::string& indent,
                           const PushSecretMessages& secrets) {
  for (const push::v1::PushSecret& secret : secrets) {
    if (!secret.has_expire_time()) {
      AppendPushLine(out, indent + "secret", secret.secret());
      continue;
    }
    AppendPushLine(out, indent + "old secret",
                   absl::StrCat(secret.secret(), secret.secret().empty() ? "" : " ", "signs until ",
                                TimeText(secret.expire_time())));
  }
}

void AppendPushActivityLines(std::string* out, const CliContext& context, const std::string& queue,
                             const push::v1::SubscriberActivity& activity) {
  const std::string reason = activity.reason().empty() ? "" : " (" + activity.reason() + ")";
  AppendPushLine(out, "  pace",
                 absl::StrCat(activity.in_flight(), " in flight, limit ", activity.limit(),
                              activity.paced() ? " (--push-pace fixed would allow more)" : ""));
  if (activity.unfinished_responses() > 0) {
    AppendPushLine(out, "  unfinished responses",
                   absl::StrCat(activity.unfinished_responses(), ", which count as failures"));
  }
  if (activity.has_hold_end_time()) {
    AppendPushLine(
        out, "  on hold",
        absl::StrCat("until ", TimeText(activity.hold_end_time()), reason,
                     context.Pastable(". To end it: holdfast resume "), ShellWord(queue)));
  }
  if (activity.has_down_time()) {
    AppendPushLine(out, "  down", absl::StrCat("since ", TimeText(activity.down_time()), reason));
  } else if (!activity.has_hold_end_time()) {
    AppendPushLine(out, "  failing", activity.reason());
  }
}

nlohmann::json PushActivityJson(const push::v1::SubscriberActivity& activity) {
  nlohmann::json out = {{"subscriber", activity.subscriber()},
                        {"limit", activity.limit()},
                        {"in_flight", activity.in_flight()}};
  if (activity.has_hold_end_time()) out["hold_end_time"] = TimeText(activity.hold_end_time());
  if (activity.has_down_time()) out["down_time"] = TimeText(activity.down_time());
  if (!activity.reason().empty()) out["reason"] = activity.reason();
  if (activity.paced()) out["paced"] = true;
  if (activity.unfinished_responses() > 0) {
    out["unfinished_responses"] = activity.unfinished_responses();
  }
  return out;
}

void AppendBacklogLine(std::string* out, const std::string& subscriber,
                       const push::v1::PushProgress& progress) {
  for (const push::v1::SubscriberBacklog& backlog : progress.backlogs()) {
    if (backlog.subscriber() != subscriber) continue;
    std::string text = absl::StrCat(progress.estimated() ? "about " : "", backlog.jobs(),
                                    backlog.jobs() == 1 ? " job" : " jobs");
    if (backlog.lag().seconds() > 0) {
      absl::StrAppend(&text, ", lag ", progress.estimated() ? "at least " : "",
                      absl::FormatDuration(absl::Seconds(backlog.lag().seconds())));
    }
    AppendPushLine(out, "  backlog", text);
    if (const uint64_t missed = backlog.missed_jobs(); missed > 0) {
      AppendPushLine(
          out, "  missed",
          absl::StrCat(progress.estimated() ? "about " : "", missed, missed == 1 ? " job" : " jobs",
                       " that other subscribers have yet to receive (", backlog.missed_reason(),
                       ")"));
    }
  }
}

void AppendSubscriberLines(std::string* out, const push::v1::Subscriber& subscriber) {
  const bool has_url = !subscriber.url().empty();
  AppendPushLine(out, "subscriber", has_url ? subscriber.url() : "queue:" + subscriber.queue());
  if (subscriber.name() != (has_url ? subscriber.url() : subscriber.queue())) {
    AppendPushLine(out, "  name", subscriber.name());
  }
  *out += PushFilterText(subscriber);
  for (const auto& [name, value] : SortedHeadersOf(subscriber)) {
    AppendPushLine(out, "  header", value.empty() ? name : absl::StrCat(name, ": ", value));
  }
  AppendPushSecretLines(out, "  ", subscriber.secrets());
}

}  // namespace

nlohmann::json PushSettingsJson(const push::v1::PushSettings& settings) {
  nlohmann::json out = {
      {"subscribers", nlohmann::json::array()}, {"mode", PushModeWord(settings)},
      {"ack_later", settings.ack_later()},      {"timeout", SpanText(settings.timeout())},
      {"concurrency", settings.concurrency()},  {"secrets", PushSecretsJson(settings.secrets())}};
  for (const push::v1::Subscriber& subscriber : settings.subscribers()) {
    nlohmann::json each = {{"name", subscriber.name()}};
    if (!subscriber.url().empty()) each["url"] = subscriber.url();
    if (!subscriber.queue().empty()) each["queue"] = subscriber.queue();
    for (const auto& [name, value] : subscriber.headers()) each["headers"][name] = value;
    if (!subscriber.match().empty()) each["match"] = PushFilterJson(subscriber);
    if (!subscriber.secrets().empty()) each["secrets"] = PushSecretsJson(subscriber.secrets());
    out["subscribers"].push_back(std::move(each));
  }
  if (settings.has_ack_time()) out["ack_time"] = SpanText(settings.ack_time());
  if (!settings.error_queue().empty()) out["error_queue"] = settings.error_queue();
  if (settings.has_ironmq()) {
    out["ironmq"] = {{"project", settings.ironmq().project()}, {"name", settings.ironmq().name()}};
  }
  if (settings.pace() == push::v1::PUSH_PACE_FIXED) out["pace"] = "fixed";
  if (settings.send_attributes()) out["send_attributes"] = true;
  for (const auto status : settings.no_retry_statuses()) out["no_retry_statuses"].push_back(status);
  if (settings.secret_per_subscriber()) out["secret_per_subscriber"] = true;
  return out;
}

nlohmann::json PushFilterJson(const push::v1::Subscriber& subscriber) {
  nlohmann::json out = nlohmann::json::array();
  for (const push::v1::AttributeMatch& match : subscriber.match()) {
    nlohmann::json each = {{"attribute", match.attribute()}};
    for (const std::string& value : match.values()) each["values"].push_back(value);
    for (const std::string& prefix : match.prefixes()) each["prefixes"].push_back(prefix);
    out.push_back(std::move(each));
  }
  return out;
}

nlohmann::json PushActivitiesJson(const push::v1::GetPushResponse& response) {
  nlohmann::json out = nlohmann::json::array();
  for (const auto& activity : response.activities()) out.push_back(PushActivityJson(activity));
  return out;
}

nlohmann::json PushProgressJson(const push::v1::PushProgress& progress) {
  nlohmann::json out = {{"backlogs", nlohmann::json::array()},
                        {"estimated", progress.estimated()},
                        {"unmatched_jobs", progress.unmatched_jobs()}};
  for (const push::v1::SubscriberBacklog& backlog : progress.backlogs()) {
    out["backlogs"].push_back({{"subscriber", backlog.subscriber()},
                               {"jobs", backlog.jobs()},
                               {"lag", SpanText(backlog.lag())}});
    if (backlog.missed_jobs() == 0) continue;
    out["backlogs"].back()["missed_jobs"] = backlog.missed_jobs();
    out["backlogs"].back()["missed_reason"] = backlog.missed_reason();
  }
  return out;
}

nlohmann::json PushSecretsJson(const PushSecretMessages& secrets) {
  nlohmann::json out = nlohmann::json::array();
  for (const push::v1::PushSecret& secret : secrets) {
    nlohmann::json each = nlohmann::json::object();
    if (!secret.secret().empty()) each["secret"] = secret.secret();
    if (secret.has_expire_time()) each["expire_time"] = TimeText(secret.expire_time());
    out.push_back(std::move(each));
  }
  return out;
}

nlohmann::json PushStatusesJson(const push::v1::GetPushStatusResponse& response) {
  nlohmann::json out = nlohmann::json::array();
  for (const push::v1::PushStatus& status : response.statuses()) {
    nlohmann::json each = {{"subscriber", status.subscriber()},
                           {"state", PushStateWord(status)},
                           {"tries", status.tries()},
                           {"status_code", status.status_code()},
                           {"message", status.message()}};
    if (status.has_last_try_time()) each["last_try_time"] = TimeText(status.last_try_time());
    if (status.has_due_time()) each["due_time"] = TimeText(status.due_time());
    if (status.has_activity()) each["activity"] = PushActivityJson(status.activity());
    out.push_back(std::move(each));
  }
  return out;
}

std::string PushSettingsText(const CliContext& context, const std::string& queue,
                             const push::v1::GetPushResponse& response) {
  const push::v1::PushSettings& settings = response.settings();
  std::string out;
  AppendPushLine(&out, "push", PushModeWord(settings));
  if (settings.subscribers().empty()) AppendPushLine(&out, "subscriber", "none, so the jobs wait");
  for (const push::v1::Subscriber& each : settings.subscribers()) {
    AppendSubscriberLines(&out, each);
    AppendBacklogLine(&out, each.name(), response.progress());
    for (const push::v1::SubscriberActivity& activity : response.activities()) {
      if (activity.subscriber() == each.name())
        AppendPushActivityLines(&out, context, queue, activity);
    }
  }
  if (const auto jobs = response.progress().unmatched_jobs(); jobs > 0) {
    AppendPushLine(
        &out, "unmatched",
        absl::StrCat(jobs, jobs == 1 ? " job" : " jobs", " matched no filter, and reached nobody"));
  }
  AppendPushLine(&out, "push timeout", SpanText(settings.timeout()));
  AppendPushLine(&out, "push concurrency", absl::StrCat(settings.concurrency()));
  if (settings.pace() == push::v1::PUSH_PACE_FIXED) AppendPushLine(&out, "push pace", "fixed");
  if (settings.ack_later()) {
    AppendPushLine(
        &out, "push ack later",
        "within " + (settings.has_ack_time() ? SpanText(settings.ack_time()) : "the job's lease"));
  }
  if (settings.send_attributes()) AppendPushLine(&out, "push send attributes", "on");
  AppendPushLine(&out, "push no retry statuses", absl::StrJoin(settings.no_retry_statuses(), ","));
  if (settings.has_ironmq()) {
    AppendPushLine(&out, "push ironmq",
                   absl::StrCat("project ", settings.ironmq().project(), ", queue ",
                                settings.ironmq().name()));
  }
  AppendPushLine(&out, "error queue", settings.error_queue());
  if (!settings.secret_per_subscriber()) return out + PushSecretsText(settings.secrets());
  // The queue's secrets sign nothing, so nobody should give them to a receiver.
  AppendPushLine(&out, "push secret per subscriber", "on");
  return out;
}

std::string PushFilterText(const push::v1::Subscriber& subscriber) {
  std::string out;
  for (const push::v1::AttributeMatch& match : subscriber.match()) {
    std::vector<std::string> choices;
    for (const std::string& value : match.values()) choices.push_back("is " + ShellWord(value));
    for (const std::string& prefix : match.prefixes()) {
      choices.push_back(prefix.empty() ? "has any value" : "begins with " + ShellWord(prefix));
    }
    AppendPushLine(&out, "  match",
                   ShellWord(match.attribute()) + " " + absl::StrJoin(choices, " or "));
  }
  return out;
}

std::string PushSecretsText(const PushSecretMessages& secrets) {
  std::string out;
  AppendPushSecretLines(&out, "", secrets);
  return out;
}

std::string PushStatusesText(const CliContext& context,
                             const push::v1::GetPushStatusResponse& response) {
  std::string out;
  for (const push::v1::PushStatus& status : response.statuses()) {
    AppendPushLine(&out, "subscriber", status.subscriber());
    AppendPushLine(&out, "  state", PushStateWord(status));
    if (status.state() == push::v1::PUSH_STATE_SKIPPED) {
      AppendPushLine(&out, "  message", "the job does not match the subscriber's filter");
      continue;
    }
    AppendPushLine(&out, "  tries", absl::StrCat(status.tries()));
    if (status.status_code() != 0) {
      AppendPushLine(&out, "  status", absl::StrCat(status.status_code()));
    }
    AppendPushLine(&out, "  message", status.message());
    AppendPushLine(&out, "  last try", TimeText(status.last_try_time()));
    AppendPushLine(&out,
                   status.state() == push::v1::PUSH_STATE_ACCEPTED ? "  ack due" : "  next try",
                   TimeText(status.due_time()));
    if (status.has_activity())
      AppendPushActivityLines(&out, context, response.queue(), status.activity());
  }
  return out;
}

}  // namespace holdfast
