#include "server/services/jobs/complete.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/check.h"
#include "base/executor.h"
#include "server/api/catch_up.h"
#include "server/engine/codec/addressed_job_codec.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_codec.h"
#include "server/engine/warning_log.h"
#include "server/services/calls/unary.h"
#include "server/services/calls/worker_registry.h"
#include "server/services/jobs/follow_up_targets.h"

namespace holdfast {
namespace {

using FollowUpTargetsByQueue =
    std::map<std::string, std::optional<FollowUpTargets::Target>, std::less<>>;

// A child needs no group, because its parent decides the order.
bool LacksGroup(const AddressedJob& job) {
  return job.role == JobRole::kPlain && job.spec.group.empty();
}

bool DependsOnTarget(const AddressedJob& job, CompleteMode mode) {
  if (mode == CompleteMode::kFail || mode == CompleteMode::kBury) return false;
  return LacksGroup(job) || (job.role == JobRole::kPlain && job.spec.delay != LogDuration());
}

// REQUIRES: the targets of all follow-ups that depend on them have been read.
bool InheritsGroup(const AddressedJob& job, CompleteMode mode,
                   const FollowUpTargetsByQueue& targets) {
  // The report of a failure must not wait behind the job that has failed.
  if (!LacksGroup(job) || mode != CompleteMode::kDelete) return false;
  const FollowUpTargets::Target target = targets.find(job.queue)->second.value();
  return target.is_ordered || !target.is_known;
}

bool AnyInheritsGroup(const CompleteCommand& command, const FollowUpTargetsByQueue& targets) {
  return std::ranges::any_of(command.follow_ups, [&](const AddressedJob& job) {
    return InheritsGroup(job, command.mode, targets);
  });
}

std::vector<CommandWarning> WarningsOfFollowUps(const CompleteCommand& command,
                                                const FollowUpTargetsByQueue& targets) {
  std::vector<CommandWarning> warnings;
  for (const AddressedJob& job : command.follow_ups) {
    const auto found = targets.find(job.queue);
    if (found == targets.end() || job.role != JobRole::kPlain) continue;
    const FollowUpTargets::Target target = found->second.value();
    if (LacksGroup(job) && target.is_ordered) {
      warnings.push_back({WarningCause::kJobWithoutGroup, found->first});
    }
    if (FirstWaitOf(job.spec).OutlastsTtl(target.ttl)) {
      warnings.push_back({WarningCause::kDelayBeyondTtl, found->first});
    }
  }
  std::ranges::sort(warnings);
  warnings.erase(std::unique(warnings.begin(), warnings.end()), warnings.end());
  return warnings;
}

void SubmitComplete(const CallEnvironment& environment, const rpc::Call* call,
                    const Command& command, const FollowUpTargetsByQueue& targets,
                    ExecuteDone done) {
  const auto& complete = std::get<CompleteCommand>(command.body);
  if (auto warnings = WarningsOfFollowUps(complete, targets); !warnings.empty()) {
    done = [warnings = std::move(warnings), done = std::move(done)](ExecuteResult result) mutable {
      if (!result.status.ok() || result.outcome.code != OutcomeCode::kOk) warnings.clear();
      for (CommandWarning& each : warnings) {
        NoteWarning(*WarningKindOf(each.cause), each.queue);
        result.outcome.warnings.push_back(std::move(each));
      }
      std::move(done)(std::move(result));
    };
  }
  if (environment.workers != nullptr) {
    done = environment.workers->completes().Watch(environment.engine, command, std::move(done));
  }
  if (NeedsCatchUp(complete)) {
    return CatchUpAndExecute(environment.engine, call->loop(), command, std::move(done),
                             ClientOf(call));
  }
  environment.engine->Execute(command, std::move(done), ClientOf(call));
}

// A later command can overtake such a Complete after SubmitComplete: it needs further reads, or may
// wait in the shard's BulkScheduler.
bool MayBeOvertaken(const CompleteCommand& command) {
  return !command.follow_ups.empty() || NeedsCatchUp(command);
}

ExecuteDone LeaveLineAtResult(Executor* loop, std::shared_ptr<SettlementLine> line,
                              SettlementLine::PlacePtr place, ExecuteDone done) {
  return [loop, line = std::move(line), place = std::move(place),
          done = std::move(done)](ExecuteResult result) mutable {
    loop->Post([line, place] { line->Leave(place); });
    std::move(done)(std::move(result));
  };
}

ExecuteResult InvalidLeaseOf(JobId job) {
  ExecuteResult result;
  ItemOutcome& item = result.outcome.items.emplace_back();
  item.job = job;
  result.outcome.code = item.code = OutcomeCode::kLeaseInvalid;
  return result;
}

}  // namespace

// Reads the targets, then the job, and then waits for its turn.
class PreparedComplete : public std::enable_shared_from_this<PreparedComplete> {
 public:
  PreparedComplete(const CallEnvironment& environment, const rpc::Call* call,
                   const Command& command, ExecuteDone done, CompleteTerms terms)
      : environment_(environment),
        call_(call),
        terms_(std::move(terms)),
        bytes_(EncodeCommand(command)),
        done_(std::move(done)) {
    CHECK(DecodeCommand(bytes_, &copy_).ok());
    complete().unread_rows = std::get<CompleteCommand>(command.body).unread_rows;
  }

  void Begin(FollowUpTargetsByQueue targets) {
    targets_ = std::move(targets);
    if (terms_.line != nullptr) place_ = terms_.line->Enter({complete().held.job}, terms_.shard);
    for (auto& [queue, target] : targets_) {
      if (target.has_value()) continue;
      ++reads_left_;
      const auto take = [self = shared_from_this(), slot = &target](FollowUpTargets::Target read) {
        self->call_->loop()->Post([self, slot, read] {
          *slot = read;
          self->EndRead();
        });
      };
      environment_.follow_ups->Read(call_, queue, take);
    }
    EndRead();
  }

 private:
  CompleteCommand& complete() { return std::get<CompleteCommand>(copy_.command.body); }

  void EndRead() {
    if (--reads_left_ > 0) return;
    if (!terms_.needs_valid_lease && !AnyInheritsGroup(complete(), targets_)) return Ready();
    // A job's group never changes, so any replica that has the job will do.
    ReadJob({.job = complete().held.job, .stale = !terms_.needs_valid_lease});
  }

  void ReadJob(JobQuery query) {
    query.with_payload = false;
    environment_.engine->Ask(query, [self = shared_from_this(), query](JobResult found) {
      self->call_->loop()->Post([self, query, found = std::move(found)] {
        if (found.jobs.empty() && query.stale) return self->ReadJob({.job = query.job});
        self->TakeJob(found);
        self->Ready();
      });
    });
  }

  // Without the job, the machine refuses the command or repeats its earlier outcome.
  void TakeJob(const JobResult& found) {
    if (!found.status.ok()) refusal_ = FailedResult(found.status);
    if (found.jobs.empty()) return;
    const JobView& view = found.jobs.front();
    const bool is_running = view.job.state == JobState::kReserved && view.job.due > found.now;
    if (terms_.needs_valid_lease && !is_running) refusal_ = InvalidLeaseOf(view.job.id);
    if (view.group.empty()) return;
    for (AddressedJob& job : complete().follow_ups) {
      if (!InheritsGroup(job, complete().mode, targets_)) continue;
      PayloadView payload = DecodePayload(job.payload).value();
      JobSpec spec = job.spec;
      spec.group = payload.group = view.group;
      parts_.push_back(EncodeAddressedJob(job.queue, spec, payload,
                                          job.joins_batch ? JoinsBatch::kYes : JoinsBatch::kNo));
      job = DecodeAddressedJob(parts_.back()).value();
    }
  }

  void Ready() {
    if (place_ == nullptr) return Submit();
    SettlementLine::Ready(place_, [self = shared_from_this()] { self->SubmitInLine(); });
  }

  void SubmitInLine() {
    if (!MayBeOvertaken(complete())) {
      Submit();
      return terms_.line->Leave(place_);
    }
    done_ = LeaveLineAtResult(call_->loop(), terms_.line, place_, std::move(done_));
    Submit();
    terms_.line->LeaveShard(place_);
  }

  void Submit() {
    if (refusal_.has_value()) return std::move(done_)(*std::move(refusal_));
    SubmitComplete(environment_, call_, copy_.command, targets_, std::move(done_));
  }

  const CallEnvironment environment_;
  const rpc::Call* const call_;
  const CompleteTerms terms_;
  const std::string bytes_;
  DecodedCommand copy_;  // points into bytes_ and parts_
  std::deque<std::string> parts_;
  ExecuteDone done_;
  FollowUpTargetsByQueue targets_;
  size_t reads_left_ = 1;  // Begin holds one
  std::optional<ExecuteResult> refusal_;
  SettlementLine::PlacePtr place_;
};

void ExecuteComplete(const CallEnvironment& environment, const rpc::Call* call,
                     const Command& command, ExecuteDone done, const CompleteTerms& terms) {
  const auto& complete = std::get<CompleteCommand>(command.body);
  FollowUpTargetsByQueue targets;
  bool waits = terms.needs_valid_lease;
  for (const AddressedJob& job : complete.follow_ups) {
    if (!DependsOnTarget(job, complete.mode) || targets.contains(job.queue)) continue;
    const auto target = environment.follow_ups->Find(call, job.queue);
    waits |= !target.has_value();
    targets.emplace(job.queue, target);
  }
  if (terms.line != nullptr) {
    waits |= terms.line->HasShard(terms.shard) || terms.line->HasJob(complete.held.job);
  }
  if (!waits && !AnyInheritsGroup(complete, targets)) {
    if (terms.line != nullptr && MayBeOvertaken(complete)) {
      const auto place = terms.line->Enter({complete.held.job}, std::nullopt);
      done = LeaveLineAtResult(call->loop(), terms.line, place, std::move(done));
    }
    return SubmitComplete(environment, call, command, targets, std::move(done));
  }
  std::make_shared<PreparedComplete>(environment, call, command, std::move(done), terms)
      ->Begin(std::move(targets));
}

}  // namespace holdfast
