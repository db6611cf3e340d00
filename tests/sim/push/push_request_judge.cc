#include "tests/sim/push/push_request_judge.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "queue/model/queue_options.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast::sim {
namespace {

// A subscriber that does not answer may get its concurrency and this many requests more, and then
// one in each kProbeAtMostEvery.
constexpr uint32_t kRequestsBeforeProbing = 10;
constexpr SimTime kProbeAtMostEvery{100'000};
constexpr LogDuration kRateSlack = LogDuration::Millis(50);

// The least true time that a duration lasts on a node whose clock runs fast.
SimTime AtLeast(LogDuration span) { return SimTime(span.micros() * 9 / 10); }

const PushedJob::HandOut& HandOutOf(const PushTry& request, const PushedJob& job) {
  return job.hand_outs.at(request.job.token);
}

}  // namespace

void PushRequestJudge::Expect(bool holds, const char* rule, const PushTry& request) const {
  if (holds) return;
  around_.checker->Fail(rule, absl::StrCat("job ", request.job.id.value(), " with token ",
                                           request.job.token.value(), " at ", request.subscriber,
                                           ", sent at ", request.sent.count() / 1000, " ms"));
}

PushTry* PushRequestJudge::OnRequest(const PushAttempt& attempt, Reign reign, LogTime now) {
  PushTry request = {.reign = reign,
                     .job = attempt.job,
                     .subscriber = attempt.settings->subscribers.at(attempt.subscriber).name,
                     .settings = attempt.settings,
                     .sent = around_.timeline->now()};
  const auto found = history_->jobs.find(attempt.job.id);
  if (found == history_->jobs.end() || !found->second.hand_outs.contains(attempt.job.token)) {
    Expect(false, "a push has a committed hand-out", request);
    return nullptr;
  }
  PushedJob& job = found->second;
  Expect(attempt.queue == job.queue->name &&
             DecodePayload(attempt.payload.bytes).value().body == job.body,
         "a push has its job's queue and body", request);
  JudgeSettings(request, job);
  JudgeRepeat(request, job);
  JudgeAttempts(request, job, now);
  JudgeOrder(request, job);
  JudgeRate(request, job);
  JudgePace(request, job);
  ++around_.stats->pushes;
  return &job.tries.emplace_back(std::move(request));
}

void PushRequestJudge::JudgeSettings(const PushTry& request, const PushedJob& job) const {
  const auto& all = job.queue->settings;
  const auto first = all.begin() + static_cast<ptrdiff_t>(HandOutOf(request, job).settings);
  Expect(std::find(first, all.end(), *request.settings) != all.end(),
         "a push has the settings of its hand-out, or newer ones", request);
}

void PushRequestJudge::JudgeRepeat(const PushTry& request, const PushedJob& job) const {
  const auto stands_for_it = [&request](const std::string& subscriber) {
    return subscriber == request.subscriber ||
           (request.settings->mode == PushMode::kUnicast &&
            SubscriberIn(*request.settings, subscriber) != nullptr);
  };
  const std::set<std::string>& done = HandOutOf(request, job).done;
  Expect(std::none_of(done.begin(), done.end(), stands_for_it),
         "a logged success is not pushed again", request);
  for (const PushTry& earlier : job.tries) {
    const bool is_rival =
        earlier.subscriber == request.subscriber ||
        (earlier.settings->mode == PushMode::kUnicast && stands_for_it(earlier.subscriber));
    if (!is_rival || (earlier.heard.has_value() && !earlier.is_success())) continue;
    Expect(earlier.reign != request.reign, "a push is repeated only if its leader was lost",
           request);
    Expect(!around_.setup->gentle, "a transfer or a stop repeats no push", request);
    if (earlier.is_success()) ++around_.stats->repeated_pushes;
  }
}

void PushRequestJudge::JudgeAttempts(const PushTry& request, const PushedJob& job,
                                     LogTime now) const {
  const PushedJob::HandOut& hand_out = HandOutOf(request, job);
  const RetryPolicy& policy = hand_out.options.retry;
  uint32_t failures = 0;
  for (const PushTry& earlier : job.tries) {
    // A kick starts afresh, and a leader that was lost may have taken an answer with it.
    const bool is_known =
        earlier.reign == request.reign ||
        (earlier.job.token < request.job.token && HandOutOf(earlier, job).is_settled);
    if (earlier.subscriber != request.subscriber || earlier.job.kicks != request.job.kicks ||
        !is_known || !earlier.heard.has_value() || earlier.asks_for_hold()) {
      continue;
    }
    ++failures;
    Expect(!earlier.forbids_retry(), "a status that forbids a retry gets none", request);
    Expect(earlier.is_accepted() ||
               request.sent >= earlier.heard.value_or(SimTime(0)) + AtLeast(policy.backoff_min),
           "a retry waits for its delay", request);
  }
  Expect(policy.max_attempts == 0 || failures < policy.max_attempts,
         "the retry policy bounds the attempts", request);
  const SubscriberStatus* const status = StatusIn(hand_out.statuses, request.subscriber);
  if (status == nullptr || status->state != SubscriberState::kAccepted) return;
  ++around_.stats->lapsed_acknowledgements;
  Expect(now >= status->due || hand_out.statuses.kicks != request.job.kicks,
         "a receiver has its time to acknowledge", request);
}

void PushRequestJudge::JudgeOrder(const PushTry& request, const PushedJob& job) const {
  if (HandOutOf(request, job).options.group_max_reserved != 1 || job.group.empty()) return;
  ++around_.stats->ordered_pushes;
  for (const auto& [id, other] : history_->jobs) {
    if (id >= request.job.id) break;
    if (other.queue != job.queue || other.group != job.group) continue;
    Expect(other.has_left || other.buried_at != LeaseToken(), "a strict group arrives in order",
           request);
  }
}

void PushRequestJudge::JudgeRate(const PushTry& request, const PushedJob& job) {
  const PushedJob::HandOut& hand_out = HandOutOf(request, job);
  const RateLimit& rate = hand_out.options.max_rate;
  if (rate.none()) return;
  auto& hand_outs = rated_[{job.queue->name, request.job.queue}];
  if (!hand_outs.emplace(hand_out.time, request.job.id).second) return;
  ++around_.stats->limited_hand_outs;
  int64_t count = 0;
  for (auto earlier = hand_outs.rbegin(); earlier != hand_outs.rend(); ++earlier) {
    const LogDuration span = hand_outs.rbegin()->first - earlier->first + kRateSlack;
    Expect(++count <= rate.burst + rate.jobs * span.micros() / rate.period.micros(),
           "a rate holds for pushes", request);
  }
}

void PushRequestJudge::JudgePace(const PushTry& request, const PushedJob& job) {
  Contact& contact = contacts_[{request.reign, request.subscriber}];
  Expect(++contact.in_flight <= request.settings->concurrency, "the concurrency is never exceeded",
         request);
  Expect(request.sent >= contact.held_until, "a hold is respected", request);
  if (contact.unanswered == 0) return;
  uint32_t concurrency = 0;
  for (const PushSettings& settings : job.queue->settings) {
    if (SubscriberIn(settings, request.subscriber) == nullptr) continue;
    concurrency = std::max(concurrency, settings.concurrency);
  }
  const int64_t probes = (request.sent - contact.unanswered_since) / kProbeAtMostEvery;
  Expect(contact.unanswered < concurrency + kRequestsBeforeProbing + probes,
         "a dead subscriber gets few requests", request);
}

void PushRequestJudge::OnAnswer(PushTry* request, const PushAnswer& answer) {
  const SimTime now = around_.timeline->now();
  request->heard = now;
  request->answer = answer;
  Contact& contact = contacts_[{request->reign, request->subscriber}];
  --contact.in_flight;
  if (answer.status_code != 0) {
    contact.unanswered = 0;
  } else if (contact.unanswered++ == 0) {
    contact.unanswered_since = now;
  }
}

void PushRequestJudge::OnAnswerRead(const PushTry& request) {
  if (!request.asks_for_hold()) return;
  ++around_.stats->push_holds;
  SimTime& until = contacts_[{request.reign, request.subscriber}].held_until;
  until = std::max(until, request.heard.value_or(SimTime(0)) +
                              AtLeast(request.answer.retry_after.value_or(LogDuration())));
}

void PushRequestJudge::OnResume(const std::string& subscriber) {
  for (auto& [key, contact] : contacts_) {
    if (key.second == subscriber) contact.held_until = SimTime(0);
  }
}

void PushRequestJudge::ExpectLogged(const PushTry& request) const {
  const PushedJob& job = history_->jobs.at(request.job.id);
  Expect(job.has_left || job.done.contains(request.subscriber) ||
             SubscriberIn(job.queue->settings.back(), request.subscriber) == nullptr,
         "a success is logged at once", request);
}

void PushRequestJudge::OnAcknowledged(const PushTry& request, OutcomeCode code) const {
  const PushedJob& job = history_->jobs.at(request.job.id);
  if (code == OutcomeCode::kOk) {
    ++around_.stats->push_acknowledgements;
    const bool has_successor = request.is_unnamed && SubscriberIn(job.queue->settings.back(),
                                                                  request.subscriber) == nullptr;
    return Expect(job.done.contains(request.subscriber) || job.has_left || has_successor,
                  "an acknowledgement is logged", request);
  }
  ++around_.stats->refused_acknowledgements;
  const LogDuration time = request.settings->ack_time;
  const bool is_in_time = around_.timeline->now() <
                          request.sent + AtLeast(time == LogDuration() ? request.job.lease : time);
  const bool has_same_settings = HandOutOf(request, job).settings + 1 == job.queue->settings.size();
  if (!is_in_time || !has_same_settings || job.has_left) return;
  const SubscriberStatus* const status = StatusIn(job.statuses, request.subscriber);
  const bool is_awaited =
      status != nullptr && status->token == request.job.token
          ? status->state == SubscriberState::kAccepted
          : job.row.token == request.job.token && job.row.state == JobState::kReserved;
  Expect(!is_awaited, "an acknowledgement in time is accepted", request);
}

}  // namespace holdfast::sim
