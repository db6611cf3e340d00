#include "server/services/manage/why_call.h"

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "queue/model/outcome.h"
#include "server/api/failure.h"
#include "server/api/message_job.h"
#include "server/api/validation.h"
#include "server/auth/caller.h"
#include "server/services/manage/inspection/wall_time.h"
#include "server/services/push/push_backlog.h"
#include "server/services/push/push_calls.h"
#include "server/services/push/push_intake.h"
#include "server/services/push/subscriber_label.h"
#include "server/services/why/wait_cause.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {
namespace {

constexpr int kWhyCallsMax = 256;

void FillWaitCause(const WaitCause& cause, LogDuration shift, manage::v1::WaitCause* out) {
  out->set_kind(std::string(NameOf(cause.kind)));
  out->set_message(cause.message);
  out->set_command(cause.remedy.command);
  out->set_cost(cause.remedy.cost);
  out->set_advised(!cause.remedy.command.empty() && (cause.needs_action || cause.is_late));
  if (cause.since != LogTime()) FillTime(cause.since, shift, out->mutable_since());
  if (cause.until != LogTime::Never()) FillTime(cause.until, shift, out->mutable_until());
  out->set_needs_action(cause.needs_action);
  out->set_job_id(cause.job.value());
  out->set_group(cause.group);
  out->set_other_queue(cause.other_queue);
  out->set_batch(cause.batch);
  out->set_step(cause.step);
  out->set_open_children(cause.open_children);
}

std::optional<Failure> FillWhy(const auth::Caller& caller, WaitFacts facts, LogDuration shift,
                               manage::v1::WhyResponse* out) {
  if (!facts.status.ok() && !absl::IsUnavailable(facts.status)) return FailureOf(facts.status);
  const MayInspectFn may_inspect = [&caller](std::string_view queue) {
    return caller.May(auth::Permission::kInspect, queue);
  };
  const bool is_hidden = !facts.queue_name.empty() && !may_inspect(facts.queue_name);
  // An unavailable shard looks the same whether or not it has such a job.
  if (is_hidden && !facts.status.ok()) {
    facts.queue_name.clear();
  } else if (is_hidden || !HasSubject(facts)) {
    out->Clear();
    return FailureOf(facts.subject.job == JobId() ? OutcomeCode::kQueueNotFound
                                                  : OutcomeCode::kJobNotFound);
  }
  out->set_queue(facts.queue_name);
  out->set_summary(SummaryOf(facts, may_inspect));
  for (WaitCause& cause : CausesOf(facts, may_inspect)) {
    if (cause.kind == WaitKind::kNoWorker && !out->unreachable_node_ids().empty()) {
      cause.message += ", as far as the nodes that responded know";
    }
    FillWaitCause(cause, shift, out->add_causes());
  }
  FillWallTime(MonotonicTime::Now(), out->mutable_time());
  return std::nullopt;
}

void NoteSlowStandby(const StandbyMetrics& standbys, WaitFacts* facts) {
  const std::optional<StandbyMetrics::Slow> slow = standbys.Slowest(MonotonicTime::Now());
  if (!slow.has_value()) return;
  facts->slow_standby = slow->node;
  facts->standby_lag = LogDuration::Micros(absl::ToInt64Microseconds(slow->lag));
}

// A job does not wait for a subscriber that has it, or whose filter rejects it.
void DropUnawaitedSubscribers(Engine* engine, JobId job, WorkerFacts facts,
                              const std::function<void(WorkerFacts)>& done) {
  if (job == JobId() || (facts.subscribers.empty() && facts.paces.empty())) {
    return done(std::move(facts));
  }
  ReadPushReport(engine, job, "",
                 [facts = std::move(facts), done](const PushReport& report) mutable {
                   const auto is_unawaited = [&report](const auto& subscriber) {
                     return std::ranges::any_of(
                         report.statuses, [&subscriber](const SubscriberStatus& status) {
                           return status.state != SubscriberState::kPending &&
                                  SubscriberLabel(status.name) == subscriber.name;
                         });
                   };
                   std::erase_if(facts.subscribers, is_unawaited);
                   std::erase_if(facts.paces, is_unawaited);
                   done(std::move(facts));
                 });
}

// A ready job waits for the pusher, and not for one subscriber.
bool MayWaitForBacklog(const WaitFacts& facts) {
  if (!facts.status.ok() || facts.workers.paces.empty()) return false;
  return !facts.job.has_value() ||
         (facts.job->job.state != JobState::kReady && facts.job->job.note_bytes > 0);
}

bool AwaitsRetryAt(const std::string& subscriber, const WaitFacts& facts) {
  if (!facts.job.has_value()) return false;
  const PushStatuses statuses = StoredStatusesOf(*facts.job);
  const auto found = std::ranges::find(statuses.subscribers, subscriber, &SubscriberStatus::name);
  return found != statuses.subscribers.end() && found->due > facts.now;
}

void NoteLaggingSubscribers(const PushBacklog& backlog, WaitFacts* facts) {
  const std::vector<SubscriberPace>& paces = facts->workers.paces;
  for (const SubscriberBacklog& each : backlog.subscribers) {
    const auto pace = std::ranges::find(paces, SubscriberLabel(each.name), &SubscriberPace::name);
    if (pace == paces.end() || each.due_jobs <= pace->in_flight || AwaitsRetryAt(each.name, *facts))
      continue;
    facts->lagging.push_back(
        {.pace = *pace, .jobs = each.jobs, .is_estimate = backlog.is_estimate, .lag = each.lag});
  }
  std::ranges::stable_sort(facts->lagging, std::ranges::greater(), &SubscriberLag::lag);
  facts->lagging.resize(std::min(facts->lagging.size(), kWaitDetailsMax));
}

void NoteFailingSubscribers(const PushBacklog& backlog, WaitFacts* facts) {
  const WorkerFacts& workers = facts->workers;
  for (const SubscriberBacklog& each : backlog.subscribers) {
    SubscriberFailures failures = {.name = SubscriberLabel(each.name),
                                   .missed_jobs = facts->job.has_value() ? 0 : each.missed_jobs,
                                   .is_estimate = backlog.is_estimate,
                                   .reason = each.missed_reason};
    const auto pace = std::ranges::find(workers.paces, failures.name, &SubscriberPace::name);
    // One that is down or on hold has its own cause.
    if (pace != workers.paces.end() && pace->is_failing() && each.jobs > 0 &&
        std::ranges::count(workers.subscribers, failures.name, &SubscriberWait::name) == 0) {
      failures.in_a_row = pace->failures_in_a_row;
      failures.reason = pace->reason;
    }
    if (failures.in_a_row + failures.missed_jobs > 0 && facts->failing.size() < kWaitDetailsMax) {
      facts->failing.push_back(std::move(failures));
    }
  }
}

void AddBacklogsOfSubscribers(Engine* engine, WaitFacts facts,
                              const std::function<void(WaitFacts)>& done) {
  if (!facts.queue.has_value() || !MayWaitForBacklog(facts)) return done(std::move(facts));
  ReadPushBacklog(engine, *facts.queue,
                  [facts, done](const std::optional<PushBacklog>& backlog) mutable {
                    if (backlog.has_value()) {
                      NoteLaggingSubscribers(*backlog, &facts);
                      NoteFailingSubscribers(*backlog, &facts);
                    }
                    done(std::move(facts));
                  });
}

void AddLostContacts(ClusterWorkers* workers, WaitFacts facts,
                     const std::function<void(WaitFacts)>& done) {
  std::vector<Job> held = facts.reserved;
  const Job subject = facts.job.has_value() ? facts.job->job : Job();
  if (subject.state == JobState::kReserved && subject.ending == Ending::kNone &&
      !subject.is_cancelled) {
    held.push_back(subject);
  }
  workers->FindLostContacts(
      std::move(held), [facts = std::move(facts), done](std::vector<LostContact> lost) mutable {
        facts.lost_contacts = std::move(lost);
        done(std::move(facts));
      });
}

}  // namespace

void WhyCalls::Answer(rpc::Call* call, const manage::v1::WhyRequest& request,
                      manage::v1::WhyResponse* response) {
  Violation violation;
  if ((request.job_id() == 0) == request.queue().empty()) {
    violation = MakeViolation("job_id", "either this or queue is required, but not both");
  } else if (request.job_id() != 0) {
    violation = CheckJobId("job_id", request.job_id());
  }
  if (violation != nullptr) return call->Finish(FailureOf(*violation).ToGrpc());
  if (++calls_ > kWhyCallsMax) {
    --calls_;
    return call->Finish(
        FailureOf(absl::ResourceExhaustedError("Too many calls of Why are in flight.")).ToGrpc());
  }
  const JobId subject(request.job_id());
  const auto ask_workers = [this, response, subject](const std::string& queue, JobId job,
                                                     const std::function<void(WorkerFacts)>& done) {
    workers_->AskAbout(
        queue, job,
        [this, response, subject, done](WorkerFacts facts, const std::vector<NodeId>& silent) {
          for (const NodeId node : silent) response->add_unreachable_node_ids(node.value());
          DropUnawaitedSubscribers(engine_, subject, std::move(facts), done);
        });
  };
  const auto may_inspect = [call](std::string_view queue) {
    return auth::CallerOf(call).May(auth::Permission::kInspect, queue);
  };
  const auto finish = [this, call, response](WaitFacts facts) {
    --calls_;
    if (standbys_ != nullptr) NoteSlowStandby(*standbys_, &facts);
    const std::optional<Failure> failure =
        FillWhy(auth::CallerOf(call), std::move(facts), engine_->Info().wall_shift.Now(), response);
    call->Finish(failure.has_value() ? failure->ToGrpc() : grpc::Status::OK);
  };
  ReadWaitFacts({.engine = engine_, .ask_workers = ask_workers, .may_inspect = may_inspect},
                {.job = subject, .queue = request.queue()}, [this, finish](WaitFacts facts) {
                  AddBacklogsOfSubscribers(engine_, std::move(facts),
                                           [this, finish](WaitFacts more) {
                                             AddLostContacts(workers_, std::move(more), finish);
                                           });
                });
}

}  // namespace holdfast
