#include "server/services/push/push_calls.h"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "base/prng.h"
#include "base/status_macros.h"
#include "server/engine/engine.h"
#include "server/services/push/push_filter.h"
#include "server/services/push/push_intake.h"
#include "server/services/push/push_plan.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

constexpr size_t kReservationHalfDigits = 16;
constexpr uint64_t kReservationMarkMax = UINT64_MAX / kJobIdEnd;
// Each lost race means that another step was logged, and each subscriber causes about two.
constexpr size_t kAckTriesMax = 3 * kSubscribersMax;

// REQUIRES: the job was found, and `queue` is the answer about its queue.
absl::Status CompletePushReport(const QueueResult& queue, PushReport* report) {
  RETURN_IF_ERROR(queue.status);
  if (!queue.queues.empty()) {
    const QueueRecord& record = queue.queues.front();
    report->attempts_max = PolicyOr(record.options.retry, queue.default_retry).max_attempts;
    if (record.push != nullptr) {
      ASSIGN_OR_RETURN(report->settings, DecodePushSettings(record.push->settings));
    }
  }
  const JobView& view = report->found.jobs.front();
  PushStatuses statuses;
  if (view.note.has_value()) {
    ASSIGN_OR_RETURN(statuses, DecodePushStatuses(view.note->statuses));
  }
  if (!IsFinished(view.job)) statuses = AlignStatuses(statuses, report->settings, view.job);
  report->statuses = std::move(statuses.subscribers);
  return absl::OkStatus();
}

// The payload may be large. Only filters need it, and a receipt that is not in the statuses yet.
void ApplyPayloadToReport(Engine* engine, PushReport report,
                          absl::AnyInvocable<void(PushReport) &&> done) {
  const Job job = report.found.jobs.front().job;
  const bool needs_payload =
      (job.note_bytes == 0 && report.statuses.size() > 1) || MaySkipSubscribers(report.settings);
  if (!report.found.status.ok() || IsFinished(job) || !needs_payload) {
    return std::move(done)(std::move(report));
  }
  auto apply = [report = std::move(report), done = std::move(done)](const JobResult& read) mutable {
    report.found.status = read.status;
    // A job that has ended meanwhile is reported as it was.
    if (!read.jobs.empty()) {
      PushStatuses statuses = {.subscribers = std::move(report.statuses)};
      ApplyPushReceipt(read.jobs.front().queue, report.settings, read.jobs.front().payload.bytes,
                       &statuses);
      ApplyPushFilters(report.settings, read.jobs.front().payload.bytes, &statuses);
      report.statuses = std::move(statuses.subscribers);
    }
    std::move(done)(std::move(report));
  };
  engine->Ask(JobQuery{.job = job.id}, std::move(apply));
}

ExecuteResult AckResultOf(OutcomeCode code, LogTime now) {
  ExecuteResult result;
  result.outcome.code = code;
  result.now = now;
  return result;
}

// An acknowledgement without a name may then be that subscriber's, and must not count for another.
bool WasPushedToRemovedSubscriber(const PushReport& report, LeaseToken token) {
  const PushStatuses stored = StoredStatusesOf(report.found.jobs.front());
  return std::ranges::any_of(stored.subscribers, [&](const SubscriberStatus& status) {
    return status.token == token &&
           std::ranges::count(report.statuses, status.name, &SubscriberStatus::name) == 0;
  });
}

// Gives an acknowledgement the name of the subscriber that has its mark.
OutcomeCode NameMarkedAck(const PushReport& report, PushAck* ack) {
  for (const SubscriberStatus& status : report.statuses) {
    if (MarkOfSubscriber(status.name) != ack->mark) continue;
    if (!ack->subscriber.empty()) return OutcomeCode::kInvalidArgument;
    ack->subscriber = status.name;
  }
  if (!ack->subscriber.empty()) return OutcomeCode::kOk;
  return IsFinished(report.found.jobs.front().job) ? OutcomeCode::kJobNotFound
                                                   : OutcomeCode::kLeaseInvalid;
}

// The job's id in the result still has the mark.
std::optional<LeaseRef> ParseMarkedLease(std::string_view text) {
  if (text.size() != 2 * kReservationHalfDigits ||
      !std::ranges::all_of(text, absl::ascii_isxdigit)) {
    return std::nullopt;
  }
  uint64_t job = 0;
  uint64_t token = 0;
  const char* const middle = text.data() + kReservationHalfDigits;
  std::from_chars(text.data(), middle, job, 16);
  std::from_chars(middle, middle + kReservationHalfDigits, token, 16);
  if (job % kJobIdEnd == 0 || token == 0) return std::nullopt;
  return LeaseRef{JobId(job), LeaseToken(token)};
}

void TryPushAck(Engine* engine, PushAck ack, size_t tries_left, ExecuteDone done);

void LogPushAck(Engine* engine, PushAck ack, PushReport report, size_t tries_left,
                ExecuteDone done) {
  const JobResult& found = report.found;
  if (!found.status.ok()) return std::move(done)(FailedResult(found.status));
  if (found.jobs.empty()) return std::move(done)(AckResultOf(OutcomeCode::kJobNotFound, found.now));
  if (ack.subscriber.empty() && ack.mark != 0) {
    const OutcomeCode code = NameMarkedAck(report, &ack);
    if (code != OutcomeCode::kOk) return std::move(done)(AckResultOf(code, found.now));
  }
  if (ack.subscriber.empty() && WasPushedToRemovedSubscriber(report, ack.lease.token)) {
    return std::move(done)(AckResultOf(OutcomeCode::kLeaseInvalid, found.now));
  }
  const Job& job = found.jobs.front().job;
  PushStatuses statuses = {.kicks = job.kicks, .subscribers = std::move(report.statuses)};
  const AckPlan plan = PlanPushAck({.settings = report.settings, .job = job, .now = found.now},
                                   ack.lease.token, ack.subscriber, &statuses);
  if (!plan.step.has_value()) return std::move(done)(AckResultOf(plan.code, found.now));
  const std::string bytes =
      EncodeStepStatuses(*plan.step, statuses,
                         FormerRecipients(StoredStatusesOf(found.jobs.front()), report.settings));
  SettlePushCommand command = {
      .held = {job.id, job.token}, .revision = job.releases, .step = *plan.step, .statuses = bytes};
  std::string label;
  if (command.step == PushStep::kDone) {
    label = SubscriberLabel(statuses.subscribers[plan.subscriber].name);
    command.target = label;
  }
  const ClientKey client = ack.client;
  auto logged = [engine, ack = std::move(ack), tries_left,
                 done = std::move(done)](ExecuteResult result) mutable {
    const OutcomeCode code = result.outcome.code;
    const bool has_changed = code == OutcomeCode::kRecordChanged ||
                             code == OutcomeCode::kLeaseInvalid ||
                             code == OutcomeCode::kJobNotFound;
    if (result.status.ok() && has_changed) {
      return TryPushAck(engine, std::move(ack), tries_left - 1, std::move(done));
    }
    result.outcome.items.clear();
    std::move(done)(std::move(result));
  };
  engine->Execute({.request = {}, .body = std::move(command)}, std::move(logged), client);
}

void TryPushAck(Engine* engine, PushAck ack, size_t tries_left, ExecuteDone done) {
  if (tries_left == 0) {
    return std::move(done)(FailedResult(absl::UnavailableError(
        absl::StrCat("the statuses of job ", ack.lease.job.value(), " keep changing; try again"))));
  }
  const JobId job = ack.lease.job;
  std::string queue = ack.queue;
  ReadPushReport(
      engine, job, std::move(queue),
      [engine, ack = std::move(ack), tries_left, done = std::move(done)](PushReport read) mutable {
        LogPushAck(engine, std::move(ack), std::move(read), tries_left, std::move(done));
      });
}

}  // namespace

std::string ReservationIdOf(const LeaseRef& lease, uint32_t mark) {
  return absl::StrCat(absl::Hex(mark * kJobIdEnd + lease.job.value(), absl::kZeroPad16),
                      absl::Hex(lease.token.value(), absl::kZeroPad16));
}

std::optional<LeaseRef> ParseReservationId(std::string_view text) {
  std::optional<LeaseRef> lease = ParseMarkedLease(text);
  if (lease.has_value()) lease->job = JobId(lease->job.value() % kJobIdEnd);
  return lease;
}

uint32_t MarkOfReservationId(std::string_view text) {
  // A worker's id needs no second parse.
  if (text.starts_with("000")) return 0;
  return static_cast<uint32_t>(ParseMarkedLease(text).value_or(LeaseRef()).job.value() / kJobIdEnd);
}

uint32_t MarkOfSubscriber(std::string_view name) {
  uint64_t hash = 0;
  for (const char c : name) hash = Prng(hash + static_cast<uint8_t>(c)).Next();
  return static_cast<uint32_t>(1 + hash % kReservationMarkMax);
}

void ReadPushReport(Engine* engine, JobId job, std::string queue,
                    absl::AnyInvocable<void(PushReport) &&> done) {
  auto read_queue = [engine, queue = std::move(queue),
                     done = std::move(done)](JobResult found) mutable {
    if (!found.jobs.empty() && !queue.empty() && found.jobs.front().queue != queue) {
      found.jobs.clear();
      found.code = OutcomeCode::kJobNotFound;
    }
    if (!found.status.ok() || found.jobs.empty()) {
      return std::move(done)(PushReport{.found = std::move(found)});
    }
    const QueueQuery query = {.queue = found.jobs.front().queue};
    engine->Ask(query, [engine, report = PushReport{.found = std::move(found)},
                        done = std::move(done)](const QueueResult& record) mutable {
      report.found.status = CompletePushReport(record, &report);
      ApplyPayloadToReport(engine, std::move(report), std::move(done));
    });
  };
  engine->Ask(JobQuery{.job = job, .with_finished = true, .with_note = true, .with_payload = false},
              std::move(read_queue));
}

void AcknowledgePush(Engine* engine, PushAck ack, ExecuteDone done) {
  TryPushAck(engine, std::move(ack), kAckTriesMax, std::move(done));
}

}  // namespace holdfast
