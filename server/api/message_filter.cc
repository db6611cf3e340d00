#include "server/api/message_filter.h"

#include <string.h>
#include <xxhash.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/escaping.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/coding.h"
#include "queue/model/pending.h"
#include "queue/model/workflow.h"
#include "server/api/error_codes.h"
#include "server/api/message_failure.h"
#include "server/api/validation.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast {
namespace {

constexpr uint8_t kBoundVersion = 1;
constexpr uint8_t kBoundVersionMax = 3;  // stored tasks have 2 and 3, with the same fields
constexpr char kErrorGroupPrefix[] = "g";
constexpr char kLetterGroupPrefix[] = "x";
constexpr char kPatternOfExpiry[] = "its time to live ended";
constexpr size_t kFilterTextBytesMax = 1024;
constexpr size_t kFilterAttributeBytesMax = 4096;
constexpr size_t kErrorPatternBytes = 200;

uint32_t BoundQueueTag(std::string_view queue) {
  return static_cast<uint32_t>(XXH3_64bits(queue.data(), queue.size()));
}

Violation ParseBound(const std::string& text, std::string_view queue, JobBound* out) {
  std::string bytes;
  const bool decoded = absl::WebSafeBase64Unescape(text, &bytes);
  uint8_t version = 0;
  uint32_t tag = 0;
  uint64_t last_job = 0;
  uint64_t micros = 0;
  ByteReader reader(bytes);
  reader.Fixed8(&version);
  reader.Fixed32(&tag);
  reader.Varint(&last_job);
  reader.Varint(&micros);
  const bool is_known = version >= kBoundVersion && version <= kBoundVersionMax;
  if (!decoded || !reader.Done() || !is_known || tag != BoundQueueTag(queue)) {
    return MakeViolation("filter.bound", "was not returned by a list of this queue");
  }
  *out = {JobId(last_job), LogTime::FromMicros(micros)};
  return nullptr;
}

Violation ParseSelector(const std::string& text, FollowUpSelector* out) {
  const std::vector<std::string> parts = absl::StrSplit(text, absl::MaxSplits('-', 2));
  uint64_t ids[3] = {};
  for (size_t i = 0; i < std::size(ids); ++i) {
    if (parts.size() != std::size(ids) || !absl::SimpleAtoi(parts[i], &ids[i]) || ids[0] == 0) {
      return MakeViolation("filter.follows", "is not the selector of a job's follow-ups");
    }
  }
  *out = {JobId(ids[0]), JobId(ids[1]), JobId(ids[2])};
  return nullptr;
}

bool IsWithinBound(const JobView& view, const JobBound& bound) {
  const Job& job = view.job;
  if (job.id > bound.last_job) return false;
  if (!view.failures.empty() && view.failures.back().time > bound.time) return false;
  if (job.state == JobState::kBuried) return job.due <= bound.time;
  if (job.state != JobState::kDelayed) return true;
  if (IsSetAside(job) || IsPending(job)) return true;
  if (IsSuspended(job)) return SuspendedSince(job) <= bound.time;
  // A backoff leaves Job::delay unchanged. Its start is the failure, which was checked above.
  const bool backs_off = view.failures.empty() ? job.failures > 0 || job.losses > 0
                                               : view.failures.back().attempt == job.attempts;
  return backs_off || job.due <= bound.time + job.delay;
}

// Unlike std::string_view::find, memmem stays fast on repetitive input.
bool ContainsBytes(std::string_view bytes, std::string_view part) {
  return part.empty() || (bytes.size() >= part.size() &&
                          memmem(bytes.data(), bytes.size(), part.data(), part.size()) != nullptr);
}

// The length of the word at the start of `text`. A UUID counts as one word.
size_t PatternWordLength(std::string_view text) {
  size_t length = 0;
  while (length < text.size() && length < 36) {
    const bool wants_dash = length == 8 || length == 13 || length == 18 || length == 23;
    if (wants_dash ? text[length] != '-' : !absl::ascii_isxdigit(text[length])) break;
    ++length;
  }
  if (length == 36) return length;
  return static_cast<size_t>(std::find_if_not(text.begin(), text.end(), absl::ascii_isalnum) -
                             text.begin());
}

enum class StatusCodes : uint8_t { kKept, kIgnored };

std::string PatternOfError(std::string_view whole, StatusCodes codes) {
  whole.remove_prefix(std::min(whole.find_first_not_of(" \t\r\n"), whole.size()));
  const std::string_view line = whole.substr(0, whole.find_first_of("\r\n"));
  std::string_view message = line;
  std::string pattern;
  bool has_code = false;
  while (!message.empty()) {
    const bool continues_character = (static_cast<unsigned char>(message[0]) & 0xc0) == 0x80;
    if (pattern.size() >= kErrorPatternBytes && !continues_character) break;
    const std::string_view word =
        message.substr(0, std::max<size_t>(PatternWordLength(message), 1));
    const bool has_digit = std::any_of(word.begin(), word.end(), absl::ascii_isdigit);
    if (has_digit && codes == StatusCodes::kKept && word.find('-') == std::string_view::npos) {
      if (const size_t code = StatusCodeLength(line, line.size() - message.size()); code > 0) {
        pattern.append(message.substr(0, code));
        message.remove_prefix(code);
        has_code = true;
        continue;
      }
    }
    message.remove_prefix(word.size());
    const bool is_id = has_digit || (word.size() >= 8 &&
                                     std::all_of(word.begin(), word.end(), absl::ascii_isxdigit));
    if (!is_id) {
      pattern.append(word);
    } else if (pattern.ends_with("#.") || pattern.ends_with("#,")) {
      pattern.pop_back();  // "1.5" and "2" give the same pattern.
    } else {
      pattern.push_back('#');
    }
  }
  if (has_code || codes == StatusCodes::kIgnored) return pattern;
  // A long command or URL can push the code out of the pattern, and gRPC puts it on a later line.
  const std::string code = FirstStatusCode(whole, line.size() - message.size());
  return code.empty() ? pattern : absl::StrCat(pattern, " ... ", code);
}

std::string HashOfErrorGroup(const ErrorGroup& group) {
  std::string text = absl::StrCat(group.type, "\n", group.pattern);
  if (!group.origin.empty()) absl::StrAppend(&text, "\n", group.origin);
  return absl::StrCat(absl::Hex(XXH3_64bits(text.data(), text.size()), absl::kZeroPad16));
}

ErrorGroup GroupOfError(const JobView& view, StatusCodes codes) {
  if (view.job.buried_reason == BuriedReason::kExpired) return {"", kPatternOfExpiry};
  if (view.failures.empty()) return {};
  return {view.failures.back().type, PatternOfError(FailureMessageOf(view.failures.back()), codes)};
}

bool IsInErrorGroup(const JobView& view, const std::string& id) {
  if (id.starts_with(kLetterGroupPrefix)) {
    const std::optional<ErrorGroup> group = ErrorGroupOfLetter(view);
    return group.has_value() && group->Id() == id;
  }
  if (id.starts_with(kErrorGroupPrefix)) return ErrorGroupOf(view).Id() == id;
  return HashOfErrorGroup(GroupOfError(view, StatusCodes::kIgnored)) == id;
}

}  // namespace

std::string BoundText(std::string_view queue, const JobBound& bound) {
  std::string bytes;
  PutFixed8(&bytes, kBoundVersion);
  PutFixed32(&bytes, BoundQueueTag(queue));
  PutVarint(&bytes, bound.last_job.value());
  PutVarint(&bytes, bound.time.micros());
  return absl::WebSafeBase64Escape(bytes);
}

std::string SelectorText(const FollowUpSelector& selector) {
  return absl::StrCat(selector.predecessor.value(), "-", selector.first.value(), "-",
                      selector.last.value());
}

std::string ErrorPattern(std::string_view message) {
  return PatternOfError(message, StatusCodes::kKept);
}

std::string ErrorGroup::Id() const {
  return (origin.empty() ? kErrorGroupPrefix : kLetterGroupPrefix) + HashOfErrorGroup(*this);
}

ErrorGroup ErrorGroupOf(const JobView& view) { return GroupOfError(view, StatusCodes::kKept); }

std::optional<ErrorGroup> ErrorGroupOfLetter(const JobView& view) {
  const absl::StatusOr<PayloadView> payload = DecodePayload(view.payload.bytes);
  if (!payload.ok() || payload->provenance.empty()) return std::nullopt;
  const absl::StatusOr<Provenance> provenance = DecodeProvenance(payload->provenance);
  if (!provenance.ok() || !provenance->origin.has_value()) return std::nullopt;
  const JobOrigin& origin = *provenance->origin;
  ErrorGroup group = origin.reason == BuriedReason::kExpired ? ErrorGroup{"", kPatternOfExpiry}
                                                             : ErrorGroupOf(view);
  group.origin = origin.queue;
  return group;
}

Violation JobMatcher::Parse(const v1::JobFilter& filter, std::string_view queue, JobMatcher* out) {
  if (filter.outcome() == v1::JOB_OUTCOME_UNSPECIFIED) return out->Read(filter, queue);
  return MakeViolation("filter.outcome", "applies only to JOB_STATE_FINISHED");
}

Violation JobMatcher::ParseForList(const v1::JobFilter& filter, const JobListQuery& list,
                                   JobMatcher* out) {
  if (filter.suspended() && list.state != JobState::kDelayed) {
    return MakeViolation("filter.suspended", "applies only to JOB_STATE_DELAYED");
  }
  if (!list.finished) return Parse(filter, list.queue, out);
  if ((filter.outcome() >= 0 && filter.outcome() <= v1::JOB_OUTCOME_REPLACED) ||
      filter.outcome() == v1::JOB_OUTCOME_FAILED) {
    return out->Read(filter, list.queue);
  }
  return MakeViolation("filter.outcome",
                       absl::StrCat(static_cast<int>(filter.outcome()),
                                    " is not the outcome of a record (DONE, CANCELLED, EXPIRED, "
                                    "DEAD_LETTER, MOVED, REPLACED, FAILED)"));
}

Violation JobMatcher::Read(const v1::JobFilter& filter, std::string_view queue) {
  const std::pair<const char*, std::string_view> texts[] = {
      {"filter.body_prefix", filter.body_prefix()},
      {"filter.body_contains", filter.body_contains()},
      {"filter.error_contains", filter.error_contains()},
      {"filter.error_group", filter.error_group()},
      {"filter.follows", filter.follows()},
      {"filter.bound", filter.bound()}};
  for (const auto& [field, text] : texts) {
    if (Violation violation = CheckLength(field, text, kFilterTextBytesMax)) return violation;
  }
  if (auto violation = CheckLength("filter.group", filter.group(), kGroupNameBytesMax))
    return violation;
  if (auto violation = CheckLength("filter.batch", filter.batch(), kBatchNameBytesMax)) {
    return violation;
  }
  if (!filter.follows().empty()) {
    if (auto violation = ParseSelector(filter.follows(), &follows_)) return violation;
  }
  size_t bytes = 0;
  for (const auto& [name, value] : filter.attributes()) bytes += name.size() + value.size();
  if (filter.attributes().size() > kAttributesMax || bytes > kFilterAttributeBytesMax) {
    return MakeViolation(
        "filter.attributes",
        absl::StrCat("has ", filter.attributes().size(), " pairs and ", bytes,
                     " bytes; the limits are ", kAttributesMax, " and ", kFilterAttributeBytesMax));
  }
  // Ignoring a newer client's condition would select too many jobs.
  if (!v1::JobFilter::GetReflection()->GetUnknownFields(filter).empty()) {
    return MakeViolation("filter", "has a condition that this version does not know");
  }
  filter_ = filter;
  return filter.bound().empty() ? nullptr : ParseBound(filter.bound(), queue, &bound_.emplace());
}

bool JobMatcher::needs_payload() const {
  return !filter_.attributes().empty() || !filter_.body_prefix().empty() ||
         !filter_.body_contains().empty() || !filter_.follows().empty() ||
         filter_.error_group().starts_with(kLetterGroupPrefix);
}

bool JobMatcher::Matches(const JobView& view) const {
  if (bound_.has_value() && !IsWithinBound(view, *bound_)) return false;
  if (uint64_t{view.job.failures} + view.job.losses < filter_.min_failures()) return false;
  if (filter_.suspended() && !IsSuspended(view.job)) return false;
  if (!filter_.group().empty() && filter_.group() != view.group) return false;
  if (!filter_.batch().empty() && filter_.batch() != view.batch) return false;
  if (filter_.outcome() != v1::JOB_OUTCOME_UNSPECIFIED &&
      filter_.outcome() != static_cast<v1::JobOutcome>(view.job.ending)) {
    return false;
  }
  return MatchesError(view) && (!needs_payload() || MatchesPayload(view));
}

bool JobMatcher::MatchesError(const JobView& view) const {
  if (!filter_.error_group().empty() && !IsInErrorGroup(view, filter_.error_group())) return false;
  const std::string& part = filter_.error_contains();
  if (part.empty()) return true;
  if (view.failures.empty()) return false;
  const FailureRecord& newest = view.failures.back();
  return ContainsBytes(newest.type, part) || ContainsBytes(FailureMessageOf(newest), part);
}

bool JobMatcher::MatchesPayload(const JobView& view) const {
  const absl::StatusOr<PayloadView> payload = DecodePayload(view.payload.bytes);
  if (!payload.ok() || !payload->body.starts_with(filter_.body_prefix())) return false;
  if (!filter_.follows().empty() && !IsSelectedFollowUp(view.job, payload->provenance))
    return false;
  const auto& present = payload->attributes;
  for (const auto& wanted : filter_.attributes()) {
    const auto matches = [&wanted](const Attribute& each) {
      return each.name == wanted.first && each.value == wanted.second;
    };
    if (std::none_of(present.begin(), present.end(), matches)) return false;
  }
  return ContainsBytes(payload->body, filter_.body_contains());
}

bool JobMatcher::IsSelectedFollowUp(const Job& job, std::string_view provenance) const {
  if (job.id >= follows_.first && job.id <= follows_.last) return true;
  const absl::StatusOr<Provenance> decoded = DecodeProvenance(provenance);
  return decoded.ok() && decoded->predecessor == follows_.predecessor;
}

Violation CheckListedState(v1::JobState state, JobListQuery* out) {
  out->finished = state == v1::JOB_STATE_FINISHED;
  return CheckState("state", out->finished ? v1::JOB_STATE_BURIED : state, &out->state);
}

std::string JobListName(const JobListQuery& list) {
  // No queue's name starts with either mark.
  return absl::StrCat(list.order == SetOrder::kDescending ? "-" : "", list.finished ? "<" : "",
                      list.queue);
}

Violation CheckScanLimit(uint32_t scan_limit, uint32_t* out) {
  *out = scan_limit == 0 ? 10'000 : scan_limit;
  return CheckAtMost("scan_limit", scan_limit, 100'000);
}

std::optional<Failure> QueryFailure(const QueryStatus& result) {
  if (!result.status.ok()) return FailureOf(result.status);
  if (!AnswerFor(result.code).ok()) return FailureOf(result.code);
  return std::nullopt;
}

}  // namespace holdfast
