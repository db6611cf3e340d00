// The oracle's messages and restarts.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

Job* Oracle::RecipientOf(const SendCommand& command) {
  if (command.job != JobId()) return Find(Scoped(command.job));
  const QueueRecord* const queue = Queue(command.queue);
  Job* newest = nullptr;
  for (const auto& [place, entry] : dedups_) {
    if (queue == nullptr || entry.queue != queue->id || entry.key != command.key) continue;
    if (entry.expires != LogTime::Never() && !IsKeyTaken(entry, *queue)) continue;
    Job* const job = Find(entry.job);
    if (job == nullptr || HoldsKeyInReserve(*job)) continue;
    if (newest == nullptr || job->id > newest->id) newest = job;
  }
  return newest;
}

void Oracle::AppendMessage(Job* job, std::string_view step) {
  if (step[0] == 13 && job->flow.unread_messages < 1000) ++job->flow.unread_messages;
  AppendStep(job, step);
  if (CountArrivedRow(job)) MakeReadyOrDelayed(job, LogDuration());
}

ItemOutcome Oracle::StartSuccessor(const CompleteCommand& command) {
  const SuccessorJob& successor = command.successor.value();
  QueueRecord* const queue = Queue(successor.job.queue);
  JobSpec spec = successor.job.spec;
  std::erase_if(dedups_, [&](const auto& entry) {
    return entry.second.job == command.held.job && entry.second.key == spec.dedup_key &&
           entry.second.expires != LogTime::Never();
  });
  const std::pair place(queue->id, std::string(spec.dedup_key));
  const Job* replaced = nullptr;
  const JobId named = dedups_.contains(place) ? dedups_[place].job : JobId();
  const uint32_t keep = Find(named) == nullptr ? 0 : Find(named)->keep_seconds;
  const std::optional<ItemOutcome> repeat = Repeat(spec, *queue, {}, &replaced);
  Job* const owner = dedups_.contains(place) ? Find(named) : nullptr;
  if (owner != nullptr) owner->keep_seconds = keep & 0xffffff;  // this is no duplicate
  const bool is_buried =
      owner != nullptr && IsBuriedWithKey(*owner) && owner->flow.has_on_abort == 0;
  ItemOutcome item = {.deduplicated = true, .job = named, .due = {}};
  if (!(is_buried || (repeat.has_value() && repeat->state_known)) || owner->is_cancelled ||
      owner->awaits_outbox) {
    if (is_buried || repeat.has_value()) spec.dedup_key = {};
    item = EnqueueOne(spec, queue, {.caps = Entry::Caps::kNone, .is_from_producer = false});
  }
  if (item.code != OutcomeCode::kOk) return item;
  Use("successor gets messages");
  for (const std::string_view step : successor.steps) AppendMessage(Find(item.job), step);
  return item;
}

Outcome Oracle::Do(const SendCommand& command) {
  for (const AddressedJob& job : command.follow_ups) {
    if (job.spec.on_repeat != OnRepeat::kKeep || command.job != JobId())
      return Just(OutcomeCode::kInvalidArgument);
  }
  if (!AreValidFollowUps(command.follow_ups, 1)) return Just(OutcomeCode::kInvalidArgument);
  Job* job = RecipientOf(command);
  if (job != nullptr && TtlEnded(*job)) job = Refreshed(job->id);
  ItemOutcome item = Refused(JobId(), OutcomeCode::kJobNotFound);
  item.deduplicated = job != nullptr && !job->is_cancelled && !job->awaits_outbox;
  if (!item.deduplicated) job = nullptr;
  if (job == nullptr && command.rejects_missing) return Just(OutcomeCode::kWarningRejected);
  if (job == nullptr && !command.follow_ups.empty()) {
    QueueRecord* const queue = QueueOrNew(command.queue);
    const ItemOutcome added = queue == nullptr ? Refused(JobId(), OutcomeCode::kTooManyQueues)
                                               : EnqueueOne(command.follow_ups[0].spec, queue, {});
    if (!added.deduplicated) item.code = added.code;
    if (added.code == OutcomeCode::kGroupFull) item = added;
    if (item.code == OutcomeCode::kOk) job = Find(added.job);
  }
  if (job != nullptr) {
    std::string step(command.step);
    if (level_ >= FeatureLevel(9) && !command.follow_ups.empty()) {
      const std::string_view bytes = command.follow_ups[0].bytes;
      step += item.deduplicated ? "\x01" : "\x02";
      if (bytes.size() <= 1024 ||
          (bytes.size() <= 4'194'304 && job->kin.step_bytes + bytes.size() <= 16'777'216))
        step += bytes;
    }
    const bool fits = job->flow.unread_messages < 1000 &&
                      job->kin.steps + job->kin.open_children < 15'000 &&
                      job->kin.step_bytes + 24 + step.size() <= 50'331'648;
    item.job = job->id;
    item.code = fits ? OutcomeCode::kOk : OutcomeCode::kTooManyMessages;
    if (fits) {
      Use(item.deduplicated ? "message is stored" : "message starts its job");
      AppendMessage(job, step);
    }
  }
  Outcome outcome = Just(item.code);
  outcome.items = {item};
  return outcome;
}

std::optional<Outcome> Oracle::CheckMessages(const CompleteCommand& command, Job* job) {
  const int64_t unseen = int64_t{job->kin.steps} - command.seen_steps;
  if (command.unread.has_value()) {
    const int64_t unread =
        *command.unread + std::clamp<int64_t>(unseen, 0, job->flow.unread_messages);
    job->flow.unread_messages = static_cast<uint16_t>(std::min<int64_t>(unread, 1000));
  }
  if (job->is_cancelled) return std::nullopt;
  if (command.mode == CompleteMode::kDelete && command.unread.has_value() && unseen > 0) {
    Use("completion has missed a row");
    Outcome outcome = Suspend({.mode = CompleteMode::kSuspend}, job);
    outcome.items[0].deduplicated = true;
    SendFrom(command.follow_ups.size(), command, job, &outcome);
    return outcome;
  }
  if (!IsRestart(command)) return std::nullopt;
  if (command.wait.has_value() || !command.follow_ups.empty() ||
      (unseen == 0 && job->kin.open_children > 0)) {
    Outcome outcome = Just(OutcomeCode::kInvalidArgument);
    outcome.items = {Refused(job->id, outcome.code)};
    return outcome;
  }
  if (unseen != 0) return std::nullopt;
  Use("job restarts");
  std::erase_if(history_.steps, [job](const auto& row) { return row.first.first == job->id; });
  job->kin.steps = job->kin.step_bytes = 0;
  job->flow.has_on_abort = job->flow.has_kept_steps = 0;
  CompleteCommand again = command;
  again.seen_steps = 0;
  return Suspend(again, job);
}

}  // namespace holdfast
