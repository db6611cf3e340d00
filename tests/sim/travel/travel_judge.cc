#include "tests/sim/travel/travel_judge.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/option_table.h"
#include "queue/model/outcome.h"
#include "queue/tables/outbox.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

using JobChange = AppliedCommand::JobChange;

constexpr char kOnePlace[] = "each job is in one place";
constexpr char kCancelWaits[] = "a cancelled job stays until its lease ends";
constexpr char kAllOrNothing[] = "Complete is all or nothing";

TravelJudge::Origin OriginOf(const PayloadView& payload) {
  if (payload.provenance.empty()) return {};
  const std::optional<JobOrigin> origin = DecodeProvenance(payload.provenance).value().origin;
  if (!origin.has_value()) return {};
  return {std::string(origin->queue), origin->job, origin->reason, origin->attempts};
}

bool HasLeft(const JobChange& change) {
  return !change.after.has_value() || IsFinished(*change.after);
}

bool SettlesLeases(const CommandBody& body) {
  return std::holds_alternative<CompleteCommand>(body) ||
         std::holds_alternative<DeleteCommand>(body) ||
         std::holds_alternative<ReleaseCommand>(body);
}

bool IsLeaseValid(const LeaseRef& lease, const Job& row, LogTime now) {
  return row.state == JobState::kReserved && row.token == lease.token && now < row.due;
}

// The queues of these runs have no ttl.
bool ExpiresBeforeItsTime(const JobSpec& spec) {
  return spec.ttl != LogDuration() && spec.delay >= spec.ttl && !spec.buried;
}

// The member never enters its queue.
void CountAsCancelled(BatchJudge::Batch* batch) {
  if (batch == nullptr) return;
  ++batch->counts.total;
  ++batch->counts.cancelled;
}

}  // namespace

bool TravelJudge::Expect(bool holds, const char* rule, std::string_view subject) const {
  if (holds) return true;
  checker_->Fail(rule, absl::StrCat(std::string(subject), ", in entry ", applied_->index.value(),
                                    " of shard ", applied_->shard.value()));
  return false;
}

void TravelJudge::Judge(const AppliedCommand& command) {
  if (checker_->violation().has_value()) return;
  applied_ = &command;
  shards_[command.shard.value()].now = command.now;
  const Command& logged = command.decoded.command;
  if (completes_.contains(logged.request.digest_low)) {
    ++stats_->repeated_completes;
    Expect(command.outcome.replayed && command.outcome.code == OutcomeCode::kOk,
           "a repeat gets the first answer", "a Complete");
  }
  if (command.outcome.replayed) {
    Expect(command.jobs.empty(), "a repeat changes nothing", "a command");
    return;
  }
  std::set<std::string> waiting;
  for (const auto& [id, place] : places_) {
    if (place.is_waiting_letter()) waiting.insert(place.queue);
  }
  std::visit([this](const auto& body) { On(body); }, logged.body);
  // Several jobs may become letters. Their rows tell in which order.
  std::vector<JobChange> changes = command.jobs;
  std::stable_sort(changes.begin(), changes.end(), [](const JobChange& a, const JobChange& b) {
    return (a.after.has_value() ? a.after->due : LogTime()) <
           (b.after.has_value() ? b.after->due : LogTime());
  });
  std::vector<JobId> unburied;
  for (const JobChange& change : changes) {
    const auto found = places_.find(change.id);
    if (found != places_.end() && found->second.row.state != JobState::kBuried)
      unburied.push_back(change.id);
    const bool may_leave = found != places_.end() && found->second.is_queued();
    const bool is_passing = may_leave && waiting.contains(found->second.queue) &&
                            change.after.has_value() && change.after->travel == Travel::kLetter;
    if (is_passing) Expect(false, "letters leave in order", found->second.body);
    JudgeChange(change);
  }
  for (const AppliedCommand::NewFailure& failure : command.failures) {
    const auto found = places_.find(failure.job);
    if (found != places_.end())
      found->second.failures[FailureSlotOf(failure.record.number)] = failure.record;
  }
  for (const JobId job : unburied) JudgeStay(job, waiting);
  leases_.Follow(command);
}

// --- Commands that add jobs.

const JobChange* TravelJudge::FindNewRow(uint64_t payload_digest) const {
  for (const JobChange& change : applied_->jobs) {
    if (change.after.has_value() && change.after->payload_digest == payload_digest &&
        !IsFinished(*change.after) && !places_.contains(change.id)) {
      return &change;
    }
  }
  return nullptr;
}

const JobChange* TravelJudge::FindChange(JobId job) const {
  const auto found = std::ranges::find(applied_->jobs, job, &JobChange::id);
  return found == applied_->jobs.end() ? nullptr : &*found;
}

TravelJudge::Place* TravelJudge::Begin(const JobChange& row, std::string_view payload,
                                       uint32_t priority) {
  const PayloadView view = DecodePayload(payload).value();
  Place& place = places_[row.id];
  place = {.body = std::string(view.body),
           .group = std::string(view.group),
           .dedup_key = std::string(view.dedup_key),
           .priority = priority,
           .queue = row.queue,
           .row = row.after.value_or(Job())};
  const bool is_new = lives_.emplace(place.body, Life{{applied_->shard, applied_->index}}).second;
  Expect(is_new, kOnePlace, place.body + " is added again");
  return &place;
}

void TravelJudge::On(const EnqueueCommand& command) {
  const Outcome& outcome = applied_->outcome;
  BatchJudge::Batch* const batch =
      command.batch.has_value()
          ? batches_.OnEnqueue(command.queue, *command.batch, outcome, applied_->now)
          : nullptr;
  Expect(!applied_->decoded.command.rejects.is_whole || outcome.code == OutcomeCode::kOk ||
             outcome.items.empty(),
         "a whole enqueue adds all its jobs or none", command.queue);
  for (size_t i = 0; i < outcome.items.size(); ++i) {
    const ItemOutcome& item = outcome.items[i];
    const JobSpec& spec = command.jobs[i];
    if (item.code == OutcomeCode::kInOtherBatch)
      JudgeOtherBatch(command.queue, spec.dedup_key, batch);
    if (item.deduplicated && batch != nullptr) Adopt(item.job, batch);
    if (item.code != OutcomeCode::kOk || item.deduplicated) continue;
    if (item.replaced) EndReplaced(command.queue, spec.dedup_key, batch);
    const JobChange* const row = FindNewRow(spec.payload_digest);
    if (!Expect(row != nullptr, kOnePlace, "an accepted job has no row")) return;
    Begin(*row, applied_->decoded.payloads[i], spec.priority)->member.Join(batch);
  }
}

void TravelJudge::Adopt(JobId job, BatchJudge::Batch* batch) {
  const auto found = places_.find(job);
  const JobChange* const change = FindChange(job);
  if (found == places_.end() || !found->second.is_queued()) return;
  if (change != nullptr && HasLeft(*change)) return;
  Place& place = found->second;
  if (change != nullptr && change->after.has_value()) FollowBurials(*change->after, &place);
  BatchJudge::Member& member = place.member;
  if (member.awaited_by == batch || member.failed_in == batch) return;
  const BatchJudge::Batch* const earlier = member.owner();
  Expect(earlier == nullptr || earlier->ended(), "a job is in one running batch", place.body);
  member.Join(batch);
  member.is_spared = !batch->strict;
  if (place.row.state == JobState::kBuried) member.Bury();
  ++stats_->adoptions;
}

void TravelJudge::JudgeOtherBatch(std::string_view queue, std::string_view key,
                                  const BatchJudge::Batch* batch) {
  const auto is_taken = [&](const auto& entry) {
    const Place& place = entry.second;
    const BatchJudge::Batch* const other = place.member.owner();
    return place.is_queued() && place.queue == queue && place.dedup_key == key &&
           other != nullptr && other != batch && (other->cancelled || !other->ended());
  };
  Expect(batch != nullptr && std::ranges::any_of(places_, is_taken),
         "only another running batch keeps a duplicate", key);
}

void TravelJudge::EndReplaced(std::string_view queue, std::string_view key,
                              BatchJudge::Batch* batch) {
  for (const JobChange& change : applied_->jobs) {
    Place* const place = HasLeft(change) ? Named(change.id) : nullptr;
    if (place == nullptr || place->queue != queue || place->dedup_key != key) continue;
    End(place);
    if (batch != nullptr && place->member.awaited_by == batch) {
      --batch->counts.total;
      place->member = {};
    }
    place->member.Leave(MemberEnd::kCancelled);
  }
}

bool TravelJudge::HasLapsed(const LeaseRef& lease, const Place& place) const {
  return !IsLeaseValid(lease, place.row, applied_->now) && leases_.MayFinish(lease) &&
         !place.is_cancelled;
}

void TravelJudge::UnburyLapsed(Place* place) {
  const Job& row = place->row;
  const uint32_t attempts_max = OptionsOf(place->queue).retry.max_attempts;
  const bool was_last_attempt = row.state == JobState::kReserved && attempts_max != 0 &&
                                row.failures + row.losses + 1 >= attempts_max;
  ++stats_->lapsed_finishes;
  if (row.state != JobState::kBuried && !was_last_attempt && row.expires > applied_->now) return;
  place->member.Bury();
  place->member.Kick(row.created);
}

bool TravelJudge::JudgeOutcome(const CompleteCommand& command, const Place* held) {
  const bool is_valid = held != nullptr && IsLeaseValid(command.held, held->row, applied_->now);
  const bool has_lease = is_valid || (held != nullptr && command.mode == CompleteMode::kDelete &&
                                      HasLapsed(command.held, *held));
  const bool has_room =
      held != nullptr && std::ranges::all_of(command.follow_ups, [&](const AddressedJob& job) {
        return job.queue == held->queue || HasRoom(held->queue, job.queue);
      });
  const std::string subject = absl::StrCat("the Complete of job ", command.held.job.value());
  if (has_lease && held->is_cancelled) {
    Expect(applied_->outcome.code == OutcomeCode::kJobNotFound && !applied_->jobs.empty(),
           "a cancelled job ends with its lease", subject);
    return false;
  }
  if (applied_->outcome.code != OutcomeCode::kOk) {
    ++(has_lease ? stats_->outbox_refusals : stats_->late_completes);
    Expect(!has_lease || !has_room, "Complete needs only a lease and room",
           subject + " is refused");
    // A lease that is over brings its job up to date.
    const size_t changed = !is_valid && FindChange(command.held.job) != nullptr ? 1 : 0;
    Expect(applied_->jobs.size() == changed, kAllOrNothing,
           subject + " is refused, but changes jobs");
    return false;
  }
  return Expect(has_lease, "Complete needs a lease", subject) &&
         Expect(has_room, "Complete needs room in the outbox", subject);
}

void TravelJudge::On(const CompleteCommand& command) {
  const auto found = places_.find(command.held.job);
  Place* const held =
      found != places_.end() && found->second.is_queued() ? &found->second : nullptr;
  if (!JudgeOutcome(command, held)) return;
  if (HasLapsed(command.held, *held)) UnburyLapsed(held);
  ++stats_->completes;
  const RequestIdentity& request = applied_->decoded.command.request;
  if (request.has_digest()) completes_.insert(request.digest_low);
  const Order own_order = HasRoom(held->queue, held->queue) ? Order::kKept : Order::kPassesOutbox;
  for (const AddressedJob& job : command.follow_ups) {
    AddFollowUp(job, held->queue, job.joins_batch ? held->member.awaited_by : nullptr,
                job.queue == held->queue ? own_order : Order::kKept);
  }
  const auto ends_lease = [&command](const JobChange& change) {
    if (change.id != command.held.job) return false;
    if (HasLeft(change)) return command.mode == CompleteMode::kDelete;
    return command.mode == CompleteMode::kBury
               ? change.after->state == JobState::kBuried
               : command.mode == CompleteMode::kFail && change.after->state != JobState::kReserved;
  };
  Expect(std::any_of(applied_->jobs.begin(), applied_->jobs.end(), ends_lease), kAllOrNothing,
         held->body + " does not end its lease as asked");
  if (command.mode != CompleteMode::kDelete) return;
  End(held);
  LeaveBatch(held, MemberEnd::kDone);
}

void TravelJudge::On(const FinishBatchCommand& command) {
  if (applied_->outcome.code != OutcomeCode::kOk) return;
  const BatchJudge::Batch* const batch = batches_.OnFinish(command);
  if (batch == nullptr) return;
  for (const auto& [id, place] : places_) {
    if (batch->cancelled && place.is_queued() && place.member.cancelled_with() == batch)
      Expect(false, "a cancel reaches kicked jobs, and buried ones if it is strict", place.body);
  }
  for (const AddressedJob& job : command.follow_ups) AddFollowUp(job, batch->queue, nullptr);
}

void TravelJudge::AddFollowUp(const AddressedJob& job, const std::string& source,
                              BatchJudge::Batch* batch, Order order) {
  if (const JobChange* const row = FindNewRow(job.digest)) {
    Expect(order == Order::kKept, "Complete needs room in the outbox", source);
    Place* const outbox_entry = Begin(*row, job.payload, job.spec.priority);
    outbox_entry->queue = source;
    Depart(outbox_entry, job.queue);
    outbox_entry->member.awaited_by = batch;
    if (batch != nullptr) ++batch->arriving;
  } else if (const JobChange* const queued = FindNewRow(job.spec.payload_digest)) {
    if (order == Order::kKept) JudgeOrder(source, job.queue, UINT64_MAX);
    if (order == Order::kPassesOutbox) ++stats_->own_follow_ups;
    Begin(*queued, job.payload, job.spec.priority)->member.Join(batch);
    Expect(queued->queue == job.queue, "a job arrives in its target", queued->queue);
    const Job added = queued->after.value_or(Job());
    Expect(IsBuried(added) == (ExpiresBeforeItsTime(job.spec) || added.is_oversized),
           "only a job that cannot run arrives buried", queued->queue);
  } else if (batch != nullptr && batch->cancelled && !batch->dropped) {
    CountAsCancelled(batch);
  } else {
    Expect(false, kAllOrNothing,
           absl::StrCat("a follow-up for ", std::string(job.queue), " is missing"));
  }
}

// --- Travel.

bool TravelJudge::HasRoom(std::string_view queue, std::string_view target) const {
  const uint32_t shard = ShardOfQueue(queue, static_cast<uint32_t>(shards_.size())).value();
  uint64_t own = 0;
  uint64_t others = 0;
  for (const auto& [id, place] : places_) {
    if (place.target.empty() || id.value() % shards_.size() != shard) continue;
    ++(place.target == target ? own : others);
  }
  // A target may take a quarter of the room that the others leave. Its first job has a reserve.
  const uint64_t most = shards_[shard].outbox_jobs_max;
  return own == 0 ? others < 2 * most : 4 * own + others < most;
}

void TravelJudge::Depart(Place* place, std::string_view target) {
  place->target = target;
  place->departure = ++departures_;
}

void TravelJudge::On(const MoveCommand& command) {
  if (command.as_letters) return SendWaitingLetters();
  const Outcome& outcome = applied_->outcome;
  bool is_full = false;
  for (size_t i = 0; i < outcome.items.size(); ++i) {
    const MoveCommand::Move& move = command.moves[i];
    const OutcomeCode code = outcome.items[i].code;
    if (code == OutcomeCode::kOutboxFull && !std::exchange(is_full, true)) {
      ++stats_->outbox_refusals;
      Expect(!HasRoom(command.queue, move.target), "a move needs only room", move.target);
    }
    Place* const place = code == OutcomeCode::kOk ? Named(move.job) : nullptr;
    if (place == nullptr) continue;
    ++stats_->moves;
    Expect(HasRoom(command.queue, move.target), "a move needs room in the outbox", place->body);
    Expect(place->queue == command.queue, "a move takes jobs of its queue", place->body);
    LeaveBatch(place, MemberEnd::kCancelled);
    Depart(place, move.target);
    place->is_letter = false;
    place->is_retry =
        command.state == JobState::kDelayed && place->row.reserves > 0 && !place->group.empty();
    if (place->origin.queue == move.target) place->origin = {};
  }
}

void TravelJudge::SendWaitingLetters() {
  for (const ItemOutcome& item : applied_->outcome.items) {
    Place* const place = item.code == OutcomeCode::kOk ? Named(item.job) : nullptr;
    const JobChange* const change = FindChange(item.job);
    if (place == nullptr) continue;
    const Job after = change == nullptr ? Job() : change->after.value_or(Job());
    if (Expect(place->is_waiting_letter() && after.travel == Travel::kLetter,
               "exactly the waiting letters are sent", place->body)) {
      JudgeLetter(after, place);
    }
  }
}

void TravelJudge::On(const DiscardCommand& command) {
  for (const ItemOutcome& item : applied_->outcome.items) {
    if (item.code != OutcomeCode::kOk) continue;
    const auto found = places_.find(item.job);
    const bool waits = found != places_.end() && found->second.is_travelling() &&
                       found->second.queue == command.queue &&
                       found->second.target == command.target;
    if (!Expect(waits, "a deleted outbox entry never arrives",
                absl::StrCat("job ", item.job.value())))
      return;
    CountAsCancelled(found->second.member.awaited_by);
    End(&found->second);
    ++stats_->discards;
  }
}

void TravelJudge::On(const DeliverCommand& command) {
  for (const Arrival& arrival : command.arrivals) {
    if (const JobChange* const row = FindNewRow(arrival.job.spec.payload_digest))
      Arrive(arrival, *row);
  }
  for (const ItemOutcome& item : applied_->outcome.items) {
    if (item.code != OutcomeCode::kOk) ++stats_->refused_entries;
    const auto found = places_.find(item.job);
    if (item.code != OutcomeCode::kOk || found == places_.end()) continue;
    // A member that reaches a cancelled batch counts there, and gets no row.
    Place& outbox_entry = found->second;
    if (!outbox_entry.is_travelling() || !outbox_entry.member.is_batch_cancelled()) continue;
    CountAsCancelled(outbox_entry.member.awaited_by);
    End(&outbox_entry);
  }
}

void TravelJudge::JudgeOrder(const std::string& source, std::string_view target,
                             uint64_t departure) {
  for (const auto& [id, place] : places_) {
    const bool waits = place.is_travelling() && !place.member.is_batch_cancelled();
    if (waits && place.departure < departure && place.queue == source && place.target == target) {
      Expect(false, "jobs arrive in order", place.body + " is passed");
    }
  }
}

void TravelJudge::Arrive(const Arrival& arrival, const JobChange& row) {
  const PayloadView payload = DecodePayload(arrival.job.payload).value();
  const std::string body(payload.body);
  const auto found = places_.find(arrival.entry.job);
  const bool is_due = found != places_.end() && found->second.is_travelling();
  if (!Expect(is_due, kOnePlace, body + " arrives again")) return;
  Place& outbox_entry = found->second;
  JudgeOrder(outbox_entry.queue, outbox_entry.target, outbox_entry.departure);
  const Job job = row.after.value_or(Job());
  Expect(row.queue == outbox_entry.target, "a job arrives in its target", body);
  Expect(body == outbox_entry.body && payload.group == outbox_entry.group &&
             job.priority == outbox_entry.priority && HasGroup(job) == !outbox_entry.group.empty(),
         "a job arrives as it left", body);
  Expect(job.attempts == 0 && job.failures == 0, "a job arrives without attempts", body);
  Expect(OriginOf(payload) == outbox_entry.origin, "a job has the right origin", body);
  std::map<uint32_t, FailureRecord> failures;
  for (const AppliedCommand::NewFailure& failure : applied_->failures) {
    if (failure.job == row.id) failures[FailureSlotOf(failure.record.number)] = failure.record;
  }
  if (!outbox_entry.is_letter) outbox_entry.failures.clear();
  if (job.is_oversized || (ExpiresBeforeItsTime(arrival.job.spec) && !arrival.is_retry)) {
    const uint32_t slot = FailureSlotOf(job.failure_records.count);
    Expect(IsBuried(job) &&
               failures[slot].type == (job.is_oversized ? "JobTooLarge" : "DelayBeyondTtl"),
           "a job that cannot run arrives buried, with a failure record", body);
    outbox_entry.failures[slot] = failures[slot];
  }
  if (outbox_entry.is_retry && job.state == JobState::kDelayed) {
    Expect(WaitsForRetry(job), "a moved retry holds its group", body);
    ++stats_->moved_retries;
  }
  Expect(failures == outbox_entry.failures, "only a letter keeps its failure records", body);
  Place& place = places_[row.id] = outbox_entry;
  place.queue = std::exchange(place.target, "");
  place.row = job;
  place.is_retry = false;
  place.member.Join(outbox_entry.member.awaited_by);
  outbox_entry.is_spent = true;
  ++stats_->arrivals;
}

void TravelJudge::On(const PutOutboxCommand& command) {
  ShardFacts& shard = shards_[applied_->shard.value()];
  if (command.jobs_max != 0) shard.outbox_jobs_max = command.jobs_max;
  if (command.pause.has_value()) shard.paused_until = applied_->now + *command.pause;
}

const QueueOptions& TravelJudge::OptionsOf(std::string_view queue) const {
  static const auto* const kDefaults = new QueueOptions();
  const auto found = options_.find(queue);
  return found == options_.end() ? *kDefaults : found->second;
}

bool TravelJudge::IsAnyOutboxPaused() const {
  return std::any_of(shards_.begin(), shards_.end(),
                     [](const ShardFacts& shard) { return shard.now < shard.paused_until; });
}

// --- Commands that end jobs, and others.

TravelJudge::Place* TravelJudge::Named(JobId job) {
  const auto found = places_.find(job);
  if (found != places_.end() && found->second.is_queued()) return &found->second;
  Expect(false, kOnePlace,
         absl::StrCat("job ", job.value(), " is used after it has left its queue"));
  return nullptr;
}

void TravelJudge::End(Place* place) {
  place->is_spent = true;
  lives_.at(place->body).ended = {applied_->shard, applied_->index};
}

void TravelJudge::LeaveBatch(Place* place, MemberEnd end) {
  BatchJudge::Batch* const batch = place->member.awaited_by;
  place->member.Leave(end);
  if (batch == nullptr || place->is_cancelled) return;
  const Job& job = place->row;
  const bool is_overdue = job.expires <= applied_->now ||
                          (job.state == JobState::kReserved && job.due <= applied_->now);
  if (end == MemberEnd::kCancelled && is_overdue) ++batch->overdue;
}

void TravelJudge::On(const ReserveCommand& /*command*/) {
  for (const Grant& grant : applied_->outcome.grants) Named(grant.job.id);
}

void TravelJudge::On(const DeleteCommand& command) {
  for (size_t i = 0; i < applied_->outcome.items.size(); ++i) {
    const LeaseRef& lease = command.leases[i];
    const auto found = places_.find(lease.job);
    const bool is_lapsed = command.accepts_lapsed && found != places_.end() &&
                           found->second.is_queued() && HasLapsed(lease, found->second);
    const bool is_done = applied_->outcome.items[i].code == OutcomeCode::kOk;
    Expect(is_done || !is_lapsed, "finished work counts", absl::StrCat("job ", lease.job.value()));
    Place* const place = is_done ? Named(lease.job) : nullptr;
    if (place == nullptr) continue;
    Expect(is_lapsed || IsLeaseValid(lease, place->row, applied_->now), "a delete needs a lease",
           place->body);
    if (is_lapsed) UnburyLapsed(place);
    Expect(!place->is_cancelled, "a cancelled job ends with its lease", place->body + " is done");
    End(place);
    LeaveBatch(place, MemberEnd::kDone);
  }
}

void TravelJudge::On(const DeleteJobCommand& /*command*/) {
  for (const ItemOutcome& item : applied_->outcome.items) {
    Place* const place = item.code == OutcomeCode::kOk ? Named(item.job) : nullptr;
    if (place == nullptr) continue;
    Expect(item.is_cancelled == DefersCancel(*place), kCancelWaits, place->body);
    if (item.is_cancelled) {
      DeferCancel(place);
    } else {
      End(place);
      LeaveBatch(place, MemberEnd::kCancelled);
    }
  }
}

bool TravelJudge::DefersCancel(const Place& place) const {
  if (place.row.state != JobState::kReserved || place.row.due <= applied_->now) return false;
  const QueueOptions& options = OptionsOf(place.queue);
  if (options.cancel_mode != CancelMode::kAuto) return options.cancel_mode == CancelMode::kWait;
  return options.max_reserved != 0 || (!place.group.empty() && options.group_max_reserved != 0);
}

bool TravelJudge::StopsItsGroup(const Place& place) const {
  return !place.group.empty() && OptionsOf(place.queue).group_failure == GroupFailure::kStop;
}

void TravelJudge::DeferCancel(Place* place) {
  if (!std::exchange(place->is_cancelled, true)) ++stats_->slow_cancels;
  place->member.follows_cancel = false;
}

// Purged members count in their batches when their rows go.
void TravelJudge::On(const PurgeQueueCommand& command) {
  uint64_t ended = 0;
  for (auto& [id, place] : places_) {
    const bool in_state = (command.states >> static_cast<int>(place.row.state) & 1) != 0;
    if (!place.is_queued() || place.queue != command.queue || !in_state) continue;
    End(&place);
    ++ended;
  }
  Expect(ended == applied_->outcome.number.jobs(), "a purge ends the jobs of its queue",
         command.queue);
}

void TravelJudge::On(const DeleteQueueCommand& command) {
  On(PurgeQueueCommand{.queue = command.queue});
  options_.erase(std::string(command.queue));
  batches_.OnQueueDeleted(command.queue);
}

void TravelJudge::On(const PutQueueOptionsCommand& command) {
  if (!Expect(applied_->outcome.code == OutcomeCode::kOk, "options are accepted", command.queue))
    return;
  QueueOptions& options = options_[std::string(command.queue)];
  options = MergeOptions(options, command.options, command.fields);
}

// --- Rows.

void TravelJudge::JudgeChange(const JobChange& change) {
  const auto found = places_.find(change.id);
  if (found == places_.end()) {
    Expect(HasLeft(change) && records_.contains(change.id), kOnePlace,
           absl::StrCat("job ", change.id.value(), " appears in ", change.queue));
    return;
  }
  Place& place = found->second;
  if (change.after.has_value() && IsFinished(*change.after)) records_.insert(change.id);
  if (!change.after.has_value() || IsFinished(*change.after))
    return JudgeRemoval(change.id, &place);
  const Job& after = *change.after;
  if (!Expect(!place.is_spent, kOnePlace,
              absl::StrCat(place.body, " comes back in ", change.queue)))
    return;
  if (after.is_cancelled && place.member.is_batch_cancelled()) DeferCancel(&place);
  Expect(after.is_cancelled == place.is_cancelled &&
             (!place.is_cancelled ||
              (after.state == JobState::kReserved && after.token == place.row.token)),
         "a cancelled job never returns", place.body);
  if (place.target.empty()) FollowBurials(after, &place);
  if (place.target.empty() && after.travel == Travel::kLetter) JudgeLetter(after, &place);
  if (after.awaits_outbox && !place.row.awaits_outbox) JudgeDeath(after, place);
  const std::string where =
      place.target.empty() ? place.queue : LaneName({place.target, place.queue});
  if (change.queue != where)
    Expect(false, kOnePlace, absl::StrCat(place.body, " is in ", change.queue, ", not in ", where));
  place.row = after;
}

// One command may bury a job and then kick it.
void TravelJudge::FollowBurials(const Job& after, Place* place) {
  const bool is_buried = after.state == JobState::kBuried;
  const bool was_buried = place->row.state == JobState::kBuried || after.buries > place->row.buries;
  if (is_buried || was_buried) place->member.Bury();
  if (was_buried && !is_buried && place->member.Kick(after.created)) ++stats_->kicked_members;
  place->row.buries = after.buries;
  place->row.state = after.state;
}

void TravelJudge::JudgeRemoval(JobId job, Place* place) {
  if (place->is_queued() && (place->is_cancelled || place->member.is_batch_cancelled())) {
    const bool is_settled = place->is_cancelled && SettlesLeases(applied_->decoded.command.body);
    Expect(is_settled || !DefersCancel(*place), kCancelWaits, place->body);
    End(place);
  }
  Expect(place->is_spent, kOnePlace, place->body + " is lost");
  if (place->target.empty()) {
    LeaveBatch(place, MemberEnd::kCancelled);
  } else if (place->member.awaited_by != nullptr) {
    --place->member.awaited_by->arriving;
  }
  places_.erase(job);
}

void TravelJudge::JudgeDeath(const Job& after, const Place& place) {
  const uint32_t attempts_max = OptionsOf(place.queue).retry.max_attempts;
  const bool has_cause = after.buried_reason == BuriedReason::kExpired
                             ? place.row.expires <= applied_->now
                             : after.buried_reason == BuriedReason::kAttemptsExhausted &&
                                   attempts_max > 0 && place.row.attempts >= attempts_max;
  Expect(has_cause, "only dead jobs become letters", place.body);
  Expect(!StopsItsGroup(place), "a job that stops its group becomes no dead letter", place.body);
}

void TravelJudge::JudgeLetter(const Job& after, Place* place) {
  const QueueOptions& options = options_[place->queue];
  // A letter that has waited was judged by the options that its queue had when it began to.
  if (!place->row.awaits_outbox) JudgeDeath(after, *place);
  Expect(!options.dead_letter_queue.empty(), "only dead jobs become letters", place->body);
  Expect(!place->is_letter, "letters do not circle", place->body);
  Expect(HasRoom(place->queue, options.dead_letter_queue), "a letter needs room in the outbox",
         place->body);
  Depart(place, options.dead_letter_queue);
  place->member = {};
  place->is_letter = true;
  place->origin = {place->queue, after.id, after.buried_reason, place->row.attempts};
  ++stats_->letters;
}

void TravelJudge::JudgeStay(JobId job, const std::set<std::string>& waiting) {
  const auto found = places_.find(job);
  if (found == places_.end() || !found->second.is_queued()) return;
  const Place& place = found->second;
  const std::string& target = options_[place.queue].dead_letter_queue;
  if (place.row.state != JobState::kBuried || place.row.buried_reason == BuriedReason::kByWorker ||
      target.empty())
    return;
  if (place.is_letter) ++stats_->buried_letters;
  if (place.row.awaits_outbox) ++stats_->waiting_letters;
  const bool must_wait = waiting.contains(place.queue) || !HasRoom(place.queue, target);
  Expect(place.is_letter || StopsItsGroup(place) ? !place.row.awaits_outbox
                                                 : must_wait && place.row.awaits_outbox,
         "dead jobs become letters", place.body);
}

void TravelJudge::JudgeCut(const std::vector<LogIndex>& cut, std::map<std::string, int> copies) {
  const auto is_in = [&cut](const Moment& at) { return at.index <= cut[at.shard.value()]; };
  for (const auto& [body, life] : lives_) {
    const bool has_ended = life.ended.has_value() && is_in(*life.ended);
    const int due = static_cast<int>(is_in(life.began)) - static_cast<int>(has_ended);
    if (copies[body] != due) {
      checker_->Fail("a backup has each job once",
                     absl::StrCat(body, " is there ", copies[body], " times, not ", due));
    }
    stats_->backed_up_jobs += due > 0 ? 1 : 0;
    copies.erase(body);
  }
  if (!copies.empty())
    checker_->Fail("a backup has each job once", copies.begin()->first + " was never added");
}

}  // namespace holdfast::sim
