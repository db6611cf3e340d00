#include "tests/sim/push/push_receivers.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/types.h"
#include "queue/model/outcome.h"
#include "server/engine/engine.h"
#include "server/services/push/push_calls.h"

namespace holdfast::sim {
namespace {

constexpr uint32_t kHttpOk = 200;
constexpr uint32_t kHttpGone = 410;
constexpr uint32_t kHttpTooManyRequests = 429;
constexpr uint32_t kHttpServerError = 500;
constexpr uint32_t kHttpUnavailable = 503;
constexpr SimTime kPromptAnswerWithin{3'000};
constexpr SimTime kSlowAnswerWithin{120'000};

}  // namespace

PushSubscriber PushReceivers::Add() {
  const auto share = [this](uint64_t most) {
    return random_.Chance(1, 2) ? random_.Between(1, most) : 0;
  };
  const size_t number = receivers_.size();
  const std::string name = absl::StrCat("app", number);
  receivers_[name] = {.fails = share(40),
                      .hangs = share(15),
                      .holds = share(15),
                      .accepts = share(100),
                      .latency_max = random_.Chance(1, 3) ? kSlowAnswerWithin : kPromptAnswerWithin,
                      .rejects_some_jobs = random_.Chance(1, 2),
                      .is_serial = random_.Chance(1, 4)};
  // Nothing connects to it.
  return {.name = name, .url = absl::StrCat("http://127.0.0.1:", 9000 + number, "/")};
}

PushSubscriber PushReceivers::AddAtSteadyServer() {
  const std::string name = absl::StrCat("app", receivers_.size());
  receivers_[name] = {.is_steady = true};
  return {.name = name, .url = "http://127.0.0.1:8999/" + name};
}

void PushReceivers::TakeDown(const std::string& name, Outage outage, SimTime span) {
  Receiver& receiver = receivers_.at(name);
  receiver.outage = outage;
  receiver.down_until = client_->now() + span;
}

void PushReceivers::Heal() {
  is_healed_ = true;
  for (auto& [name, receiver] : receivers_) receiver.down_until = SimTime(0);
}

SimTime PushReceivers::Draw(SimTime longest) {
  return SimTime(random_.Between(1, static_cast<uint64_t>(longest.count())));
}

PushReply PushReceivers::Receive(PushTry* request) {
  const SimTime timeout(request->settings->timeout.micros());
  Receiver& receiver = receivers_.at(request->subscriber);
  SimTime latency = Draw(is_healed_ ? kPromptAnswerWithin : receiver.latency_max);
  if (receiver.is_serial) {
    receiver.busy_until = std::max(receiver.busy_until, client_->now()) + latency;
    latency = receiver.busy_until - client_->now();
  }
  PushReply reply =
      receiver.is_steady ? AnswerSteadily(*request) : Answer(receiver, request, latency);
  if (reply.after < timeout) return reply;
  return {timeout, {.text = "no answer in time"}};
}

PushReply PushReceivers::AnswerSteadily(const PushTry& request) {
  const SimTime now = client_->now();
  std::multiset<SimTime>& ends = steady_.ends;
  ends.erase(ends.begin(), ends.upper_bound(now));
  const SimTime end = (steady_.is_serial && !ends.empty() ? *ends.rbegin() : now) + steady_.job;
  ends.insert(end);
  steady_.most_open = std::max(steady_.most_open, ends.size());
  if (!steady_.runs.emplace(request.job.id, request.subscriber).second) ++steady_.repeats;
  steady_.senders.insert(request.reign);
  return {end - now, {.status_code = kHttpOk}};
}

PushReply PushReceivers::Answer(const Receiver& receiver, PushTry* request, SimTime latency) {
  if (client_->now() < receiver.down_until) {
    if (receiver.outage == Outage::kHangs) return {.after = SimTime::max()};
    if (receiver.outage == Outage::kRefuses) return {latency, {.text = "connection refused"}};
    return {latency,
            {.status_code = kHttpTooManyRequests, .retry_after = LogDuration::Seconds(3600)}};
  }
  const PushedJob& job = history_->jobs.at(request->job.id);
  const bool is_rejected = receiver.rejects_some_jobs && request->job.id.value() % 7 == 0 &&
                           job.queue->options.retry.max_attempts > 0;
  const uint64_t choice = is_healed_ ? 100 : random_.Below(100);
  if (is_rejected || choice < receiver.fails) {
    const uint32_t code = random_.Chance(1, 4) ? kHttpGone : kHttpServerError;
    return {latency, {.status_code = code, .text = "it went wrong"}};
  }
  if (choice < receiver.fails + receiver.hangs) return {.after = SimTime::max()};
  if (choice < receiver.fails + receiver.hangs + receiver.holds) {
    return {latency,
            {.status_code = random_.Chance(3, 4) ? kHttpTooManyRequests : kHttpUnavailable,
             .retry_after = LogDuration::Micros(Draw(SimTime(400'000)).count())}};
  }
  if (random_.Below(100) < receiver.accepts) return Accept(request, latency);
  return {latency,
          {.status_code = kHttpOk,
           .text = absl::StrCat(job.body, " is done by ", request->subscriber)}};
}

PushReply PushReceivers::Accept(PushTry* request, SimTime latency) {
  PushReply reply = {latency, {.status_code = kHttpAccepted}};
  const PushSettings& settings = *request->settings;
  if (!settings.ack_later) return reply;
  const SimTime time(
      (settings.ack_time == LogDuration() ? request->job.lease : settings.ack_time).micros());
  // A copy that came before its queue had options has a lease that would outlast the run.
  if (time > SimTime(1'000'000)) return {latency, {.status_code = kHttpOk}};
  const uint64_t choice = random_.Below(is_healed_ ? 8 : 10);
  if (choice < 3) {
    Acknowledge(request, SimTime(1));
    reply.after += Draw(SimTime(40'000));
  } else if (choice < 8) {
    Acknowledge(request, latency + Draw(time / 2));
  } else if (choice < 9) {
    Acknowledge(request, latency + time * 9 / 10 + Draw(time));
  }
  return reply;
}

void PushReceivers::Acknowledge(PushTry* request, SimTime after) {
  const bool needs_name = request->settings->subscribers.size() > 1 || random_.Chance(1, 2);
  const PushAck ack = {
      .lease = ParseReservationId(ReservationIdOf({request->job.id, request->job.token}))
                   .value_or(LeaseRef()),
      .subscriber = needs_name ? request->subscriber : ""};
  request->is_unnamed = !needs_name;
  ++acknowledging_;
  client_->Wait(after, [this, request, ack] {
    request->is_acknowledged = true;
    client_->Call(
        [ack](Engine* engine, ExecuteDone done) { AcknowledgePush(engine, ack, std::move(done)); },
        [this, request](const Outcome& outcome) {
          --acknowledging_;
          judge_->OnAcknowledged(*request, outcome.code);
        });
  });
}

}  // namespace holdfast::sim
