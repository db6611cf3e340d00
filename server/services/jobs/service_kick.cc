// HoldfastService: kicking buried and delayed jobs.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "base/warnings/warning_table.h"
#include "server/api/call_warnings.h"
#include "server/api/kicked_steps.h"
#include "server/api/message_queue.h"
#include "server/api/message_view.h"
#include "server/api/warning_read.h"
#include "server/auth/caller.h"
#include "server/engine/warning_log.h"
#include "server/services/calls/unary.h"
#include "server/services/jobs/service.h"

namespace holdfast {
namespace {

constexpr uint32_t kReviewedLettersMax = 1000;
constexpr uint64_t kReviewedLetterBytesMax = 1 << 20;

bool SkipsDoubles(const rpc::Call* call) {
  return !ListsWarning(call->Metadata(kAcceptHeader), kWarnKickDoublesJob);
}

// One Kick. Each step passes a copy to the next. The pointers last until the call ends.
struct KickCall {
  Engine* engine = nullptr;
  rpc::Call* call = nullptr;
  const v1::KickRequest* request = nullptr;
  v1::KickResponse* response = nullptr;
  Command command = {};

  KickCommand& kick() { return std::get<KickCommand>(command.body); }

  // All steps take jobs of one state, which also says what the skipped ones are.
  void Begin() {
    if (kick().from != KickFrom::kBuriedElseDelayed) return Step();
    engine->Ask(QueueQuery{.queue = request->queue()},
                [next = *this](const QueueResult& found) mutable { next.ChooseState(found); });
  }

  void ChooseState(const QueueResult& found) {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    const bool has_buried = !found.queues.empty() &&
                            found.queues.front().counts[static_cast<size_t>(JobState::kBuried)] > 0;
    kick().from = has_buried ? KickFrom::kBuried : KickFrom::kDelayed;
    Step();
  }

  // Kicks up to kKickMax jobs.
  void Step() {
    kick().skips_doubles = kick().from == KickFrom::kBuried && SkipsDoubles(call);
    engine->Execute(
        command, [next = *this](const ExecuteResult& result) mutable { next.Stepped(result); },
        ClientOf(call));
  }

  void Stepped(const ExecuteResult& result) {
    if (const auto failure = WholeFailure(result, 0)) return call->Finish(failure->ToGrpc());
    const OutcomeNumber number = result.outcome.number;
    response->set_kicked_jobs(response->kicked_jobs() + number.jobs());
    // Each step passes the skipped jobs of the steps before it again.
    if (kick().from == KickFrom::kBuried) {
      response->set_skipped_doubles(number.sleepers());
    } else {
      response->set_skipped_sleeping(number.sleepers());
    }
    response->set_replayed(result.outcome.replayed);
    FillWarnings(result.outcome.warnings, response->mutable_warnings());
    const uint64_t left = request->max_jobs() - response->kicked_jobs();
    if (left == 0 || number.jobs() < kKickMax) return Finish();
    kick().bound = static_cast<uint32_t>(std::min<uint64_t>(left, kKickMax));
    command.rejects = {};  // the first step has already changed something
    Step();
  }

  void Finish() const {
    if (response->skipped_doubles() > 0) return FinishWithDoubles();
    if (response->kicked_jobs() > 0 || request->from() == v1::KICK_FROM_DELAYED) {
      return call->Finish(grpc::Status::OK);
    }
    AskForWarning(engine, call, QueueQuery{.queue = request->queue(), .stale = true},
                  [next = *this](const QueryResult& found) { next.ReadDeadLetters(found); });
  }

  // Older libraries go on to kick the delayed jobs after a success without any job.
  void FinishWithDoubles() const {
    const uint32_t count = response->skipped_doubles();
    const v1::CallWarning warning =
        ReportWarning(kWarnKickDoublesJob, request->queue(),
                      absl::StrCat(count, count == 1 ? " job stays" : " jobs stay", " buried."));
    if (response->kicked_jobs() == 0) {
      return call->Finish(
          GuardFailure(kWarnKickDoublesJob, request->queue(), warning.message()).ToGrpc());
    }
    AppendWarning(warning, response->mutable_warnings());
    call->Finish(grpc::Status::OK);
  }

  // Other queues may share the dead letter queue, so this checks the origin of its last jobs. It
  // reads one page, because DeadLetterCensus needs a thread that may block.
  void ReadDeadLetters(const QueryResult& source) const {
    const std::string target =
        source.queues.empty() ? "" : source.queues.front().options.dead_letter_queue;
    if (target.empty() || !auth::CallerOf(call).May(auth::Permission::kInspect, target)) {
      return call->Finish(grpc::Status::OK);
    }
    const auto judge = [self = *this, target](const QueryResult& read) {
      const std::string& queue = self.request->queue();
      const auto failed_here = [&](const JobView& job) { return OriginOfLetter(job) == queue; };
      CallWarnings warnings;
      if (std::ranges::any_of(read.jobs, failed_here)) {
        warnings.Add(kWarnDeadLettersElsewhere, queue,
                     absl::StrCat("Jobs are waiting in its dead letter queue, ", target, "."));
      }
      warnings.Report(self.response->mutable_warnings());
      self.call->Finish(grpc::Status::OK);
    };
    const JobListQuery last_jobs = {.queue = target,
                                    .after = {},
                                    .limit = kReviewedLettersMax,
                                    .payload_bytes_max = kReviewedLetterBytesMax,
                                    .stale = true,
                                    .order = SetOrder::kDescending};
    AskForWarning(engine, call, last_jobs, judge);
  }
};

void FillKickedJobs(const v1::KickJobsRequest& request, Outcome outcome,
                    v1::KickJobsResponse* response) {
  const auto job_at = [&](size_t place) { return JobId(request.job_ids(static_cast<int>(place))); };
  RefuseItemsOfOtherJobs(outcome.items.size(), job_at, &outcome);
  bool has_double = false;
  for (const ItemOutcome& item : outcome.items) {
    v1::JobResult* const result = response->add_results();
    if (item.code != OutcomeCode::kOk) KickItemFailure(outcome, item).Fill(result->mutable_error());
    has_double |= item.code == OutcomeCode::kWarningRejected;
  }
  if (has_double && !outcome.replayed) NoteWarning(kWarnKickDoublesJob, "");
  response->set_replayed(outcome.replayed);
  FillWarnings(outcome.warnings, response->mutable_warnings());
}

void ExecuteKickJobs(Engine* engine, rpc::Call* call, Command command,
                     const v1::KickJobsRequest* request, v1::KickJobsResponse* response) {
  command.rejects = RejectionsOf(call);
  std::get<KickJobsCommand>(command.body).skips_doubles = SkipsDoubles(call);
  ExecuteUnary(
      engine, call, command, static_cast<size_t>(request->job_ids_size()),
      [request, response](const Outcome& outcome) { FillKickedJobs(*request, outcome, response); });
}

}  // namespace

void HoldfastService::Kick(rpc::Call* call, const v1::KickRequest* request,
                           v1::KickResponse* response) {
  KickCall kick = {
      .engine = EngineOf(call), .call = call, .request = request, .response = response};
  if (const Violation violation = ToCommand(*request, &kick.command)) {
    return Refuse(call, *violation);
  }
  kick.command.rejects = RejectionsOf(call);
  kick.Begin();
}

void HoldfastService::KickJobs(rpc::Call* call, const v1::KickJobsRequest* request,
                               v1::KickJobsResponse* response) {
  if (!request->steps().empty()) return KickSteps(call, request, response);
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  ExecuteKickJobs(EngineOf(call), call, command, request, response);
}

void HoldfastService::KickSteps(rpc::Call* call, const v1::KickJobsRequest* request,
                                v1::KickJobsResponse* response) {
  Command command;
  if (const Violation violation = ToCommand(*request, &command)) return Refuse(call, *violation);
  if (const Violation violation = CheckKickedSteps(*request)) return Refuse(call, *violation);
  const auto execute = [call, request, response, command, engine = EngineOf(call)](
                           const std::optional<Failure>& failure, const KickJobsCommand& kick) {
    if (failure.has_value()) return call->Finish(failure->ToGrpc());
    Command whole = command;
    whole.body = kick;
    ExecuteKickJobs(engine, call, whole, request, response);
  };
  const JobId id(request->job_ids(0));
  const auto read = [call, request, id, execute,
                     engine = environment_.engine](const JobResult& found) {
    if (!found.status.ok()) return call->Finish(FailureOf(found.status).ToGrpc());
    // Without a job, the shard reports that, or replays its answer.
    if (found.jobs.empty()) return execute(std::nullopt, KickJobsCommand{.jobs = {id}});
    // The permission to kick is enough, so this engine is not confined.
    ReadKickedSteps(engine, call->loop(), request, execute);
  };
  EngineOf(call)->Ask(JobQuery{.job = id, .with_payload = false}, read);
}

}  // namespace holdfast
