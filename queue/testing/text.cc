#include "queue/testing/text.h"

#include <algorithm>
#include <cstdio>
#include <iterator>
#include <set>
#include <sstream>
#include <tuple>
#include <type_traits>

#include "base/check.h"
#include "queue/model/pending.h"
#include "queue/model/workflow.h"
#include "queue/testing/command_words.h"
#include "queue/testing/history_text.h"

namespace holdfast {
namespace {

// More are told by their number and the last one, unless the full text is wanted.
constexpr size_t kBriefItems = 50;

const char* const kStateTexts[] = {"ready", "delayed", "reserved", "buried"};
const char* const kReasonTexts[] = {"none", "by_worker", "attempts_exhausted", "expired"};
const char* const kCodeTexts[] = {"ok",
                                  "nothing_ready",
                                  "job_not_found",
                                  "queue_not_found",
                                  "lease_invalid",
                                  "reserved",
                                  "not_kickable",
                                  "queue_full_jobs",
                                  "queue_full_bytes",
                                  "reserved_cap",
                                  "holder_gone",
                                  "session_expired",
                                  "outcome_forgotten",
                                  "request_table_full",
                                  "session_table_full",
                                  "too_many_queues",
                                  "invalid_argument",
                                  "partial",
                                  "record_changed",
                                  "rate_limited",
                                  "schedule_not_found",
                                  "too_many_schedules",
                                  "catalog_full",
                                  "tick_not_due",
                                  "outbox_full",
                                  "outbox_paused",
                                  "batch_not_found",
                                  "batch_closed",
                                  "too_many_batches",
                                  "queue_changed",
                                  "in_other_batch",
                                  "too_many_overrides",
                                  "too_many_steps",
                                  "child_would_deadlock",
                                  "warning_rejected",
                                  "too_many_messages",
                                  "group_full",
                                  "never_fits",
                                  "request_id_reused"};
const char* const kTravelTexts[] = {"none", "follow_up", "move", "letter", "result", "ending"};
const char* const kBatchStateTexts[] = {"open", "closed", "ended", "finished"};
const char* const kWhyTexts[] = {"expired", "deleted",    "purged", "holder_closed",
                                 "settled", "cancelling", "last",   "settled_late"};
const char* const kTieTexts[] = {"pending", "failed", "named", "stopping"};

void AppendFullJob(std::ostringstream& out, const Job& job) {
  out << " queue=" << job.queue.value() << " delay=" << DurationText(job.delay)
      << " lease=" << DurationText(job.lease) << " created=" << TimeText(job.created)
      << " reserves=" << job.reserves << " timeouts=" << job.timeouts
      << " releases=" << job.releases << " buries=" << job.buries << " kicks=" << job.kicks
      << " bytes=" << job.payload_size_bytes << " digest=" << job.payload_digest;
  if (job.state == JobState::kReserved) {
    out << " current_lease=" << DurationText(job.current_lease);
  }
  if (job.note_bytes != 0) out << " note_bytes=" << job.note_bytes;
  if (job.first_started != LogTime()) out << " first_started=" << TimeText(job.first_started);
  if (job.started != LogTime()) out << " started=" << TimeText(job.started);
}

void AppendKinship(std::ostringstream& out, const Job& job) {
  const Kinship& kin = job.kin;
  if (IsChild(job)) out << " parent=" << ParentOf(job).value();
  if (kin.depth != 0) out << " depth=" << kin.depth;
  if (kin.stays_buried != 0) out << " stays_buried";
  if (kin.steps != 0) out << " steps=" << kin.steps << " step_bytes=" << kin.step_bytes;
  if (kin.open_children != 0) out << " open_children=" << kin.open_children;
  if (kin.has_strays != 0) out << " has_strays";
  if (job.flow.has_on_abort != 0) out << " has_on_abort";
  if (job.flow.awaits_descendants != 0) out << " awaits_descendants";
  if (job.flow.has_kept_steps != 0) out << " has_kept_steps";
  if (job.flow.unread_messages != 0) out << " unread=" << job.flow.unread_messages;
  if (job.flow.is_suspended != 0) out << " wake_after=" << RowsUntilWake(job);
  if (job.flow.needs_waits != 0) out << " needs_waits";
  if (job.flow.resends_children != 0) out << " resends_children";
}

bool ShowsState(const CommandBody& body, const ItemOutcome& item) {
  if (const auto* settle = std::get_if<SettlePendingCommand>(&body)) {
    return settle->action != PendingAction::kCancel;
  }
  if (const auto* complete = std::get_if<CompleteCommand>(&body)) {
    return complete->mode != CompleteMode::kDelete || item.job != complete->held.job;
  }
  if (const auto* push = std::get_if<SettlePushCommand>(&body)) {
    return push->step < PushStep::kDone || item.job != push->held.job;
  }
  return !std::holds_alternative<DeleteCommand>(body) &&
         !std::holds_alternative<DeleteJobCommand>(body) &&
         !std::holds_alternative<AbandonCommand>(body) &&
         !std::holds_alternative<NotifyHolderCommand>(body) &&
         !std::holds_alternative<DiscardCommand>(body) &&
         !std::holds_alternative<MoveCommand>(body);
}

bool ShowsCount(const CommandBody& body) {
  return std::holds_alternative<KickCommand>(body) ||
         std::holds_alternative<PurgeQueueCommand>(body) ||
         std::holds_alternative<DeleteQueueCommand>(body) ||
         std::holds_alternative<PutClusterRecordCommand>(body) ||
         std::holds_alternative<RaiseLevelCommand>(body) ||
         std::holds_alternative<PutCatalogCommand>(body) ||
         std::holds_alternative<ConfigureQueueCommand>(body) ||
         std::holds_alternative<PutScheduleCommand>(body);
}

void AppendItem(std::ostringstream& out, const CommandBody& body, const ItemOutcome& item) {
  out << "\n ";
  if (std::holds_alternative<DeliverCommand>(body)) {
    out << " " << item.job.value() << " " << TimeText(item.due) << " " << CodeText(item.code);
    return;
  }
  if (item.code != OutcomeCode::kOk) {
    out << " " << CodeText(item.code);
    if (item.code == OutcomeCode::kGroupFull) out << " " << LimitOfFullGroup(item);
    if (item.code != OutcomeCode::kWarningRejected) return;
    if (std::holds_alternative<EnqueueCommand>(body)) out << " " << GuardText(GuardOfItem(item));
    if (item.job != JobId()) out << " job=" << item.job.value();
    return;
  }
  out << " " << item.job.value();
  if (item.is_outbox_entry) {
    out << " entry";
  } else if (item.deduplicated) {
    out << " deduplicated";
    if (item.state_known) out << " " << StateText(item.state);
  } else if (ShowsState(body, item)) {
    out << " " << StateText(item.state);
    if (item.due != LogTime()) out << " " << TimeText(item.due);
    if (item.replaced) out << " replaced";
  }
  if (item.is_cancelled) out << " cancelled";
}

// What the number says about an enqueue that was refused without items.
std::string RefusalText(const Outcome& outcome) {
  const OutcomeNumber number = outcome.number;
  if (outcome.code == OutcomeCode::kWarningRejected)
    return " " + GuardText(number.cause().value_or(WarningCause()));
  if (outcome.code == OutcomeCode::kGroupFull) {
    return " " + std::to_string(number.group_limit()) +
           " place=" + std::to_string(number.refused_place());
  }
  const bool is_reused = outcome.code == OutcomeCode::kRequestIdReused;
  return WordIf(is_reused, "first", std::to_string(number.first_job().value()));
}

}  // namespace

std::string_view Intern(std::string_view text) {
  static auto* const table = new std::set<std::string, std::less<>>();
  const auto it = table->find(text);
  return it == table->end() ? *table->emplace(text).first : *it;
}

std::vector<std::string> SplitWords(std::string_view line, char separator) {
  std::vector<std::string> words;
  std::string word;
  for (const char c : line) {
    if (c != separator) {
      word += c;
    } else if (!word.empty()) {
      words.push_back(std::exchange(word, {}));
    }
  }
  if (!word.empty()) words.push_back(word);
  return words;
}

std::string DurationText(LogDuration duration) {
  if (duration == LogDuration::Max()) return "forever";
  const int64_t micros = duration.micros();
  char text[48];
  std::snprintf(text, sizeof(text), "%s%lld.%06lld", micros < 0 ? "-" : "",
                static_cast<long long>(std::abs(micros) / 1'000'000),
                static_cast<long long>(std::abs(micros) % 1'000'000));
  std::string trimmed = text;
  while (trimmed.back() == '0') trimmed.pop_back();
  if (trimmed.back() == '.') trimmed.pop_back();
  return trimmed + "s";
}

std::string TimeText(LogTime time) {
  if (time == LogTime()) return "unset";
  if (time == LogTime::Never()) return "never";
  if (time < kTestOrigin) return DurationText(time - kTestOrigin);
  return "+" + DurationText(time - kTestOrigin);
}

std::optional<LogDuration> ParseDuration(std::string_view text) {
  if (text == "forever") return LogDuration::Max();
  if (text == "0") return LogDuration();
  double value = 0;
  char unit[4] = {};
  if (std::sscanf(std::string(text).c_str(), "%lf%3s", &value, unit) != 2) return std::nullopt;
  double micros = 0;
  for (const auto& [name, factor] : {std::pair<std::string_view, double>("us", 1),
                                     {"ms", 1e3},
                                     {"s", 1e6},
                                     {"m", 60e6},
                                     {"h", 3600e6},
                                     {"d", 86'400e6}}) {
    if (name == unit) micros = factor;
  }
  if (micros == 0) return std::nullopt;
  const double rounding = value < 0 ? -0.5 : 0.5;
  return LogDuration::Micros(static_cast<int64_t>(value * micros + rounding));
}

const char* StateText(JobState state) { return kStateTexts[static_cast<int>(state)]; }

const char* DedupScopeText(DedupScope scope) {
  if (scope == DedupScope::kWindow) return "window";
  if (scope == DedupScope::kNaming) return "naming";
  return scope == DedupScope::kWaiting ? "waiting" : "done";
}

std::string RateText(const RateLimit& rate) {
  return std::to_string(rate.jobs) + ":" + DurationText(rate.period) + ":" +
         std::to_string(rate.burst);
}

const char* CodeText(OutcomeCode code) { return kCodeTexts[static_cast<int>(code)]; }

Holder CallHolder(uint64_t number) {
  Holder holder = {NodeId(1), Holder::OutlivingIncarnation(1), number};
  holder.GiveSlots();
  return holder;
}

std::string HolderText(const Holder& holder) {
  if (holder.none()) return "none";
  if (const uint64_t number = holder.n & UINT32_MAX; holder.Original() == CallHolder(number)) {
    return "call" + std::to_string(number) + (holder.is_abandoned() ? "+abandoned" : "") +
           (holder == holder.Kept() ? "+kept" : "");
  }
  return std::to_string(holder.node.value()) + "/" + std::to_string(holder.incarnation) + "/" +
         std::to_string(holder.n);
}

std::string JobText(const Job& job, Detail detail) {
  std::ostringstream out;
  out << job.id.value() << " " << StateText(job.state);
  if (IsPending(job)) {
    out << " pending_until=" << TimeText(PendingUntil(job));
  } else if (job.state != JobState::kReady) {
    out << " " << TimeText(job.due);
  }
  if (IsAtBack(job)) out << " place=" << PlaceOf(job);
  if (job.state == JobState::kBuried) {
    out << " " << kReasonTexts[static_cast<int>(job.buried_reason)];
  }
  out << " priority=" << job.priority << " token=" << job.token.value();
  if (job.state == JobState::kReserved) out << " holder=" << HolderText(job.holder);
  if (job.attempts != 0) out << " attempts=" << job.attempts;
  if (job.failures != 0) out << " failures=" << job.failures;
  if (job.losses != 0) out << " losses=" << job.losses;
  if (IsOutboxEntry(job)) out << " travel=" << kTravelTexts[static_cast<int>(job.travel)];
  if (job.ending != Ending::kNone) out << " ending=" << EndingText(job.ending);
  if (job.keep_seconds != 0) out << " keep=" << job.keep_seconds << "s";
  if (job.needs_target) out << " needs_target";
  if (job.is_letter) out << " letter";
  if (job.has_arrived) out << " arrived";
  if (job.defers_letter) out << " defers_letter";
  if (job.awaits_outbox) out << " awaits_outbox";
  if (job.is_oversized) out << " oversized";
  if (job.is_cancelled) out << " cancelled";
  if (BatchOf(job) != BatchId()) out << " batch=" << job.part_of.batch().value();
  AppendKinship(out, job);
  if (job.tie != BatchTie::kPending) out << " tie=" << kTieTexts[static_cast<int>(job.tie)];
  if (job.last_try) out << (job.holder.none() ? " awaits_ack" : " last_try");
  if (HoldsKey(job)) out << " unique=" << DedupScopeText(job.key_scope);
  // An ended child or parent keeps a ttl that means nothing, and that a retiming may have missed.
  if (job.expires != LogTime::Never() && job.travel < Travel::kResult)
    out << " expires=" << TimeText(job.expires);
  if (detail == Detail::kFull) AppendFullJob(out, job);
  return out.str();
}

std::string FailureWords(const FailureText& text) {
  const auto word = [](const char* name, std::string_view value) {
    return value.empty() ? std::string() : name + std::string(value);
  };
  return word(" type=", text.type) + word(" message=", text.message) + word(" stack=", text.stack) +
         word(" worker=", text.worker);
}

std::string FailuresText(const std::vector<FailureRecord>& records) {
  constexpr const char* kCauses[] = {"failed", "buried", "lease_expired", "worker_lost"};
  std::ostringstream out;
  for (const FailureRecord& record : records) {
    out << record.number << " " << kCauses[static_cast<int>(record.cause)] << " "
        << TimeText(record.time) << " attempt=" << record.attempt;
    if (record.node != NodeId()) out << " node=" << record.node.value();
    out << FailureWords(record.text()) << "\n";
  }
  return out.str();
}

std::string RetryText(const RetryPolicy& retry) {
  return std::to_string(retry.max_attempts) + ":" + DurationText(retry.backoff_min) + ":" +
         DurationText(retry.backoff_max) + ":" + std::to_string(retry.multiplier_percent);
}

std::string ScriptNameOfOption(std::string_view name) {
  if (name == "retry_policy") return "retry";
  if (name == "expiry_action") return "on_expiry";
  return name == "max_rate" ? "rate" : std::string(name);
}

std::string OptionsText(const QueueOptions& options, uint32_t fields) {
  std::ostringstream out;
  ForEachOption(fields, [&]<class Row>(const Row& option) {
    using Value = typename Row::Value;
    const Value& value = option.Of(options);
    out << " " << ScriptNameOfOption(option.name) << "=";
    if constexpr (std::is_same_v<Value, LogDuration>) {
      out << DurationText(value);
    } else if constexpr (std::is_enum_v<Value>) {
      out << option.range.words[std::min(static_cast<size_t>(value), option.range.size() - 1)];
    } else if constexpr (std::is_same_v<Value, RetryPolicy>) {
      out << RetryText(value);
    } else if constexpr (std::is_same_v<Value, RateLimit>) {
      out << RateText(value);
    } else if constexpr (std::is_same_v<Value, QueueLabels>) {
      for (const auto& [key, text] : value.map()) out << key << ":" << text << "/";
    } else {
      out << value;
    }
  });
  return out.str();
}

std::string QueueText(const QueueRecord& queue) {
  std::ostringstream out;
  out << queue.name << " id=" << queue.id.value();
  for (int state = 0; state < kJobStates; ++state) {
    out << " " << kStateTexts[state] << "=" << queue.counts[state];
  }
  out << " urgent=" << queue.urgent << " bytes=" << queue.bytes << " ttl=" << queue.ttl_count
      << " dedup=" << queue.dedup_count << " enqueued=" << queue.total_enqueued
      << " deleted=" << queue.total_deleted << " timeouts=" << queue.total_timeouts
      << " pauses=" << queue.total_pauses << " created=" << TimeText(queue.created);
  if (queue.idle_since != LogTime()) out << " idle_since=" << TimeText(queue.idle_since);
  if (queue.paused_until != LogTime()) {
    out << " pause=" << DurationText(queue.pause)
        << " paused_until=" << TimeText(queue.paused_until);
    if (queue.paused_since != LogTime()) out << " since=" << TimeText(queue.paused_since);
    if (!queue.pause_reason.empty()) out << " reason=" << queue.pause_reason;
  }
  if (queue.total_failed != 0) out << " total_failed=" << queue.total_failed;
  if (queue.total_buried != 0) out << " total_buried=" << queue.total_buried;
  const QueueFlow& flow = *queue.flow;
  if (flow.total_expired != 0) out << " total_expired=" << flow.total_expired;
  if (flow.total_unread_messages != 0) out << " total_unread=" << flow.total_unread_messages;
  if (flow.waiting_letters != 0) out << " waiting_letters=" << flow.waiting_letters;
  if (flow.oversized_bytes != 0) out << " oversized_bytes=" << flow.oversized_bytes;
  if (flow.suspended != 0) out << " suspended=" << flow.suspended;
  if (flow.timed != 0) out << " timed=" << flow.timed;
  if (flow.set_aside != 0) out << " set_aside=" << flow.set_aside;
  if (flow.pending != 0) out << " pending=" << flow.pending;
  if (queue.held_until != LogTime()) out << " held_until=" << TimeText(queue.held_until);
  if (queue.push != nullptr) out << " push=" << queue.push->version << ":" << queue.push->settings;
  if (queue.has_options) out << "\n " << OptionsText(queue.options, kFirstLevelOptionFields);
  const QueueOptions& options = queue.options;
  if (!options.max_rate.none())
    out << " rate=" << RateText(options.max_rate) << " level=" << queue.bucket.level;
  out << OptionsText(options,
                     NonDefaultOptions(options, ~(kFirstLevelOptionFields | kFieldMaxRate)));
  return out.str();
}

std::string BatchText(BatchId id, const BatchRow& row) {
  std::ostringstream out;
  out << id.value() << " " << row.queue << " " << row.name << " "
      << kBatchStateTexts[static_cast<int>(row.state)] << (row.is_strict ? " strict" : "")
      << (row.is_strict_by_default ? " by_default" : "")
      << (row.cancel_requested ? " cancel_requested" : "") << " total=" << row.counts.total
      << " done=" << row.counts.done << " failed=" << row.counts.failed
      << " cancelled=" << row.counts.cancelled;
  if (row.arriving != 0) out << " arriving=" << row.arriving;
  if (row.failed_members != 0) out << " failed_members=" << row.failed_members;
  if (row.stopping != 0) out << " stopping=" << row.stopping;
  out << " created=" << TimeText(row.created) << " keep=" << DurationText(row.keep);
  if (row.ended != LogTime()) out << " ended=" << TimeText(row.ended);
  if (!row.on_success.empty()) out << " on_success=" << row.on_success;
  if (!row.on_end.empty()) out << " on_end=" << row.on_end;
  return out.str();
}

std::string OutcomeText(const CommandBody& body, const Outcome& outcome, Detail detail) {
  std::ostringstream out;
  out << CodeText(outcome.code);
  if (outcome.replayed) out << " replayed";
  const bool moved_jobs = ShowsCount(body) && outcome.items.empty() && outcome.grants.empty();
  if (std::holds_alternative<KickCommand>(body) && outcome.number.sleepers() != 0) {
    out << " count=" << outcome.number.jobs() << " sleepers=" << outcome.number.sleepers();
  } else if (moved_jobs && outcome.code == OutcomeCode::kOk) {
    out << " count=" << outcome.number.Text();
  } else if (std::holds_alternative<CompleteCommand>(body) && outcome.number.steps() != 0) {
    out << " steps=" << outcome.number.steps();
  }
  if (std::holds_alternative<DeliverCommand>(body))
    out << " transfer=" << outcome.number.transfer();
  const auto* enqueue = std::get_if<EnqueueCommand>(&body);
  if (enqueue != nullptr && enqueue->batch.has_value() &&
      (outcome.code == OutcomeCode::kOk || !outcome.items.empty())) {
    out << " "
        << kBatchStateTexts[static_cast<size_t>(outcome.number.batch_state()) %
                            std::size(kBatchStateTexts)];
  }
  if (enqueue != nullptr && outcome.items.empty()) out << RefusalText(outcome);
  if (outcome.more) out << " more";
  if (outcome.session != SessionId()) out << " session=" << outcome.session.value();
  if (detail == Detail::kBrief && outcome.items.size() > kBriefItems) {
    out << "\n  " << outcome.items.size() << " items, the last one:";
    AppendItem(out, body, outcome.items.back());
  } else {
    for (const ItemOutcome& item : outcome.items) AppendItem(out, body, item);
  }
  for (const Grant& grant : outcome.grants) {
    out << "\n  " << grant.queue << " " << JobText(grant.job, detail);
    if (!grant.batch.empty()) out << " of " << grant.batch;
  }
  return out.str();
}

std::string EndedLeasesText(std::vector<Machine::EndedLease> ended) {
  const auto key = [](const Machine::EndedLease& lease) {
    return std::tuple(lease.job, lease.token, lease.why != Machine::EndedLease::Why::kCancelling);
  };
  // A lease that was resumed ends twice, and those two ends keep their order.
  std::ranges::stable_sort(ended, {}, key);
  std::ostringstream out;
  for (const Machine::EndedLease& lease : ended) {
    out << lease.job.value() << "/" << lease.token.value() << " " << HolderText(lease.holder) << " "
        << kWhyTexts[static_cast<int>(lease.why)] << "\n";
  }
  return out.str();
}

}  // namespace holdfast
