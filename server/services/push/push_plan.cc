#include "server/services/push/push_plan.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "base/mutant.h"
#include "base/printable.h"
#include "base/prng.h"
#include "queue/model/failure_record.h"
#include "queue/model/job_views.h"
#include "queue/model/retry_delay.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/push_receipts.h"
#include "server/net/http_client/push_url.h"
#include "server/services/push/subscriber_gate.h"
#include "server/services/push/subscriber_label.h"

namespace holdfast {
namespace {

constexpr LogDuration kPutOffMin = LogDuration::Millis(500);
constexpr LogDuration kPutOffMax = LogDuration::Seconds(300);
// A policy without delays would let a few failing jobs flood their receiver.
constexpr uint32_t kUndelayedFailuresMax = 10;
constexpr LogDuration kDelayOfUndelayed = LogDuration::Seconds(1);

size_t CountSubscribersIn(SubscriberState state, const PushStatuses& statuses) {
  return static_cast<size_t>(
      std::ranges::count(statuses.subscribers, state, &SubscriberStatus::state));
}

// Ids rise by the number of shards, so they are hashed.
size_t FirstSubscriberOf(const PushCase& push, size_t subscribers) {
  if (push.settings.mode == PushMode::kMulticast || subscribers < 2) return 0;
  return Prng(push.job.id.value()).Below(subscribers);
}

LogDuration PushRetryDelay(const PushCase& push, uint32_t failures) {
  LogDuration delay = RetryDelay(push.retry, failures);
  if (delay == LogDuration() && failures >= kUndelayedFailuresMax) delay = kDelayOfUndelayed;
  return push.settings.iron_project.empty() ? SpreadDelay(delay, push.job.id, failures) : delay;
}

void CountPushTry(const PushCase& push, SubscriberStatus* status) {
  ++status->tries;
  status->last_try = push.now;
  status->token = push.job.token;
  status->put_off_since = status->due = LogTime();
  status->status_code = 0;
  status->message.clear();
}

// `from`: when the retry delay begins.
void CountPushFailure(const PushCase& push, LogTime from, SubscriberStatus* status) {
  ++status->failures;
  const bool is_last = push.retry.max_attempts != 0 &&
                       status->failures >= push.retry.max_attempts &&
                       !MutantIs(Mutant::kPushRetriesForever);
  status->state = is_last ? SubscriberState::kFailed : SubscriberState::kPending;
  status->due = is_last ? LogTime() : from + PushRetryDelay(push, status->failures);
}

void CountFinalPushFailure(SubscriberStatus* status) {
  ++status->failures;
  status->state = SubscriberState::kFailed;
}

// `remark` follows the subscriber's name.
PushFailure DescribePushFailure(const std::string& type, std::string_view text,
                                SubscriberStatus* status, const char* remark = "") {
  status->message = PushExcerpt(text, kStatusMessageBytesMax);
  const std::string label = SubscriberLabel(status->name);
  std::string message = absl::StrCat(type, " from ", label, remark);
  const std::string rest = PushExcerpt(text, kFailureMessageBytesMax - message.size() - 2);
  if (!rest.empty()) absl::StrAppend(&message, ": ", rest);
  return {.subscriber = label, .type = type, .message = message};
}

LogTime NextPushTime(const PushCase& push, const SubscriberRoom& room, SubscriberStatus* status) {
  const LogTime earliest = push.now + room.wait;
  if (status->token == push.job.token) {
    // The delay between the rounds of a unicast counts from the end of the round.
    if (push.settings.mode == PushMode::kUnicast && status->failures > 0) {
      status->due = std::max(status->due, push.now + PushRetryDelay(push, status->failures));
    }
  } else if (!room.has_room && status->due <= push.now) {
    if (status->put_off_since == LogTime()) status->put_off_since = push.now;
    const LogDuration waited = std::min(push.now - status->put_off_since, room.since_resume);
    const LogDuration half = LogDuration::Micros(waited.micros() / 2);
    const LogDuration delay = std::clamp(half, kPutOffMin, kPutOffMax);
    return std::max(earliest, push.now + SpreadDelay(delay, push.job.id, push.job.releases));
  }
  return std::max(earliest, status->due);
}

// True if a push with this token may be in flight, or its answer on the way to the log.
bool MayAckEarly(const PushCase& push, LeaseToken token, const PushStatuses& statuses,
                 size_t place) {
  const SubscriberStatus& status = statuses.subscribers[place];
  return !IsFinished(push.job) && push.settings.ack_later && token == push.job.token &&
         token != status.token && status.state <= SubscriberState::kAccepted &&
         push.settings.subscribers[place].queue.empty();
}

// The subscribers for which an acknowledgement without a name may be meant.
SubscriberPlaces UnnamedAckPlaces(const PushCase& push, LeaseToken token,
                                  const PushStatuses& statuses) {
  SubscriberPlaces answered;
  SubscriberPlaces early;
  const size_t count = statuses.subscribers.size();
  const size_t first = FirstSubscriberOf(push, count);
  for (size_t i = 0; i < count; ++i) {
    const size_t place = (first + i) % count;
    const SubscriberStatus& status = statuses.subscribers[place];
    if (MayAckEarly(push, token, statuses, place)) {
      early.push_back(place);
    } else if (status.token == token && status.status_code / 100 == 2) {
      answered.push_back(place);
    }
  }
  answered.insert(answered.end(), early.begin(), early.end());
  // In a unicast queue, any of them finishes the job.
  if (push.settings.mode == PushMode::kUnicast && answered.size() > 1) answered.resize(1);
  return answered;
}

// The pusher must get a job back at once if it awaits nothing more and has failed.
PushStep StepAfterAck(const PushCase& push, const PushStatuses& statuses) {
  const PushVerdict verdict = VerdictOf(push.settings.mode, statuses);
  if (verdict == PushVerdict::kDone) return PushStep::kDone;
  const bool is_awaited = AsReserved(push.job).awaits_ack();
  return verdict == PushVerdict::kFailed && is_awaited ? PushStep::kRetry : PushStep::kNote;
}

// Its default name. Empty if a subscriber has that now.
std::string FormerNameOfSubscriber(const PushSubscriber& subscriber, const PushSettings& settings) {
  const std::string name = DefaultNameOfSubscriber(subscriber);
  return std::ranges::count(settings.subscribers, name, &PushSubscriber::name) == 0 ? name : "";
}

// nullptr: the job does not know the subscriber. One that has only got a name keeps the jobs that
// it has received under its default name.
const SubscriberStatus* FindStoredStatus(const PushSubscriber& subscriber,
                                         const PushStatuses& stored, const PushSettings& settings) {
  const auto find = [&stored](const std::string& name) {
    const auto found = std::ranges::find(stored.subscribers, name, &SubscriberStatus::name);
    return found == stored.subscribers.end() ? nullptr : &*found;
  };
  const SubscriberStatus* const own = find(subscriber.name);
  if (own != nullptr || stored.subscribers.empty()) return own;
  const SubscriberStatus* const unnamed = find(FormerNameOfSubscriber(subscriber, settings));
  return unnamed != nullptr && unnamed->state == SubscriberState::kDone ? unnamed : nullptr;
}

}  // namespace

std::string PushExcerpt(std::string_view text, size_t bytes_max) {
  // Three more bytes complete a character, which would otherwise show as an escape.
  const absl::string_view start(text.data(), std::min(text.size(), bytes_max + 3));
  std::string line = Printable(std::string(absl::StripAsciiWhitespace(start)));
  if (line.size() <= bytes_max) return line;
  size_t end = bytes_max;
  while (end > 0 && (static_cast<uint8_t>(line[end]) & 0xc0) == 0x80) --end;
  line.resize(end);
  return line;
}

std::string ReasonOfPushFailure(uint32_t status_code, std::string_view text) {
  std::string excerpt = PushExcerpt(text, kStatusMessageBytesMax);
  if (status_code == 0) return excerpt;
  return absl::StrCat("HTTP ", status_code, excerpt.empty() ? "" : ": ", excerpt);
}

std::string DefaultNameOfSubscriber(const PushSubscriber& subscriber) {
  return subscriber.url.empty() ? subscriber.queue : DefaultNameOfUrl(subscriber.url);
}

PushStatuses AlignStatuses(const PushStatuses& stored, const PushSettings& settings,
                           const Job& job) {
  PushStatuses aligned = {.kicks = job.kicks};
  aligned.subscribers.reserve(settings.subscribers.size());
  for (const PushSubscriber& subscriber : settings.subscribers) {
    const SubscriberStatus* const found = FindStoredStatus(subscriber, stored, settings);
    const bool is_new =
        found == nullptr || (MutantIs(Mutant::kFanOutRepeated) && !subscriber.queue.empty());
    SubscriberStatus& status = aligned.subscribers.emplace_back(
        is_new ? SubscriberStatus{.name = subscriber.name} : *found);
    status.name = subscriber.name;
    if (status.state == SubscriberState::kSkipped && !HasFilter(subscriber)) {
      status.state = SubscriberState::kPending;
    }
    if (stored.kicks == job.kicks || status.state == SubscriberState::kDone) continue;
    status.failures = 0;
    if (status.state == SubscriberState::kAccepted) continue;
    if (status.state == SubscriberState::kFailed) status.state = SubscriberState::kPending;
    status.due = status.put_off_since = LogTime();
  }
  return aligned;
}

void ApplyPushReceipt(std::string_view queue, const PushSettings& settings,
                      std::string_view payload, PushStatuses* statuses) {
  if (MutantIs(Mutant::kLetterForgetsRecipients)) return;
  if (!HasPushReceipts(payload)) return;
  const std::optional<PushReceipt> receipt = FindPushReceipt(*DecodePayload(payload), queue);
  if (!receipt.has_value()) return;
  for (size_t place = 0; place < settings.subscribers.size(); ++place) {
    SubscriberStatus& status = statuses->subscribers[place];
    const std::string former = FormerNameOfSubscriber(settings.subscribers[place], settings);
    const bool has_job =
        IsRecipient(*receipt, status.name) || (!former.empty() && IsRecipient(*receipt, former));
    if (status.state == SubscriberState::kDone || !has_job) continue;
    status.state = SubscriberState::kDone;
    status.message = "delivered before the job was sent back";
  }
}

std::vector<SubscriberStatus> FormerRecipients(const PushStatuses& stored,
                                               const PushSettings& settings) {
  std::vector<SubscriberStatus> former;
  for (const SubscriberStatus& status : stored.subscribers) {
    if (status.state == SubscriberState::kDone && !MutantIs(Mutant::kReturningSubscriberNew) &&
        std::ranges::count(settings.subscribers, status.name, &PushSubscriber::name) == 0) {
      former.push_back(status);
    }
  }
  return former;
}

std::string EncodeStepStatuses(PushStep step, PushStatuses statuses,
                               absl::Span<const SubscriberStatus> former) {
  const size_t room = step < PushStep::kDone ? kSubscribersMax - statuses.subscribers.size() : 0;
  for (const SubscriberStatus& status : former.subspan(0, room)) {
    statuses.subscribers.push_back(status);
  }
  return EncodePushStatuses(statuses);
}

PushVerdict VerdictOf(PushMode mode, const PushStatuses& statuses) {
  const size_t done = CountSubscribersIn(SubscriberState::kDone, statuses);
  const size_t failed = CountSubscribersIn(SubscriberState::kFailed, statuses);
  const bool needs_one = mode == PushMode::kUnicast || MutantIs(Mutant::kMulticastEndsWithFirst);
  if (needs_one && done > 0) return PushVerdict::kDone;
  const size_t skipped = MutantIs(Mutant::kSkippedJobWaits)
                             ? 0
                             : CountSubscribersIn(SubscriberState::kSkipped, statuses);
  if (statuses.subscribers.empty() || done + failed + skipped < statuses.subscribers.size()) {
    return PushVerdict::kOpen;
  }
  return failed > 0 ? PushVerdict::kFailed : PushVerdict::kDone;
}

SubscriberPlaces DueSubscribers(const PushCase& push, const PushStatuses& statuses) {
  SubscriberPlaces due;
  const size_t count = statuses.subscribers.size();
  const size_t first = FirstSubscriberOf(push, count);
  for (size_t i = 0; i < count; ++i) {
    const size_t place = (first + i) % count;
    const SubscriberStatus& status = statuses.subscribers[place];
    if (status.state == SubscriberState::kPending) {
      if (status.due <= push.now) due.push_back(place);
    } else if (status.state != SubscriberState::kFailed &&
               status.state != SubscriberState::kSkipped &&
               push.settings.mode == PushMode::kUnicast) {
      return {};
    }
  }
  return due;
}

std::optional<PushFailure> NotePushAnswer(const PushCase& push, const PushAnswer& answer,
                                          LogDuration rest, SubscriberStatus* status) {
  CountPushTry(push, status);
  status->status_code = answer.status_code;
  if (!IsPushSuccess(answer)) {
    const std::string type =
        answer.status_code == 0 ? "No answer" : absl::StrCat("HTTP ", answer.status_code);
    if (std::ranges::binary_search(push.settings.no_retry_statuses, answer.status_code) &&
        !MutantIs(Mutant::kPushRetriesFinalStatus)) {
      CountFinalPushFailure(status);
      return DescribePushFailure(type, answer.text, status, " (not retried)");
    }
    CountPushFailure(push, push.now, status);
    if (status->state == SubscriberState::kPending) {
      status->due = std::max(status->due, push.now + rest);
    }
    return DescribePushFailure(type, answer.text, status);
  }
  status->state = SubscriberState::kDone;
  const PushSettings& settings = push.settings;
  if (answer.status_code == 202 && settings.ack_later && !MutantIs(Mutant::kAcceptedCountsAsDone)) {
    status->state = SubscriberState::kAccepted;
    status->due =
        push.now + (settings.ack_time > LogDuration() ? settings.ack_time : push.job.lease);
  }
  return std::nullopt;
}

PushFailure NoteUnsendablePush(const PushCase& push, std::string_view why,
                               SubscriberStatus* status) {
  CountPushTry(push, status);
  CountFinalPushFailure(status);
  status->message = PushExcerpt(why, kStatusMessageBytesMax);
  const std::string label = SubscriberLabel(status->name);
  return {.subscriber = label,
          .type = "Not sent",
          .message = absl::StrCat("Not sent to ", label, ": ", status->message)};
}

void NoteCopy(const PushCase& push, SubscriberStatus* status) {
  CountPushTry(push, status);
  status->state = SubscriberState::kDone;
}

PushFailure NoteRefusedCopy(const PushCase& push, std::string_view why, SubscriberStatus* status) {
  CountPushTry(push, status);
  CountFinalPushFailure(status);
  status->message = PushExcerpt(why, kStatusMessageBytesMax);
  const std::string label = SubscriberLabel(status->name);
  return {.subscriber = label,
          .type = "No copy",
          .message = absl::StrCat("No copy for ", label, ": ", status->message)};
}

std::optional<PushFailure> ExpireAcceptance(const PushCase& push, SubscriberStatus* status) {
  if (status->state != SubscriberState::kAccepted || push.now < status->due) return std::nullopt;
  // In IronMQ, the time for the acknowledgement is the retry delay.
  CountPushFailure(push, push.settings.iron_project.empty() ? status->due : LogTime(), status);
  return DescribePushFailure("No acknowledgement",
                             "it answered 202, and did not acknowledge the job in time", status);
}

PushPause PlanPushPause(const PushCase& push, absl::Span<const SubscriberRoom> rooms,
                        PushStatuses* statuses) {
  const bool awaits = CountSubscribersIn(SubscriberState::kAccepted, *statuses) > 0;
  const bool tries_others = !awaits || push.settings.mode == PushMode::kMulticast;
  LogTime next = push.now + kLeaseLongest;
  for (size_t place = 0; place < rooms.size(); ++place) {
    SubscriberStatus& status = statuses->subscribers[place];
    if (status.state == SubscriberState::kAccepted) {
      next = std::min(next, status.due);
    } else if (status.state == SubscriberState::kPending && tries_others) {
      next = std::min(next, NextPushTime(push, rooms[place], &status));
    }
  }
  return {.step = awaits ? PushStep::kAwait : PushStep::kRetry,
          .delay = std::max(next - push.now, LogDuration::Micros(awaits ? 1 : 0))};
}

AckPlan PlanPushAck(const PushCase& push, LeaseToken token, std::string_view subscriber,
                    PushStatuses* statuses) {
  auto& all = statuses->subscribers;
  const OutcomeCode too_late =
      IsFinished(push.job) ? OutcomeCode::kJobNotFound : OutcomeCode::kLeaseInvalid;
  if (all.empty()) return {.code = too_late};
  auto place = static_cast<size_t>(std::ranges::find(all, subscriber, &SubscriberStatus::name) -
                                   all.begin());
  if (subscriber.empty()) {
    const SubscriberPlaces places = UnnamedAckPlaces(push, token, *statuses);
    if (places.empty()) return {.code = too_late};
    if (places.size() == 1) place = places.front();
  }
  if (place == all.size()) return {.code = OutcomeCode::kInvalidArgument};
  SubscriberStatus& status = all[place];
  const bool is_its_push = status.token == token;
  // A later push may have begun before the acknowledgement of an earlier one was logged.
  const bool is_later_push = token > status.token && token <= push.job.token;
  if ((is_its_push || is_later_push) && status.state == SubscriberState::kDone) return {};
  if (MayAckEarly(push, token, *statuses, place)) {
    CountPushTry(push, &status);
  } else if (!is_its_push || status.state != SubscriberState::kAccepted || push.now >= status.due ||
             IsFinished(push.job)) {
    return {.code = too_late};
  }
  status.state = SubscriberState::kDone;
  status.status_code = 200;
  status.due = LogTime();
  return {.step = StepAfterAck(push, *statuses), .subscriber = place};
}

}  // namespace holdfast
