// WorkStreamCall: what the worker says.

#include <google/protobuf/io/zero_copy_stream_impl_lite.h>

#include <algorithm>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "server/api/message_complete.h"
#include "server/api/message_note.h"
#include "server/api/request_gate.h"
#include "server/api/stack_arena.h"
#include "server/api/validation.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/complete.h"
#include "server/services/jobs/settle_warnings.h"
#include "server/services/jobs/stream_key.h"
#include "server/services/jobs/work_stream.h"

namespace holdfast {
namespace {

// A worker may wait for the window before it gives its first credits.
constexpr absl::Duration kFirstCreditsPatience = absl::Seconds(3);

using Leases = google::protobuf::RepeatedPtrField<v1::Lease>;

const Leases& LeasesOf(const v1::Settlement& settlement) {
  switch (settlement.action_case()) {
    case v1::Settlement::kDeleteJobs:
      return settlement.delete_jobs().leases();
    case v1::Settlement::kReleaseJobs:
      return settlement.release_jobs().leases();
    case v1::Settlement::kTouchJobs:
      return settlement.touch_jobs().leases();
    case v1::Settlement::kBuryJobs:
      return settlement.bury_jobs().leases();
    case v1::Settlement::kCompleteJob:
    case v1::Settlement::kAddSteps:
    case v1::Settlement::ACTION_NOT_SET:
      break;
  }
  return v1::DeleteRequest::default_instance().leases();
}

// The C++ library of 0.5.0 and before cancels a handler whose lease is lost, and deletes the job
// when that handler returns early.
bool DeletesUnfinishedJobs(const v1::Subscribe& message) {
  return message.worker().version().starts_with("holdfast-cpp/") && !message.returns_lost_jobs();
}

// Whether the worker no longer holds a lease whose settlement came to this.
bool IsOver(SettleKind kind, OutcomeCode code) {
  if (code == OutcomeCode::kOk) return kind != SettleKind::kTouch;
  return code == OutcomeCode::kJobNotFound || code == OutcomeCode::kLeaseInvalid;
}

}  // namespace

void WorkStreamCall::OnRead(const rpc::Received* received) {
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
  }
  Next next;
  const grpc::Status status = received == nullptr ? grpc::Status() : TakeRead(*received);
  {
    absl::MutexLock lock(&mutex_);
    reading_ = false;
    if (received == nullptr) {
      read_all_ = true;
      End(grpc::Status::OK, &next);
    } else if (!status.ok()) {
      End(status, &next);
    } else if (presence_ != nullptr) {
      presence_->Heard();
    }
    Decide(&next);
  }
  Act(&next);
}

grpc::Status WorkStreamCall::TakeRead(const rpc::Received& received) {
  const RequestGate& gate = *environment_.gate;
  StackArena arena;
  auto* const message = arena.New<v1::WorkRequest>();
  SettlementFaults faults;
  if (Violation violation = gate.Parse(received, message)) {
    const bool too_large = received.size > gate.message_bytes_max();
    google::protobuf::io::ArrayInputStream reader(received.bytes.data(),
                                                  static_cast<int>(received.bytes.size()));
    if (too_large || !ParseWithoutFaults(&reader, kSettlementsPerMessageMax, message, &faults)) {
      return FailureOf(*violation).ToGrpc();
    }
  }
  if (grpc::Status status = call_->Admit(*message, received.size); !status.ok()) return status;
  const Violation violation = Take(*message, faults);
  return violation == nullptr ? grpc::Status() : FailureOf(*violation).ToGrpc();
}

Violation WorkStreamCall::Take(const v1::WorkRequest& message, const SettlementFaults& faults) {
  bool opening = false;
  {
    absl::MutexLock lock(&mutex_);
    if (phase_ == Phase::kEnding || phase_ == Phase::kClosed) return nullptr;
    opening = phase_ == Phase::kOpening;
  }
  if (opening != message.has_subscribe()) {
    return MakeViolation("subscribe", opening ? "is required in the first message"
                                              : "is allowed only in the first message");
  }
  if (message.settlements_size() > kSettlementsPerMessageMax) {
    return MakeViolation(
        "settlements", absl::StrCat("has ", message.settlements_size(), " settlements, more than ",
                                    kSettlementsPerMessageMax));
  }
  if (Violation violation = opening ? Subscribe(message.subscribe()) : nullptr) return violation;
  if (message.has_health()) {
    absl::MutexLock lock(&mutex_);
    if (presence_ != nullptr) {
      presence_->Reports({.abandoned_handlers = message.health().abandoned_handlers(),
                          .stuck = message.health().stuck()});
    }
  }
  // Before the credits, which would otherwise bring jobs of the skipped queues.
  if (Violation violation = message.has_skip() ? Skip(message.skip()) : nullptr) return violation;
  if (Violation violation = AddCredits(message.add_credits())) return violation;
  for (int i = 0; i < message.settlements_size(); ++i) {
    const auto fault = faults.find(i);
    Settle(message.settlements(i), fault == faults.end() ? nullptr : &fault->second);
  }
  if (!message.stop_pushing()) return nullptr;
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    if (stop_notice_ == StopNotice::kNotAsked) stop_notice_ = StopNotice::kOwed;
    StopPushing(&next);
    Decide(&next);
  }
  Act(&next);
  return nullptr;
}

Violation WorkStreamCall::Subscribe(const v1::Subscribe& message) {
  if (auto violation = CheckQueueNames("subscribe.queues", message.queues(), &queues_)) {
    return violation;
  }
  knows_waits_ = message.knows_waits();
  accepts_lapsed_ = !DeletesUnfinishedJobs(message);
  if (auto violation = CheckSpan("subscribe.lease", message.lease(), kLeaseRange, &lease_)) {
    return violation;
  }
  if (auto violation = CheckAtMost("subscribe.credits", message.credits(), kCreditsMax)) {
    return violation;
  }
  if (!v1::OnDisconnect_IsValid(message.on_disconnect())) {
    return MakeViolation("subscribe.on_disconnect",
                         absl::StrCat(static_cast<int>(message.on_disconnect()),
                                      " is not an OnDisconnect (EXPIRE, RELEASE)"));
  }
  held_jobs_max_ = message.max_held_jobs();
  if (auto violation = CheckAtMost("subscribe.max_held_jobs", held_jobs_max_, kCreditsMax)) {
    return violation;
  }
  if (held_jobs_max_ > 0 && message.credits() > 0) {
    return MakeViolation("subscribe.credits", absl::StrCat("is ", message.credits(),
                                                           "; it must be 0 with max_held_jobs"));
  }
  const std::string& name = message.worker().name();
  worker_ = ToWorkerName(name.empty() ? call_->connection().peer : name);
  shards_ = std::max(environment_.engine->Info().shards, 1u);
  at_close_ = message.on_disconnect() == v1::ON_DISCONNECT_RELEASE ? LeasesAtClose::kRelease
                                                                   : LeasesAtClose::kExpire;
  const bool reports = message.reports_leases() && at_close_ == LeasesAtClose::kExpire;
  std::string secret = reports ? NewStreamSecret() : "";
  holder_ = environment_.engine->OpenHolder(
      at_close_, [this](const EndedLease& lease) { LeaseEnded(lease); },
      held_jobs_max_ > 0 ? EndsHeard::kAll : EndsHeard::kUnsettled,
      reports ? DigestOfStreamSecret(secret) : StreamDigest());
  absl::MutexLock lock(&mutex_);
  if (phase_ != Phase::kOpening) return nullptr;  // cancelled meanwhile
  phase_ = Phase::kRunning;
  wanted_queues_ = queues_;
  budget_ = held_jobs_max_ > 0 ? PushBudget::OfHeldJobs(held_jobs_max_)
                               : PushBudget::OfCredits(message.credits());
  outbox_.settlements_max = kSettlementsMax;
  if (reports) outbox_.stream_key = StreamKeyOf(std::move(secret), holder_);
  // A library that reconnects while its handlers are busy has no credits to give.
  watches_credits_ = held_jobs_max_ == 0 && !message.worker().version().starts_with("holdfast-");
  awaits_credits_ = watches_credits_ && message.credits() == 0;
  if (awaits_credits_) Set(&first_credits_, kFirstCreditsPatience);
  if (environment_.workers != nullptr) {
    presence_ =
        environment_.workers->Arrive({.protocol = WorkerProtocol::kStream,
                                      .address = call_->connection().peer,
                                      .queues = queues_,
                                      .holder = holder_,
                                      .name = message.worker().name(),
                                      .version = message.worker().version(),
                                      .start_unix_seconds = message.worker().start_time().seconds(),
                                      .knows_waits = message.knows_waits()});
  }
  return nullptr;
}

Violation WorkStreamCall::Skip(const v1::SkippedQueues& message) {
  std::vector<std::string> skipped;
  if (!message.queues().empty()) {
    if (auto violation = CheckQueueNames("skip.queues", message.queues(), &skipped))
      return violation;
  }
  std::ranges::sort(skipped);
  std::vector<std::string> wanted = queues_;
  std::erase_if(wanted,
                [&](const std::string& name) { return std::ranges::binary_search(skipped, name); });
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    skips_all_ = wanted.empty();
    if (wanted != wanted_queues_) CancelReserves(&next);
    if (!skips_all_) wanted_queues_ = std::move(wanted);
  }
  Act(&next);
  return nullptr;
}

Violation WorkStreamCall::AddCredits(uint32_t credits) {
  if (credits == 0) return nullptr;
  if (held_jobs_max_ > 0) {
    return MakeViolation("add_credits",
                         absl::StrCat("is ", credits, "; it must be 0 with max_held_jobs"));
  }
  if (Violation violation = CheckAtMost("add_credits", credits, kCreditsMax)) return violation;
  absl::MutexLock lock(&mutex_);
  budget_.AddCredits(credits);
  awaits_credits_ = false;
  return nullptr;
}

void WorkStreamCall::Settle(const v1::Settlement& settlement, const FieldError* fault) {
  if (settlement.has_complete_job()) {
    const v1::CompleteRequest& request = settlement.complete_job();
    return Complete({.sequence = settlement.sequence(), .kind = SettleKindOf(request.mode())},
                    request);
  }
  if (settlement.has_add_steps()) {
    return Complete(
        {.sequence = settlement.sequence(), .kind = SettleKind::kTouch, .adds_steps = true},
        settlement.add_steps());
  }
  // A touch keeps the lease alive while a Complete reads, so it must not wait.
  const auto is_in_line = [this](const v1::Lease& lease) {
    return line_->HasJob(JobId(lease.job_id()));
  };
  if (settlement.has_touch_jobs() || std::ranges::none_of(LeasesOf(settlement), is_in_line)) {
    return SettleLeases(settlement, fault, nullptr);
  }
  const auto copy = std::make_shared<const v1::Settlement>(settlement);
  SettleLeases(*copy, fault, copy);
}

void WorkStreamCall::SettleLeases(const v1::Settlement& settlement, const FieldError* fault,
                                  std::shared_ptr<const v1::Settlement> copy) {
  Command command;
  Settling settling{.sequence = settlement.sequence()};
  Violation violation;
  if (fault != nullptr) {
    violation = MakeViolation(fault->field, fault->description);
  } else {
    violation = ToCommand(settlement, &command, &settling.kind, &settling.leases);
  }
  Strands strands = 0;
  if (held_jobs_max_ > 0 && violation == nullptr) settling.known.reserve(settling.leases);
  for (const v1::Lease& lease : LeasesOf(settlement)) {
    strands |= StrandOf(lease.job_id() % shards_);
    if (held_jobs_max_ > 0 && violation == nullptr) {
      settling.known.push_back({JobId(lease.job_id()), LeaseToken(lease.token())});
    }
  }
  auto* const deletion = std::get_if<DeleteCommand>(&command.body);
  if (deletion != nullptr) deletion->accepts_lapsed = accepts_lapsed_;
  uint64_t number = 0;
  {
    absl::MutexLock lock(&mutex_);
    number = order_.Begin(strands == 0 ? kAllStrands : strands);
    if (deletion != nullptr && (has_recorded_jobs_ || !deletion->results.empty()) &&
        deletion->worker.empty()) {
      deletion->worker = worker_;
    }
  }
  if (violation != nullptr) {
    Answer(number, {.settling = std::move(settling), .refused = FailureOf(*violation)});
    return;
  }
  auto answer = [this, number, settling = std::move(settling)](ExecuteResult&& result,
                                                               SettleWarning warning) mutable {
    Answer(number, {.settling = std::move(settling),
                    .result = std::move(result),
                    .warning = std::move(warning)});
  };
  ExecuteDone done = WatchSettlement(environment_.engine, call_, command, std::move(answer));
  if (settlement.has_touch_jobs() && !settlement.touch_jobs().log().empty() &&
      environment_.workers != nullptr) {
    done = environment_.workers->logs().Watch(environment_.engine, settlement.touch_jobs(),
                                              MonotonicTime::Now(), std::move(done));
  }
  if (copy == nullptr) {
    return environment_.engine->Execute(command, std::move(done), ClientOf(call_));
  }
  std::vector<JobId> jobs;
  for (const v1::Lease& lease : LeasesOf(settlement)) jobs.emplace_back(lease.job_id());
  const SettlementLine::PlacePtr place = line_->Enter(std::move(jobs), std::nullopt);
  SettlementLine::Ready(
      place, [engine = environment_.engine, client = ClientOf(call_), line = line_, place, command,
              copy = std::move(copy), done = std::move(done)]() mutable {
        engine->Execute(command, std::move(done), client);
        line->Leave(place);
      });
}

template <class Request>
void WorkStreamCall::Complete(Settling settling, const Request& request) {
  Command command;
  EncodedParts parts;
  const Violation violation = ToCommand(request, environment_.body_bytes_max, &parts, &command);
  const v1::Lease& lease = request.lease();
  settling.leases = 1;
  if (held_jobs_max_ > 0 && violation == nullptr) {
    settling.known.push_back({JobId(lease.job_id()), LeaseToken(lease.token())});
  }
  uint64_t number = 0;
  {
    absl::MutexLock lock(&mutex_);
    number = order_.Begin(request.has_lease() ? StrandOf(lease.job_id() % shards_) : kAllStrands);
    if constexpr (std::is_same_v<Request, v1::CompleteRequest>) {
      auto& complete = std::get<CompleteCommand>(command.body);
      if ((has_recorded_jobs_ || request.has_result()) && complete.mode == CompleteMode::kDelete &&
          complete.worker.empty()) {
        complete.worker = worker_;
      }
    }
  }
  if (violation != nullptr) {
    return Answer(number, {.settling = std::move(settling), .refused = FailureOf(*violation)});
  }
  auto answer = [this, number, count = std::get<CompleteCommand>(command.body).follow_ups.size(),
                 settling = std::move(settling)](ExecuteResult&& result,
                                                 SettleWarning warning) mutable {
    std::optional<Failure> refused = ReduceToLease(count, &result);
    Answer(number, {.settling = std::move(settling),
                    .refused = std::move(refused),
                    .result = std::move(result),
                    .warning = std::move(warning)});
  };
  const bool deletes = std::get<CompleteCommand>(command.body).mode == CompleteMode::kDelete;
  ExecuteComplete(
      environment_, call_, command,
      WatchSettlement(environment_.engine, call_, command, std::move(answer)),
      {.line = line_,
       .shard = lease.job_id() % shards_,
       .needs_valid_lease = deletes && !accepts_lapsed_ && environment_.Has(kLevelOfLapsedLeases)});
}

void WorkStreamCall::Answer(uint64_t number, Settled&& settled) {
  Next next;
  {
    absl::MutexLock lock(&mutex_);
    ++acting_;
    LetGoOf(settled);
    awaits_credits_ = false;  // the stream may only settle jobs that were reserved elsewhere
    order_.Finish(number, std::move(settled), &outbox_.settled);
    if (broken_) outbox_.settled.clear();
    Decide(&next);
    // The same log entry may bring more results and the next job, which can share the message.
    const bool expects_more = order_.size() > 0 || !waiting_.empty();
    if (expects_more && std::exchange(next.write, false)) WriteSoon();
  }
  Act(&next);
}

void WorkStreamCall::LetGoOf(const Settled& settled) {
  const Outcome& outcome = settled.result.outcome;
  // The first answer to a repeated request has counted.
  if (outcome.replayed) return;
  const LeaseRefs& known = settled.settling.known;
  for (size_t i = 0; i < outcome.items.size(); ++i) {
    const ItemOutcome& item = outcome.items[i];
    if (!IsOver(settled.settling.kind, item.code)) continue;
    if (i < known.size()) {
      budget_.LetGo(known[i]);
    } else if (item.code == OutcomeCode::kOk) {
      budget_.Settled(item.job);
    }
  }
}

}  // namespace holdfast
