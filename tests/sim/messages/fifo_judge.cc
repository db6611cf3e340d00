#include "tests/sim/messages/fifo_judge.h"

#include <cstddef>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/job.h"
#include "queue/model/outcome.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {

void FifoJudge::Judge(const AppliedCommand& command) {
  const CommandBody& body = command.decoded.command.body;
  const auto* const enqueue = std::get_if<EnqueueCommand>(&body);
  if (enqueue != nullptr && enqueue->queue == queue_) OnSend(*enqueue, command);
  FollowRows(command);
  const auto* const configure = std::get_if<ConfigureQueueCommand>(&body);
  if (configure != nullptr && configure->queue == queue_ && configure->delay_change.has_value() &&
      command.outcome.code == OutcomeCode::kOk) {
    OnDelay(*configure->delay_change, command.now);
  }
  std::set<JobId> taken;
  for (const Grant& grant : command.outcome.grants) {
    if (grant.queue != queue_) continue;
    JudgeHandOut(grant.job.id, taken, command.now);
    taken.insert(grant.job.id);
  }
}

void FifoJudge::OnSend(const EnqueueCommand& enqueue, const AppliedCommand& command) {
  for (size_t i = 0; i < command.outcome.items.size(); ++i) {
    const PayloadView payload = DecodePayload(command.decoded.payloads[i]).value();
    const JobId job = command.outcome.items[i].job;
    const Message message = {.group = std::string(payload.group),
                             .number = ++sent_,
                             .sent = command.now,
                             .visible = command.now + enqueue.jobs[i].delay};
    bodies_[job] = payload.body;
    jobs_->Expect(messages_.emplace(payload.body, message).second, "each message is in one place",
                  job, "is a second copy");
  }
}

void FifoJudge::OnDelay(const DelayChange& change, LogTime now) {
  for (auto& [body, message] : messages_) {
    if (message.visible <= now) continue;
    message.visible = message.sent + change.after;
    ++jobs_->stats().changed_delays;
  }
}

// The changes come by id, which is the order within the queue.
void FifoJudge::FollowRows(const AppliedCommand& command) {
  const auto* const deliver = std::get_if<DeliverCommand>(&command.decoded.command.body);
  for (const auto& [id, change] : jobs_->changes()) {
    if (deliver != nullptr && !change.before.has_value() && change.after.has_value()) {
      for (const Arrival& arrival : deliver->arrivals) {
        if (arrival.job.spec.payload_digest == change.after->payload_digest)
          OnArrival(id, arrival.job.payload);
      }
    }
    const auto known = bodies_.find(id);
    if (known == bodies_.end()) continue;
    const bool is_given_up =
        change.after.has_value() ? IsBuried(*change.after) : change.has_departed;
    if (is_given_up && change.before.value_or(Job()).defers_letter && !IsBuried(*change.before)) {
      jobs_->Expect(std::holds_alternative<ReserveCommand>(command.decoded.command.body),
                    "a message becomes a dead letter only at a receive", id, "leaves earlier");
    }
    if (change.after.has_value()) {
      const bool waited = change.before.has_value() && change.before->awaits_outbox;
      if (change.after->awaits_outbox && !waited) ++jobs_->stats().waiting_letters;
      continue;
    }
    MessageOf(id).is_travelling = change.has_departed;
    if (!change.has_departed) messages_.erase(known->second);
    bodies_.erase(known);
  }
}

void FifoJudge::OnArrival(JobId job, std::string_view payload) {
  const std::string body(DecodePayload(payload).value().body);
  const auto found = messages_.find(body);
  const bool is_due = found != messages_.end() && found->second.is_travelling;
  if (!jobs_->Expect(is_due, "each message is in one place", job, "arrives again")) return;
  Message& message = found->second;
  bodies_[job] = body;
  message.is_travelling = false;
  const bool is_letter = ++message.trips % 2 == 1;
  jobs_->Expect(jobs_->RowsOf(queue_).contains(job) != is_letter, "each message is in one place",
                job, "arrives in the wrong queue");
  uint64_t& last = last_arrivals_[{message.group, message.trips}];
  jobs_->Expect(
      last < message.number,
      is_letter ? "dead letters keep their group's order" : "a redrive keeps a group's order", job,
      absl::StrCat("is message ", message.number, " and arrives after ", last));
  last = message.number;
  ++(is_letter ? jobs_->stats().letters : jobs_->stats().moves);
}

void FifoJudge::JudgeHandOut(JobId job, const std::set<JobId>& taken, LogTime now) const {
  const Message& message = MessageOf(job);
  jobs_->Expect(message.visible <= now, "a message waits for its delay", job, "is handed out");
  for (const auto& [id, row] : jobs_->RowsOf(queue_)) {
    if (id == job) break;
    const Message& earlier = MessageOf(id);
    const bool is_newer_and_delayed =
        earlier.number > message.number && row.state == JobState::kDelayed && row.reserves == 0;
    jobs_->Expect(earlier.group != message.group || taken.contains(id) ||
                      row.state == JobState::kBuried || is_newer_and_delayed,
                  "a FIFO group keeps its order", job, absl::StrCat("passes job ", id.value()));
  }
  ++jobs_->stats().group_hand_outs;
  if (message.trips > 0) ++jobs_->stats().redriven_hand_outs;
}

std::string FifoJudge::Missing() const {
  if (messages_.empty()) return "";
  const auto& [body, message] = *messages_.begin();
  return absl::StrCat("FIFO message ", body, " is left after ", message.trips, " trips");
}

}  // namespace holdfast::sim
