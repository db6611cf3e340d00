#include "cli/jobs/job_line.h"

#include <cmath>
#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "base/status_macros.h"
#include "base/utf8.h"
#include "cli/flags/typed_time.h"
#include "client/duration.h"
#include "client/enqueue_options.h"

namespace holdfast {
namespace {

// Generated from queue/model/job_fields.toml (line key names). Do not edit.
constexpr const char* kJobLineKeys =
    "priority, delay, lease, ttl, group, dedup_key, dedup_scope, on_repeat, run_at, max_delay, "
    "keep_finished";
// End of generated code.

absl::Status KeyMustBe(const std::string& key, const char* expected) {
  return absl::InvalidArgumentError(absl::StrCat("\"", key, "\" must be ", expected));
}

absl::Status ReadLineDuration(const std::string& key, const nlohmann::json& value,
                              google::protobuf::Duration* to) {
  if (!value.is_string()) return KeyMustBe(key, "a string such as \"30s\"");
  const absl::StatusOr<absl::Duration> duration = ParseDuration(value.get<std::string>());
  if (!duration.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("\"", key, "\": ", duration.status().message()));
  }
  *to = ToProto(*duration);
  return absl::OkStatus();
}

absl::Status ReadLineText(const std::string& key, const nlohmann::json& value, std::string* to) {
  if (!value.is_string()) return KeyMustBe(key, "a string");
  *to = value.get<std::string>();
  return absl::OkStatus();
}

absl::StatusOr<uint32_t> ReadLineCount(const std::string& key, const nlohmann::json& value) {
  // Tools for tables write 5 as 5.0.
  const double number = value.is_number() ? value.get<double>() : -1;
  if (number < 0 || number > std::numeric_limits<uint32_t>::max() || number != std::floor(number)) {
    return KeyMustBe(key, "a whole number from 0 to 4294967295");
  }
  return static_cast<uint32_t>(number);
}

absl::Status ReadLineRunAt(const nlohmann::json& value, v1::JobSpec* job) {
  if (!value.is_string() && !value.is_number()) return KeyMustBe("run_at", "a time");
  const absl::StatusOr<absl::Time> time =
      ParseTypedTime(value.is_string() ? value.get<std::string>() : value.dump());
  if (!time.ok()) {
    return absl::InvalidArgumentError(absl::StrCat("\"run_at\": ", time.status().message()));
  }
  SetRunAt(*time, job);
  return absl::OkStatus();
}

absl::Status ReadLineAttributes(const nlohmann::json& value, v1::JobSpec* job) {
  if (!value.is_object()) return KeyMustBe("attributes", "an object of strings");
  for (const auto& [name, text] : value.items()) {
    if (!text.is_string()) return KeyMustBe("attributes", "an object of strings");
    (*job->mutable_attributes())[name] = text.get<std::string>();
  }
  return absl::OkStatus();
}

absl::Status ReadLineField(const std::string& key, const nlohmann::json& value, v1::JobSpec* job) {
  if (key == "body") return ReadLineText(key, value, job->mutable_body());
  if (key == "delay") job->clear_run_at();  // from --run-at
  // Generated from queue/model/job_fields.toml (line keys). Do not edit.
  if (key == "priority") {
    ASSIGN_OR_RETURN(const uint32_t count, ReadLineCount(key, value));
    job->set_priority(count);
    return absl::OkStatus();
  }
  if (key == "delay") return ReadLineDuration(key, value, job->mutable_delay());
  if (key == "max_delay") return ReadLineDuration(key, value, job->mutable_max_delay());
  if (key == "lease") return ReadLineDuration(key, value, job->mutable_lease());
  if (key == "ttl") return ReadLineDuration(key, value, job->mutable_ttl());
  if (key == "keep_finished") return ReadLineDuration(key, value, job->mutable_keep_finished());
  if (key == "group") return ReadLineText(key, value, job->mutable_group());
  if (key == "dedup_key") return ReadLineText(key, value, job->mutable_dedup_key());
  // End of generated code.
  if (key == "run_at") return ReadLineRunAt(value, job);
  if (key == "attributes") return ReadLineAttributes(value, job);
  if (key == "dedup_scope") {
    if (value != "window" && value != "waiting" && value != "done") {
      return KeyMustBe(key, "window, waiting or done");
    }
    job->set_dedup_scope(value == "waiting" ? v1::DEDUP_SCOPE_WAITING
                         : value == "done"  ? v1::DEDUP_SCOPE_DONE
                                            : v1::DEDUP_SCOPE_WINDOW);
  } else if (key == "on_repeat") {
    if (value != "keep" && value != "replace") return KeyMustBe(key, "keep or replace");
    job->set_on_repeat(value == "replace" ? v1::ON_REPEAT_REPLACE : v1::ON_REPEAT_UNSPECIFIED);
  } else {
    return absl::InvalidArgumentError(absl::StrCat(
        "unknown key \"", Printable(key), "\"; use body, ", kJobLineKeys, " or attributes"));
  }
  return absl::OkStatus();
}

absl::Status NotAJobLine(const std::string& cause) {
  return absl::InvalidArgumentError(
      absl::StrCat(cause, R"(; each line must be one JSON object such as {"body": "text"})"));
}

// Also refuses what the parser would drop: text after a NUL byte, and a repeated key's first value.
absl::StatusOr<nlohmann::json> ParseJobLine(const std::string& line) {
  using Event = nlohmann::json::parse_event_t;
  if (!IsUtf8(line)) return absl::InvalidArgumentError("not UTF-8; save the file as UTF-8");
  if (line.find('\0') != std::string::npos) return NotAJobLine("found a NUL byte");
  std::set<std::pair<int, std::string>> keys;
  std::optional<std::string> repeated;
  bool has_array = false;
  const auto look = [&](int depth, Event event, const nlohmann::json& value) {
    has_array |= event == Event::array_start;
    // No option takes an array, and keeping its objects would take quadratic time.
    if (has_array) return event != Event::object_start;
    if (event == Event::key && depth <= 2 &&
        !keys.emplace(depth, value.get<std::string>()).second) {
      repeated = value.get<std::string>();
    }
    return true;
  };
  try {
    nlohmann::json fields = nlohmann::json::parse(line, look);
    if (!fields.is_object()) return NotAJobLine(absl::StrCat("found a JSON ", fields.type_name()));
    if (!repeated.has_value()) return fields;
    return absl::InvalidArgumentError(absl::StrCat("\"", Printable(*repeated), "\" appears twice"));
  } catch (const nlohmann::json::parse_error& error) {
    return NotAJobLine(absl::StrCat("invalid JSON at byte ", error.byte));
  } catch (const nlohmann::json::out_of_range&) {
    return absl::InvalidArgumentError("a number is too large");
  }
}

absl::Status ReadLineFields(const nlohmann::json& fields, v1::JobSpec* job) {
  const auto has = [&fields](const char* key) {
    return fields.contains(key) && !fields[key].is_null();
  };
  if (has("run_at") && has("delay")) {
    return absl::InvalidArgumentError(R"(give either "run_at" or "delay")");
  }
  for (const auto& [key, value] : fields.items()) {
    if (value.is_null() && key != "body") continue;
    if (absl::Status status = ReadLineField(key, value, job); !status.ok()) return status;
  }
  if (!fields.contains("body")) return absl::InvalidArgumentError(R"("body" is missing)");
  return absl::OkStatus();
}

}  // namespace

absl::Status ReadJobLine(const std::string& line, v1::JobSpec* job) {
  const absl::StatusOr<nlohmann::json> fields = ParseJobLine(line);
  return fields.ok() ? ReadLineFields(*fields, job) : fields.status();
}

absl::Status ReadFollowUpLine(const std::string& line, v1::FollowUp* follow_up) {
  absl::StatusOr<nlohmann::json> fields = ParseJobLine(line);
  if (!fields.ok()) return fields.status();
  const nlohmann::json queue = (*fields)["queue"];
  const nlohmann::json joins = (*fields)["join_batch"];
  if (!queue.is_string()) return KeyMustBe("queue", "the name of a queue");
  if (!joins.is_null() && !joins.is_boolean()) return KeyMustBe("join_batch", "true or false");
  follow_up->set_queue(queue.get<std::string>());
  follow_up->set_join_batch(joins == true);
  fields->erase("queue");
  fields->erase("join_batch");
  return ReadLineFields(*fields, follow_up->mutable_job());
}

}  // namespace holdfast
