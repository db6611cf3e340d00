#include "tests/sim/push/push_log_judge.h"

#include <algorithm>
#include <cstddef>
#include <functional>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/job.h"
#include "queue/model/option_table.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

constexpr char kOneCopyRule[] = "a subscribing queue gets one copy";
constexpr char kTrueStatusRule[] = "statuses say what the receivers did";

// True if the job's queue has had such settings since its last hand-out.
bool AnyRecentSettings(const PushedJob& job, const std::function<bool(const PushSettings&)>& test) {
  if (job.hand_outs.empty()) return false;
  const auto& all = job.queue->settings;
  const auto first = static_cast<ptrdiff_t>(job.hand_outs.rbegin()->second.settings);
  return std::any_of(all.begin() + first, all.end(), test);
}

// A subscriber that is a queue has that queue's name.
bool HasGotJob(const PushedJob& job, const std::string& subscriber) {
  if (job.origin != nullptr && job.origin->done.contains(subscriber)) return true;
  return job.copies.contains(subscriber) || CountTries(job, subscriber, [](const PushTry& one) {
                                              return one.is_success() || one.is_acknowledged;
                                            }) > 0;
}

// An acknowledgement without a name is for the only subscriber. If its sender was replaced before
// the log knew of its request, nobody can tell that it is not from the successor.
bool InheritsAcknowledgement(const PushedJob& job, const SubscriberStatus& status) {
  return std::any_of(job.tries.begin(), job.tries.end(), [&](const PushTry& one) {
    const SubscriberStatus* const logged = StatusIn(job.statuses, one.subscriber);
    return one.is_acknowledged && one.is_unnamed && one.job.token == status.token &&
           SubscriberIn(job.queue->settings.back(), one.subscriber) == nullptr &&
           (logged == nullptr || logged->token != status.token);
  });
}

// A copy leaves its token in the statuses.
bool HasReachedSubscriber(const PushedJob& job, const PushStatuses& statuses, LeaseToken token) {
  const auto has_left = [token](const PushTry& one) {
    return one.job.token == token && (!one.answer.is_unsent || one.answer.was_interrupted);
  };
  return std::ranges::any_of(job.tries, has_left) ||
         std::ranges::count(statuses.subscribers, token, &SubscriberStatus::token) > 0;
}

// A request whose answer was lost with its leader counts, because it may have failed.
bool HasUsedAttempts(const PushedJob& job, const std::string& subscriber) {
  const auto is_final = [&job](const PushTry& one) {
    return one.job.token > job.buried_at && one.forbids_retry();
  };
  if (CountTries(job, subscriber, is_final) > 0) return true;
  const uint32_t attempts_max = job.queue->options.retry.max_attempts;
  return attempts_max > 0 && CountTries(job, subscriber, [&job](const PushTry& one) {
                               return one.job.token > job.buried_at && !one.is_success();
                             }) >= attempts_max;
}

}  // namespace

void PushLogJudge::Expect(bool holds, const char* rule, const PushedJob& job,
                          std::string_view subscriber) const {
  if (holds) return;
  checker_->Fail(
      rule, absl::StrCat("job ", job.row.id.value(), " of ", job.queue->name,
                         subscriber.empty() ? "" : " at ", std::string(subscriber), ", in entry ",
                         applied_->index.value(), " of shard ", applied_->shard.value()));
}

void PushLogJudge::Judge(const AppliedCommand& command) {
  if (command.outcome.replayed) return;
  applied_ = &command;
  payloads_.Note(command);
  std::visit([this](const auto& body) { On(body); }, command.decoded.command.body);
  for (const AppliedCommand::JobChange& change : command.jobs) JudgeChange(change);
  for (const Grant& grant : command.outcome.grants) JudgeHandOut(grant);
}

std::string PushLogJudge::MissingCopy() const {
  if (!returns_due_.empty()) return returns_due_.begin()->first.second + " has not returned";
  if (copies_due_.empty()) return "";
  return absl::StrCat(copies_due_.begin()->second, " is not in ", copies_due_.begin()->first);
}

// --- Queues and new jobs.

PushedQueue& PushLogJudge::QueueNamed(std::string_view name) {
  PushedQueue& queue = history_->queues[std::string(name)];
  queue.name = name;
  return queue;
}

void PushLogJudge::On(const MoveCommand& command) {
  if (command.as_letters) return;
  for (size_t i = 0; i < applied_->outcome.items.size(); ++i) {
    if (applied_->outcome.items[i].code != OutcomeCode::kOk) continue;
    PushedJob& letter = history_->jobs.at(command.moves[i].job);
    letter.has_left = true;
    returns_due_[{letter.origin->queue->name, letter.body}] = letter.origin;
  }
}

void PushLogJudge::On(const ConfigureQueueCommand& command) {
  if (applied_->outcome.code != OutcomeCode::kOk) {
    return checker_->Fail("settings are accepted", std::string(command.queue));
  }
  PushedQueue& queue = QueueNamed(command.queue);
  queue.options = MergeOptions(queue.options, command.options, command.fields);
  if (!command.push.has_value()) return;
  queue.settings.push_back(command.push->empty() ? PushSettings()
                                                 : DecodePushSettings(*command.push).value());
  for (const PushSubscriber& subscriber : queue.settings.back().subscribers) {
    if (!subscriber.queue.empty()) copy_targets_.insert(subscriber.queue);
  }
}

void PushLogJudge::On(const PurgeQueueCommand& command) {
  for (auto& [id, job] : history_->jobs) {
    const bool is_in_state = (command.states >> static_cast<int>(job.row.state) & 1) != 0;
    if (is_in_state && job.queue->name == command.queue) job.has_left = true;
  }
}

void PushLogJudge::On(const DeleteQueueCommand& command) {
  On(PurgeQueueCommand{.queue = command.queue});
  PushedQueue& queue = QueueNamed(command.queue);
  queue.options = {};
  queue.settings.emplace_back();
}

void PushLogJudge::AddJob(const Job& row, const std::string& queue) {
  const PayloadView payload = payloads_.Of(row);
  PushedJob& job = history_->jobs[row.id] = {.queue = &QueueNamed(queue),
                                             .body = std::string(payload.body),
                                             .group = std::string(payload.group),
                                             .row = row};
  if (row.is_letter) {
    ++stats_->letters;
    const Provenance provenance = DecodeProvenance(payload.provenance).value();
    job.origin = &history_->jobs.at(provenance.origin.value_or(JobOrigin()).job);
  } else if (const auto returned = returns_due_.extract({queue, job.body})) {
    ++stats_->moves;
    job.origin = returned.mapped();
    job.done = job.origin->done;
    job.copies = job.origin->copies;
    return;
  }
  const bool is_enqueued = std::holds_alternative<EnqueueCommand>(applied_->decoded.command.body);
  if (is_enqueued || !copy_targets_.contains(queue)) return;
  const auto due = copies_due_.find({queue, job.body});
  Expect(due != copies_due_.end(), kOneCopyRule, job);
  if (due != copies_due_.end()) copies_due_.erase(due);
  ++stats_->pushed_copies;
}

// --- Statuses.

void PushLogJudge::On(const SettlePushCommand& command) {
  const OutcomeCode code = applied_->outcome.code;
  if (code == OutcomeCode::kRecordChanged) ++stats_->status_conflicts;
  if (code == OutcomeCode::kOutboxFull) ++stats_->outbox_refusals;
  if (code == OutcomeCode::kInvalidArgument) {
    checker_->Fail("steps are valid", absl::StrCat("job ", command.held.job.value()));
  }
  if (code != OutcomeCode::kOk) return;
  PushedJob& job = history_->jobs.at(command.held.job);
  Expect(!job.has_left, "a job that has left takes no step", job);
  for (const AddressedJob& copy : command.follow_ups) {
    if (copy_targets_.contains(copy.queue)) AddCopy(copy, &job);
  }
  PushStatuses statuses = DecodePushStatuses(command.statuses).value();
  for (const SubscriberStatus& status : statuses.subscribers) {
    JudgeStatus(status, job);
    if (status.state == SubscriberState::kDone) job.done.insert(status.name);
  }
  for (const PushSubscriber& subscriber : job.queue->settings.back().subscribers) {
    if (!job.done.contains(subscriber.name) && !job.copies.contains(subscriber.name)) continue;
    const SubscriberStatus* const status = StatusIn(statuses, subscriber.name);
    Expect(status != nullptr && status->state == SubscriberState::kDone,
           "a logged success stays logged", job, subscriber.name);
  }
  if (command.step >= PushStep::kAwait && command.step <= PushStep::kGiveUp) {
    JudgeLastAnswers(statuses, job);
    // A step that ends the wait for an acknowledgement comes after the end of its hand-out.
    const bool was_settled = std::exchange(job.hand_outs.at(command.held.token).is_settled, true);
    const bool refunds = !was_settled && !HasReachedSubscriber(job, statuses, command.held.token);
    Expect(command.is_unsent == refunds, "a hand-out is refunded exactly if it sent nothing", job);
  }
  const auto is_result = [&command](const PushTry& one) {
    return one.is_success() && one.answer.text == command.result.value;
  };
  Expect(command.result.value.empty() || std::any_of(job.tries.begin(), job.tries.end(), is_result),
         "a result is the answer of a success", job);
  job.statuses = std::move(statuses);
}

void PushLogJudge::AddCopy(const AddressedJob& copy, PushedJob* job) {
  const std::string target(copy.queue);
  Expect(job->copies.insert(target).second, kOneCopyRule, *job, target);
  const auto subscribes = [&target](const PushSettings& settings) {
    return SubscriberIn(settings, target) != nullptr;
  };
  Expect(AnyRecentSettings(*job, subscribes), "only subscribers get a job", *job, target);
  // A cancelled job logs its statuses, but adds no copies.
  if (!job->row.is_cancelled) copies_due_.emplace(target, job->body);
}

void PushLogJudge::JudgeStatus(const SubscriberStatus& status, const PushedJob& job) const {
  const auto count = [&](const auto& test) { return CountTries(job, status.name, test); };
  if (status.state == SubscriberState::kDone) {
    if (InheritsAcknowledgement(job, status)) return;
    Expect(HasGotJob(job, status.name), "a subscriber is done only after a success", job,
           status.name);
  }
  if (copy_targets_.contains(status.name)) return;
  const uint32_t accepted = count(
      [&status](const PushTry& one) { return one.is_accepted() && one.job.token == status.token; });
  const uint32_t failed =
      count([](const PushTry& one) { return one.heard.has_value() && !one.is_success(); });
  // An acknowledgement may be logged before its request has ended.
  const uint32_t ended =
      count([](const PushTry& one) { return one.heard.has_value() || one.is_acknowledged; });
  const uint32_t with_code = count([&status](const PushTry& one) {
    return one.answer.status_code == status.status_code || one.is_acknowledged;
  });
  Expect((status.state != SubscriberState::kAccepted || accepted > 0) &&
             status.failures <= failed && status.tries <= ended &&
             (status.status_code == 0 || with_code > 0),
         kTrueStatusRule, job, status.name);
}

// When the pusher lets go of a job, the statuses have all answers of that hand-out.
void PushLogJudge::JudgeLastAnswers(const PushStatuses& statuses, const PushedJob& job) const {
  for (const PushSubscriber& subscriber : job.queue->settings.back().subscribers) {
    const auto last = std::find_if(job.tries.rbegin(), job.tries.rend(), [&](const PushTry& one) {
      return one.subscriber == subscriber.name && one.job.token == job.row.token;
    });
    if (last == job.tries.rend() || !last->heard.has_value()) continue;
    const SubscriberStatus* const status = StatusIn(statuses, subscriber.name);
    Expect(status != nullptr && (status->state == SubscriberState::kDone ||
                                 (status->status_code == last->answer.status_code &&
                                  status->tries > 0 && !last->is_success())),
           "no answer is left out of the statuses", job, subscriber.name);
  }
}

// --- Rows.

void PushLogJudge::JudgeChange(const AppliedCommand::JobChange& change) {
  const bool stays = change.after.has_value() && !IsHidden(*change.after);
  const Job after = change.after.value_or(Job());
  const auto found = history_->jobs.find(change.id);
  if (found == history_->jobs.end()) {
    if (stays) AddJob(after, change.queue);
    return;
  }
  PushedJob& job = found->second;
  if (job.has_left) return;
  const CommandBody& body = applied_->decoded.command.body;
  const auto* const settle = std::get_if<SettlePushCommand>(&body);
  const bool is_done = settle != nullptr ? settle->step == PushStep::kDone &&
                                               applied_->outcome.code == OutcomeCode::kOk
                                         : std::holds_alternative<DeleteCommand>(body);
  // In a queue that limits its leases, a cancel waits for the end of the lease.
  const bool is_cancelled = job.row.is_cancelled || std::holds_alternative<DeleteJobCommand>(body);
  Expect(!job.row.is_cancelled || !stays ||
             (after.state == JobState::kReserved && after.token == job.row.token),
         "a cancelled job never returns", job);
  if (!stays && is_done && !job.row.is_cancelled) {
    JudgeDone(job);
  } else if (job.is_pending() && (stays ? after.state == JobState::kBuried : !is_cancelled)) {
    JudgeGivingUp(job);
    job.buried_at = job.row.token;
  }
  // A dead letter that has waited for room in the outbox was judged when it was buried.
  Expect(stays || job.is_pending() || is_done || job.row.awaits_outbox || is_cancelled,
         "a buried job leaves only as a dead letter or by a delete", job);
  job.has_left = !stays;
  if (stays) job.row = after;
}

void PushLogJudge::JudgeDone(const PushedJob& job) const {
  ++stats_->pushed_jobs;
  const auto has_job = [&job](const PushSubscriber& one) {
    return HasGotJob(job, one.name) || job.done.contains(one.name);
  };
  const auto is_served = [&has_job](const PushSettings& settings) {
    const auto& all = settings.subscribers;
    const auto served = static_cast<size_t>(std::count_if(all.begin(), all.end(), has_job));
    return served > 0 && (settings.mode == PushMode::kUnicast || served == all.size());
  };
  Expect(AnyRecentSettings(job, is_served), "a job is done only if its subscribers have it", job);
}

void PushLogJudge::JudgeGivingUp(const PushedJob& job) const {
  ++stats_->pushes_given_up;
  const auto is_hopeless = [&job](const PushSettings& settings) {
    size_t done = 0;
    size_t exhausted = 0;
    for (const PushSubscriber& one : settings.subscribers) {
      if (job.done.contains(one.name)) {
        ++done;
      } else if (HasUsedAttempts(job, one.name)) {
        ++exhausted;
      }
    }
    return exhausted > 0 && done + exhausted == settings.subscribers.size() &&
           (settings.mode == PushMode::kMulticast || done == 0);
  };
  Expect(AnyRecentSettings(job, is_hopeless), "each subscriber gets all its attempts", job);
}

void PushLogJudge::JudgeHandOut(const Grant& grant) {
  PushedJob& job = history_->jobs.at(grant.job.id);
  const QueueOptions& options = job.queue->options;
  job.hand_outs[grant.job.token] = {.time = applied_->now,
                                    .options = options,
                                    .settings = job.queue->settings.size() - 1,
                                    .statuses = job.statuses,
                                    .done = job.done};
  const bool is_strict = options.group_max_reserved == 1 && !job.group.empty();
  uint64_t reserved = 1;
  for (const auto& [id, other] : history_->jobs) {
    if (other.queue != job.queue || &other == &job || !other.is_pending()) continue;
    const bool is_reserved = other.row.state == JobState::kReserved;
    if (is_reserved) ++reserved;
    if (!is_strict || other.group != job.group) continue;
    Expect(id > grant.job.id && !is_reserved, "a strict group runs in order", job);
  }
  Expect(options.max_reserved == 0 || reserved <= options.max_reserved, "max_reserved holds", job);
}

}  // namespace holdfast::sim
