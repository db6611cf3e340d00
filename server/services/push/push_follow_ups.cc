#include "server/services/push/push_follow_ups.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "base/escapes.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "base/url.h"
#include "base/utf8.h"
#include "queue/model/command.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/inherited_ttl.h"
#include "server/engine/codec/payload_codec.h"
#include "server/services/push/iron_words.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

// All reports of a job are in one command.
constexpr size_t kReportsBytesMax = 4 << 20;
// The payload's framing and attribute, and the keys and brackets that a report always has.
constexpr size_t kReportFrameBytes = 128;

bool IsPathAttribute(const Attribute& attribute) { return attribute.name == kPushPathAttribute; }

std::string_view PushPathOf(const PayloadView& payload) {
  const auto found = std::ranges::find_if(payload.attributes, IsPathAttribute);
  // A typed value may be binary, but the path of a copy must be text.
  return found != payload.attributes.end() && IsUtf8(found->value) ? found->value
                                                                   : std::string_view();
}

bool IsOnPushPath(std::string_view path, std::string_view queue) {
  return ("," + std::string(path) + ",").find("," + std::string(queue) + ",") != std::string::npos;
}

// The path of a job that `queue` makes for `target`, or the reason why there can be no such job.
absl::StatusOr<std::string> ExtendPushPath(const PayloadView& payload, std::string_view queue,
                                           std::string_view target) {
  std::string path(PushPathOf(payload));
  if (IsOnPushPath(path, target)) {
    return absl::FailedPreconditionError("the job came through that queue, as push-path shows");
  }
  if (!path.empty()) path += ',';
  path += queue;
  // A producer can set the attribute to anything.
  if (static_cast<size_t>(std::ranges::count(path, ',')) >= kPushHopsMax ||
      path.size() > kPushHopsMax * (kQueueNameBytesMax + 1)) {
    return absl::FailedPreconditionError(
        absl::StrCat("the job has been copied ", kPushHopsMax, " times, which is the limit"));
  }
  return path;
}

// 0: that of the copy's queue. A topic's ttl limits only the wait in the topic.
LogDuration TtlOfPushCopy(const PushSource& source, const PayloadView& payload) {
  bool travels = source.job.has_own_ttl && !MayHaveInheritedTtl(payload);
  if (MutantIs(Mutant::kCopyForgetsTtl)) travels = false;
  if (MutantIs(Mutant::kCopyTakesQueueTtl)) travels = true;
  const LogTime expires = source.job.expires;
  if (!travels || expires == LogTime::Never()) return {};
  return expires > source.now ? expires - source.now : LogDuration::Micros(1);
}

// Appends the inside of a JSON string. False if it had to stop, to keep `out` within `bytes_max`.
bool AppendReportText(std::string_view text, size_t bytes_max, std::string* out) {
  while (!text.empty()) {
    const size_t before = out->size();
    // A byte grows to at most six. Near the limit, a step takes one character.
    const size_t room = bytes_max - std::min(before, bytes_max);
    const size_t step =
        text.size() <= room / 6 ? text.size() : std::max<size_t>(FirstCharacter(text).bytes, 1);
    AppendJsonEscaped(text.substr(0, step), {}, out);
    if (out->size() > bytes_max) {
      out->resize(before);
      return false;
    }
    text.remove_prefix(step);
  }
  return true;
}

std::string QuotedForReport(std::string_view text) {
  std::string quoted = "\"";
  AppendReportText(text, SIZE_MAX, &quoted);
  return quoted + '"';
}

std::string NameForReport(const std::string& text, ReportedPaths paths) {
  const UrlParts url = SplitUrl(text);
  const bool has_secret =
      !url.credentials().empty() || text.find('?') != std::string::npos || HasKeyInPath(url);
  return has_secret || paths == ReportedPaths::kNone ? SubscriberLabel(text) : text;
}

std::string ReportedUrlOf(const PushSubscriber& subscriber, ReportedPaths paths) {
  if (subscriber.url.empty()) return "ironmq:///" + subscriber.queue;
  const UrlParts url = SplitUrl(subscriber.url);
  return NameForReport(url.origin().append(url.path), paths);
}

std::string ReportedSubscriber(const PushSubscriber& subscriber, const SubscriberStatus& status,
                               ReportedPaths paths) {
  return absl::StrCat("{\"name\":", QuotedForReport(NameForReport(status.name, paths)),
                      ",\"url\":", QuotedForReport(ReportedUrlOf(subscriber, paths)),
                      ",\"code\":", status.status_code,
                      ",\"msg\":", QuotedForReport(status.message), "}");
}

// False if some did not fit.
bool AppendReportItems(absl::Span<const std::string> items, size_t bytes_max, std::string* out) {
  for (const std::string& item : items) {
    if (out->size() + 1 + item.size() > bytes_max) return false;
    absl::StrAppend(out, &item == items.data() ? "" : ",", item);
  }
  return true;
}

std::string ErrorReportBody(JobId job, const PayloadView& payload,
                            absl::Span<const std::string> subscribers, size_t bytes_max) {
  std::vector<std::string> headers;
  for (const auto& [name, value, type] : payload.attributes) {
    if (!type.empty() || !name.starts_with(kPushHeaderAttribute)) continue;
    headers.push_back(QuotedForReport(name.substr(kPushHeaderAttribute.size())) + ':' +
                      QuotedForReport(value));
  }
  std::string out = absl::StrCat("{\"source_msg_id\":\"", IronIdOf(job), "\",\"subscribers\":[");
  bool is_whole = AppendReportItems(subscribers, bytes_max, &out);
  out += "],\"headers\":{";
  is_whole &= AppendReportItems(headers, bytes_max, &out);
  out += "},\"body\":\"";
  is_whole &= AppendReportText(payload.body, bytes_max, &out);
  out += is_whole ? "\"}" : "\",\"truncated\":true}";
  return out;
}

}  // namespace

absl::StatusOr<std::string> EncodePushCopy(const PushSource& source, std::string_view target,
                                           LogDuration delay) {
  if (!IsValidQueueName(target)) return absl::InvalidArgumentError("the queue's name is not valid");
  ASSIGN_OR_RETURN(PayloadView copy, DecodePayload(source.payload));
  ASSIGN_OR_RETURN(const std::string path, ExtendPushPath(copy, source.queue, target));
  const LogDuration ttl = TtlOfPushCopy(source, copy);
  auto& attributes = copy.attributes;
  attributes.erase(std::remove_if(attributes.begin(), attributes.end(), IsPathAttribute),
                   attributes.end());
  attributes.push_back({.name = kPushPathAttribute, .value = path});
  copy.dedup_key = {};
  std::string envelope;
  if (!copy.provenance.empty()) {
    ASSIGN_OR_RETURN(const Provenance provenance, DecodeProvenance(copy.provenance));
    envelope = EncodeProvenance({.envelope = provenance.envelope});
  }
  copy.provenance = envelope;
  if (!CheckPayload(copy).ok()) {
    return absl::FailedPreconditionError(
        "the job's attributes leave no room for push-path, which each copy needs");
  }
  JobSpec spec;
  spec.priority = source.job.priority;
  spec.group = copy.group;
  spec.delay = delay;
  spec.ttl = ttl;
  return EncodeAddressedJob(target, spec, copy);
}

bool MaySkipPushCopy(const PushSource& source, const PushSettings& settings,
                     std::string_view target) {
  const absl::StatusOr<PayloadView> payload = DecodePayload(source.payload);
  if (!payload.ok() || settings.mode != PushMode::kMulticast) return false;
  const std::string_view path = PushPathOf(*payload);
  // Only a move or a dead letter brings a job back, and then its subscribers may well lack it.
  if (!IsOnPushPath(path, target) || IsOnPushPath(path, source.queue)) return false;
  return std::ranges::any_of(settings.subscribers, [path](const PushSubscriber& subscriber) {
    return subscriber.queue.empty() || !IsOnPushPath(path, subscriber.queue);
  });
}

std::vector<std::string> EncodeErrorReports(const PushSource& source, const PushSettings& settings,
                                            const PushStatuses& statuses, size_t bytes_max,
                                            ReportedPaths paths) {
  if (!IsValidQueueName(settings.error_queue)) return {};
  const absl::StatusOr<PayloadView> payload = DecodePayload(source.payload);
  if (!payload.ok()) return {};
  const absl::StatusOr<std::string> path =
      ExtendPushPath(*payload, source.queue, settings.error_queue);
  if (!path.ok()) return {};
  std::vector<std::string> failed;
  for (size_t place = 0; place < statuses.subscribers.size(); ++place) {
    const SubscriberStatus& status = statuses.subscribers[place];
    if (status.state != SubscriberState::kFailed) continue;
    failed.push_back(ReportedSubscriber(settings.subscribers[place], status, paths));
  }
  const size_t each = settings.mode == PushMode::kUnicast ? failed.size() : 1;
  JobSpec spec;
  spec.priority = source.job.priority;
  std::vector<std::string> reports;
  for (size_t first = 0; first < failed.size(); first += each) {
    const size_t room = std::min(bytes_max, kReportsBytesMax * each / failed.size());
    const std::string body =
        ErrorReportBody(source.job.id, *payload, absl::MakeConstSpan(failed).subspan(first, each),
                        room - std::min(room, kReportFrameBytes + path->size()));
    const PayloadView report = {.attributes = {{.name = kPushPathAttribute, .value = *path}},
                                .dedup_key = {},
                                .body = body};
    reports.push_back(EncodeAddressedJob(settings.error_queue, spec, report));
  }
  return reports;
}

}  // namespace holdfast
