#include "server/auth/confined_engine.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/monotonic_time.h"
#include "base/mutant.h"
#include "queue/model/command_traits.h"
#include "queue/model/option_table.h"
#include "queue/model/workflow.h"
#include "server/auth/batch_lister.h"
#include "server/auth/child_access.h"
#include "server/auth/queue_lister.h"
#include "server/auth/secret.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/codec/step_codec.h"
#include "server/engine/engine.h"
#include "server/engine/exchange.h"

namespace holdfast::auth {
namespace {

// A refused settlement makes a finished job run again. So settlements may run into debt, which
// holds back the stream's next jobs.
constexpr absl::Duration kSettlementBurst = absl::Minutes(1);

// One job can add any number of steps, and their debt would block the renewals of its lease.
absl::Duration StreamBurstOf(const CommandBody& body) {
  const auto* const complete = std::get_if<CompleteCommand>(&body);
  const bool adds_steps =
      complete != nullptr && complete->mode == CompleteMode::kContinue && !complete->steps.empty();
  return adds_steps ? absl::Seconds(1) : kSettlementBurst;
}

// The results and progress that a command brings.
uint64_t NotedBytesOf(const CommandBody& body) {
  uint64_t bytes = 0;
  if (const auto* const deletion = std::get_if<DeleteCommand>(&body)) {
    for (const ResultView& result : deletion->results) bytes += result.value.size();
  } else if (const auto* const complete = std::get_if<CompleteCommand>(&body)) {
    bytes = complete->result.value.size();
    for (const std::string_view step : complete->steps) bytes += step.size();
  } else if (const auto* const touch = std::get_if<TouchCommand>(&body)) {
    bytes = touch->progress.value_or(ProgressView()).text.size();
  }
  return bytes;
}

// Empty if there is neither for any queue. Do not use that as a scope: it would cover all queues.
std::string ScopeOfEither(const Permissions& permissions, Permission first, Permission second) {
  std::vector<std::string> scopes;
  for (const Permission permission : {first, second}) {
    if (!permissions.MayAny(permission)) continue;
    scopes.push_back(permissions.MayAll(permission) ? "*" : permissions.ScopeOf(permission));
  }
  return absl::StrJoin(scopes, ",");
}

void BindDigestToCaller(const Caller& caller, uint64_t* high, uint64_t* low) {
  const std::string digest = DigestOf(absl::StrCat(*high, " ", *low, " ", caller.name()));
  for (size_t i = 0; i < 8; ++i) {
    *high = *high << 8 | static_cast<uint8_t>(digest[i]);
    *low = *low << 8 | static_cast<uint8_t>(digest[8 + i]);
  }
}

}  // namespace

// All nodes must derive the same digest, or a retry at another node would be executed again.
RequestIdentity RequestOfCaller(RequestIdentity request, const Caller& caller) {
  if (!request.has_digest()) return request;
  BindDigestToCaller(caller, &request.digest_high, &request.digest_low);
  if (request.in_slot()) {
    BindDigestToCaller(caller, &request.slot.digest_high, &request.slot.digest_low);
    request.slot.digest_high |= 1;
  }
  return request;
}

void ConfinedEngine::Enqueue(std::string_view queue, EnqueueEncoder command, ExecuteDone done,
                             ClientKey client) {
  const size_t jobs = command.jobs() + batch_follow_ups_;
  // Closing a batch adds nothing, so it works at the limit.
  if (!caller().limits().limits_storage() || jobs == 0)
    return options_.engine->Enqueue(queue, std::move(command), std::move(done), client);
  if (AdmitJobs({.jobs = jobs, .bytes = command.bytes()}, queue, &done)) {
    options_.engine->Enqueue(queue, std::move(command), std::move(done), client);
  }
}

bool ConfinedEngine::AdmitJobs(StoredAmount amount, std::string_view queue,
                               ExecuteDone* done) const {
  const std::optional<Excess> excess = CountJobs(amount, done);
  if (excess.has_value()) std::move (*done)(Refuse(*excess, queue));
  return !excess.has_value();
}

std::optional<Excess> ConfinedEngine::CountJobs(StoredAmount amount, ExecuteDone* done,
                                                StoredAmount extra) const {
  if (auto excess = caller().usage().BeginEnqueue(caller().limits(), amount, extra)) return excess;
  *done = [caller = options_.login->caller, amount,
           inner = std::move(*done)](ExecuteResult result) mutable {
    caller->usage().EndEnqueue(amount);
    std::move(inner)(std::move(result));
  };
  return std::nullopt;
}

std::optional<Excess> ConfinedEngine::CountWorkflow(const CompleteCommand& command,
                                                    ExecuteDone* done) const {
  StoredAmount amount = {.jobs = command.follow_ups.size()};
  std::set<std::string, std::less<>> called;
  for (const std::string_view bytes : command.steps) {
    amount.bytes += CountedBytesOfStep(bytes);
    const absl::StatusOr<StepView> step = DecodeStep(bytes);
    if (step.ok() && step->kind == StepKind::kCall) {
      called.insert(ChildKey(command.held.job, step->name));
    }
  }
  StoredAmount extra = {caller().limits().stored_jobs, caller().limits().stored_bytes};
  for (const AddressedJob& child : command.follow_ups) {
    amount.bytes += child.payload.size();
    if (called.contains(child.spec.dedup_key)) continue;
    // A resent child needs no room, because it should exist already. Only the worker says so, so
    // it still counts against later calls until the next survey.
    ++extra.jobs;
    extra.bytes += child.payload.size();
  }
  return CountJobs(amount, done, extra);
}

bool ConfinedEngine::AdmitTargets(const CommandBody& body, ExecuteDone* done) const {
  if (const auto* const complete = std::get_if<CompleteCommand>(&body)) {
    const auto admit = [&](std::string_view queue) { return AdmitTarget(queue, done); };
    const auto admit_step = [&](std::string_view step) {
      return KindOfStep(step) != StepKind::kOnAbort || admit(DecodeStep(step).value().queue);
    };
    return std::ranges::all_of(complete->follow_ups, admit, &AddressedJob::queue) &&
           std::ranges::all_of(complete->steps, admit_step);
  }
  if (const auto* const configure = std::get_if<ConfigureQueueCommand>(&body)) {
    return AdmitConfiguration(*configure, done);
  }
  const auto* const update = std::get_if<PutQueueOptionsCommand>(&body);
  return update == nullptr || AdmitDeadLetters(update->options, update->fields, done);
}

bool ConfinedEngine::AdmitConfiguration(const ConfigureQueueCommand& command,
                                        ExecuteDone* done) const {
  const auto admit = [&](Permission permission) {
    return AdmitUnless(caller().Check(permission, command.queue), command.queue, done);
  };
  // An enqueue would create the queue, too.
  const bool only_creates = command.presence == Presence::kAbsent && !command.push.has_value() &&
                            caller().May(Permission::kEnqueue, command.queue);
  if (!only_creates && !admit(Permission::kManage)) return false;
  if (!AdmitDeadLetters(command.options, command.fields, done)) return false;
  if (!command.push.has_value() || command.push->empty()) return true;
  if (!admit(Permission::kWork)) return false;
  const absl::StatusOr<PushSettings> settings = DecodePushSettings(*command.push);
  if (!settings.ok()) {
    std::move (*done)(FailedResult(absl::InvalidArgumentError(settings.status().message())));
    return false;
  }
  const auto admit_target = [&](const std::string& queue) {
    return queue.empty() || AdmitTarget(queue, done);
  };
  return admit_target(settings->error_queue) &&
         std::ranges::all_of(settings->subscribers, admit_target, &PushSubscriber::queue);
}

bool ConfinedEngine::AdmitDeadLetters(const QueueOptions& options, uint32_t fields,
                                      ExecuteDone* done) const {
  return (fields & kFieldOf<&QueueOptions::dead_letter_queue>) == 0 ||
         options.dead_letter_queue.empty() || AdmitTarget(options.dead_letter_queue, done);
}

bool ConfinedEngine::AdmitTarget(std::string_view queue, ExecuteDone* done) const {
  return AdmitUnless(caller().CheckTarget(queue), queue, done);
}

bool ConfinedEngine::AdmitUnless(const std::optional<Failure>& refusal, std::string_view queue,
                                 ExecuteDone* done) const {
  if (!refusal) return true;
  // The guard records a unary call's refusal when the call ends.
  if (options_.is_work_stream) Audit(*refusal, queue);
  ExecuteResult result;
  result.status = absl::PermissionDeniedError(refusal->message);
  std::move (*done)(std::move(result));
  return false;
}

void ConfinedEngine::Execute(const Command& command, ExecuteDone done, ClientKey client) {
  Command confined = command;
  const CommandTraits& traits = TraitsOf(command.body);
  // The follow-ups of a push come from the queue's settings, whose author was checked. They are not
  // the jobs of the receiver that acknowledges it.
  const bool adds_own_jobs =
      traits.adds == CommandAdds::kJobs && !std::holds_alternative<SettlePushCommand>(command.body);
  const AddedJobs added = adds_own_jobs ? JobsAddedBy(command.body) : AddedJobs();
  if (traits.actor == CommandActor::kDelivery) {
    // Only the server sends this command. Its identity must stay the DeliveryOf its reserve's, and
    // DeliveryOf is its own inverse.
    confined.request = DeliveryOf(RequestOfCaller(DeliveryOf(command.request), caller()));
  } else {
    const uint64_t bytes = added.bytes + NotedBytesOf(command.body);
    if (const auto excess = MeterStream(StreamBurstOf(command.body), bytes))
      return std::move(done)(Refuse(*excess, ""));
    if (!AdmitTargets(command.body, &done)) return;
    confined.request = RequestOfCaller(command.request, caller());
    confined.scope = options_.scope;
  }
  const auto* const complete = std::get_if<CompleteCommand>(&command.body);
  if (complete != nullptr && caller().limits().limits_storage() &&
      (complete->mode == CompleteMode::kSuspend ||
       (complete->mode == CompleteMode::kContinue && !complete->follow_ups.empty()) ||
       BytesOfValues(complete->steps) > 0)) {
    if (const auto full = CountWorkflow(*complete, &done))
      return std::move(done)(Refuse(*full, ""));
    return options_.engine->Execute(confined, std::move(done), client);
  }
  if (const auto* const send = std::get_if<SendCommand>(&command.body);
      send != nullptr && caller().limits().limits_storage()) {
    // A job may need its message to end and make room. Its steps may still use more than this.
    const StoredAmount extra = {caller().limits().stored_jobs, caller().limits().stored_bytes / 2};
    const auto full =
        CountJobs({.jobs = added.count, .bytes = added.bytes + CountedBytesOfStep(send->step)},
                  &done, added.count == 0 ? extra : StoredAmount());
    if (full.has_value()) return std::move(done)(Refuse(*full, send->queue));
    return options_.engine->Execute(confined, std::move(done), client);
  }
  if (added.count == 0 || !caller().limits().limits_storage()) {
    return options_.engine->Execute(confined, std::move(done), client);
  }
  const std::optional<Excess> excess =
      CountJobs({.jobs = added.count, .bytes = added.bytes}, &done);
  if (!excess.has_value()) return options_.engine->Execute(confined, std::move(done), client);
  if (!ExchangeOf(command.body).has_value() || MutantIs(Mutant::kQuotaStopsPipeline)) {
    return std::move(done)(Refuse(*excess, ""));
  }
  ExecuteAtQuota(confined, *excess, std::move(done), client);
}

void ConfinedEngine::ExecuteAtQuota(const Command& command, const Excess& excess, ExecuteDone done,
                                    ClientKey client) const {
  // The read may outlast this object and the views in its options.
  auto judge = [options = options_, action = std::string(options_.action), excess, client](
                   const Command& copy, const JobView& replaced, ExecuteDone then) mutable {
    options.action = action;
    const ConfinedEngine self(options);
    const uint64_t bytes = JobsAddedBy(copy.body).bytes;
    const uint64_t growth = bytes - std::min<uint64_t>(bytes, replaced.job.payload_size_bytes);
    if (replaced.job.is_cancelled) return options.engine->Execute(copy, std::move(then), client);
    // The quota counts the jobs of the queues to which the identity may enqueue.
    if (!self.caller().May(Permission::kEnqueue, replaced.queue)) {
      return std::move(then)(self.Refuse(excess, ""));
    }
    if (self.AdmitJobs({.bytes = growth}, "", &then)) {
      options.engine->Execute(copy, std::move(then), client);
    }
  };
  JudgeExchange(options_.engine, command, std::move(done), client, std::move(judge));
}

ReserveId ConfinedEngine::Reserve(ReserveRequest request, ExecuteDone done) {
  Usage::Seat seat;
  const bool needs_seat =
      !options_.is_work_stream && request.wait > absl::ZeroDuration() && !request.give_back;
  if (const auto excess = needs_seat ? caller().usage().TakeWaiter(caller().limits(), &seat)
                                     : MeterStream(absl::Seconds(1))) {
    std::move(done)(Refuse(*excess, request.queues.front()));
    return ReserveId();
  }
  request.request = RequestOfCaller(request.request, caller());
  if (seat == nullptr) return options_.engine->Reserve(std::move(request), std::move(done));
  return options_.engine->Reserve(
      std::move(request),
      [seat = std::move(seat), done = std::move(done)](ExecuteResult result) mutable {
        seat.reset();
        std::move(done)(std::move(result));
      });
}

void ConfinedEngine::Ask(Query query, QueryDone done) {
  if (auto* const list = std::get_if<QueueListQuery>(&query)) {
    return ListMatchingQueues(options_.engine,
                              caller().permissions().PatternsOf(Permission::kInspect),
                              std::move(*list), std::move(done));
  }
  if (auto* const list = std::get_if<BatchListQuery>(&query);
      list != nullptr && list->queue.empty()) {
    return ListMatchingBatches(options_.engine,
                               caller().permissions().PatternsOf(Permission::kInspect),
                               std::move(*list), std::move(done));
  }
  std::string scope(options_.scope);
  if (std::holds_alternative<StepListQuery>(query)) {
    scope = ScopeOfEither(caller().permissions(), Permission::kWork, Permission::kInspect);
    if (scope.empty()) {
      return std::move(done)(FailedQuery(absl::PermissionDeniedError(absl::StrCat(
          "'", caller().name(), "' needs the permission work or inspect to read steps."))));
    }
  } else if (!std::holds_alternative<JobQuery>(query) &&
             !std::holds_alternative<JobKeyQuery>(query)) {
    return options_.engine->Ask(std::move(query), std::move(done));
  }
  if (only_own_workflows_) {
    done = [engine = options_.engine, caller = options_.login->caller,
            inner = std::move(done)](QueryResult found) mutable {
      RejectForeignChild(engine, caller, std::move(found), std::move(inner));
    };
  }
  options_.engine->Ask(std::move(query), [scope = std::move(scope),
                                          done = std::move(done)](QueryResult result) mutable {
    if (!result.jobs.empty() && !IsInScope(result.jobs.front().queue, scope)) {
      result.jobs.clear();
      result.step_rows.clear();
      result.code = OutcomeCode::kJobNotFound;
    }
    std::move(done)(std::move(result));
  });
}

WaitId ConfinedEngine::WaitForJob(JobWait wait, QueryDone done) {
  wait.scope = ScopeOfEither(caller().permissions(), Permission::kEnqueue, Permission::kInspect);
  if (wait.scope.empty()) {
    std::move(done)(FailedQuery(absl::PermissionDeniedError(absl::StrCat(
        "'", caller().name(), "' needs the permission enqueue or inspect to wait for a job."))));
    return WaitId();
  }
  Usage::Seat seat;
  if (wait.wait > absl::ZeroDuration()) {
    if (const auto excess = caller().usage().TakeWaiter(caller().limits(), &seat)) {
      std::move(done)(FailedQuery(Refuse(*excess, "").status));
      return WaitId();
    }
  }
  return options_.engine->WaitForJob(
      std::move(wait),
      [seat = std::move(seat), done = std::move(done)](QueryResult result) mutable {
        seat.reset();
        std::move(done)(std::move(result));
      });
}

std::optional<Excess> ConfinedEngine::MeterStream(absl::Duration burst, uint64_t bytes) const {
  if (!options_.is_work_stream || !caller().limits().limits_rate()) return std::nullopt;
  return caller().usage().TakeCall(caller().limits(), bytes, MonotonicTime::Now(), burst);
}

void ConfinedEngine::Audit(const Failure& refusal, std::string_view queue) const {
  options_.audit->RecordRefusal({.identity = caller().name(),
                                 .peer = options_.login->peer,
                                 .action = std::string(options_.action),
                                 .queue = std::string(queue),
                                 .detail = refusal.message,
                                 .result = std::string(refusal.answer->reason)});
}

ExecuteResult ConfinedEngine::Refuse(const Excess& excess, std::string_view queue) const {
  const Failure failure = caller().Exceeded(excess);
  Audit(failure, queue);
  ExecuteResult result;
  result.status = absl::ResourceExhaustedError(failure.message);
  // Not a temporary: clang 18 and later cannot link gcc's Cord(std::string&&).
  const std::string limit = absl::StrCat(excess.limit, " ", excess.unit);
  result.status.SetPayload(kIdentityLimitPayload, absl::Cord(limit));
  result.retry_after = failure.retry_after;
  return result;
}

}  // namespace holdfast::auth
