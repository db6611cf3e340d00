// The oracle's follow-ups, and how a job arrives in its queue.

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {

bool Oracle::CanTravel(const AddressedJob& job) {
  const JobSpec& spec = job.spec;
  const bool suits_child = ParentInKey(spec.dedup_key) != JobId() &&
                           spec.dedup_scope == DedupScope::kDone &&
                           spec.on_repeat == OnRepeat::kKeep && !spec.buried && !job.joins_batch;
  return IsValidQueueName(job.queue) && IsWellFormed(spec) && !spec.past.has_value() &&
         (job.role == JobRole::kPlain || suits_child);
}

bool Oracle::AreValidFollowUps(const std::vector<AddressedJob>& jobs, size_t most) {
  return jobs.size() <= most && std::ranges::all_of(jobs, [](const AddressedJob& job) {
           return job.role == JobRole::kPlain && CanTravel(job);
         });
}

bool Oracle::HasRoomForFollowUps(const std::vector<AddressedJob>& jobs,
                                 std::string_view exempt) const {
  return std::ranges::all_of(jobs, [&](const AddressedJob& job) {
    return job.queue == exempt || OutboxHasRoom(job.queue);
  });
}

ItemOutcome Oracle::ArriveOversized(const JobSpec& spec, QueueRecord* queue, Entry entry) {
  entry.caps = Entry::Caps::kJobsOnly;
  entry.is_from_producer = false;
  const std::string message = "the job has " + std::to_string(spec.payload_size_bytes) +
                              " bytes, but its queue's max_bytes is " +
                              std::to_string(queue->options.max_bytes);
  const ItemOutcome item = EnqueueBuried(spec, {"JobTooLarge", message}, queue, entry);
  if (item.code != OutcomeCode::kOk) return item;
  Use("oversized job arrives buried");
  Find(item.job)->is_oversized = true;
  return item;
}

ItemOutcome Oracle::Arrive(const AddressedJob& job, const Entry& entry) {
  BatchRow* const batch = FindBatch(entry.batch);
  ItemOutcome dropped;
  dropped.deduplicated = true;
  if (batch != nullptr && batch->cancel_requested) {
    ++batch->counts.total;
    ++batch->counts.cancelled;
    return dropped;
  }
  QueueRecord* const queue = QueueOrNew(job.queue);
  if (queue == nullptr) return Refused(JobId(), OutcomeCode::kTooManyQueues);
  Entry arriving = entry;
  arriving.is_from_producer = false;
  const ItemOutcome item = EnqueueUnguarded(job.spec, queue, arriving);
  if (level_ >= FeatureLevel(7) && item.code == OutcomeCode::kQueueFullBytes &&
      job.spec.payload_size_bytes > queue->options.max_bytes) {
    return ArriveOversized(job.spec, queue, entry);
  }
  if (item.code != OutcomeCode::kInOtherBatch) return item;
  ++batch->counts.total;
  ++batch->counts.failed;
  return dropped;
}

ItemOutcome Oracle::FollowUp(const AddressedJob& job, std::string_view source, BatchId batch) {
  if (ShardOfQueue(job.queue, shards_) == shard_ && LoadOf(job.queue).jobs == 0) {
    const ItemOutcome item = Arrive(job, {batch});
    if (item.code == OutcomeCode::kOk) return item;
  }
  return AddNewOutboxEntry(job, {job.queue, source}, {batch});
}

ItemOutcome Oracle::AddNewOutboxEntry(const AddressedJob& job, const LaneEnds& ends,
                                      const Entry& entry) {
  Job outbox_entry;
  outbox_entry.id = JobId(next_sequence_++ * shards_ + shard_.value());
  outbox_entry.travel = Travel::kFollowUp;
  outbox_entry.created = now_;
  outbox_entry.expires = LogTime::Never();
  outbox_entry.payload_size_bytes = static_cast<uint32_t>(job.bytes.size());
  outbox_entry.payload_digest = job.digest;
  outbox_entry.part_of = BatchOrParent::OfBatch(entry.batch);
  outbox_entry.kin = entry.kin;
  AddOutboxEntry(outbox_entry, ends);
  ItemOutcome item;
  item.job = outbox_entry.id;
  item.is_outbox_entry = true;
  return item;
}

Job* Oracle::CompletedJob(const CompleteCommand& command) {
  if (command.mode == CompleteMode::kFail || command.mode == CompleteMode::kBury) {
    Disown(command.held);
  }
  const Job* const job = FindJob(command.held.job);
  const bool has_unseen_rows =
      job != nullptr && command.unread.has_value() && command.seen_steps < job->kin.steps;
  OutcomeCode why = OutcomeCode::kOk;
  return command.mode == CompleteMode::kDelete && !has_unseen_rows
             ? LeasedOrLapsed(command.held, &why)
             : Leased(command.held, &why);
}

Outcome Oracle::EndCompletedLease(const CompleteCommand& command) {
  const LeaseRefs leases = {command.held};
  if (command.mode == CompleteMode::kDelete) {
    return Do(DeleteCommand{leases, {command.result}, command.worker, LeaseRule::kValid, true});
  }
  if (command.mode == CompleteMode::kBury) {
    return Do(BuryCommand{leases, {}, command.failure, LeaseRule::kValid, command.is_exhausted});
  }
  return Do(ReleaseCommand{leases, ReleaseMode::kFail, {}, command.delay, command.failure});
}

Outcome Oracle::Do(const CompleteCommand& command) {
  if (!IsWellFormedComplete(command) || !IsWellFormedWait(command))
    return Just(OutcomeCode::kInvalidArgument);
  Job* const held = CompletedJob(command);
  if (held != nullptr && command.mode == CompleteMode::kContinue) return Continue(command, held);
  if (const auto ended = held == nullptr ? std::nullopt : CheckMessages(command, held))
    return *ended;
  if (held == nullptr || held->is_cancelled) return Do(DeleteCommand{{command.held}});
  if (command.mode == CompleteMode::kSuspend) return Suspend(command, held);
  const bool keeps_record = TimeToKeep(*held, *QueueOf(*held)) > LogDuration();
  const std::string source = QueueOf(*held)->name;
  if (command.successor.has_value() && command.successor->job.queue != source)
    return Just(OutcomeCode::kInvalidArgument);
  for (const AddressedJob& job : command.follow_ups) {
    if (job.joins_batch && IsAwaitedByBatch(*held) && job.queue != source) {
      return Just(OutcomeCode::kInvalidArgument);
    }
  }
  const std::string exempt = level_ >= FeatureLevel(7) && !OutboxHasRoom(source) ? source : "";
  if (!HasRoomForFollowUps(command.follow_ups, exempt)) return Just(OutcomeCode::kOutboxFull);
  Outcome outcome = AddSteps(command, held);
  if (outcome.code != OutcomeCode::kOk) return outcome;
  if (command.successor.has_value()) {
    for (const std::string_view step : command.successor->steps) {
      if (step[0] == 13 && held->flow.unread_messages > 0) --held->flow.unread_messages;
    }
  }
  if (held->state == JobState::kBuried) Unbury(held);
  const Job before = *held;
  const BatchId batch = completing_ = IsAwaitedByBatch(before) ? BatchOf(before) : BatchId();
  const bool passes_key =
      level_ >= FeatureLevel(10) && command.mode == CompleteMode::kDelete && IsNamedByKey(before);
  outcome = EndCompletedLease(command);
  for (const AddressedJob& job : command.follow_ups) {
    const BatchId joined = job.joins_batch && job.queue == source ? batch : BatchId();
    if (passes_key && joined == BatchId() && job.queue == source) PassKey(before, job.spec);
    if (job.queue == exempt) Use("own follow-up passes");
    outcome.items.push_back(job.queue == exempt
                                ? Arrive(job, {.batch = joined, .caps = Entry::Caps::kNone})
                                : FollowUp(job, source, joined));
  }
  completing_ = BatchId();
  if (level_ >= FeatureLevel(7) && keeps_record && command.mode == CompleteMode::kDelete) {
    NoteFollowUps(command, source, outcome);
  }
  if (command.successor.has_value()) outcome.items.push_back(StartSuccessor(command));
  return outcome;
}

}  // namespace holdfast
