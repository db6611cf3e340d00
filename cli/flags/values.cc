#include "cli/flags/values.h"

#include <algorithm>
#include <set>

#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "base/printable.h"
#include "base/utf8.h"
#include "cli/flags/limit_words.h"

namespace holdfast {
namespace {

// For the names that other job queues give their states.
const char* StateHint(const std::string& word) {
  if (word == "done" || word == "completed" || word == "succeeded" || word == "success") {
    return ". A job that is done is finished";
  }
  if (word == "failed" || word == "dead" || word == "discarded") {
    return ". A failed job is delayed until its retry, and buried after its last attempt";
  }
  if (word == "suspended") {
    return ". A suspended job is delayed. Only jobs list, count, retry and delete can select it";
  }
  if (word == "active" || word == "running") return ". A running job is reserved";
  return "";
}

}  // namespace
namespace {

bool SetMatch(const std::string& key, const std::string& value, v1::JobFilter* filter) {
  const std::string attribute = "attribute.";
  if (key.starts_with(attribute) && key != attribute) {
    (*filter->mutable_attributes())[key.substr(attribute.size())] = value;
    return true;
  }
  uint32_t failures = 0;
  if (key == "error") {
    filter->set_error_contains(value);
  } else if (key == "group") {
    filter->set_error_group(value);
  } else if (key == "job-group") {
    filter->set_group(value);
  } else if (key == "batch") {
    filter->set_batch(value);
  } else if (key == "follows") {
    filter->set_follows(value);
  } else if (key == "body") {
    filter->set_body_contains(value);
  } else if (key == "prefix") {
    filter->set_body_prefix(value);
  } else if (key == "failures" && absl::SimpleAtoi(value, &failures)) {
    filter->set_min_failures(failures);
  } else {
    return false;
  }
  return !value.empty();
}

// In characters, so that a name such as "müller" does not shift its row.
size_t CellWidth(const std::string& text) {
  return static_cast<size_t>(
      std::count_if(text.begin(), text.end(), [](char c) { return (c & 0xc0) != 0x80; }));
}

// Accepts a bare unit, as in "100/s" or "100/minute".
absl::StatusOr<absl::Duration> ParseRatePeriod(const std::string& text) {
  for (const char* const unit :
       {"s", "sec", "second", "m", "min", "minute", "h", "hour", "d", "day"}) {
    if (text == unit) return ParseDuration("1" + text.substr(0, 1));
  }
  return ParseDuration(text);
}

}  // namespace

std::string CheckNameArgument(const std::string& text) {
  if (text.empty()) return "must not be empty";
  return IsUtf8(text) ? "" : "must be UTF-8";
}

absl::StatusOr<v1::Lease> ParseLease(const std::string& text) {
  const size_t colon = text.find(':');
  uint64_t id = 0;
  uint64_t token = 0;
  if (colon == std::string::npos || !absl::SimpleAtoi(text.substr(0, colon), &id) ||
      !absl::SimpleAtoi(text.substr(colon + 1), &token)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", text, "' is not a lease; it has the form JOB_ID:TOKEN, as 'holdfast reserve' prints"));
  }
  v1::Lease lease;
  lease.set_job_id(id);
  lease.set_token(token);
  return lease;
}

absl::StatusOr<std::pair<std::string, std::string>> ParseAttribute(const std::string& text) {
  const size_t equals = text.find('=');
  if (equals == std::string::npos || equals == 0) {
    return absl::InvalidArgumentError(
        absl::StrCat("'", text, "' is not an attribute; it has the form NAME=VALUE"));
  }
  return std::make_pair(text.substr(0, equals), text.substr(equals + 1));
}

absl::StatusOr<v1::TypedAttribute> ParseTypedAttribute(const std::string& text) {
  const size_t equals = text.find('=');
  const size_t colon = text.rfind(':', equals);
  if (equals == std::string::npos || colon == std::string::npos || colon == 0 ||
      colon + 1 == equals) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", Printable(text), "' is not a typed attribute; it has the form NAME:TYPE=VALUE"));
  }
  v1::TypedAttribute attribute;
  attribute.set_name(text.substr(0, colon));
  attribute.set_type(text.substr(colon + 1, equals - colon - 1));
  if (!IsShownAsBase64(attribute)) {
    attribute.set_value(text.substr(equals + 1));
  } else if (!absl::Base64Unescape(text.substr(equals + 1), attribute.mutable_value())) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the value of the binary attribute '", Printable(attribute.name()), "' must be base64"));
  }
  return attribute;
}

bool IsShownAsBase64(const v1::TypedAttribute& attribute) {
  return attribute.type() == "Binary" || attribute.type().starts_with("Binary.") ||
         !IsUtf8(attribute.value());
}

std::string TypedValueText(const v1::TypedAttribute& attribute) {
  return IsShownAsBase64(attribute) ? absl::Base64Escape(attribute.value()) : attribute.value();
}

absl::StatusOr<v1::JobState> ParseState(const std::string& text) {
  v1::JobState state = v1::JOB_STATE_UNSPECIFIED;
  if (!v1::JobState_Parse("JOB_STATE_" + absl::AsciiStrToUpper(text), &state) ||
      state == v1::JOB_STATE_UNSPECIFIED) {
    return absl::InvalidArgumentError(absl::StrCat(
        "'", text, "' is not a state; states are ready, delayed, reserved, buried and finished",
        StateHint(absl::AsciiStrToLower(text))));
  }
  return state;
}

bool MeansSuspended(const std::string& state) {
  return absl::AsciiStrToLower(state) == "suspended";
}

absl::StatusOr<v1::JobState> ParseSelectedState(const std::string& text) {
  return ParseState(MeansSuspended(text) ? "delayed" : text);
}

absl::StatusOr<v1::JobOutcome> ParseJobOutcome(const std::string& text) {
  const std::string name = absl::StrReplaceAll(absl::AsciiStrToUpper(text),
                                               {{"-", "_"}, {" ", "_"}, {"CANCELED", "CANCELLED"}});
  v1::JobOutcome outcome = v1::JOB_OUTCOME_UNSPECIFIED;
  if (v1::JobOutcome_Parse("JOB_OUTCOME_" + name, &outcome) && outcome >= v1::JOB_OUTCOME_DONE &&
      (outcome <= v1::JOB_OUTCOME_REPLACED || outcome == v1::JOB_OUTCOME_FAILED)) {
    return outcome;
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "'", text,
      "' is not an outcome; outcomes are done, cancelled, expired, dead_letter, moved, "
      "replaced, and failed for a child. Another job that failed for good has the --state buried, "
      "unless it became a dead "
      "letter"));
}

absl::StatusOr<double> ParseProgressFraction(const std::string& text) {
  const bool is_percent = text.ends_with('%');
  double number = 0;
  if (absl::SimpleAtod(text.substr(0, text.size() - (is_percent ? 1 : 0)), &number)) {
    if (is_percent) number /= 100;
    if (number >= 0 && number <= 1) return number;
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "'", text, "' is not a progress; write 0 to 1, such as 0.4, or a percentage, such as 40%"));
}

absl::StatusOr<v1::RateLimit> ParseRateLimit(const std::string& text) {
  const std::string plain = absl::AsciiStrToLower(absl::StripAsciiWhitespace(text));
  v1::RateLimit rate;
  if (plain == "0" || plain == "none" || IsUnlimitedWord(plain)) return rate;
  const size_t slash = plain.find('/');
  uint32_t jobs = 0;
  if (slash != std::string::npos && absl::SimpleAtoi(plain.substr(0, slash), &jobs) && jobs > 0) {
    const auto period =
        ParseRatePeriod(std::string(absl::StripAsciiWhitespace(plain.substr(slash + 1))));
    if (period.ok() && *period > absl::ZeroDuration()) {
      rate.set_jobs(jobs);
      *rate.mutable_period() = ToProto(*period);
      return rate;
    }
  }
  return absl::InvalidArgumentError(
      absl::StrCat("'", text,
                   "' is not a rate; write a positive whole number of jobs per period, such as "
                   "100/s, 500/h or 1/30s, or none"));
}

absl::StatusOr<v1::JobFilter> ParseMatches(const std::vector<std::string>& matches) {
  v1::JobFilter filter;
  std::set<std::string> keys;
  for (const std::string& text : matches) {
    const auto match = ParseAttribute(text);
    if (!match.ok() || !SetMatch(match->first, match->second, &filter)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "'", text,
          "' is not a match; write error=TEXT, body=TEXT, prefix=TEXT, "
          "attribute.NAME=VALUE, failures=N, job-group=NAME, batch=NAME, follows=SELECTOR, or "
          "group=ID for a failure group"));
    }
    if (!keys.insert(match->first).second) {
      return absl::InvalidArgumentError(absl::StrCat("--match ", match->first, " is given twice"));
    }
  }
  if (!IsUtf8(filter.group())) return absl::InvalidArgumentError("a group's name must be UTF-8");
  if (!IsUtf8(filter.batch()) || !IsUtf8(filter.follows())) {
    return absl::InvalidArgumentError("a batch's name and a selector must be UTF-8");
  }
  return filter;
}

std::string LeaseText(const v1::Lease& lease) {
  return absl::StrCat(lease.job_id(), ":", lease.token());
}

std::string StateText(v1::JobState state) {
  const std::string name = v1::JobState_Name(state);
  const std::string prefix = "JOB_STATE_";
  return name.rfind(prefix, 0) == 0 ? absl::AsciiStrToLower(name.substr(prefix.size()))
                                    : absl::StrCat("state ", static_cast<int>(state));
}

std::string ReasonText(v1::BuriedReason reason) {
  const std::string name = v1::BuriedReason_Name(reason);
  const std::string prefix = "BURIED_REASON_";
  return name.rfind(prefix, 0) == 0 ? absl::AsciiStrToLower(name.substr(prefix.size()))
                                    : absl::StrCat("reason ", static_cast<int>(reason));
}

std::string TimeText(const google::protobuf::Timestamp& time) {
  if (time.seconds() == 0 && time.nanos() == 0) return "";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ",
                          absl::FromUnixSeconds(time.seconds()) + absl::Nanoseconds(time.nanos()),
                          absl::UTCTimeZone());
}

std::string EnumWord(const std::string& name, const std::string& prefix) {
  return name.starts_with(prefix) ? absl::AsciiStrToLower(name.substr(prefix.size())) : "unknown";
}

const google::protobuf::FieldDescriptor* QueueField(std::string_view name) {
  return v1::Queue::descriptor()->FindFieldByName(std::string(name));
}

std::map<std::string, std::string> SortedQueueLabels(const v1::Queue& queue) {
  std::map<std::string, std::string> sorted;
  for (const auto& [key, value] : queue.labels()) sorted[key] = value;
  return sorted;
}

v1::RateLimit QueueRate(const v1::Queue& queue, std::string_view name) {
  v1::RateLimit rate;
  rate.CopyFrom(v1::Queue::GetReflection()->GetMessage(queue, QueueField(name)));
  return rate;
}

std::string TableText(const std::vector<TableRow>& rows) {
  std::vector<size_t> widths(rows.front().size());
  for (const TableRow& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], CellWidth(row[i]));
  }
  std::string text;
  for (const TableRow& row : rows) {
    std::string line;
    for (size_t i = 0; i < row.size(); ++i) {
      absl::StrAppend(&line, row[i], std::string(widths[i] + 2 - CellWidth(row[i]), ' '));
    }
    absl::StrAppend(&text, absl::StripTrailingAsciiWhitespace(line), "\n");
  }
  return text;
}

}  // namespace holdfast
