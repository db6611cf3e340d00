#include "tests/sim/pending/pending_judge.h"

#include <cstddef>
#include <optional>
#include <string_view>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/pending.h"

namespace holdfast::sim {
namespace {

std::string NameInQueue(std::string_view queue, std::string_view name) {
  return name.empty() ? "" : absl::StrCat(std::string(queue), " ", std::string(name));
}

std::optional<Job> RowNow(const QueuedJobs& queued, JobId id) {
  return queued.ChangeOf(id).value_or(QueuedJobs::Change()).after;
}

}  // namespace

void PendingJudge::Judge(const AppliedCommand& command) {
  now_ = command.now;
  const CommandBody& body = command.decoded.command.body;
  if (const auto* const enqueue = std::get_if<EnqueueCommand>(&body)) {
    JudgeEnqueue(*enqueue, command.outcome);
  } else if (const auto* const settle = std::get_if<SettlePendingCommand>(&body)) {
    JudgeSettlement(*settle, command.outcome);
  } else if (std::holds_alternative<ExpireCommand>(body)) {
    JudgeTimeouts();
  } else if (std::holds_alternative<DeleteCommand>(body) ||
             std::holds_alternative<DeleteJobCommand>(body)) {
    for (const ItemOutcome& item : command.outcome.items) {
      if (item.code == OutcomeCode::kOk) jobs_.erase(item.job);
    }
  }
  for (const Grant& grant : command.outcome.grants) JudgeHandOut(grant.job.id);
  CompareRows();
}

void PendingJudge::JudgeEnqueue(const EnqueueCommand& enqueue, const Outcome& outcome) {
  const bool is_pending = enqueue.pending.token != LeaseToken();
  for (size_t i = 0; i < outcome.items.size(); ++i) {
    const ItemOutcome& item = outcome.items[i];
    if (is_pending && i == 0) {
      queued_.Expect(tokens_.insert(enqueue.pending.token).second, "an enqueue is done once",
                     item.job, "repeats an earlier one");
    }
    if (item.code == OutcomeCode::kQueueFullJobs) continue;
    const JobSpec& spec = enqueue.jobs[i];
    const ModelJob job = {.key = NameInQueue(enqueue.queue, spec.dedup_key),
                          .scope = spec.dedup_scope,
                          .on_repeat = spec.on_repeat,
                          .group = NameInQueue(enqueue.queue, spec.group),
                          .delay_end = now_ + spec.delay,
                          .terms = enqueue.pending,
                          .deadline = is_pending ? now_ + enqueue.pending.timeout : LogTime()};
    ItemOutcome right;
    right.job = item.job;
    if (!is_pending) right = Admit(item.job, job, By::kEnqueue);
    ExpectResult(item, right);
    if (!right.deduplicated) jobs_[item.job] = job;
  }
}

void PendingJudge::JudgeSettlement(const SettlePendingCommand& settle, const Outcome& outcome) {
  for (size_t i = 0; i < outcome.items.size(); ++i) {
    const auto [id, token] = settle.leases[i];
    const auto found = jobs_.find(id);
    const bool is_own = found != jobs_.end() && found->second.deadline != LogTime() &&
                        found->second.terms.token == token;
    queued_.Expect(outcome.items[i].code == (is_own ? OutcomeCode::kOk : OutcomeCode::kJobNotFound),
                   "a token settles exactly its pending jobs", id,
                   is_own ? "was not settled" : "was settled");
    if (!is_own) {
      ++queued_.stats().refused_tokens;
    } else if (settle.action == PendingAction::kRenew) {
      ++queued_.stats().pending_renewals;
      found->second.deadline = now_ + found->second.terms.timeout;
    } else if (settle.action == PendingAction::kCancel) {
      ++queued_.stats().pending_cancels;
      jobs_.erase(found);
    } else {
      ++queued_.stats().pending_releases;
      ExpectResult(outcome.items[i], Release(id, By::kRelease));
    }
  }
}

// A command may leave some for the next one, so the rows say which jobs it has taken.
void PendingJudge::JudgeTimeouts() {
  std::set<std::pair<LogTime, JobId>> taken;
  for (const auto& [id, job] : jobs_) {
    if (job.deadline == LogTime() || job.deadline > now_) continue;
    if (!IsPending(RowNow(queued_, id).value_or(Job()))) taken.emplace(job.deadline, id);
  }
  queued_.stats().pending_timeouts += taken.size();
  for (const auto& [deadline, id] : taken) Release(id, By::kTimeout);
}

ItemOutcome PendingJudge::Admit(JobId id, const ModelJob& job, By by) {
  ItemOutcome right;
  right.job = id;
  if (job.key.empty()) return right;
  JobId& last = last_of_key_[job.key];
  const bool is_live = jobs_.contains(last);
  const bool is_taken = is_live || (last != JobId() && job.scope == DedupScope::kWindow);
  const bool would_replace = is_live && job.on_repeat == OnRepeat::kReplace && !WasLeased(last);
  const bool is_late = by != By::kEnqueue && last > id;
  if (would_replace ? by == By::kTimeout && is_late : is_taken) {
    right.job = last;
    right.deduplicated = true;
    return right;
  }
  // It must not cost a committed job, so it runs without its key.
  if (by == By::kTimeout || (would_replace && is_late)) return right;
  right.replaced = would_replace;
  jobs_.erase(std::exchange(last, id));
  return right;
}

ItemOutcome PendingJudge::Release(JobId id, By by) {
  ModelJob& job = jobs_.at(id);
  const ItemOutcome right = Admit(id, job, by);
  if (right.deduplicated || right.replaced) ++queued_.stats().pending_repeats;
  if (right.deduplicated) {
    jobs_.erase(id);
    return right;
  }
  if (const std::optional<Job> row = RowNow(queued_, id)) {
    queued_.Expect(job.delay_end <= now_ ? IsReady(id) : row->due == job.delay_end,
                   "a delay counts from the enqueue", id, "is ready at another time");
  }
  for (const auto& [other_id, other] : jobs_) {
    const bool is_mate = !job.group.empty() && other.group == job.group;
    if (is_mate && other.deadline == LogTime() && IsReady(id) && IsReady(other_id)) {
      job.ahead.insert(other_id);
    }
  }
  job.deadline = LogTime();
  return right;
}

void PendingJudge::JudgeHandOut(JobId id) {
  for (auto& [other_id, other] : jobs_) {
    queued_.stats().group_hand_outs += other.ahead.erase(id);
    if (other_id != id) continue;
    for (const JobId ahead : other.ahead) {
      queued_.Expect(!jobs_.contains(ahead), "a job joins its group at the release", id,
                     absl::StrCat("passed job ", ahead.value()));
    }
  }
}

void PendingJudge::CompareRows() const {
  for (const auto& [id, job] : jobs_) {
    const std::optional<Job> row = RowNow(queued_, id);
    if (!queued_.Expect(row.has_value(), "every commit has its job", id, "is gone")) return;
    const bool is_open = job.deadline != LogTime();
    queued_.Expect(IsPending(*row) == is_open && (!is_open || row->state == JobState::kDelayed),
                   "a job is pending until its release or timeout", id,
                   is_open ? "can run" : "is still pending");
  }
  for (const auto& [id, change] : queued_.changes()) {
    queued_.Expect(!change.after.has_value() || jobs_.contains(id),
                   "a rollback or a duplicate leaves no job", id, "is still there");
  }
}

void PendingJudge::ExpectResult(const ItemOutcome& actual, const ItemOutcome& right) const {
  const auto text = [](const ItemOutcome& item) {
    return absl::StrCat("code ", static_cast<int>(item.code), " and job ", item.job.value(),
                        item.deduplicated ? ", a duplicate" : "",
                        item.replaced ? ", a replacement" : "");
  };
  queued_.Expect(text(actual) == text(right), "keys take effect at the release", right.job,
                 absl::StrCat("gave ", text(actual), " instead of ", text(right)));
}

bool PendingJudge::WasLeased(JobId id) const {
  const Job row = queued_.ChangeOf(id).value_or(QueuedJobs::Change()).before.value_or(Job());
  return row.state == JobState::kReserved && row.due > now_;
}

bool PendingJudge::IsReady(JobId id) const {
  const std::optional<Job> row = RowNow(queued_, id);
  return row.has_value() && row->state == JobState::kReady;
}

}  // namespace holdfast::sim
