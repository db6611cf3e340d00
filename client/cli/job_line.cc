#include "client/cli/job_line.h"

#include <cstdint>
#include <limits>
#include <nlohmann/json.hpp>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "base/quantity.h"
#include "client/duration.h"

namespace holdfast {
namespace {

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

absl::Status ReadLineAttributes(const nlohmann::json& value, v1::JobSpec* job) {
  if (!value.is_object()) return KeyMustBe("attributes", "an object of strings");
  for (const auto& [name, text] : value.items()) {
    if (!text.is_string()) return KeyMustBe("attributes", "an object of strings");
    (*job->mutable_attributes())[name] = text.get<std::string>();
  }
  return absl::OkStatus();
}

absl::Status ReadLineField(const std::string& key, const nlohmann::json& value, v1::JobSpec* job) {
  if (key == "delay") return ReadLineDuration(key, value, job->mutable_delay());
  if (key == "lease") return ReadLineDuration(key, value, job->mutable_lease());
  if (key == "ttl") return ReadLineDuration(key, value, job->mutable_ttl());
  if (key == "attributes") return ReadLineAttributes(value, job);
  if (key == "body" || key == "dedup_key") {
    if (!value.is_string()) return KeyMustBe(key, "a string");
    *(key == "body" ? job->mutable_body() : job->mutable_dedup_key()) = value.get<std::string>();
  } else if (key == "priority") {
    if (!value.is_number_unsigned() ||
        value.get<uint64_t>() > std::numeric_limits<uint32_t>::max()) {
      return KeyMustBe(key, "a whole number from 0 to 4294967295");
    }
    job->set_priority(value.get<uint32_t>());
  } else if (key == "dedup_scope") {
    if (value != "window" && value != "waiting" && value != "done") {
      return KeyMustBe(key, "window, waiting or done");
    }
    job->set_dedup_scope(value == "waiting" ? v1::DEDUP_SCOPE_WAITING
                         : value == "done"  ? v1::DEDUP_SCOPE_DONE
                                            : v1::DEDUP_SCOPE_UNSPECIFIED);
  } else if (key == "on_repeat") {
    if (value != "keep" && value != "replace") return KeyMustBe(key, "keep or replace");
    job->set_on_repeat(value == "replace" ? v1::ON_REPEAT_REPLACE : v1::ON_REPEAT_UNSPECIFIED);
  } else {
    return absl::InvalidArgumentError(absl::StrCat(
        "unknown key \"", Printable(key),
        "\"; use body, priority, delay, lease, ttl, dedup_key, dedup_scope, on_repeat or "
        "attributes"));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ReadJobLine(const std::string& line, v1::JobSpec* job) {
  const nlohmann::json fields = nlohmann::json::parse(line, nullptr, /*allow_exceptions=*/false);
  if (!fields.is_object() || !fields.contains("body")) {
    return absl::InvalidArgumentError(R"(expected a JSON object such as {"body": "text"})");
  }
  for (const auto& [key, value] : fields.items()) {
    if (absl::Status status = ReadLineField(key, value, job); !status.ok()) return status;
  }
  return absl::OkStatus();
}

}  // namespace holdfast
