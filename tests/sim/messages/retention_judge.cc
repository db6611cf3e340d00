#include "tests/sim/messages/retention_judge.h"

#include <algorithm>
#include <cstddef>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/outcome.h"
#include "queue/model/records.h"
#include "queue/model/retiming.h"

namespace holdfast::sim {

void RetentionJudge::Judge(const AppliedCommand& command, const Machine& machine) {
  const QueueRecord* const queue = machine.FindQueue(queue_);
  if (queue == nullptr) return;
  const CommandBody& body = command.decoded.command.body;
  const auto* const configure = std::get_if<ConfigureQueueCommand>(&body);
  if (configure != nullptr && configure->queue == queue_ &&
      command.outcome.code == OutcomeCode::kOk) {
    ttl_ = configure->options.ttl;
    if (configure->retimes_ttl) OnRetention();
  }
  const auto* const enqueue = std::get_if<EnqueueCommand>(&body);
  if (enqueue != nullptr && enqueue->queue == queue_) OnEnqueue(*enqueue, command);
  for (const Grant& grant : command.outcome.grants) {
    if (grant.queue != queue_) continue;
    jobs_->Expect(command.now < lives_.at(grant.job.id).end, "no job outlives its retention",
                  grant.job.id, "is handed out");
  }
  for (const auto& [id, change] : jobs_->changes()) {
    if (change.queue != queue_ || change.after.has_value()) continue;
    JudgeEnd(lives_.at(id), id, command);
    lives_.erase(id);
  }
  if (IsRetiming(*queue)) {
    if (!command.outcome.grants.empty() && command.outcome.grants[0].queue == queue_)
      ++jobs_->stats().reserves_during_changes;
    return;
  }
  for (const auto& [id, job] : jobs_->RowsOf(queue_)) {
    jobs_->Expect(job.expires == lives_.at(id).end, "a retention covers exactly its jobs", id,
                  "has another expiry");
  }
}

void RetentionJudge::OnEnqueue(const EnqueueCommand& enqueue, const AppliedCommand& command) {
  for (size_t i = 0; i < command.outcome.items.size(); ++i) {
    const bool has_own_ttl = enqueue.jobs[i].ttl != LogDuration();
    const LogTime end = command.now + (has_own_ttl ? enqueue.jobs[i].ttl : ttl_);
    lives_[command.outcome.items[i].job] = {
        .enqueued = command.now, .end = end, .first_end = end, .has_own_ttl = has_own_ttl};
  }
}

void RetentionJudge::OnRetention() {
  for (auto& [id, life] : lives_) {
    if (!life.has_own_ttl) life.end = life.enqueued + ttl_;
  }
}

void RetentionJudge::JudgeEnd(const Life& life, JobId job, const AppliedCommand& command) const {
  const bool is_done = std::holds_alternative<DeleteCommand>(command.decoded.command.body) &&
                       std::ranges::any_of(command.outcome.items, [job](const ItemOutcome& item) {
                         return item.job == job && item.code == OutcomeCode::kOk;
                       });
  if (life.first_end < std::min(life.end, command.now)) ++jobs_->stats().jobs_kept_longer;
  if (is_done) return;
  jobs_->Expect(life.end <= command.now, "no job expires early", job, "is gone");
  if (command.now < life.first_end) ++jobs_->stats().jobs_expired_sooner;
}

std::string RetentionJudge::Missing() const {
  for (const auto& [id, life] : lives_) {
    if (!life.has_own_ttl) return absl::StrCat("job ", id.value(), " does not expire");
  }
  return "";
}

}  // namespace holdfast::sim
