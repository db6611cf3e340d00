// The oracle's records of finished jobs, and its notes. It has its own copy of each number and
// formula of history.h and job_note.h.

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {
namespace {

constexpr LogDuration kHistoryGrace = LogDuration::Millis(250);

bool ExceedsHistoryLimits(const HistoryTotals& totals, const QueueOptions& options) {
  return totals.jobs > options.keep_finished_max_jobs ||
         totals.bytes > options.keep_finished_max_bytes;
}

std::vector<JobId> OldestRecordsFirst(const std::map<JobId, Job>& records) {
  std::vector<JobId> ids;
  ids.reserve(records.size());
  for (const auto& [id, record] : records) ids.push_back(id);
  std::ranges::stable_sort(ids, {}, [&](JobId id) { return records.at(id).due; });
  return ids;
}

}  // namespace

// --- Notes and sizes.

void Oracle::PutNote(Job* job, const JobNote& note) {
  history_.notes.erase(job->id);
  job->note_bytes = 0;
  if (note == JobNote()) return;
  history_.notes[job->id] = note;
  const std::string all =
      note.value + note.worker + note.target + note.group + note.batch + note.statuses;
  job->note_bytes = static_cast<uint32_t>(8 + all.size());
  for (const FollowUpSpan& span : note.follow_ups) {
    job->note_bytes += static_cast<uint32_t>(28 + span.queue.size());
  }
}

uint64_t Oracle::BytesOfJob(const Job& job) const {
  uint64_t bytes = uint64_t{job.payload_size_bytes} + job.note_bytes + job.kin.step_bytes;
  const auto failures = failures_.find(job.id);
  if (failures == failures_.end()) return bytes;
  for (const FailureRecord& failure : failures->second) bytes += failure.text().bytes();
  return bytes;
}

HistoryTotals Oracle::TotalsOfRecords(const std::string& queue, Records which) const {
  HistoryTotals totals;
  const auto found = history_.records.find(queue);
  if (found == history_.records.end()) return totals;
  for (const auto& [id, record] : found->second) {
    if (which == Records::kOfEarlierCommands && new_records_.contains(id)) continue;
    ++totals.jobs;
    totals.bytes += BytesOfJob(record);
  }
  return totals;
}

void Oracle::Forget(JobId id) {
  failures_.erase(id);
  history_.notes.erase(id);
  history_.steps.erase(history_.steps.lower_bound({id, 0}),
                       history_.steps.lower_bound({id, UINT32_MAX}));
}

// --- The way into a history.

LogDuration Oracle::TimeToKeep(const Job& job, const QueueRecord& queue) {
  const LogDuration own = LogDuration::Seconds(job.keep_seconds);
  return own < queue.options.keep_finished ? queue.options.keep_finished : own;
}

void Oracle::StartAttempt(Job* job) {
  const bool has_woken = level_ >= FeatureLevel(8) && job->kin.steps > 0 && job->attempts == 0;
  if (QueueOf(*job)->push == nullptr && !has_woken) PutNote(job, JobNote());
  awaited_.erase(job->id);
  attempt_starts_[job->id] = now_;
  job->started = TimeToKeep(*job, *QueueOf(*job)) > LogDuration() ? now_ : LogTime();
  if (job->reserves == 0) job->first_started = job->started;
}

Job Oracle::TakeOut(JobId id, Ending ending, JobNote note) {
  Job* const live = Find(id);
  news_.push_back({id, JobNews::Kind::kLeft, ending, note.successor});
  for (const auto& [name, group] : group_ids_) {
    if (group == live->group) note.group = name;
  }
  if (const BatchRow* const batch = FindBatch(BatchOf(*live))) note.batch = batch->name;
  MemberEnd end = MemberEnd::kCancelled;
  if (ending == Ending::kDone) end = MemberEnd::kDone;
  if (ending == Ending::kExpired || ending == Ending::kLetter || ending == Ending::kFailed)
    end = MemberEnd::kFailed;
  if (ending != Ending::kDone) NoteUnfinished(*live);
  LeaveBatch(live, end);
  if (ending == Ending::kCancelled || ending == Ending::kPurged || ending == Ending::kExpired) {
    GiveUpKey(live);
  }
  FreeKey(live);
  QueueRecord* const queue = QueueOf(*live);
  ++queue->total_deleted;
  Job job = *live;
  jobs_.erase(id);
  job.group = GroupId();
  job.awaits_outbox = job.is_oversized = job.is_cancelled = false;
  const bool is_kept =
      ending != Ending::kPurged && (job.kin.depth != 0 || TimeToKeep(job, *queue) > LogDuration());
  if (ending != Ending::kPurged) PutNote(&job, is_kept ? note : JobNote());
  if (is_kept) job.ending = ending;
  if (is_kept && job.state == JobState::kReserved) {
    job.started = attempt_starts_.at(id);
    if (job.reserves == 1) job.first_started = job.started;
  }
  attempt_starts_.erase(id);
  lapsed_.erase(id);
  return job;
}

void Oracle::Finish(JobId id, Ending ending, const JobNote& note) {
  QueueRecord* const queue = QueueOf(*Find(id));
  std::string key;
  for (const auto& [place, entry] : dedups_) {
    if (IsHeldBy(entry, id) && Find(id)->key_scope == DedupScope::kDone) key = entry.key;
  }
  Job job = TakeOut(id, ending, note);
  MarkEnd(&job, ending);
  if (!key.empty() && level_ >= FeatureLevel(8) && ending != Ending::kPurged &&
      (job.flow.has_on_abort != 0 || (job.kin.depth != 0 && MayHaveChildren(job)))) {
    job.key_scope = DedupScope::kDone;
    ended_keys_[{queue->name, key}] = id;
  }
  if (ending != Ending::kPurged && job.flow.unread_messages != 0 && IsInWorkflow(job)) {
    queue->flow.Mutable().total_unread_messages += job.flow.unread_messages;
  }
  job.due = now_;
  if (!HasRelatives(job)) return KeepRecord(job, queue);
  // Those of a purged job are told when it is collected.
  if (ending != Ending::kPurged) TellRelatives(job, queue->name);
}

void Oracle::KeepRecord(Job job, const QueueRecord* queue) {
  if (job.ending == Ending::kNone || queue == nullptr) return Forget(job.id);
  const LogDuration keep = TimeToKeep(job, *queue);
  const HistoryTotals has = TotalsOfRecords(queue->name);
  if (keep == LogDuration() || has.jobs >= queue->options.keep_finished_max_jobs + 1'000'000 ||
      has.bytes >= queue->options.keep_finished_max_bytes + 1'073'741'824) {
    return Forget(job.id);
  }
  // With a report, DrawQueueId passes over the ids of histories.
  if (!history_.records.contains(queue->name) && report_ == nullptr) ++next_queue_;
  job.queue = QueueId();
  job.state = JobState::kBuried;
  job.flow.is_suspended = 0;
  if (job.ending != Ending::kLetter) job.buried_reason = BuriedReason::kByWorker;
  job.travel = Travel::kNone;
  job.needs_target = false;
  job.last_try = job.has_arrived = false;
  const uint64_t end = (now_ + keep).micros();
  job.expires = LogTime::FromMicros(end + (1'000'000 - end % 1'000'000) % 1'000'000);
  history_.records[queue->name][job.id] = job;
  history_times_[queue->name].idle_since = LogTime::Never();
  new_records_.insert(job.id);
}

void Oracle::NoteFollowUps(const CompleteCommand& command, std::string_view source,
                           const Outcome& outcome) {
  const JobId id = command.held.job;
  JobNote note = history_.notes.contains(id) ? history_.notes.at(id) : JobNote();
  std::vector<FollowUpSpan>& spans = note.follow_ups;
  for (size_t i = 0; i < command.follow_ups.size(); ++i) {
    const ItemOutcome& item = outcome.items[i + 1];
    const std::string queue(command.follow_ups[i].queue);
    if (item.deduplicated) continue;
    Use(item.is_outbox_entry ? "outbox entry names its predecessor" : "record lists a follow-up");
    if (item.is_outbox_entry) travel_.entries.at(item.job).token = LeaseToken(id.value());
    auto span = std::ranges::find(spans, queue, &FollowUpSpan::queue);
    if (span == spans.end() && spans.size() == 32) continue;
    if (span == spans.end()) span = spans.insert(span, {.queue = queue});
    ++span->jobs;
    if (item.is_outbox_entry) continue;
    if (span->first == JobId()) span->first = item.job;
    span->last = item.job;
  }
  auto& jobs =
      travel_.entries.contains(id) ? travel_.entries : history_.records.at(std::string(source));
  PutNote(&jobs.at(id), note);
}

void Oracle::PassOverIdsOfHistories() {
  while (report_ != nullptr && report_->is_history(QueueId(next_queue_))) ++next_queue_;
}

QueueId Oracle::DrawQueueId() {
  PassOverIdsOfHistories();
  return QueueId(next_queue_++);
}

// --- The way out.

void Oracle::DropRecord(const std::string& queue, JobId id) {
  history_.records.at(queue).erase(id);
  Forget(id);
}

uint64_t Oracle::PurgeRecords(const std::string& queue) {
  if (!history_.records.contains(queue)) return 0;
  const std::vector<JobId> ids = OldestRecordsFirst(history_.records.at(queue));
  for (const JobId id : ids) DropRecord(queue, id);
  history_times_[queue].has_garbage |= !ids.empty();
  return ids.size();
}

// The machine may trim before it must, and before or after the command's own records have come.
void Oracle::FollowTrim(const QueueRecord& queue) {
  bool has_older = false;
  uint64_t largest = 0;
  for (const JobId id : OldestRecordsFirst(history_.records.at(queue.name))) {
    if (report_->has_row(id)) {
      has_older |= !new_records_.contains(id);
      continue;
    }
    if (has_older) broken_rule_ += "record " + std::to_string(id.value()) + " was not the oldest\n";
    largest = std::max(largest, BytesOfJob(history_.records.at(queue.name).at(id)));
    DropRecord(queue.name, id);
  }
  const HistoryTotals left = TotalsOfRecords(queue.name);
  if (!ExceedsHistoryLimits({left.jobs + 1, left.bytes + largest}, queue.options)) {
    broken_rule_ += queue.name + " has lost a record that was within its limits\n";
  }
}

void Oracle::ExpireRecords(const QueueRecord& queue) {
  const std::map<JobId, Job>& records = history_.records.at(queue.name);
  std::vector<JobId> expired;
  bool is_trimmed = false;
  for (const auto& [id, record] : records) {
    if (record.expires <= now_) {
      expired.push_back(id);
    } else if (report_ != nullptr && !report_->has_row(id)) {
      is_trimmed = true;
    }
  }
  for (const JobId id : expired) DropRecord(queue.name, id);
  HistoryTimes& times = history_times_[queue.name];
  const auto is_over = [&](Records which) {
    return ExceedsHistoryLimits(TotalsOfRecords(queue.name, which), queue.options);
  };
  const bool is_due = times.trim <= now_;
  if (is_trimmed) FollowTrim(queue);
  while (report_ == nullptr && is_due && is_over(Records::kAll)) {
    DropRecord(queue.name, OldestRecordsFirst(records).front());
  }
  // The limit of bytes waits until purged records are collected, which is now.
  if (std::exchange(times.has_garbage, false) || !is_over(Records::kOfEarlierCommands)) {
    times.trim = LogTime::Never();
  } else if (is_due) {
    broken_rule_ += queue.name + " keeps too many records for too long\n";
  }
}

void Oracle::ExpireHistories() {
  for (const auto& [name, queue] : queues_) {
    if (!history_.records.contains(name)) continue;
    ExpireRecords(queue);
    HistoryTimes& times = history_times_[name];
    if (history_.records.at(name).empty() &&
        times.idle_since + settings_.idle_queue_linger <= now_) {
      history_.records.erase(name);
      times = {.removed = now_};
    }
  }
}

bool Oracle::IsKeptByHistory(const std::string& queue) const {
  if (history_.records.contains(queue)) return true;
  const auto times = history_times_.find(queue);
  if (times == history_times_.end() || times->second.removed + kHistoryGrace <= now_) return false;
  return report_ == nullptr || report_->has_queue(queue);
}

void Oracle::UpdateHistoryTimes() {
  new_records_.clear();
  PassOverIdsOfHistories();
  std::erase_if(history_times_,
                [this](const auto& entry) { return !queues_.contains(entry.first); });
  for (const auto& [name, records] : history_.records) {
    HistoryTimes& times = history_times_[name];
    times.idle_since = records.empty() ? std::min(times.idle_since, now_) : LogTime::Never();
    const bool is_over = ExceedsHistoryLimits(TotalsOfRecords(name), Queue(name)->options);
    times.trim = is_over ? std::min(times.trim, now_ + kHistoryGrace) : LogTime::Never();
  }
}

LogTime Oracle::NextRecordDeadline() const {
  LogTime next = LogTime::Never();
  for (const auto& [name, records] : history_.records) {
    next = std::min(next, history_times_.at(name).trim);
    for (const auto& [id, record] : records) next = std::min(next, record.expires);
  }
  return next;
}

}  // namespace holdfast
