#include "cli/jobs/why_output.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/shell_command.h"
#include "cli/flags/values.h"

namespace holdfast {
namespace {

// Rounded down. A unit begins at two, so that "1 h" cannot stand for 119 minutes.
std::string RoughSpanText(const google::protobuf::Timestamp& begin,
                          const google::protobuf::Timestamp& end) {
  constexpr int64_t kMinute = 60;
  constexpr int64_t kHour = 60 * kMinute;
  constexpr int64_t kDay = 24 * kHour;
  const int64_t seconds = end.seconds() - begin.seconds() - (end.nanos() < begin.nanos() ? 1 : 0);
  if (seconds < 1) return "less than 1 s";
  if (seconds < 2 * kMinute) return absl::StrCat(seconds, " s");
  if (seconds < 2 * kHour) return absl::StrCat(seconds / kMinute, " min");
  if (seconds < 2 * kDay) return absl::StrCat(seconds / kHour, " h");
  return absl::StrCat(seconds / kDay, " days");
}

// True if the end of the wait brings only an attempt, which may well fail like the last.
bool EndsInRetry(const manage::v1::WaitCause& cause, const manage::v1::WhyResponse& answer) {
  if (cause.kind() == "backoff" || cause.kind() == "group_retry") return true;
  return cause.kind() == "delay" && std::ranges::any_of(answer.causes(), [](const auto& other) {
           return other.kind() == "subscriber_failing" || other.kind() == "subscriber_down";
         });
}

// The lines below a cause, or "".
std::string OutlookLines(const manage::v1::WaitCause& cause,
                         const manage::v1::WhyResponse& answer) {
  std::string command = cause.advised() || cause.needs_action() ? Printable(cause.command()) : "";
  if (!command.empty() && !cause.cost().empty()) command += "\n  " + Printable(cause.cost());
  // Closing a batch too early would report a success without the jobs that are still to come.
  const char* const lead = cause.kind() == "batch_open" ? "If it has all its jobs: " : "To go on: ";
  if (cause.needs_action()) return command.empty() ? "" : lead + command + "\n";
  if (!cause.has_until() && command.empty()) return "";
  const char* const end =
      EndsInRetry(cause, answer) ? "The next attempt is due in " : "This ends by itself in ";
  const std::string outlook = cause.has_until()
                                  ? absl::StrCat(end, RoughSpanText(answer.time(), cause.until()),
                                                 ", at ", TimeText(cause.until()), ".")
                                  : "This may end by itself.";
  return absl::StrCat(outlook, command.empty() ? "" : " To cut it short: ", command, "\n");
}

nlohmann::json WaitCauseJson(const manage::v1::WaitCause& cause) {
  nlohmann::json out = {
      {"kind", cause.kind()}, {"message", cause.message()}, {"needs_action", cause.needs_action()}};
  if (cause.has_since()) out["since"] = TimeText(cause.since());
  if (cause.has_until()) out["until"] = TimeText(cause.until());
  if (!cause.command().empty()) out["command"] = cause.command();
  if (!cause.cost().empty()) out["cost"] = cause.cost();
  if (cause.advised()) out["advised"] = true;
  if (cause.job_id() != 0) out["job_id"] = cause.job_id();
  if (!cause.group().empty()) out["group"] = cause.group();
  if (!cause.other_queue().empty()) out["other_queue"] = cause.other_queue();
  if (!cause.batch().empty()) out["batch"] = cause.batch();
  if (!cause.step().empty()) out["step"] = cause.step();
  if (cause.open_children() != 0) out["open_children"] = cause.open_children();
  return out;
}

}  // namespace

nlohmann::json WhyJson(const manage::v1::WhyResponse& answer) {
  const auto& nodes = answer.unreachable_node_ids();
  nlohmann::json out = {
      {"queue", answer.queue()},
      {"summary", answer.summary()},
      {"causes", nlohmann::json::array()},
      {"time", TimeText(answer.time())},
      {"unreachable_node_ids", std::vector<uint64_t>(nodes.begin(), nodes.end())}};
  for (const manage::v1::WaitCause& cause : answer.causes()) {
    out["causes"].push_back(WaitCauseJson(cause));
  }
  return out;
}

std::string WhyText(const manage::v1::WhyResponse& answer) {
  std::string text = Printable(answer.summary());
  if (answer.causes().empty()) return text + ". Nothing is waiting.\n";
  const char* opening = ", but ";
  for (const manage::v1::WaitCause& cause : answer.causes()) {
    absl::StrAppend(&text, opening, Printable(cause.message()));
    if (cause.has_since()) text += " (for " + RoughSpanText(cause.since(), answer.time()) + ")";
    text += ".\n" + OutlookLines(cause, answer);
    opening = "Also, ";
  }
  return text;
}

}  // namespace holdfast
