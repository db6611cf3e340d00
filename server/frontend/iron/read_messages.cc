// Peeks at messages, and reads one with its push statuses.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "queue/model/command.h"
#include "queue/model/job.h"
#include "server/api/failure.h"
#include "server/auth/permissions.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/engine.h"
#include "server/frontend/iron/handlers.h"
#include "server/frontend/iron/names.h"
#include "server/frontend/iron/queue_settings.h"
#include "server/frontend/iron/reply.h"
#include "server/frontend/iron/requests.h"
#include "server/services/push/push_calls.h"
#include "server/services/push/settings/push_editor.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast::iron {
namespace {

std::optional<Failure> FailureOfQuery(const QueryStatus& result) {
  if (!result.status.ok()) return FailureOf(result.status);
  if (result.code != OutcomeCode::kOk) return FailureOf(result.code);
  return std::nullopt;
}

const char* WordOfStatus(const SubscriberStatus& status) {
  switch (status.state) {
    case SubscriberState::kPending:
      return status.tries == 0 ? "queued" : "retrying";
    case SubscriberState::kAccepted:
      return "reserved";
    case SubscriberState::kDone:
      return "deleted";
    case SubscriberState::kSkipped:
      return "skipped";
    case SubscriberState::kFailed:
      break;
  }
  return "error";
}

// With the field names of all versions of IronMQ, because clients read different ones.
void AppendStatus(const SubscriberStatus& status, const std::string& url, uint32_t attempts_max,
                  LogDuration wall_shift, std::string* out) {
  // -1: no limit.
  const int64_t retries = int64_t{attempts_max} - 1;
  const int64_t retried = std::max<int64_t>(status.tries, 1) - 1;
  int64_t remaining = retries < 0 ? retries : std::max<int64_t>(retries - retried, 0);
  if (status.state == SubscriberState::kFailed || status.state == SubscriberState::kSkipped) {
    remaining = 0;
  }
  // An acknowledged 202 and a delivery to a queue count as a 200.
  const bool shows_200 = status.state == SubscriberState::kDone &&
                         (status.status_code == 202 || status.status_code == 0);
  const std::string name = Quoted(status.name);
  absl::StrAppend(out, R"({"name":)", name, R"(,"subscriber_name":)", name, R"(,"url":)",
                  Quoted(url), R"(,"status":")", WordOfStatus(status), R"(","status_code":)",
                  shows_200 ? 200 : status.status_code, R"(,"tries":)", status.tries,
                  R"(,"retries_total":)", retries, R"(,"retries_remaining":)", remaining,
                  R"(,"msg":)", Quoted(status.message));
  if (status.last_try != LogTime()) {
    const auto micros = static_cast<int64_t>((status.last_try + wall_shift).micros());
    absl::StrAppend(
        out, R"(,"last_try_at":")",
        absl::FormatTime("%Y-%m-%dT%H:%M:%E6SZ", absl::FromUnixMicros(micros), absl::UTCTimeZone()),
        "\"");
  }
  out->push_back('}');
}

std::string StatusList(Call* call, const PushReport& report) {
  const bool may_manage = call->caller().May(auth::Permission::kManage, call->queue());
  const PushSettings settings =
      may_manage ? report.settings : WithSubscriberLabels(report.settings);
  const LogDuration wall_shift = call->engine()->Info().wall_shift.Now();
  std::string list = "[";
  for (SubscriberStatus status : report.statuses) {
    if (!may_manage) status.name = SubscriberLabel(status.name);
    const auto found = std::ranges::find(settings.subscribers, status.name, &PushSubscriber::name);
    const bool was_removed = found == settings.subscribers.end();
    AppendComma(&list);
    AppendStatus(status, was_removed ? "" : UrlOf(*found, call->target().project),
                 report.attempts_max, wall_shift, &list);
  }
  return list + "]";
}

// A finished message is found only if pushing ended it. Otherwise, this answers.
void WithReport(const CallPtr& call, absl::AnyInvocable<void(const PushReport&) &&> then) {
  const std::optional<JobId> id = ParseMessageId(call->target().message_id);
  if (!id) return call->Fail(FailureOf(OutcomeCode::kJobNotFound));
  ReadPushReport(call->engine(), *id, call->queue(),
                 [call, then = std::move(then)](const PushReport& report) mutable {
                   if (const auto failure = FailureOfQuery(report.found))
                     return call->Fail(*failure);
                   const Ending ending = report.found.jobs.front().job.ending;
                   const bool was_pushed = !report.statuses.empty() &&
                                           (ending == Ending::kDone || ending == Ending::kLetter ||
                                            ending == Ending::kFailed);
                   if (ending == Ending::kNone || was_pushed) return std::move(then)(report);
                   call->Fail(FailureOf(OutcomeCode::kJobNotFound));
                 });
}

// The JSON around a response's messages, and further members of each.
struct Frame {
  const char* before = "";
  const char* after = "";
  std::string members = {};
};

void WriteMessages(Call* call, const JobResult& found, const Frame& frame) {
  std::string json = frame.before;
  for (const JobView& view : found.jobs) {
    if (&view != &found.jobs.front()) json.push_back(',');
    const absl::Status written = BeginMessage(view.job, view.payload, &json);
    if (!written.ok()) return call->Fail(written);
    json.append(frame.members).push_back('}');
  }
  call->Reply(JsonReply(200, std::move(json) + frame.after));
}

template <class Asked>
void ReplyWithMessages(const CallPtr& call, Asked query, Frame frame) {
  call->engine()->Ask(std::move(query), [call, frame = std::move(frame)](JobResult found) mutable {
    if (const auto failure = FailureOfQuery(found)) return call->Fail(*failure);
    size_t bytes = 0;
    for (const JobView& view : found.jobs) bytes += view.payload.bytes.size();
    call->Convert(bytes, [call, found = std::move(found), frame = std::move(frame)] {
      WriteMessages(call.get(), found, frame);
    });
  });
}

}  // namespace

void PeekMessages(const CallPtr& call) {
  const absl::StatusOr<std::optional<uint32_t>> count = QueryCount(call->request().query, "n");
  if (!count.ok()) return call->Fail(count.status());
  JobListQuery query;
  query.queue = call->queue();
  query.limit = count->value_or(1);
  query.payload_bytes_max = kReserveBytesMax;
  if (query.limit > kMessagesMax) {
    return call->Fail(absl::InvalidArgumentError(
        absl::StrCat("n must be a whole number from 1 to ", kMessagesMax)));
  }
  ReplyWithMessages(call, std::move(query), {.before = R"({"messages":[)", .after = "]}"});
}

void GetMessage(const CallPtr& call) {
  WithReport(call, [call](const PushReport& report) {
    const JobQuery query = {.job = report.found.jobs.front().job.id,
                            .with_finished = !report.statuses.empty()};
    Frame frame = {.before = R"({"message":)", .after = "}"};
    if (query.with_finished)
      frame.members = R"(,"push_statuses":)" + StatusList(call.get(), report);
    ReplyWithMessages(call, query, std::move(frame));
  });
}

void GetPushStatuses(const CallPtr& call) {
  WithReport(call, [call](const PushReport& report) {
    call->Reply(JsonReply(200, R"({"subscribers":)" + StatusList(call.get(), report) + "}"));
  });
}

}  // namespace holdfast::iron
