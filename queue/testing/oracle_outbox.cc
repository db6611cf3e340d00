// The oracle's outbox: moves, dead letters, discards and transfers.

#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "queue/model/workflow.h"
#include "queue/testing/oracle.h"

namespace holdfast {
namespace {

// The first record, and the last four.
bool AreRecordsOfOneJob(const std::vector<FailureRecord>& records) {
  std::vector<uint32_t> expected;
  const uint64_t last = records.empty() ? 0 : records.back().number;
  if (last > 0) expected.push_back(1);
  for (uint64_t n = std::max<uint64_t>(last, 5) - 3; n <= last; ++n) {
    expected.push_back(static_cast<uint32_t>(n));
  }
  return std::ranges::equal(records, expected, {}, &FailureRecord::number);
}

}  // namespace

// --- Outbox entries.

Outbox::Load Oracle::LoadOf(std::string_view target) const {
  Outbox::Load load;
  for (const auto& [id, outbox_entry] : travel_.entries) {
    if (!target.empty() && travel_.lanes.at(outbox_entry.queue).target != target) continue;
    ++load.jobs;
    load.bytes += BytesOfJob(outbox_entry);
  }
  return load;
}

// A target may take a quarter of the room that the others leave. One without outbox entries has a
// reserve.
bool Oracle::OutboxHasRoom(std::string_view target) const {
  const auto fits = [](uint64_t own, uint64_t all, uint64_t most) {
    const uint64_t others = all - own;
    return others < most && 4 * own < most - others;
  };
  const Outbox::Load own = LoadOf(target);
  // Children compete only with children, and plain jobs with plain jobs.
  Outbox::Load all;
  for (const auto& [id, entry] : travel_.entries) {
    const std::string& other = travel_.lanes.at(entry.queue).target;
    if (target.starts_with('*') ? !other.starts_with('*') : !IsValidQueueName(other)) continue;
    ++all.jobs;
    all.bytes += BytesOfJob(entry);
  }
  if (own.jobs == 0) {
    return all.jobs < 2 * travel_.outbox.jobs_max && all.bytes < 2 * travel_.outbox.bytes_max;
  }
  return fits(own.jobs, all.jobs, travel_.outbox.jobs_max) &&
         fits(own.bytes, all.bytes, travel_.outbox.bytes_max);
}

bool Oracle::IsLaneEmpty(QueueId lane) const {
  return std::ranges::none_of(travel_.entries,
                              [lane](const auto& entry) { return entry.second.queue == lane; });
}

// The last outbox entry's arrival has set `waiting_since`.
bool Oracle::HasLingered(const TravelState::Lane& lane, LogTime now) const {
  return lane.state.waiting_since + settings_.idle_queue_linger <= now && lane.held_until <= now &&
         IsLaneEmpty(lane.id);
}

bool Oracle::ExpireOrderShows(LogTime now) const {
  for (const auto& [id, lane] : travel_.lanes) {
    if (HasLingered(lane, now)) return true;
  }
  return std::ranges::any_of(travel_.batches, [now](const auto& entry) {
    const BatchRow& batch = entry.second;
    // The records of its failed jobs name a batch until it is forgotten.
    const bool goes = batch.state == BatchState::kFinished && batch.ended + batch.keep <= now;
    return (goes && batch.counts.failed > 0) || (batch.cancel_requested && batch.members() > 0);
  });
}

TravelState::Lane* Oracle::FindLane(const LaneEnds& ends) {
  for (auto& [id, lane] : travel_.lanes) {
    if (lane.target == ends.target && lane.source == ends.source) return &lane;
  }
  return nullptr;
}

void Oracle::AddOutboxEntry(Job outbox_entry, const LaneEnds& ends) {
  if (const TravelState::Lane* const lane = FindLane(ends)) {
    outbox_entry.queue = lane->id;
  } else {
    outbox_entry.queue = DrawQueueId();
    travel_.lanes[outbox_entry.queue] = {outbox_entry.queue, std::string(ends.target),
                                         std::string(ends.source)};
  }
  if (IsLaneEmpty(outbox_entry.queue)) travel_.lanes[outbox_entry.queue].state.waiting_since = now_;
  LogTime& last = travel_.outbox.last_departure;
  last = last < now_ ? now_ : last + LogDuration::Micros(1);
  outbox_entry.state = JobState::kBuried;
  outbox_entry.flow.is_suspended = 0;
  outbox_entry.due = last;
  if (outbox_entry.travel != Travel::kLetter) outbox_entry.buried_reason = BuriedReason::kByWorker;
  travel_.entries[outbox_entry.id] = outbox_entry;
}

Job& Oracle::Depart(JobId id, std::string_view target, Travel travel, std::string_view statuses) {
  const LaneEnds ends = {target, QueueOf(*Find(id))->name};
  JobNote note = {.target = std::string(target), .statuses = std::string(statuses)};
  if (id == pushed_) note.statuses = history_.notes.at(id).statuses;
  Job outbox_entry = TakeOut(id, travel == Travel::kMove ? Ending::kMoved : Ending::kLetter, note);
  if (outbox_entry.ending == Ending::kNone && level_ >= FeatureLevel(8)) {
    PutNote(&outbox_entry, {.statuses = note.statuses});
  }
  outbox_entry.travel = travel;
  outbox_entry.delay =
      outbox_entry.state == JobState::kDelayed ? outbox_entry.due - now_ : LogDuration();
  if (outbox_entry.expires <= now_) outbox_entry.expires = LogTime::Never();
  AddOutboxEntry(outbox_entry, ends);
  return travel_.entries.at(id);
}

// Room only shrinks here. So if the machine has passed over a letter, that one comes last, and must
// find no room or a letter that waits.
void Oracle::SendLetters() {
  std::vector<JobId> letters = std::exchange(given_up_, {});
  const auto must_wait = [this](JobId id) {
    const Job* const job = Find(id);
    if (job == nullptr) return false;
    const bool is_unread = level_ >= FeatureLevel(8) && id != pushed_ &&
                           QueueOf(*job)->push != nullptr && history_.notes.contains(id);
    return is_unread || WaitsForItsGroup(*job);
  };
  // The machine may have buried such a letter first, and the others then wait behind it.
  if (std::exchange(is_order_open_, false)) {
    std::stable_partition(letters.begin(), letters.end(), must_wait);
  }
  if (report_ != nullptr && report_->departure_of) {
    std::ranges::stable_sort(letters, {}, report_->departure_of);
  }
  for (const JobId id : letters) {
    const Job* const job = Find(id);
    const bool is_buried = job != nullptr && job->state == JobState::kBuried;
    if (untold_.contains(id) || (is_buried && (job->kin.depth != 0 || job->flow.has_on_abort != 0)))
      SendEnd(id);
    if (!is_buried || Find(id) == nullptr) continue;
    const QueueOptions& options = QueueOf(*job)->options;
    const bool has_expired = job->buried_reason == BuriedReason::kExpired;
    if (job->is_letter && (!options.dead_letter_chain || has_expired)) continue;
    if (options.dead_letter_queue.empty()) continue;
    const bool is_behind = std::ranges::any_of(jobs_, [job](const auto& entry) {
      return entry.second.queue == job->queue && entry.second.awaits_outbox;
    });
    if (!is_behind && !must_wait(id) && OutboxHasRoom(options.dead_letter_queue)) {
      SendLetter(id, {});
    } else if (level_ >= FeatureLevel(7)) {
      Use(OutboxHasRoom(options.dead_letter_queue) ? "letter waits in line" : "letter waits");
      Find(id)->awaits_outbox = true;
    }
  }
}

void Oracle::SendLetter(JobId id, std::string_view statuses) {
  const QueueOptions& options = QueueOf(*Find(id))->options;
  Depart(id, options.dead_letter_queue, Travel::kLetter, statuses).needs_target =
      options.dead_letter_must_exist;
}

OutcomeCode Oracle::MoveOne(const MoveCommand& command, const MoveCommand::Move& move) {
  QueueRecord* const queue = Queue(command.queue);
  Job* job = Find(Scoped(move.job));
  if (job == nullptr || job->queue != queue->id) return OutcomeCode::kJobNotFound;
  if (!command.as_letters) job = Refreshed(move.job);
  if (job == nullptr || job->state != command.state || IsPending(*job))
    return OutcomeCode::kJobNotFound;
  if (IsInWorkflow(*job)) {
    Use("job of a workflow is not moved");
    return OutcomeCode::kJobNotFound;
  }
  const bool is_noted =
      level_ >= FeatureLevel(8) && queue->push != nullptr && history_.notes.contains(move.job);
  if ((is_noted || !move.statuses.empty()) && job->releases != move.revision) {
    return command.as_letters ? OutcomeCode::kJobNotFound : OutcomeCode::kRecordChanged;
  }
  if (command.as_letters) {
    if (!job->awaits_outbox) return OutcomeCode::kJobNotFound;
    const std::string& target = queue->options.dead_letter_queue;
    if (!target.empty() && !OutboxHasRoom(target)) return OutcomeCode::kOutboxFull;
    if (!target.empty() && WaitsForItsGroup(*job)) {
      Use("letter waits for its group");
      return OutcomeCode::kReserved;
    }
    Use(target.empty() ? "letter stops waiting" : "waiting letter is sent");
    job->awaits_outbox = false;
    if (!target.empty()) SendLetter(move.job, move.statuses);
    return OutcomeCode::kOk;
  }
  if (!OutboxHasRoom(move.target)) return OutcomeCode::kOutboxFull;
  Job& outbox_entry = Depart(move.job, move.target, Travel::kMove, move.statuses);
  outbox_entry.needs_target = command.existence == Existence::kRequire;
  if (outbox_entry.needs_target) queue->has_options = true;
  if (command.renews) outbox_entry.expires = LogTime();
  return OutcomeCode::kOk;
}

Outcome Oracle::Do(const MoveCommand& command) {
  if (command.state == JobState::kReserved) return Just(OutcomeCode::kInvalidArgument);
  for (const MoveCommand::Move& move : command.moves) {
    if (!command.as_letters && !IsValidQueueName(move.target)) {
      return Just(OutcomeCode::kInvalidArgument);
    }
  }
  if (Queue(command.queue) == nullptr) return Just(OutcomeCode::kQueueNotFound);
  Outcome outcome;
  OutcomeCode code = OutcomeCode::kOk;
  for (const MoveCommand::Move& move : command.moves) {
    if (code != OutcomeCode::kOutboxFull && code != OutcomeCode::kRecordChanged) {
      code = MoveOne(command, move);
    }
    outcome.items.push_back(Refused(move.job, code));
  }
  return Summed(std::move(outcome));
}

void Oracle::DiscardOutboxEntry(JobId id) {
  const Job outbox_entry = travel_.entries.at(id);
  Use("outbox entry is discarded");
  LaneState& lane = travel_.lanes.at(outbox_entry.queue).state;
  lane.waiting_since = now_;
  lane.refusal = OutcomeCode::kOk;
  travel_.entries.erase(id);
  Forget(id);
  if (BatchRow* const batch = FindBatch(outbox_entry.part_of.batch())) {
    ++batch->counts.total;
    ++batch->counts.cancelled;
  }
}

Outcome Oracle::Do(const DiscardCommand& command) {
  TravelState::Lane* const lane = FindLane({command.target, command.queue});
  // No transfer leaves an empty lane, so a hold would never be passed.
  if (lane == nullptr || !IsValidQueueName(command.target) ||
      (IsLaneEmpty(lane->id) && !command.jobs.empty())) {
    return Just(OutcomeCode::kQueueNotFound);
  }
  travel_.outbox.last_departure = travel_.outbox.last_departure + LogDuration::Micros(1);
  if (command.jobs.empty()) {
    lane->held_until = LogTime();
    lane->fence = 0;
    return Outcome();
  }
  const uint64_t acknowledged = Channel(ShardOfQueue(command.target, shards_)).acknowledged;
  if (lane->held_until <= now_) lane->fence = acknowledged + 1;
  lane->held_until = now_ + LogDuration::Seconds(10);
  if (acknowledged < lane->fence) return Just(OutcomeCode::kOutboxPaused);
  Outcome outcome;
  for (const JobId id : command.jobs) {
    const bool is_there = travel_.entries.contains(id) && travel_.entries.at(id).queue == lane->id;
    if (is_there) DiscardOutboxEntry(id);
    outcome.items.push_back(Refused(id, is_there ? OutcomeCode::kOk : OutcomeCode::kJobNotFound));
  }
  return Summed(std::move(outcome));
}

// --- Transfers.

OutcomeCode Oracle::Receive(const Arrival& arrival, ShardId from) {
  if (arrival.parent != JobId()) {
    ReceiveResult(arrival);
    return OutcomeCode::kOk;
  }
  if (!CanTravel(arrival.job) || !AreRecordsOfOneJob(arrival.failures) ||
      ShardOfQueue(arrival.job.queue, shards_) != shard_) {
    return OutcomeCode::kInvalidArgument;
  }
  if (arrival.job.role != JobRole::kPlain) return ReceiveChildOrCancel(arrival);
  if (arrival.existence == Existence::kRequire && Queue(arrival.job.queue) == nullptr) {
    return OutcomeCode::kQueueNotFound;
  }
  const BatchRow* const batch = FindBatch(arrival.batch);
  const bool is_awaited = from == shard_ && batch != nullptr && batch->arriving > 0 &&
                          batch->queue == arrival.job.queue;
  return Arrive(arrival.job, {is_awaited ? arrival.batch : BatchId(), &arrival}).code;
}

Outcome Oracle::Do(const DeliverCommand& command) {
  if (command.transfer == 0 || command.to != shard_ || command.from.value() >= shards_) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  if (now_ < travel_.outbox.paused_until) return Just(OutcomeCode::kOutboxPaused);
  Outcome& latest = travel_.channels[command.from].received;
  if (command.transfer <= latest.number.transfer()) return latest;
  ++travel_.outbox.traffic;
  latest = Outcome();
  latest.number = OutcomeNumber::OfTransfer(command.transfer);
  std::set<std::pair<std::string_view, bool>> refusing;
  for (const Arrival& arrival : command.arrivals) {
    const auto lane = std::pair(arrival.job.queue, arrival.job.role == JobRole::kPlain);
    if (refusing.contains(lane)) continue;
    ItemOutcome item = Refused(arrival.entry.job, Receive(arrival, command.from));
    item.due = arrival.entry.departure;
    if (item.code != OutcomeCode::kOk && item.code != OutcomeCode::kQueueNotFound) {
      refusing.insert(lane);
    }
    latest.items.push_back(item);
  }
  return latest;
}

const QueueRecord* Oracle::SourceOf(const Job& outbox_entry) {
  const QueueRecord* const source = Queue(travel_.lanes.at(outbox_entry.queue).source);
  return source != nullptr && source->created <= outbox_entry.due ? source : nullptr;
}

void Oracle::Acknowledge(Job outbox_entry, OutcomeCode code) {
  TravelState::Lane& lane = travel_.lanes.at(outbox_entry.queue);
  const QueueRecord* const source = SourceOf(outbox_entry);
  const bool lacks_target = code == OutcomeCode::kQueueNotFound && outbox_entry.needs_target;
  const bool turns_back = lacks_target && source != nullptr;
  if (turns_back && lane.target == lane.source) return;
  lane.state.refusal = lacks_target ? OutcomeCode::kOk : code;
  if (lane.state.refusal != OutcomeCode::kOk) return;
  lane.state.waiting_since = now_;
  lane.state.arrived = std::max(lane.state.arrived, outbox_entry.due);
  travel_.entries.erase(outbox_entry.id);
  if (!turns_back) return KeepRecord(outbox_entry, source);
  if (outbox_entry.due < now_)
    outbox_entry.delay = std::max(LogDuration(), outbox_entry.delay - (now_ - outbox_entry.due));
  AddOutboxEntry(outbox_entry, {lane.source, lane.source});
}

Outcome Oracle::Do(const AcknowledgeCommand& command) {
  if (command.answered < command.transfer || command.to.value() >= shards_) {
    return Just(OutcomeCode::kInvalidArgument);
  }
  if (now_ < travel_.outbox.paused_until) return Just(OutcomeCode::kOutboxPaused);
  if (command.transfer != Channel(command.to).acknowledged + 1) {
    return Just(OutcomeCode::kRecordChanged);
  }
  ++travel_.outbox.traffic;
  travel_.channels[command.to].acknowledged = command.answered;
  for (const auto& [outbox_entry, code] : command.receipts) {
    const auto found = travel_.entries.find(outbox_entry.job);
    if (found == travel_.entries.end() || found->second.due != outbox_entry.departure) continue;
    if (found->second.travel != Travel::kEnding) Acknowledge(found->second, code);
  }
  return Outcome();
}

ChannelRow Oracle::Channel(ShardId peer) const {
  const auto found = travel_.channels.find(peer);
  return found == travel_.channels.end() ? ChannelRow() : found->second;
}

Outcome Oracle::Do(const PutOutboxCommand& command) {
  if (command.pause.has_value()) {
    const LogDuration pause = *command.pause;
    if (pause < LogDuration() || pause > LogDuration::Seconds(60)) {
      return Just(OutcomeCode::kInvalidArgument);
    }
    travel_.outbox.paused_until = pause == LogDuration() ? LogTime() : now_ + pause;
  }
  if (command.jobs_max != 0) travel_.outbox.jobs_max = command.jobs_max;
  if (command.bytes_max != 0) travel_.outbox.bytes_max = command.bytes_max;
  return Outcome();
}

}  // namespace holdfast
