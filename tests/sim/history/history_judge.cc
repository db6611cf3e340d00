#include "tests/sim/history/history_judge.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "queue/model/history.h"
#include "queue/model/option_table.h"
#include "server/engine/codec/payload_codec.h"

namespace holdfast::sim {
namespace {

constexpr char kRecordNeedsEnd[] = "only a job that has left has a record";
constexpr char kRecordIsKept[] = "a record is kept until its time or a limit";

uint64_t BytesOfRecord(const HistoryJudge::Life& life) {
  const JobNote& note = life.now.note;
  return life.payload_bytes + life.now.row.failure_records.bytes() +
         (note == JobNote() ? 0 : BytesOf(note));
}

bool IsOlderRecord(const HistoryJudge::Life& a, const HistoryJudge::Life& b) {
  return std::pair(a.now.ended, a.now.row.id) < std::pair(b.now.ended, b.now.row.id);
}

}  // namespace

HistoryJudge::HistoryJudge(const std::vector<std::string>& queues, RaftChecker* checker,
                           RunStats* stats)
    : checker_(checker), stats_(stats) {
  for (const std::string& queue : queues) queues_[queue] = {};
}

bool HistoryJudge::Expect(bool holds, const char* rule, const Life& life,
                          std::string_view what) const {
  if (holds) return true;
  checker_->Fail(rule, absl::StrCat("job ", life.now.row.id.value(), " of ", life.queue,
                                    " in entry ", index_.value(), " ", std::string(what)));
  return false;
}

void HistoryJudge::Judge(const AppliedCommand& command) {
  if (checker_->violation().has_value()) return;
  applied_ = &command;
  index_ = command.index;
  now_ = command.now;
  NoteBurials();
  if (!command.outcome.replayed) {
    std::visit([this](const auto& body) { On(body); }, command.decoded.command.body);
    for (const Grant& grant : command.outcome.grants) HandOut(grant);
  }
  for (const AppliedCommand::NoteChange& change : command.notes) {
    const auto found = lives_.find(change.job);
    if (found == lives_.end()) continue;
    found->second.machine_note = change.after.value_or(JobNote());
    touched_.insert(change.job);
  }
  for (const AppliedCommand::JobChange& change : command.jobs) {
    if (const auto found = lives_.find(change.id); found != lives_.end()) {
      touched_.insert(change.id);
      Follow(change, &found->second);
    } else if (change.after.has_value() && change.after->ending != Ending::kNone) {
      checker_->Fail("history is off by default", absl::StrCat("job ", change.id.value()));
    }
  }
  leases_.Follow(command);
  JudgeRemovedRecords();
  for (const JobId id : std::exchange(touched_, {})) JudgeVersion(id);
}

// A buried job keeps its batch, but escapes a cancel that has not reached it yet.
void HistoryJudge::NoteBurials() {
  for (const AppliedCommand::JobChange& change : applied_->jobs) {
    const auto found = lives_.find(change.id);
    if (found == lives_.end() || !change.after.has_value()) continue;
    if (change.after->buries > found->second.now.row.buries) found->second.is_cancelled = false;
  }
}

void HistoryJudge::JudgeVersion(JobId id) {
  Life& life = lives_.at(id);
  Version& version = life.now;
  Expect(life.machine_note == (version.stage == Stage::kGone ? JobNote() : version.note),
         version.stage == Stage::kQueued ? "progress is that of the latest attempt"
                                         : "a record tells of the command that ended its job",
         life,
         absl::StrCat("has \"", life.machine_note.value, "\" for \"", version.note.value,
                      "\" at stage ", static_cast<int>(version.stage)));
  const bool is_shown = std::any_of(applied_->jobs.begin(), applied_->jobs.end(),
                                    [id](const auto& change) { return change.id == id; });
  // A job that comes and goes in one command never has a row.
  const Stage before = life.versions.empty() ? Stage::kGone : life.versions.back().stage;
  Expect(is_shown || version.stage == before || version.stage == Stage::kPurged,
         "a row changes with its job", life);
  version.index = index_;
  life.versions.push_back(version);
}

// --- Commands that add jobs.

void HistoryJudge::NoteQueue(std::string_view queue) {
  LogTime& created = queues_.find(queue)->second.created;
  created = std::min(created, now_);
}

HistoryJudge::Life* HistoryJudge::Begin(JobId id, std::string_view queue, const JobSpec& spec,
                                        std::string_view payload) {
  NoteQueue(queue);
  touched_.insert(id);
  Life& life = lives_[id];
  life = {.queue = std::string(queue),
          .body = std::string(DecodePayload(payload).value().body),
          .group = std::string(spec.group),
          .payload_bytes = payload.size(),
          .keep_seconds = spec.keep_seconds,
          .created = now_};
  life.dedup_key = spec.dedup_key;
  life.now.row.id = id;
  life.now.row.expires = LogTime::Never();
  return &life;
}

void HistoryJudge::On(const EnqueueCommand& command) {
  const auto queue = queues_.find(command.queue);
  if (queue == queues_.end()) return;
  for (size_t i = 0; i < applied_->outcome.items.size(); ++i) {
    const ItemOutcome& item = applied_->outcome.items[i];
    const JobSpec& spec = command.jobs[i];
    if (item.code != OutcomeCode::kOk) continue;
    if (item.deduplicated) {
      Life& earlier = lives_.at(item.job);
      if (earlier.now.stage != Stage::kQueued) continue;
      if (!KeepsRecord(earlier) && spec.keep_seconds > 0) ++stats_->records_turned_on;
      earlier.keep_seconds = std::max(earlier.keep_seconds, spec.keep_seconds);
      continue;
    }
    Life* const life = Begin(item.job, command.queue, spec, applied_->decoded.payloads[i]);
    if (command.batch.has_value()) life->batch = command.batch->name;
    if (command.edits != JobId()) {
      Edit(command.edits, item.job, life);
      continue;
    }
    if (item.replaced) Replace(spec, item.job, life);
    queue->second.last_with_key[std::string(spec.dedup_key)] = item.job;
    JudgeDelay(spec, item, *life);
  }
}

// The last job with the key, unless a kick has given the key back to an earlier one.
JobId HistoryJudge::FindReplaced(const Life& successor) const {
  for (const AppliedCommand::JobChange& change : applied_->jobs) {
    const auto found = lives_.find(change.id);
    if (found == lives_.end() || (change.after.has_value() && !IsHidden(*change.after))) continue;
    const Life& life = found->second;
    if (life.now.stage == Stage::kQueued && life.now.row.kicks > 0 &&
        life.queue == successor.queue && life.dedup_key == successor.dedup_key) {
      return change.id;
    }
  }
  const auto& last_with_key = queues_.at(successor.queue).last_with_key;
  const auto last = last_with_key.find(successor.dedup_key);
  return last == last_with_key.end() ? JobId() : last->second;
}

void HistoryJudge::Replace(const JobSpec& spec, JobId successor, Life* life) {
  Life* const earlier = Named(FindReplaced(*life));
  if (!Expect(earlier != nullptr, kRecordNeedsEnd, *life, "replaces no job")) return;
  life->keep_seconds = std::max(life->keep_seconds, earlier->keep_seconds);
  if (spec.max_delay != LogDuration()) life->created = earlier->created;
  Leave(Ending::kReplaced, {.successor = successor}, earlier);
}

void HistoryJudge::Edit(JobId edited, JobId successor, Life* life) {
  Life* const old = Named(edited);
  if (!Expect(old != nullptr, "an edit replaces one job", *life)) return;
  ++stats_->edits;
  life->batch = std::exchange(old->batch, {});
  life->is_cancelled = old->is_cancelled;
  life->dedup_key = old->dedup_key;
  for (auto& [key, job] : queues_[life->queue].last_with_key) {
    if (job == edited && HoldsKey(old->now.row)) job = successor;
  }
  Leave(Ending::kReplaced, {.successor = successor}, old);
}

void HistoryJudge::JudgeDelay(const JobSpec& spec, const ItemOutcome& item, const Life& life) {
  LogTime ready = now_ + spec.delay;
  if (spec.max_delay != LogDuration() && !spec.dedup_key.empty() &&
      spec.on_repeat == OnRepeat::kReplace && life.created + spec.max_delay < ready) {
    ready = life.created + spec.max_delay;
    if (item.replaced) ++stats_->longest_delays;
  }
  Expect(ready <= now_ ? item.state == JobState::kReady : item.due == ready,
         "a job is ready after its delay, or by its longest delay", life);
}

void HistoryJudge::On(const DeliverCommand& command) {
  for (const Arrival& arrival : command.arrivals) {
    const AddressedJob& job = arrival.job;
    if (!queues_.contains(job.queue)) continue;
    for (const AppliedCommand::JobChange& change : applied_->jobs) {
      if (change.after.has_value() && change.after->payload_digest == job.spec.payload_digest &&
          !lives_.contains(change.id)) {
        Begin(change.id, job.queue, job.spec, job.payload);
        break;
      }
    }
  }
}

// --- Commands that name jobs.

HistoryJudge::Life* HistoryJudge::Named(JobId id) {
  const auto found = lives_.find(id);
  if (found == lives_.end()) return nullptr;
  touched_.insert(id);
  Life& life = found->second;
  return Expect(life.now.stage == Stage::kQueued, "no command finds a finished job", life)
             ? &life
             : nullptr;
}

void HistoryJudge::HandOut(const Grant& grant) {
  Life* const life = Named(grant.job.id);
  if (life == nullptr) return;
  life->now.note = {};
  Expect((grant.job.started != LogTime()) == KeepsRecord(*life),
         "a worker learns whether a record is kept", *life);
}

void HistoryJudge::On(const TouchCommand& command) {
  for (const ItemOutcome& item : applied_->outcome.items) {
    Life* const life = item.code == OutcomeCode::kOk ? Named(item.job) : nullptr;
    if (life == nullptr || !command.progress.has_value()) continue;
    life->now.note = {.time = now_,
                      .millionths = command.progress->millionths,
                      .value = std::string(command.progress->text)};
  }
}

void HistoryJudge::On(const KickJobsCommand& /*command*/) {
  for (const ItemOutcome& item : applied_->outcome.items) {
    if (item.code != OutcomeCode::kJobNotFound) Named(item.job);
  }
}

void HistoryJudge::On(const DeleteCommand& command) {
  for (size_t i = 0; i < applied_->outcome.items.size(); ++i) {
    if (applied_->outcome.items[i].code == OutcomeCode::kOk) {
      Finish(command.leases[i], command.accepts_lapsed ? Lapsed::kCounts : Lapsed::kRefused,
             command.results.empty() ? ResultView() : command.results[i], command.worker);
    } else if (const auto found = lives_.find(command.leases[i].job);
               found != lives_.end() && found->second.now.stage == Stage::kRecord) {
      ++stats_->late_results;
    }
  }
}

void HistoryJudge::On(const CompleteCommand& command) {
  if (applied_->outcome.code == OutcomeCode::kOk && command.mode == CompleteMode::kDelete) {
    Finish(command.held, Lapsed::kCounts, command.result, command.worker);
  }
}

void HistoryJudge::Finish(const LeaseRef& lease, Lapsed lapsed, const ResultView& result,
                          std::string_view worker) {
  Life* const life = Named(lease.job);
  if (life == nullptr) return;
  const Job& row = life->now.row;
  const bool is_valid = row.state == JobState::kReserved && now_ < row.due;
  Expect(leases_.MayFinish(lease) && (is_valid || lapsed == Lapsed::kCounts) && !life->is_stopping,
         "only the last worker gives a result", *life);
  Leave(Ending::kDone,
        {.result = result.kind, .value = std::string(result.value), .worker = std::string(worker)},
        life);
}

void HistoryJudge::On(const DeleteJobCommand& command) {
  for (const ItemOutcome& item : applied_->outcome.items) {
    Life* const life = item.code == OutcomeCode::kJobNotFound ? nullptr : Named(item.job);
    if (life == nullptr || item.code != OutcomeCode::kOk) continue;
    life->keep_seconds = std::max(life->keep_seconds, command.keep_seconds);
    const Job& row = life->now.row;
    const bool waits = row.state == JobState::kReserved && now_ < row.due && !life->group.empty() &&
                       queues_.at(life->queue).options.group_max_reserved != 0;
    Expect(item.is_cancelled == waits, "a cancel waits in a limited group", *life);
    life->is_stopping = waits;
    if (!waits) Leave(Ending::kCancelled, {}, life);
  }
}

void HistoryJudge::On(const MoveCommand& command) {
  for (size_t i = 0; i < applied_->outcome.items.size(); ++i) {
    const ItemOutcome& item = applied_->outcome.items[i];
    if (Life* const life = item.code == OutcomeCode::kOk ? Named(item.job) : nullptr) {
      Leave(Ending::kMoved, {.target = std::string(command.moves[i].target)}, life);
    }
  }
}

// --- Commands that name queues.

void HistoryJudge::On(const PurgeQueueCommand& command) {
  for (auto& [id, life] : lives_) {
    Version& version = life.now;
    const int bit = version.stage == Stage::kRecord   ? kPurgeFinished
                    : version.stage == Stage::kQueued ? 1 << static_cast<int>(version.row.state)
                                                      : 0;
    if (life.queue != command.queue || (command.states & bit) == 0) continue;
    if (version.stage == Stage::kQueued) version.ending = Ending::kPurged;
    version.stage = Stage::kPurged;
    touched_.insert(id);
  }
}

void HistoryJudge::On(const DeleteQueueCommand& command) {
  const auto queue = queues_.find(command.queue);
  if (queue == queues_.end()) return;
  On(PurgeQueueCommand{.queue = command.queue, .states = 0xf | kPurgeFinished});
  queue->second = {};
  for (auto& [id, life] : lives_) {
    if (life.queue != command.queue || life.now.stage != Stage::kOutboxEntry) continue;
    life.now.lost_queue = true;
    touched_.insert(id);
  }
}

void HistoryJudge::On(const PutQueueOptionsCommand& command) {
  const auto queue = queues_.find(command.queue);
  if (queue == queues_.end() || applied_->outcome.code != OutcomeCode::kOk) return;
  NoteQueue(command.queue);
  queue->second.options = MergeOptions(queue->second.options, command.options, command.fields);
}

void HistoryJudge::On(const CancelBatchCommand& command) {
  for (auto& [id, life] : lives_) {
    life.is_cancelled |= life.queue == command.queue && life.batch == command.name &&
                         life.now.row.state != JobState::kBuried;
  }
}

// --- Ends and records.

LogDuration HistoryJudge::KeepTime(const Life& life) const {
  return std::max(LogDuration::Seconds(life.keep_seconds),
                  queues_.at(life.queue).options.keep_finished);
}

bool HistoryJudge::KeepsRecord(const Life& life) const { return KeepTime(life) > LogDuration(); }

void HistoryJudge::Leave(Ending ending, JobNote note, Life* life) {
  Version& version = life->now;
  version.ending = ending;
  version.successor = note.successor;
  version.ended = now_;
  version.keeps_record = KeepsRecord(*life);
  note.group = life->group;
  note.batch = life->batch;
  version.note = version.keeps_record ? std::move(note) : JobNote();
  if (ending == Ending::kMoved || ending == Ending::kLetter) {
    version.stage = Stage::kOutboxEntry;
  } else {
    Keep(life);
  }
}

void HistoryJudge::Keep(Life* life) {
  constexpr uint64_t kSecondMicros = 1'000'000;
  Version& version = life->now;
  version.stage = Stage::kGone;
  if (!version.keeps_record || !KeepsRecord(*life) || queues_[life->queue].created > version.ended)
    return;
  version.stage = Stage::kRecord;
  const uint64_t end = (now_ + KeepTime(*life)).micros();
  version.expires =
      LogTime::FromMicros(end + (kSecondMicros - end % kSecondMicros) % kSecondMicros);
  ++stats_->records;
}

// The command does not name the job, but its row says that it has left.
void HistoryJudge::EndByTime(const std::optional<Job>& after, Life* life) {
  const QueueOptions& options = queues_[life->queue].options;
  if (after.has_value() && after->travel == Travel::kLetter) {
    Leave(Ending::kLetter, {.target = options.dead_letter_queue}, life);
  } else if (life->is_stopping || (life->is_cancelled && !life->batch.empty())) {
    Leave(Ending::kCancelled, {}, life);
  } else if (Expect(life->now.row.expires <= now_ && options.on_expiry == ExpiryAction::kDelete,
                    kRecordNeedsEnd, *life, "ends without a cause")) {
    Leave(Ending::kExpired, {}, life);
  }
}

void HistoryJudge::Follow(const AppliedCommand::JobChange& change, Life* life) {
  const std::optional<Job>& after = change.after;
  Version& version = life->now;
  if (version.stage == Stage::kQueued && (!after.has_value() || IsHidden(*after))) {
    EndByTime(after, life);
  } else if (version.stage == Stage::kOutboxEntry &&
             (!after.has_value() || !IsOutboxEntry(*after))) {
    Expect(std::holds_alternative<AcknowledgeCommand>(applied_->decoded.command.body),
           "an outbox entry stays until it has arrived", *life);
    Keep(life);
  }
  if (!after.has_value()) {
    if (version.stage == Stage::kRecord) removed_records_.push_back(life);
    version.stage = Stage::kGone;
    return;
  }
  version.row = *after;
  // Outbox entries that leave together get departures that are a microsecond apart.
  if (version.stage == Stage::kOutboxEntry && after->due >= now_ &&
      after->due < now_ + LogDuration::Millis(1)) {
    version.ended = after->due;
  }
  JudgeRow(change, *life);
}

void HistoryJudge::JudgeRow(const AppliedCommand::JobChange& change, const Life& life) {
  const Version& version = life.now;
  const Job& row = version.row;
  if (!Expect(version.stage < Stage::kPurged, "a job that keeps no record has none", life)) return;
  if (version.stage == Stage::kQueued) {
    Expect(row.keep_seconds == life.keep_seconds && row.created == life.created,
           "a job keeps what its enqueues asked for", life);
  } else if (version.stage == Stage::kOutboxEntry) {
    Expect(row.ending == (version.keeps_record ? version.ending : Ending::kNone), kRecordIsKept,
           life, "travels with the wrong ending");
  } else {
    Expect(IsFinished(row) && row.ending == version.ending &&
               change.queue == HistoryName(life.queue) && row.due == version.ended,
           "a record tells how and when its job left", life,
           absl::StrCat("is in ", change.queue, " with ending ", static_cast<int>(row.ending)));
    Expect(row.expires == version.expires, "a record expires at its time", life);
  }
}

HistoryTotals HistoryJudge::RecordsOf(std::string_view queue) const {
  HistoryTotals totals;
  for (const auto& [id, life] : lives_) {
    if (life.now.stage != Stage::kRecord || life.queue != queue) continue;
    ++totals.jobs;
    totals.bytes += BytesOfRecord(life);
  }
  return totals;
}

bool HistoryJudge::Exceeds(const HistoryTotals& totals, const std::string& queue) const {
  const QueueOptions& options = queues_.at(queue).options;
  return totals.jobs > options.keep_finished_max_jobs ||
         totals.bytes > options.keep_finished_max_bytes;
}

bool HistoryJudge::AreLimitsKept() const {
  return std::none_of(queues_.begin(), queues_.end(), [this](const auto& queue) {
    return Exceeds(RecordsOf(queue.first), queue.first);
  });
}

void HistoryJudge::JudgeRemovedRecords() {
  const std::vector<const Life*> removed = std::exchange(removed_records_, {});
  for (const Life* const life : removed) {
    if (life->now.expires <= now_) {
      ++stats_->expired_records;
      continue;
    }
    ++stats_->trimmed_records;
    // The most that the history can have held when this record went.
    HistoryTotals totals = RecordsOf(life->queue);
    for (const Life* const other : removed) {
      if (other->queue != life->queue) continue;
      if (IsOlderRecord(*other, *life) && other->now.expires > now_) continue;
      ++totals.jobs;
      totals.bytes += BytesOfRecord(*other);
    }
    Expect(Exceeds(totals, life->queue), kRecordIsKept, *life, "has no record");
    for (const auto& [id, other] : lives_) {
      // A record that the command has added may have come after the removal.
      if (other.now.stage != Stage::kRecord || other.queue != life->queue || touched_.contains(id))
        continue;
      Expect(IsOlderRecord(*life, other), "the oldest records go first", *life);
    }
  }
}

}  // namespace holdfast::sim
