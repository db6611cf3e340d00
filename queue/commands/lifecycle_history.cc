// The end of a job's life: its way into the history of its queue (history.h), and its note.

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/mutant.h"
#include "queue/commands/lifecycle.h"
#include "queue/model/history.h"
#include "queue/model/job_views.h"
#include "queue/model/workflow.h"

namespace holdfast {
namespace {

MemberEnd MemberEndOf(Ending ending) {
  if (ending == Ending::kDone) return MemberEnd::kDone;
  const bool has_failed =
      ending == Ending::kExpired || ending == Ending::kLetter || ending == Ending::kFailed;
  return has_failed ? MemberEnd::kFailed : MemberEnd::kCancelled;
}

bool LeavesRecord(const Job& job, const QueueState& queue, const JobExit& exit) {
  return exit.keep_seconds != 0 || KeepsRecord(job, queue.record.options);
}

}  // namespace

std::optional<JobNote> NoteOfExit(const Job& job, const JobExit& exit, const Tables& tables) {
  const BatchNode* const batch = tables.FindBatchOf(job);
  if (exit.result.kind == ResultKind::kNone && exit.worker.empty() && exit.target.empty() &&
      exit.successor == JobId() && exit.statuses.empty() && !HasGroup(job) && batch == nullptr) {
    return std::nullopt;
  }
  const ResultView& result =
      exit.result.only_for_parent && !IsChild(job) ? kResultLostToFullDisk : exit.result;
  return JobNote{.result = result.kind,
                 .value = std::string(result.value),
                 .worker = std::string(exit.worker),
                 .target = std::string(exit.target),
                 .group = HasGroup(job) ? tables.groups.Find(job.group)->record.name : "",
                 .batch = batch == nullptr ? "" : batch->row.name,
                 .successor = exit.successor,
                 .statuses = std::string(exit.statuses)};
}

void Lifecycle::SetNote(QueueState* queue, Job* job, std::optional<JobNote> note) {
  if (!note.has_value() && job->note_bytes == 0) return;
  const uint32_t bytes = note.has_value() ? BytesOf(*note) : 0;
  AddBytes(queue, *job, int64_t{bytes} - std::exchange(job->note_bytes, bytes));
  changes_.Noted(job->id, std::move(note));
}

void Lifecycle::Finish(QueueState* queue, JobNode* node, const JobExit& exit) {
  if (IsNamedByKey(node->job) &&
      (exit.ending == Ending::kCancelled || exit.ending == Ending::kExpired)) {
    ChangeInPlace(queue, node, [&] { GiveUpNamingKey(queue, &node->job); });
  }
  const bool is_in_workflow = IsInWorkflow(node->job);
  if (is_in_workflow && globals_->level() >= kLevelOfWaits) {
    const FlowMarks marks = MarksAtEnd(node->job, exit.ending, queue->record.options.cancel_mode);
    if (marks != node->job.flow) ChangeInPlace(queue, node, [&] { node->job.flow = marks; });
    if (marks.unread_messages != 0) {
      tables_->queues.MarkChanged(queue);
      queue->record.flow.Mutable().total_unread_messages += marks.unread_messages;
    }
  }
  if (is_in_workflow && (IsChild(node->job) || EndsThroughLeader(node->job))) {
    QueueState* const lane = LaneToRelatives(node->job, queue->record.name);
    Leave(queue, node, lane, exit);
    return EnterLaneToRelatives(lane, node);
  }
  QueueState* const history =
      LeavesRecord(node->job, *queue, exit) ? HistoryWithRoom(queue) : nullptr;
  if (history == nullptr) {
    notices_->Tell(node->job.id, JobNews::Kind::kLeft, exit.ending, exit.successor);
    return Delete(queue, node, MemberEndOf(exit.ending));
  }
  Leave(queue, node, history, exit);
  EnterHistory(queue, node, globals_->now());
}

QueueState* Lifecycle::LaneToRelatives(const Job& job, std::string_view source) {
  const std::string target =
      EndsThroughLeader(job) ? std::string(kEndingTarget) : lanes_->ShardOfParent(ParentOf(job));
  return lanes_->FindOrCreate({.target = target, .source = source});
}

void Lifecycle::EnterLaneToRelatives(QueueState* lane, JobNode* node) {
  Job& job = node->job;
  SetUnreserved(kHiddenState, BuriedReason::kByWorker, LogTime(), &job);
  job.travel = EndsThroughLeader(job) ? Travel::kEnding : Travel::kResult;
  lanes_->Enter(lane, &job, [&] { Link(lane, node); });
}

void Lifecycle::Leave(QueueState* queue, JobNode* node, QueueState* to, const JobExit& exit) {
  Job& job = node->job;
  notices_->Tell(job.id, JobNews::Kind::kLeft, exit.ending, exit.successor);
  // A child's ending and result go to its parent.
  const bool leaves_record = LeavesRecord(job, *queue, exit) || IsChild(job);
  std::optional<JobNote> note = leaves_record ? NoteOfExit(job, exit, *tables_) : std::nullopt;
  Transfer(queue, node, to, MemberEndOf(exit.ending));
  SetNote(to, &job, std::move(note));
  if (!leaves_record) return;
  job.ending = exit.ending;
  if (exit.keep_seconds > job.keep_seconds) job.keep_seconds = exit.keep_seconds;
  if (job.state != JobState::kReserved) return;
  // The record may have been turned on since the hand-out.
  job.started = StartOfLease(job);
  if (job.reserves == 1) job.first_started = job.started;
}

void Lifecycle::FinishOutboxEntry(QueueState* lane, JobNode* node, QueueState* source) {
  Job& job = node->job;
  const bool stays =
      job.ending != Ending::kNone && source != nullptr && KeepsRecord(job, source->record.options);
  QueueState* const history = stays ? HistoryWithRoom(source) : nullptr;
  if (history == nullptr) return Delete(lane, node, MemberEnd::kDone);
  Transfer(lane, node, history);
  const LogTime departure = AsOutboxEntry(job).departure();
  job.travel = Travel::kNone;
  job.needs_target = false;
  EnterHistory(source, node, departure);
}

QueueState* Lifecycle::HistoryWithRoom(QueueState* queue) {
  if (queue->history == nullptr) {
    return tables_->queues.Create(globals_->DrawQueueId(), HistoryName(queue->record.name),
                                  globals_->now());
  }
  return HasRoomForRecord(queue->history->record, queue->record.options) ? queue->history : nullptr;
}

void Lifecycle::EnterHistory(QueueState* queue, JobNode* node, LogTime end) {
  Job& job = node->job;
  // A dead letter keeps the reason for which it was buried. A discarded push never was.
  BuriedReason reason = job.ending == Ending::kLetter ? job.buried_reason : BuriedReason::kByWorker;
  if (reason == BuriedReason::kNone) reason = BuriedReason::kAttemptsExhausted;
  SetUnreserved(kHiddenState, reason, end, &job);
  const LogDuration keep =
      MutantIs(Mutant::kRecordsNeverExpire) ? kTtlLongest : KeepOf(job, queue->record.options);
  AsFinished(job).set_record_expiry(EndOfRecord(globals_->now(), keep));
  Link(queue->history, node);
  tables_->queues.CountFinished(1);
  PlanTrim(queue);
}

void Lifecycle::PlanTrim(QueueState* queue) {
  if (queue->history != nullptr && IsOverLimit(queue->history->record, queue->record.options)) {
    tables_->queues.LowerDeadline(queue->history, globals_->now() + kTrimDelay);
  }
}

}  // namespace holdfast
