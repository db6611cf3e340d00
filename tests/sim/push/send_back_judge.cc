#include "tests/sim/push/send_back_judge.h"

#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/outcome.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/codec/push_receipts.h"

namespace holdfast::sim {
namespace {

constexpr char kCopiedOnceRule[] = "an event that is sent back is copied once";
constexpr char kCopyTtlRule[] = "a copy has its producer's ttl, and no other";

}  // namespace

SendBackJudge::SendBackJudge(uint64_t seed, RaftChecker* checker, RunStats* stats)
    : queues_{absl::StrCat("orders", seed), absl::StrCat("dead", seed),
              absl::StrCat("billing", seed)},
      checker_(checker),
      stats_(stats) {}

void SendBackJudge::Expect(bool holds, const char* rule, const Event& event) const {
  if (!holds) checker_->Fail(rule, absl::StrCat("the event of job ", event.first.id.value()));
}

void SendBackJudge::Judge(const AppliedCommand& command) {
  if (command.outcome.replayed) return;
  payloads_.Note(command);
  const auto* const step = std::get_if<SettlePushCommand>(&command.decoded.command.body);
  if (step != nullptr && command.outcome.code == OutcomeCode::kOk &&
      stays_.contains(step->held.job)) {
    OnStep(*step, command.now);
  }
  for (const AppliedCommand::JobChange& change : command.jobs) {
    const Job row = change.after.value_or(Job());
    if (!change.after.has_value() || IsHidden(row)) {
      letters_.erase(change.id);
    } else if (seen_.insert(change.id).second) {
      OnNewJob(row, change.queue, command);
    }
  }
}

void SendBackJudge::OnNewJob(const Job& row, const std::string& queue,
                             const AppliedCommand& command) {
  const std::string body(payloads_.Of(row).body);
  if (queue == queues_.letters) {
    ++stats_->letters;
    letters_.insert(row.id);
  } else if (queue == queues_.copies) {
    Event& event = events_.at(body);
    Expect(!std::exchange(event.has_copy_arrived, true), kCopiedOnceRule, event);
    Expect(event.copy_ttl == LogDuration() ? row.expires == LogTime::Never()
                                           : row.expires <= command.now + event.ttl,
           kCopyTtlRule, event);
  } else if (queue == queues_.topic) {
    Event& event = events_[body];
    if (const auto* const enqueue = std::get_if<EnqueueCommand>(&command.decoded.command.body)) {
      event = {.first = row, .ttl = enqueue->jobs.front().ttl};
    } else {
      ++stats_->moves;
    }
    stays_[row.id] = {.event = &event, .logged_before = event.logged};
  }
}

void SendBackJudge::OnStep(const SettlePushCommand& step, LogTime now) {
  is_topic_ = true;
  Event& event = *stays_.at(step.held.job).event;
  for (const AddressedJob& copy : step.follow_ups) {
    Expect(!std::exchange(event.is_copied, true), kCopiedOnceRule, event);
    event.copy_ttl = copy.spec.ttl;
    // A letter that returns has the topic's ttl.
    const bool has_ttl = event.ttl != LogDuration() && step.held.job == event.first.id;
    Expect(has_ttl == (copy.spec.ttl != LogDuration()), kCopyTtlRule, event);
    Expect(!has_ttl || now + copy.spec.ttl >= event.first.expires,
           "a copy does not expire before its event", event);
  }
  const PushStatuses statuses = DecodePushStatuses(step.statuses).value();
  for (const SubscriberStatus& status : statuses.subscribers) {
    if (status.state == SubscriberState::kDone) event.logged.insert(status.name);
  }
  if (step.step != PushStep::kDone) return;
  event.has_ended = true;
  Expect(!event.logged.empty(), "a work queue that becomes a topic drops no job", event);
  Expect(event.is_copied && event.served.size() == kWebhooks,
         "an event ends only when all subscribers have it", event);
}

void SendBackJudge::OnRequest(const PushAttempt& attempt, const PushAnswer& answer) {
  ++stats_->pushes;
  const Stay& stay = stays_.at(attempt.job.id);
  Event& event = *stay.event;
  const std::string& name = attempt.settings->subscribers[attempt.subscriber].name;
  Expect(!stay.logged_before.contains(name), "sending back repeats no logged success", event);
  const PayloadView payload = DecodePayload(attempt.payload.bytes).value();
  Expect(PushIdentityOf(payload, attempt.queue, {.job = attempt.job.id}).job == event.first.id,
         "an event has one id", event);
  if (answer.status_code == 200) event.served.insert(name);
}

std::string SendBackJudge::Missing() const {
  for (const auto& [body, event] : events_) {
    if (event.has_ended && event.has_copy_arrived) continue;
    return absl::StrCat("the event of job ", event.first.id.value(),
                        event.has_ended ? " has no copy" : " has not ended");
  }
  return "";
}

}  // namespace holdfast::sim
