// Session's commands that change jobs, and its queries.

#include <algorithm>
#include <utility>

#include "server/api/outcome_table.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/frontend/beanstalk/reply.h"
#include "server/frontend/beanstalk/session.h"

namespace holdfast::beanstalk {
namespace {

// The outcome of a command on one job.
OutcomeCode CodeOf(const Outcome& outcome) {
  return outcome.items.empty() ? outcome.code : outcome.items.front().code;
}

// Whether a command with this status was certainly not executed.
bool IsUndone(const absl::Status& status) {
  return !status.ok() && TroubleOf(status) != Trouble::kOutcomeUnknown;
}

CommandBody DeleteUnheld(JobId job) {
  return DeleteJobCommand{.jobs = {job}, .reserved = ReservedJobs::kRefuse};
}

std::string_view WordOf(Verb verb) {
  if (verb == Verb::kDelete) return "DELETED";
  return verb == Verb::kRelease ? "RELEASED" : "BURIED";
}

// What gives up a lease as `request` says.
CommandBody SettlingCommand(const Request& request, LeaseToken token, std::string_view worker) {
  const JobId job(request.id);
  switch (request.verb) {
    case Verb::kRelease:
      return ReleaseCommand{.leases = {{job, token}},
                            .mode = ReleaseMode::kReturn,
                            .priority = request.priority,
                            .delay = LogDuration::Seconds(request.delay_s)};
    case Verb::kBury:
      return BuryCommand{.leases = {{job, token}}, .priority = request.priority};
    default:
      return DeleteCommand{.leases = {{job, token}}, .worker = worker};
  }
}

}  // namespace

void Session::Put(const Request& request, Place place) {
  if (node_->draining) return AnswerWord(place, "DRAINING");
  JobSpec spec;
  spec.priority = request.priority;
  spec.delay = LogDuration::Seconds(request.delay_s);
  spec.lease = LogDuration::Seconds(request.ttr_s);
  std::string buffer = parser_.ReleaseBody(request.body);
  EnqueueEncoder encoder(RequestIdentity(), tubes_.used(),
                         buffer.empty() ? request.body.size() : 0);
  if (buffer.empty()) {
    encoder.Add(spec, {.attributes = {}, .dedup_key = {}, .body = request.body});
  } else {
    encoder.AddInPlace(spec, std::move(buffer));
  }
  access_.EngineFor(Verb::kPut)
      ->Enqueue(tubes_.used(), std::move(encoder),
                Back<ExecuteResult>([place](Session* self, ExecuteResult result) {
                  if (!result.status.ok()) return self->AnswerFailure(place, result.status);
                  const OutcomeCode code = CodeOf(result.outcome);
                  if (code != OutcomeCode::kOk) {
                    return self->AnswerWord(place, AnswerFor(code).beanstalkd);
                  }
                  // Another node may have answered.
                  if (result.outcome.items.empty()) {
                    return self->AnswerFailure(
                        place, absl::InternalError("a put was answered without a job"));
                  }
                  const JobId job = result.outcome.items.front().job;
                  AppendNumber(self->replies_.At(place), "INSERTED", job.value());
                  self->replies_.Finish(place);
                }),
                kNoClient);
}

void Session::Settle(const Request& request, Place place) {
  const JobId job(request.id);
  const Verb verb = request.verb;
  const std::optional<Lease> lease = jobs_.Take(job);
  if (!lease.has_value()) {
    return verb == Verb::kDelete ? ExecuteFor(place, "DELETED", DeleteUnheld(job))
                                 : AnswerWord(place, "NOT_FOUND");
  }
  Execute(SettlingCommand(request, lease->token, worker_),
          [place, job, verb, lease = *lease](Session* self, ExecuteResult result) {
            if (IsUndone(result.status)) self->jobs_.Add(job, lease);
            // Anybody may delete a job whose lease has ended.
            const bool ended =
                result.status.ok() && CodeOf(result.outcome) == OutcomeCode::kLeaseInvalid;
            if (ended && verb == Verb::kDelete)
              return self->ExecuteFor(place, "DELETED", DeleteUnheld(job));
            self->AnswerOutcome(place, WordOf(verb), result);
          });
}

void Session::Touch(JobId job, Place place) {
  const std::optional<Lease> held = jobs_.Find(job);
  if (!held.has_value()) return AnswerWord(place, "NOT_FOUND");
  Execute(TouchCommand{.leases = {{job, held->token}}, .lease = {}},
          [place, job](Session* self, ExecuteResult result) {
            const bool answered = result.status.ok();
            std::optional<Lease> lease = answered ? self->jobs_.Take(job) : std::nullopt;
            if (lease.has_value() && CodeOf(result.outcome) == OutcomeCode::kOk) {
              lease->due_micros = self->loop_->MonotonicMicros() + lease->length_micros;
              self->jobs_.Add(job, *lease);
            }
            self->AnswerOutcome(place, "TOUCHED", result);
          });
}

void Session::AnswerOutcome(Place place, std::string_view word, const ExecuteResult& result) {
  if (!result.status.ok()) return AnswerFailure(place, result.status);
  const OutcomeCode code = CodeOf(result.outcome);
  AnswerWord(place, code == OutcomeCode::kOk ? word : AnswerFor(code).beanstalkd);
}

void Session::ExecuteFor(Place place, std::string_view word, CommandBody body) {
  Execute(std::move(body), [place, word](Session* self, ExecuteResult result) {
    self->AnswerOutcome(place, word, result);
  });
}

void Session::Kick(Place place, KickFrom from, uint64_t left, uint64_t kicked) {
  // A large kick takes several commands. Whether it is about buried or delayed jobs is decided
  // once.
  if (left > kKickMax && from == KickFrom::kBuriedElseDelayed) {
    return node_->engine->Ask(
        QueueQuery{tubes_.used()},
        Back<QueueResult>([place, left](Session* self, QueueResult result) {
          if (!result.status.ok()) return self->AnswerFailure(place, result.status);
          const bool buried = !result.queues.empty() &&
                              result.queues.front().counts[static_cast<int>(JobState::kBuried)] > 0;
          self->Kick(place, buried ? KickFrom::kBuried : KickFrom::kDelayed, left, 0);
        }));
  }
  const auto bound = static_cast<uint32_t>(std::min<uint64_t>(left, kKickMax));
  Execute(KickCommand{.queue = tubes_.used(), .bound = bound, .from = from},
          [=](Session* self, ExecuteResult result) {
            if (!result.status.ok()) return self->AnswerFailure(place, result.status);
            const uint64_t count = result.outcome.number.jobs();
            if (count == bound && left > bound) {
              return self->Kick(place, from, left - count, kicked + count);
            }
            AppendNumber(self->replies_.At(place), "KICKED", kicked + count);
            self->replies_.Finish(place);
          });
}

void Session::Inquire(std::unique_ptr<Inquiry> inquiry, Place place) {
  using Clients = std::shared_ptr<const ClientTotals>;
  if (inquiry->NeedsOthers() && node_->others != nullptr) {
    return node_->others->AskClients(
        Back<Clients>([place, inquiry = std::move(inquiry)](Session* self, Clients others) mutable {
          inquiry->SetOthers(std::move(others));
          self->Inquire(std::move(inquiry), place);
        }));
  }
  if (inquiry->NeedsOthers()) inquiry->SetOthers(std::make_shared<const ClientTotals>());
  Query query = inquiry->NextQuery();
  Engine* const engine = access_.EngineFor(inquiry->verb());
  engine->Ask(std::move(query), Back<QueryResult>([place, inquiry = std::move(inquiry)](
                                                      Session* self, QueryResult result) mutable {
                if (!result.status.ok()) return self->AnswerFailure(place, result.status);
                const absl::StatusOr<Inquiry::Progress> progress =
                    inquiry->Take(result, self->replies_.At(place));
                if (!progress.ok()) return self->AnswerFailure(place, progress.status());
                if (*progress == Inquiry::Progress::kNeedsMore) {
                  return self->Inquire(std::move(inquiry), place);
                }
                self->replies_.Finish(place);
              }));
}

}  // namespace holdfast::beanstalk
