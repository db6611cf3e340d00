#include "queue/testing/random_travel.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <iterator>
#include <string>
#include <string_view>
#include <vector>

#include "queue/tables/outbox.h"
#include "queue/testing/text.h"
#include "queue/testing/travel_state.h"

namespace holdfast {

CommandBody RandomTravel::Draw() {
  // A hold lasts only for a few commands.
  if (HeldLane() != nullptr && prng_.Chance(3, 4)) return Discard(HeldLane());
  const uint64_t dice = prng_.Below(level7_ ? 120 : 100);
  if (dice >= 110) return DisturbMember();
  if (dice >= 104) return Discard(nullptr);
  if (dice >= 100) return SendLetters();
  if (dice < 16) return EnqueueInBatch();
  if (dice < 54) return Complete();
  if (dice < 62) return Move();
  if (dice < 85) return Ship();
  if (dice < 90) return DeliverForeign();
  if (dice < 92) return PutOutbox();
  return dice < 94 ? CancelBatch() : FinishBatch();
}

// --- Parts.

std::string_view RandomTravel::Target() {
  static constexpr std::string_view kElsewhere[] = {"t", "u", "v", "w"};
  if (prng_.Chance(1, 300)) return "-bad";
  return prng_.Chance(1, 5) ? kElsewhere[prng_.Below(4)] : draws_.queue();
}

AddressedJob RandomTravel::Addressed(std::string_view queue) {
  AddressedJob job = {.queue = queue, .spec = draws_.spec()};
  if (!prng_.Chance(1, 10)) job.spec.past.reset();
  job.bytes = Intern(std::string(prng_.Between(1, 200), 'x'));
  job.digest = prng_.Next();
  return job;
}

ShardId RandomTravel::Peer() {
  const uint32_t shards = oracle_.shards();
  return ShardId(static_cast<uint32_t>(prng_.Chance(1, 50) ? shards : prng_.Below(shards)));
}

RandomTravel::NamedBatch RandomTravel::Batch(BatchState preferred) {
  NamedBatch named = {.id = BatchId(prng_.Below(50)),
                      .queue = draws_.queue(),
                      .name = Intern("n" + std::to_string(prng_.Below(40)))};
  const bool any_state = prng_.Chance(1, 6);
  uint64_t seen = 0;
  for (const auto& [id, row] : oracle_.travel().batches) {
    if ((any_state || row.state == preferred) && prng_.Below(++seen) == 0) {
      named = {id, Intern(row.queue), Intern(row.name)};
    }
  }
  return named;
}

const Job* RandomTravel::JobThat(bool (*fits)(const Job&)) {
  const Job* found = nullptr;
  uint64_t seen = 0;
  for (const auto& [id, job] : oracle_.jobs()) {
    if (fits(job) && prng_.Below(++seen) == 0) found = &job;
  }
  return found;
}

// --- Batches and follow-ups.

CommandBody RandomTravel::EnqueueInBatch() {
  const NamedBatch batch = Batch(BatchState::kOpen);
  EnqueueCommand enqueue;
  enqueue.queue = batch.queue;
  BatchChange& change = enqueue.batch.emplace();
  change.name = prng_.Chance(1, 4) ? Intern("n" + std::to_string(prng_.Below(40))) : batch.name;
  change.close = prng_.Chance(1, 3);
  if (prng_.Chance(1, 3)) change.on_success = prng_.Chance(1, 2) ? "s" : "success";
  if (prng_.Chance(1, 3)) change.on_end = prng_.Chance(1, 2) ? "e" : "end";
  if (prng_.Chance(2, 3)) change.keep = Seconds(20);
  if (prng_.Chance(1, 100)) change.keep = LogDuration::Max();
  change.strict = level7_ && prng_.Chance(1, 3);
  for (uint64_t n = prng_.Below(prng_.Chance(1, 60) ? 40 : 4); n > 0; --n) {
    JobSpec& spec = enqueue.jobs.emplace_back(draws_.spec());
    // Members often meet each other's keys.
    if (level7_ && !spec.dedup_key.empty() && prng_.Chance(1, 2)) spec.dedup_key = "k1";
  }
  return enqueue;
}

const Job* RandomTravel::JobToWorkOn() {
  const Job* best = nullptr;
  uint64_t best_rank = 0;
  for (const auto& [id, job] : oracle_.jobs()) {
    const bool is_held = job.state == JobState::kReserved;
    if (is_held && job.due <= oracle_.now()) continue;
    const auto batch = oracle_.travel().batches.find(job.part_of.batch());
    uint64_t rank = 1 + prng_.Below(1000) + (is_held ? 1000 : 0);
    if (batch != oracle_.travel().batches.end() && batch->second.state == BatchState::kClosed) {
      rank += 300 / std::max<uint64_t>(batch->second.counts.pending(), 1);
    }
    if (rank <= best_rank) continue;
    best = &job;
    best_rank = rank;
  }
  return best;
}

CommandBody RandomTravel::Complete() {
  CompleteCommand complete = {.held = draws_.lease()};
  const Job* const held = prng_.Chance(1, 10) ? nullptr : JobToWorkOn();
  if (held != nullptr && held->state != JobState::kReserved) {
    return ReserveJobCommand{held->id, Holder(), LogDuration::Seconds(60)};
  }
  if (held != nullptr) complete.held = {held->id, held->token};
  if (prng_.Chance(1, 3))
    complete.mode = prng_.Chance(1, 4) ? CompleteMode::kBury : CompleteMode::kFail;
  if (prng_.Chance(1, 4)) complete.delay = Seconds(3);
  complete.failure = draws_.failure();
  const uint64_t many = level7_ ? 101 : 100;
  for (uint64_t n = prng_.Chance(1, 200) ? many : prng_.Below(3); n > 0; --n) {
    const bool stays = held != nullptr && prng_.Chance(1, 2);
    complete.follow_ups.push_back(Addressed(stays ? Intern(oracle_.QueueNameOf(*held)) : Target()));
    complete.follow_ups.back().joins_batch = prng_.Chance(1, stays ? 2 : 30);
  }
  return complete;
}

CommandBody RandomTravel::CancelBatch() {
  const NamedBatch batch = Batch(prng_.Chance(1, 3) ? BatchState::kOpen : BatchState::kClosed);
  return CancelBatchCommand{batch.queue, batch.name};
}

CommandBody RandomTravel::DisturbMember() {
  const Job* const job = JobThat([](const Job& any) {
    return IsInBatch(any) && (any.state == JobState::kBuried || any.state == JobState::kReserved);
  });
  if (job == nullptr) return EnqueueInBatch();
  const auto batch = oracle_.travel().batches.find(job->part_of.batch());
  if (batch != oracle_.travel().batches.end() && prng_.Chance(1, 6)) {
    return CancelBatchCommand{Intern(batch->second.queue), Intern(batch->second.name)};
  }
  if (job->state == JobState::kReserved) {
    if (prng_.Chance(1, 3)) return DeleteJobCommand{{job->id}, ReservedJobs::kCancel};
    return BuryCommand{{{job->id, job->token}}, {}};
  }
  if (prng_.Chance(1, 3)) return ReserveJobCommand{job->id, Holder(), Seconds(10)};
  return KickJobsCommand{{draws_.id(), job->id}};
}

CommandBody RandomTravel::FinishBatch() {
  FinishBatchCommand finish = {.batch = Batch(BatchState::kEnded).id};
  for (uint64_t n = prng_.Between(1, 2); n > 0; --n) {
    finish.follow_ups.push_back(Addressed(Target()));
  }
  return finish;
}

// --- The outbox.

CommandBody RandomTravel::Move() {
  MoveCommand move = {.queue = draws_.queue(), .state = static_cast<JobState>(prng_.Below(4))};
  std::vector<Job> jobs;
  if (const Job* job = oracle_.FindJob(draws_.id())) {
    move.queue = Intern(oracle_.QueueNameOf(*job));
    if (job->state != JobState::kReserved && prng_.Chance(7, 8)) move.state = job->state;
    jobs = oracle_.Range(job->queue, job->state);
  }
  const std::string_view target = Target();
  for (uint64_t n = prng_.Between(1, prng_.Chance(1, 10) ? 30 : 4); n > 0; --n) {
    const bool is_there = !jobs.empty() && prng_.Chance(7, 8);
    const JobId id = is_there ? jobs[prng_.Below(jobs.size())].id : draws_.id();
    move.moves.push_back({id, prng_.Chance(1, 6) ? Target() : target});
  }
  move.renews = prng_.Chance(1, 3);
  if (prng_.Chance(1, 2)) move.existence = Existence::kRequire;
  return move;
}

CommandBody RandomTravel::SendLetters() {
  const Job* const letter = JobThat([](const Job& any) -> bool { return any.awaits_outbox; });
  if (letter == nullptr) return Complete();
  const std::string_view queue = Intern(oracle_.QueueNameOf(*letter));
  if (prng_.Chance(1, 6)) {
    return PutQueueOptionsCommand{queue, {}, kFieldOf<&QueueOptions::dead_letter_queue>};
  }
  MoveCommand move = {.queue = queue,
                      .state = prng_.Chance(1, 20) ? JobState::kReady : JobState::kBuried,
                      .renews = prng_.Chance(1, 4),
                      .as_letters = true};
  for (const Job& job : oracle_.Range(letter->queue, JobState::kBuried)) {
    if (prng_.Chance(job.awaits_outbox ? 6 : 1, 8)) move.moves.push_back({job.id, {}});
  }
  move.moves.resize(std::min<size_t>(move.moves.size(), 30));
  if (prng_.Chance(1, 4)) move.moves.push_back({draws_.id(), Target()});
  return move;
}

const TravelState::Lane* RandomTravel::HeldLane() const {
  for (const auto& [id, lane] : oracle_.travel().lanes) {
    if (lane.held_until > oracle_.now()) return &lane;
  }
  return nullptr;
}

CommandBody RandomTravel::Discard(const TravelState::Lane* lane) {
  const TravelState& travel = oracle_.travel();
  if (lane != nullptr) {
    const ShardId to = ShardOfQueue(lane->target, oracle_.shards());
    if (oracle_.Channel(to).acknowledged < lane->fence && prng_.Chance(4, 5)) {
      return AcknowledgeCommand{.to = to, .transfer = lane->fence, .answered = lane->fence};
    }
  } else if (travel.lanes.empty() || prng_.Chance(1, 20)) {
    return DiscardCommand{draws_.queue(), Target(), {draws_.id()}};
  } else {
    const auto place = static_cast<std::ptrdiff_t>(prng_.Below(travel.lanes.size()));
    lane = &std::next(travel.lanes.begin(), place)->second;
  }
  DiscardCommand discard = {.queue = Intern(lane->source), .target = Intern(lane->target)};
  if (prng_.Chance(1, 5)) return discard;
  for (const auto& [id, entry] : travel.entries) {
    if (prng_.Chance(entry.queue == lane->id ? 20 : 1, 40)) discard.jobs.push_back(id);
  }
  discard.jobs.resize(std::min<size_t>(discard.jobs.size(), 30));
  if (prng_.Chance(1, 2)) discard.jobs.push_back(draws_.id());
  return discard;
}

std::vector<Job> RandomTravel::OldestOutboxEntriesFor(ShardId to) {
  const TravelState& travel = oracle_.travel();
  std::vector<Job> entries;
  for (const auto& [id, entry] : travel.entries) {
    const std::string& target = travel.lanes.at(entry.queue).target;
    // No transfer carries an ended parent, and an answer that names one must be ignored.
    if (target.starts_with('!') ? to != oracle_.shard()
                                : ShardOfLaneEnd(target, oracle_.shards()) == to) {
      entries.push_back(entry);
    }
  }
  std::ranges::sort(entries, {}, &Job::due);
  entries.resize(std::min<size_t>(entries.size(), prng_.Between(1, 40)));
  return entries;
}

CommandBody RandomTravel::Ship() {
  const ShardId own = oracle_.shard();
  const ShardId to = prng_.Chance(1, 2) ? own : Peer();
  const ChannelRow channel = oracle_.Channel(to);
  const uint64_t transfer = channel.acknowledged + (prng_.Chance(1, 12) ? prng_.Below(4) : 1);
  AcknowledgeCommand acknowledge = {.to = to, .transfer = transfer, .answered = transfer};
  if (to != own) {
    if (prng_.Chance(1, 20)) acknowledge.answered = transfer + prng_.Below(4) - 1;
    for (const Job& entry : OldestOutboxEntriesFor(to)) {
      OutcomeCode code = prng_.Chance(1, 8) ? OutcomeCode::kQueueFullJobs : OutcomeCode::kOk;
      if (prng_.Chance(1, entry.needs_target ? 2 : 30)) code = OutcomeCode::kQueueNotFound;
      acknowledge.receipts.push_back({{entry.id, entry.due}, code});
    }
    if (prng_.Chance(1, 4)) acknowledge.receipts.push_back({{draws_.id(), oracle_.now()}});
    return acknowledge;
  }
  if (channel.received.number.transfer() > channel.acknowledged && prng_.Chance(5, 6)) {
    acknowledge.answered = channel.received.number.transfer();
    for (const ItemOutcome& item : channel.received.items) {
      acknowledge.receipts.push_back({{item.job, item.due}, item.code});
    }
    return acknowledge;
  }
  DeliverCommand deliver = {.from = own, .to = own, .transfer = transfer};
  for (const Job& entry : OldestOutboxEntriesFor(own)) {
    const std::string& target = oracle_.travel().lanes.at(entry.queue).target;
    if (LaneEnds{target, {}}.kind() != LaneKind::kJobs) {
      deliver.arrivals.push_back(draws_.arrival(entry));
      continue;
    }
    deliver.arrivals.push_back({.entry = {entry.id, entry.due},
                                .job = Addressed(Intern(target)),
                                .batch = entry.part_of.batch(),
                                .is_letter = entry.travel == Travel::kLetter,
                                .failures = oracle_.Failures(entry.id)});
    deliver.arrivals.back().is_retry = level7_ && prng_.Chance(1, 4);
    if (entry.needs_target) deliver.arrivals.back().existence = Existence::kRequire;
  }
  return deliver;
}

CommandBody RandomTravel::DeliverForeign() {
  DeliverCommand deliver = {.from = Peer(), .to = prng_.Chance(1, 20) ? Peer() : oracle_.shard()};
  deliver.transfer = oracle_.Channel(deliver.from).received.number.transfer() + prng_.Below(3);
  for (uint64_t n = prng_.Below(6); n > 0; --n) {
    Arrival& arrival = deliver.arrivals.emplace_back();
    arrival.entry = {draws_.id(), oracle_.now()};
    arrival.job = Addressed(Target());
    if (prng_.Chance(1, 4)) arrival.batch = Batch(BatchState::kClosed).id;
    arrival.is_letter = prng_.Chance(1, 2);
    arrival.is_retry = level7_ && prng_.Chance(1, 4);
    const auto records = static_cast<uint32_t>(prng_.Below(9));
    for (uint32_t number = 1; number <= records; ++number) {
      if (number != 1 && number + 4 <= records && !prng_.Chance(1, 50)) continue;
      arrival.failures.push_back({.number = number, .time = oracle_.now(), .attempt = number});
      arrival.failures.back().SetText(draws_.failure());
    }
  }
  return deliver;
}

CommandBody RandomTravel::PutOutbox() {
  PutOutboxCommand put;
  if (prng_.Chance(1, 2)) put.pause = Seconds(prng_.Chance(1, 10) ? 100 : 5);
  if (prng_.Chance(1, 2)) put.jobs_max = prng_.Between(1, prng_.Chance(1, 2) ? 40 : 1000);
  if (level7_ && prng_.Chance(1, 2)) put.jobs_max = prng_.Between(1, 12);
  if (prng_.Chance(1, 3)) put.bytes_max = uint64_t{1} << prng_.Between(10, 40);
  return put;
}

}  // namespace holdfast
