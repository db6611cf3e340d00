// The oracle's rates, unique keys, scopes, catalog and schedules. It ignores their memory bounds.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "queue/testing/oracle.h"

namespace holdfast {
namespace {

using Wide = __int128;

Outcome WithCode(OutcomeCode code, uint64_t version = 0) {
  Outcome outcome;
  outcome.code = code;
  outcome.number = OutcomeNumber::OfVersion(version);
  return outcome;
}

void SetLevel(Wide level, QueueRecord* queue) {
  const RateLimit& rate = queue->options.max_rate;
  const Wide most = Wide{rate.burst} * rate.period.micros() + Wide{rate.jobs} * 50'000;
  queue->bucket.level = static_cast<uint64_t>(std::min(level, most));
}

}  // namespace

void Oracle::Refill(QueueRecord* queue) const {
  const Wide micros = (now_ - queue->bucket.time).micros();
  SetLevel(queue->bucket.level + micros * queue->options.max_rate.jobs, queue);
  queue->bucket.time = now_;
}

bool Oracle::RateAllows(const QueueRecord& queue) const {
  if (now_ < queue.held_until) return false;
  if (queue.options.max_rate.none()) return true;
  QueueRecord refilled = queue;
  Refill(&refilled);
  return Wide{refilled.bucket.level} >= queue.options.max_rate.period.micros();
}

void Oracle::PutRate(const RateLimit& rate, QueueRecord* queue) const {
  const RateLimit old = queue->options.max_rate;
  if (rate == old) return;
  Refill(queue);
  queue->options.max_rate = rate;
  const Wide level = queue->bucket.level;
  SetLevel(old.none() ? INT64_MAX : level * rate.period.micros() / old.period.micros(), queue);
}

void Oracle::Credit(const Job& job) {
  QueueRecord* const queue = QueueOf(job);
  const RateLimit& rate = queue->options.max_rate;
  Wide granted = Wide{job.due.micros()} - job.current_lease.micros();
  if (level_ >= FeatureLevel(6)) {
    if (job.charged == LogTime()) return;
    granted = job.charged.micros();
  }
  const Wide since = std::max<Wide>(queue->bucket.time.micros() - granted, 0);
  SetLevel(queue->bucket.level + std::max<Wide>(rate.period.micros() - since * rate.jobs, 0),
           queue);
}

JobId Oracle::Scoped(JobId id) {
  const Job* const job = FindJob(id);
  return job != nullptr && IsInScope(QueueOf(*job)->name, scope_) ? id : JobId();
}

Outcome Oracle::Do(const PutCatalogCommand& command) {
  std::set<std::string_view> keys;
  for (const CatalogWrite& write : command.writes) keys.insert(write.key);
  if (keys.empty() || keys.size() != command.writes.size())
    return WithCode(OutcomeCode::kInvalidArgument);
  auto rows = catalog_;
  for (const CatalogWrite& write : command.writes) {
    const std::string key(write.key);
    if (write.version != kAnyVersion && write.version != rows[key].version)
      return WithCode(OutcomeCode::kRecordChanged);
    rows.erase(key);
    if (write.value.has_value()) rows[key] = {last_version_ + 1, std::string(*write.value)};
  }
  catalog_ = std::move(rows);
  return WithCode(OutcomeCode::kOk, ++last_version_);
}

Outcome Oracle::Do(const PutScheduleCommand& command) {
  const ScheduleKey key = {std::string(command.queue), std::string(command.name)};
  const auto old = schedules_.find(key);
  const bool as_expected =
      old == schedules_.end()
          ? command.expected_version == 0
          : command.expected_version == old->second.version &&
                (command.next == LogTime::Never() || command.expected_next == old->second.next);
  if (!as_expected) return WithCode(OutcomeCode::kRecordChanged);
  if (QueueOrNew(command.queue) == nullptr) return WithCode(OutcomeCode::kTooManyQueues);
  ScheduleRow& row = schedules_[key];
  row.version = ++last_version_;
  row.spec = command.spec;
  row.next = command.next;
  row.shift = command.shift;
  return WithCode(OutcomeCode::kOk, row.version);
}

Outcome Oracle::Do(const DeleteScheduleCommand& command) {
  const bool found = schedules_.erase({std::string(command.queue), std::string(command.name)}) > 0;
  return WithCode(found ? OutcomeCode::kOk : OutcomeCode::kScheduleNotFound);
}

Outcome Oracle::Do(const TickCommand& command) {
  if (command.next <= command.expected) return WithCode(OutcomeCode::kInvalidArgument);
  const auto found = schedules_.find({std::string(command.queue), std::string(command.name)});
  if (found == schedules_.end()) return WithCode(OutcomeCode::kScheduleNotFound);
  ScheduleRow& row = found->second;
  if (row.version != command.version || row.next != command.expected)
    return WithCode(OutcomeCode::kRecordChanged);
  if (now_ < row.next) return WithCode(OutcomeCode::kTickNotDue);
  Outcome outcome;
  if (command.job.has_value()) {
    QueueRecord* const queue = Queue(command.queue);
    JobSpec spec = *command.job;
    // A job with its own window does not outlast it, and neither does a tick.
    if (spec.on_repeat == OnRepeat::kKeep && spec.dedup_window == LogDuration()) {
      spec.dedup_window = queue->options.dedup_window;
    }
    outcome.items.push_back(EnqueueUnguarded(spec, queue, {.is_tick = true}));
    outcome.code = outcome.items.back().code;
  }
  if (outcome.code != OutcomeCode::kOk) return outcome;
  row.next = command.next;
  row.shift = command.shift;
  row.missed += command.missed;
  for (const ItemOutcome& item : outcome.items) {
    ++(item.deduplicated ? row.skipped : row.runs);
    if (item.deduplicated) continue;
    row.last_tick = command.tick;
    row.last_job = item.job;
  }
  return outcome;
}

}  // namespace holdfast
