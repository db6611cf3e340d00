#include "server/services/basic/lease_keeper.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"

namespace holdfast {
namespace {

// For a worker that has left to finish its jobs.
constexpr LogDuration kBasicGrace = LogDuration::Seconds(30);
constexpr absl::Duration kBasicAbandonPause = absl::Milliseconds(250);
// Longer than an election, so that a failover ends no call.
constexpr absl::Duration kBasicUnreachableTime = absl::Seconds(10);

LogDuration BasicLogDuration(absl::Duration duration) {
  return LogDuration::Micros(absl::ToInt64Microseconds(duration));
}

// One for each shard that may have jobs of the previous call.
std::map<uint64_t, ReportCommand> ReportsOf(const BasicSubscription& call, uint32_t shards) {
  std::map<uint64_t, ReportCommand> reports;
  if (call.previous.none()) return reports;
  for (const auto* const queues : {&call.queues, &call.leased_queues}) {
    for (const std::string& queue : *queues) {
      reports.try_emplace(ShardOfQueue(queue, shards).value(), ReportCommand{queue, call.previous});
    }
  }
  for (const LeaseRef& lease : call.leases) {
    const auto report = reports.find(lease.job.value() % shards);
    if (report != reports.end()) report->second.received.push_back(lease);
  }
  return reports;
}

}  // namespace

void LeaseKeeper::Open(const Holder& holder, const BasicSubscription& subscription,
                       std::shared_ptr<Engine> callers_engine, ClientKey client) {
  holder_ = holder;
  callers_engine_ = std::move(callers_engine);
  Engine* const engine = environment_->engine;
  shards_ = std::max(engine->Info().shards, 1u);
  if (!takes_over()) return;
  // A report is not repeated. Without it, the jobs that never arrived return as abandoned.
  for (auto& [shard, report] : ReportsOf(subscription, shards_)) {
    const auto reported = [this, shard = shard](const ExecuteResult& result) {
      Succeeded(shard, result, 0);
    };
    engine->Execute({.request = {}, .body = std::move(report)},
                    tasks_->Await<ExecuteResult>(reported), client);
  }
  const MonotonicTime now = MonotonicTime::Now();
  for (const LeaseRef& lease : subscription.leases) slots_->Name(lease, now);
}

absl::Status LeaseKeeper::TakeoverStatus() const {
  const auto was_reached = [this](uint64_t shard) { return reached_.contains(shard); };
  return reached_.empty() || std::ranges::any_of(missed_, was_reached) ? failure_
                                                                       : absl::OkStatus();
}

void LeaseKeeper::Hear(const EndedLease& notice) {
  const LeaseRef lease = {notice.job, notice.token};
  if (notice.why == EndedLease::Why::kHolderClosed) return Lose(lease);
  const MonotonicTime now = MonotonicTime::Now();
  if (notice.why == EndedLease::Why::kExpired && takes_over()) return slots_->Lapsed(lease, now);
  slots_->Hear(notice, now);
}

void LeaseKeeper::Abandon(MonotonicTime alive_at) {
  keeps_ = false;
  abandon_at_ = MonotonicTime::Now();
  alive_at_ = alive_at;
}

void LeaseKeeper::Stop() {
  keeps_ = false;
  abandon_at_ = kNever;
}

void LeaseKeeper::Advance(MonotonicTime now) {
  if (now < next_due()) return;
  if (!keeps_) return SendAbandonment();
  const WorkerSlots::Due due = slots_->TakeDue(now);
  for (const LeaseRefs& leases : Split(due.named)) {
    Touch(callers_engine_.get(), leases, AdoptionOf(leases), now);
  }
  for (const auto& [length, all] : due.touches) {
    for (const LeaseRefs& leases : Split(all)) {
      AdoptCommand extension = AdoptionOf(leases);
      extension.only_own = true;
      Touch(environment_->engine, leases,
            takes_over() ? CommandBody(std::move(extension))
                         : CommandBody(TouchCommand{leases, BasicLogDuration(length)}),
            now);
    }
  }
  for (const LeaseRef& lease : due.looks) Look(lease, now);
  if (due.overdue == JobId()) return;
  trouble_.Update(absl::UnavailableError(absl::StrCat(
      "Job ", due.overdue.value(),
      " has not been settled for an hour after its longest run time. Call Reserve again.")));
}

MonotonicTime LeaseKeeper::next_due() const {
  if (keeps_) return slots_->next_due();
  // An extension that is still in flight would undo the abandonment.
  return tasks_->awaits() ? kNever : abandon_at_;
}

std::vector<LeaseRefs> LeaseKeeper::Split(LeaseRefs leases) const {
  std::ranges::sort(leases, {}, [this](const LeaseRef& lease) { return ShardOf(lease); });
  std::vector<LeaseRefs> parts;
  for (const LeaseRef& lease : leases) {
    if (parts.empty() || parts.back().size() == kItemsPerCommandMax ||
        ShardOf(parts.back().front()) != ShardOf(lease)) {
      parts.emplace_back();
    }
    parts.back().push_back(lease);
  }
  return parts;
}

AdoptCommand LeaseKeeper::AdoptionOf(const LeaseRefs& leases) const {
  const bool is_default = slots_->run_max() == absl::ZeroDuration();
  return {.leases = leases,
          .holder = holder_,
          .run = BasicLogDuration(is_default ? WorkerSlots::kRunDefault : slots_->run_max()),
          .or_lease = is_default};
}

void LeaseKeeper::Touch(Engine* engine, const LeaseRefs& leases, CommandBody body,
                        MonotonicTime now) {
  const auto touched = [this, leases, began = now](const ExecuteResult& result) {
    const bool succeeded = Succeeded(ShardOf(leases.front()), result, leases.size());
    const MonotonicTime answered = MonotonicTime::Now();
    for (size_t i = 0; i < leases.size(); ++i) {
      if (!succeeded) {
        Failed(leases[i], WorkerSlots::Step::kTouch, began);
      } else if (const ItemOutcome& item = result.outcome.items[i]; item.code == OutcomeCode::kOk) {
        const LogDuration left = item.due - result.TimeOf(i);
        slots_->Kept(leases[i], answered + absl::Microseconds(left.micros()));
      } else {
        slots_->Refused(leases[i]);
      }
    }
  };
  engine->Execute({.request = {}, .body = std::move(body)}, tasks_->Await<ExecuteResult>(touched),
                  kNoClient);
}

void LeaseKeeper::Look(const LeaseRef& lease, MonotonicTime now) {
  const auto looked = [this, lease, began = now](const JobResult& found) {
    if (found.status.ok()) return Judge(lease, found.jobs.empty() ? Job() : found.jobs.front().job);
    failure_ = found.status;
    Failed(lease, WorkerSlots::Step::kLook, began);
  };
  environment_->engine->Ask(JobQuery{.job = lease.job, .with_payload = false},
                            tasks_->Await<JobResult>(looked));
}

void LeaseKeeper::Judge(const LeaseRef& lease, const Job& job) {
  slots_->Found(lease);
  if (job.state == JobState::kReserved && job.token == lease.token) {
    if (job.holder.has_slots() && job.holder != holder_) Lose(lease);
  } else if (takes_over() && IsLapsedLease(job, lease.token)) {
    slots_->Lapsed(lease, MonotonicTime::Now());
  } else {
    slots_->Vanished(lease);
  }
}

void LeaseKeeper::SendAbandonment() {
  abandon_at_ = kNever;
  const auto send = [this](const LeaseRefs& all, AbandonCommand command) {
    for (LeaseRefs& leases : Split(all)) {
      command.leases = std::move(leases);
      const auto abandoned = [this](const ExecuteResult& result) {
        if (!result.status.ok()) abandon_at_ = MonotonicTime::Now() + kBasicAbandonPause;
      };
      environment_->engine->Execute({.request = {}, .body = command},
                                    tasks_->Await<ExecuteResult>(abandoned), kNoClient);
    }
  };
  const bool is_exact = takes_over();
  const WorkerSlots::Running running =
      slots_->RunningAt(is_exact ? alive_at_ : MonotonicTime::InfinitePast());
  const Holder holder = is_exact ? holder_ : Holder();
  send(running.in_doubt, {.leases = {}, .grace = kBasicGrace, .holder = holder});
  send(running.arrived,
       {.leases = {}, .grace = kBasicGrace, .holder = holder, .has_arrived = true});
}

bool LeaseKeeper::Succeeded(uint64_t shard, const ExecuteResult& result, size_t items) {
  const bool has_succeeded = result.status.ok() && result.outcome.items.size() == items;
  (has_succeeded ? reached_ : missed_).insert(shard);
  if (has_succeeded) return true;
  failure_ = result.status.ok() ? absl::UnavailableError("The shard has rejected the command.")
                                : result.status;
  return false;
}

void LeaseKeeper::Failed(const LeaseRef& lease, WorkerSlots::Step step, MonotonicTime began) {
  if (slots_->Failed(lease, step, began, MonotonicTime::Now()) < kBasicUnreachableTime) return;
  if (!trouble_.ok()) return;
  trouble_ = absl::UnavailableError(
      absl::StrCat("This node cannot reach the shard of job ", lease.job.value(),
                   ". Call Reserve at another node. The worker keeps the jobs that it has. Cause: ",
                   failure_.message()));
}

// The worker has usually left this call. But a node that was frozen may also commit an old takeover
// late. The worker's next call then takes the job back.
void LeaseKeeper::Lose(const LeaseRef& lease) {
  if (!slots_->Free(lease)) return;
  has_successor_ = true;
  trouble_.Update(absl::UnavailableError(absl::StrCat("Another call has taken over job ",
                                                      lease.job.value(), ". Call Reserve again.")));
}

}  // namespace holdfast
