#include "server/engine/shard/applier.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "base/mutant.h"
#include "base/status_macros.h"
#include "queue/model/command_traits.h"
#include "queue/travel_queries.h"

namespace holdfast {
namespace {

using raft::EntryType;

// Cold tails fetched at once, ahead of need.
constexpr size_t kRefillsMax = 8;
// Entries whose rows are fetched before they are pushed, and rows of one of them.
constexpr size_t kPrefetchesMax = 8;
constexpr size_t kPrefetchRowsMax = 4096;
constexpr size_t kPrefetchScansMax = 1024;
constexpr size_t kCommandsAheadMax = 256;

bool HasColdJobs(const Machine& machine) {
  const Machine::Totals totals = machine.totals();
  uint64_t jobs = totals.garbage_jobs + totals.entries + totals.finished_jobs;
  for (const uint64_t count : totals.jobs_by_state) jobs += count;
  return jobs > totals.hot_jobs;
}

bool FeedsHandOuts(const Machine& machine, const SetRef& set) {
  if (set.kind == SetKind::kTurns) return true;
  return machine.FindQueue(set.queue) != nullptr &&
         set == machine.StateSet(set.queue, JobState::kReady);
}

size_t SizeOf(const Needs& needs) {
  return needs.jobs.size() + needs.dedups.size() + needs.groups.size() + needs.scans.size();
}

void Append(Needs from, Needs* to) {
  std::move(from.jobs.begin(), from.jobs.end(), std::back_inserter(to->jobs));
  std::move(from.dedups.begin(), from.dedups.end(), std::back_inserter(to->dedups));
  std::move(from.groups.begin(), from.groups.end(), std::back_inserter(to->groups));
  // Reserves of the same queue ask for the same part of it.
  for (Needs::Scan& scan : from.scans) {
    if (to->scans.size() >= kPrefetchScansMax) break;
    const bool known = std::any_of(to->scans.begin(), to->scans.end(), [&](const Needs::Scan& has) {
      return has.set == scan.set && has.from == scan.from && has.limit >= scan.limit;
    });
    if (!known) to->scans.push_back(scan);
  }
}

// Adds the keys and jobs that the entry's next commands will ask for. An entry may have thousands
// of ticks or enqueues with cold keys, and each fetch takes two changes of threads.
void AddRowsAhead(const Machine& machine, EntryReader rest, Needs* needs) {
  DecodedCommand next;
  for (size_t i = 0; i < kCommandsAheadMax && !rest.done() && SizeOf(*needs) < kPrefetchRowsMax;
       ++i) {
    if (!rest.Next(&next).ok()) return;
    Needs ahead = machine.NeedsOf(next.command, rest.log_time());
    ahead.scans.clear();
    Append(std::move(ahead), needs);
  }
}

}  // namespace

Applier::Applier(Parts parts, OnApplied on_applied, OnFatal on_fatal)
    : parts_(std::move(parts)),
      on_applied_(std::move(on_applied)),
      on_fatal_(std::move(on_fatal)) {}

void Applier::Push(const raft::Entry& entry) {
  CHECK(parts_.executor->IsCurrent());
  if (stopped_) return;
  entries_.push_back(entry);
  Run();
}

void Applier::Prefetch(const raft::Entry& entry) {
  CHECK(parts_.executor->IsCurrent());
  if (failed_ || stopped_ || entry.type != EntryType::kCommands) return;
  if (prefetching_ >= kPrefetchesMax || !HasColdJobs(*parts_.machine)) return;
  absl::StatusOr<EntryReader> reader = EntryReader::Open(*entry.data);
  if (!reader.ok()) return;
  Needs all;
  DecodedCommand command;
  while (!reader->done() && SizeOf(all) < kPrefetchRowsMax && reader->Next(&command).ok()) {
    Append(parts_.machine->NeedsOf(command.command, reader->log_time()), &all);
  }
  if (all.empty()) return;
  ++prefetching_;
  Fetch(std::move(all), Purpose::kPrefetch);
}

void Applier::Stop() {
  CHECK(parts_.executor->IsCurrent());
  stopped_ = true;
  ++run_;
  entries_.clear();
  current_.reset();
  joiner_.Drop();
  awaiting_ = refilling_ = refills_backlog_ = false;
  prefetching_ = 0;
}

absl::Status Applier::Restart(AppliedRow applied) {
  CHECK(parts_.executor->IsCurrent());
  CHECK(stopped_);
  if (const auto parts = std::exchange(applied.first_parts, std::nullopt)) {
    RETURN_IF_ERROR(joiner_.Load(*parts));
  }
  stopped_ = false;
  applied_ = std::move(applied);
  SnapshotChanged();
  return absl::OkStatus();
}

void Applier::Run() {
  while (!failed_ && !awaiting_ && (current_.has_value() || !entries_.empty())) {
    if (!current_.has_value()) {
      if (absl::Status status = Begin(); !status.ok()) return Fail(status);
    }
    const absl::StatusOr<bool> done = ApplyCommands();
    if (!done.ok()) return Fail(done.status());
    if (*done) Finish();
  }
}

absl::StatusOr<EntryReader> Applier::Open(raft::Entry* entry) {
  static const std::string* const kNothing =
      new std::string(*BuildEntry(LogTime(), absl::Span<const std::string_view>()));
  // Only the leader that began a command has its other parts.
  if (entry->term != applied_.term && !MutantIs(Mutant::kPartsSurviveTheirTerm)) joiner_.Drop();
  if (entry->type != EntryType::kCommands) return EntryReader::Open(*kNothing);
  absl::StatusOr<EntryReader> reader = EntryReader::Open(*entry->data);
  if (!reader.ok() || !reader->part().has_value()) return reader;
  ASSIGN_OR_RETURN(EntryBuffer whole, joiner_.Add(reader->log_time(), *reader->part()));
  if (whole == nullptr) return reader;
  entry->data = std::move(whole);
  return EntryReader::Open(*entry->data);
}

absl::Status Applier::Begin() {
  raft::Entry entry = std::move(entries_.front());
  entries_.pop_front();
  CHECK_EQ(entry.index.value(), applied_.index.value() + 1);
  absl::StatusOr<EntryReader> reader = Open(&entry);
  if (!reader.ok()) {
    return absl::DataLossError(absl::StrCat("entry ", entry.index.value(), " of term ",
                                            entry.term.value(), ": ",
                                            std::string(reader.status().message())));
  }
  current_.emplace(std::move(entry), *reader);
  current_->outcomes.reserve(current_->reader.count());
  return absl::OkStatus();
}

absl::StatusOr<bool> Applier::ApplyCommands() {
  Current& current = *current_;
  while (current.decoded || !current.reader.done()) {
    if (!current.decoded) {
      RETURN_IF_ERROR(current.reader.Next(&current.command));
      current.decoded = true;
    }
    Needs needs = parts_.machine->NeedsOf(current.command.command, current.reader.log_time());
    if (!needs.empty()) {
      if (needs.scans.empty()) AddRowsAhead(*parts_.machine, current.reader, &needs);
      awaiting_ = true;
      Fetch(std::move(needs), Purpose::kCommand);
      return false;
    }
    ApplyOne();
  }
  return true;
}

void Applier::ApplyOne() {
  Current& current = *current_;
  Outcome outcome = parts_.machine->Apply(current.command.command, current.reader.log_time());
  const CommandBody& body = current.command.command.body;
  if (!outcome.replayed && TraitsOf(body).adds == CommandAdds::kJobs) KeepNewPayloads(outcome);
  for (const Grant& grant : outcome.grants) {
    current.granted.push_back(PayloadInMemory(grant.job.id));
    current.work.has_small_job |= grant.job.payload_size_bytes < parts_.bulk_bytes;
  }
  if (std::holds_alternative<MarkStateCommand>(body)) {
    current.marks_state = true;
  } else if (std::holds_alternative<ExpireCommand>(body) ||
             BulkScheduler::TakesAsKick(body, parts_.bulk_bytes)) {
    current.work.bulk_jobs += outcome.number.jobs();
  } else {
    current.work.client_jobs += std::max<size_t>(outcome.items.size() + outcome.grants.size(), 1);
  }
  current.outcomes.push_back(std::move(outcome));
  current.decoded = false;
}

void Applier::KeepNewPayloads(const Outcome& outcome) {
  Current& current = *current_;
  const size_t before = current.payloads.size();
  const auto keep = [&](JobId job, std::string_view payload) {
    current.payloads.push_back({job, payload});
  };
  const auto is_new = [&outcome](size_t place) {
    return place < outcome.items.size() && outcome.items[place].code == OutcomeCode::kOk &&
           !outcome.items[place].deduplicated;
  };
  const auto keep_follow_ups = [&](const std::vector<AddressedJob>& jobs, size_t first_place) {
    for (size_t i = 0; i < jobs.size(); ++i) {
      if (!is_new(first_place + i)) continue;
      const ItemOutcome& item = outcome.items[first_place + i];
      keep(item.job, item.is_outbox_entry ? jobs[i].bytes : jobs[i].payload);
    }
  };
  const CommandBody& body = current.command.command.body;
  if (std::holds_alternative<EnqueueCommand>(body)) {
    const std::string_view* payload = current.command.payloads.data();
    // An enqueue that is refused as a whole has no items.
    for (const ItemOutcome& item : outcome.items) {
      if (item.code == OutcomeCode::kOk && !item.deduplicated)
        current.payloads.push_back({item.job, *payload});
      ++payload;
    }
  } else if (const auto* tick = std::get_if<TickCommand>(&body)) {
    if (is_new(0)) keep(outcome.items[0].job, tick->payload);
  } else if (const auto* complete = std::get_if<CompleteCommand>(&body)) {
    keep_follow_ups(complete->follow_ups, 1);
    if (const size_t last = 1 + complete->follow_ups.size(); is_new(last)) {
      keep(outcome.items[last].job, complete->successor.value().job.payload);
    }
  } else if (const auto* pushed = std::get_if<SettlePushCommand>(&body)) {
    keep_follow_ups(pushed->follow_ups, 1);
  } else if (const auto* finish = std::get_if<FinishBatchCommand>(&body)) {
    keep_follow_ups(finish->follow_ups, 0);
  } else if (const auto* cancel = std::get_if<CancelChildrenCommand>(&body)) {
    keep_follow_ups(cancel->follow_ups, 0);
  } else if (const auto* send = std::get_if<SendCommand>(&body)) {
    keep_follow_ups(send->follow_ups, 0);
  } else if (outcome.code == OutcomeCode::kOk) {
    // The outcome names outbox entries, and may be that of an earlier transfer. After a refusal,
    // such as that of an ended session, the last arrivals may be those of an earlier command.
    const std::vector<Arrival>& arrivals = std::get<DeliverCommand>(body).arrivals;
    const TravelQueries travel(*parts_.machine);
    const std::vector<JobId>& jobs = travel.last_arrivals();
    CHECK_LE(jobs.size(), arrivals.size());
    for (size_t i = 0; i < jobs.size(); ++i) {
      if (jobs[i] != JobId()) keep(jobs[i], arrivals[i].job.payload);
    }
  }
  current.work.has_small_job |=
      current.payloads.size() > before && current.reader.last_bytes() < parts_.bulk_bytes;
}

PayloadRef Applier::PayloadInMemory(JobId job) const {
  const auto& fresh = current_->payloads;
  const auto* const found =
      std::lower_bound(fresh.begin(), fresh.end(), job,
                       [](const Current::Payload& payload, JobId id) { return payload.job < id; });
  if (found != fresh.end() && found->job == job) return {current_->entry.data, found->bytes};
  return parts_.overlay->FindPayload(job).value_or(PayloadRef());
}

void Applier::Drain() {
  parts_.machine->DrainChanges(parts_.overlay);
  if (!current_.has_value()) return;
  for (const Current::Payload& payload : current_->payloads) {
    parts_.overlay->AttachPayload(payload.job, current_->entry.data, payload.bytes);
  }
  current_->payloads.clear();
}

void Applier::Finish() {
  Drain();
  applied_.index = current_->entry.index;
  applied_.term = current_->entry.term;
  applied_.state_hash = parts_.machine->StateHash();
  applied_.installing = false;
  commands_applied_ += current_->outcomes.size();
  if (current_->marks_state) mark_ = {applied_.index, applied_.state_hash};
  if (current_->entry.type == EntryType::kConfiguration) {
    applied_.configuration = *current_->entry.data;
  }
  Applied applied{.position = {current_->entry.term, current_->entry.index},
                  .outcomes = std::move(current_->outcomes),
                  .payloads = std::move(current_->granted),
                  .work = current_->work};
  current_.reset();
  on_applied_(std::move(applied));
}

void Applier::Fetch(Needs needs, Purpose purpose, LoadDone done) {
  const uint64_t releases = parts_.overlay->releases();
  parts_.reader->Post([this, needs = std::move(needs), run = run_, releases, purpose,
                       done = std::move(done), snapshot = snapshot_]() mutable {
    const bool may_stop = purpose == Purpose::kRefill || purpose == Purpose::kLoad;
    bool stopped_early = false;
    absl::StatusOr<Loaded> loaded =
        FetchNeeds(*snapshot, parts_.shard, needs, may_stop ? &stopped_early : nullptr);
    snapshot.reset();
    parts_.executor->Post([this, loaded = std::move(loaded), needs = std::move(needs), run,
                           releases, purpose, stopped_early, done = std::move(done)]() mutable {
      const bool has_more = stopped_early && !failed_ && run == run_;
      Fetched(std::move(loaded), run, releases, std::move(needs), purpose);
      if (done) std::move(done)(has_more ? LoadEnd::kAmongDeletedRows : LoadEnd::kWhole);
    });
  });
}

void Applier::Fetched(absl::StatusOr<Loaded> loaded, uint64_t run, uint64_t releases, Needs needs,
                      Purpose purpose) {
  if (failed_ || run != run_) return;
  if (!loaded.ok()) return Fail(loaded.status());
  Drain();  // so that what the current entry has deleted is left out
  std::optional<Loaded> current = FilterLoaded(*std::move(loaded), releases, *parts_.overlay);
  if (purpose == Purpose::kPrefetch) --prefetching_;
  if (purpose == Purpose::kPrefetch || purpose == Purpose::kLoad) {
    if (current.has_value()) parts_.machine->Load(*std::move(current));
    return;
  }
  if (!current.has_value()) return Fetch(std::move(needs), purpose);
  parts_.machine->Load(*std::move(current));
  if (purpose == Purpose::kRefill) {
    refilling_ = false;
    if (std::exchange(refills_backlog_, false) && parts_.on_backlog_refilled) {
      parts_.on_backlog_refilled();
    }
    return;
  }
  awaiting_ = false;
  Run();
}

void Applier::Refill() {
  if (failed_ || stopped_ || refilling_) return;
  std::vector<Needs::Scan> scans = parts_.machine->WantsRefill(kRefillsMax);
  if (scans.empty()) return;
  refilling_ = true;
  refills_backlog_ = std::any_of(scans.begin(), scans.end(), [this](const Needs::Scan& scan) {
    return !FeedsHandOuts(*parts_.machine, scan.set);
  });
  Needs needs;
  needs.scans = std::move(scans);
  Fetch(std::move(needs), Purpose::kRefill);
}

void Applier::Load(Needs needs, LoadDone done) {
  Fetch(std::move(needs), Purpose::kLoad, std::move(done));
}

void Applier::SnapshotChanged() { snapshot_ = parts_.store->Snapshot(); }

void Applier::Fail(const absl::Status& status) {
  failed_ = true;
  on_fatal_(status);
}

}  // namespace holdfast
