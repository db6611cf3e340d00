#include "queue/machine.h"

#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "base/mutant.h"
#include "queue/commands/commands.h"
#include "queue/commands/departures.h"
#include "queue/commands/needs.h"
#include "queue/commands/warnings.h"
#include "queue/machine_parts.h"
#include "queue/model/group_rules.h"
#include "queue/model/pending.h"
#include "queue/model/request_content.h"
#include "queue/model/state_hash.h"
#include "queue/tables/request_share.h"

namespace holdfast {
namespace {

// True if a guard or a limit has stopped all of the command, so that a retry may succeed.
bool IsRefusalToForget(const Command& command, const Outcome& outcome, FeatureLevel level) {
  const OutcomeCode code = outcome.code;
  if (command.rejects.is_whole && outcome.items.empty() && code != OutcomeCode::kOk) return true;
  // A slot or a series must go on to its next number.
  if (level < kLevelOfGuards || command.request.in_slot() || command.request.in_series()) {
    return false;
  }
  if (code == OutcomeCode::kWarningRejected) return true;
  if (const auto* const kick = std::get_if<KickCommand>(&command.body)) {
    return kick->skips_doubles && outcome.number.jobs() == 0 && outcome.number.sleepers() > 0;
  }
  if (const auto* const enqueue = std::get_if<EnqueueCommand>(&command.body)) {
    return enqueue->edits != JobId() && code == OutcomeCode::kQueueFullBytes;
  }
  if (std::holds_alternative<SendCommand>(command.body)) {
    return code != OutcomeCode::kOk && code != OutcomeCode::kJobNotFound;
  }
  return std::holds_alternative<PurgeQueueCommand>(command.body) && code == OutcomeCode::kReserved;
}

// Carries out a command, and keeps its outcome for a repeat.
Outcome ExecuteAndKeep(const Command& command, RequestShare share, MachineParts* machine) {
  Outcome outcome =
      std::visit([=](const auto& body) { return Execute(body, machine); }, command.body);
  if (machine->notices.has_letters()) SendLetters(machine);
  // A retry with the same id must get another chance, but a copy of a forwarded command must not.
  if (command.request.has_session() ||
      !IsRefusalToForget(command, outcome, machine->globals.level())) {
    machine->answered.Keep(command.request, share, outcome, machine->now(),
                           RequestContentOf(command, machine->globals.level()));
  }
  machine->windows.EvictOutsideIfMany();
  return outcome;
}

// For a command that has warnings, or is a dry run.
Outcome ExecuteUnlessRejected(const Command& command, RequestShare share,
                              std::vector<CommandWarning> warnings, MachineParts* machine) {
  const auto is_allowed = [&](const CommandWarning& one) {
    return !command.rejects.Has(one.cause);
  };
  Outcome outcome;
  if (!std::ranges::all_of(warnings, is_allowed) && !MutantIs(Mutant::kRejectedCommandRuns)) {
    std::erase_if(warnings, is_allowed);
    outcome.code = OutcomeCode::kWarningRejected;
    outcome.number = OutcomeNumber::OfCause(warnings.front().cause);
    outcome.warnings = std::move(warnings);
  } else if (!command.rejects.is_dry_run) {
    outcome = ExecuteAndKeep(command, share, machine);
    const bool is_refused =
        outcome.code != OutcomeCode::kOk && outcome.code != OutcomeCode::kPartial;
    if (!is_refused) outcome.warnings = std::move(warnings);
    return outcome;
  }
  // A second copy of a forwarded command must not run after all.
  if (command.request.has_session()) {
    Outcome kept = outcome;
    kept.warnings.clear();
    machine->answered.Keep(command.request, share, kept, machine->now());
  }
  machine->windows.EvictOutsideIfMany();
  return outcome;
}

Outcome CompleteAndWarn(const Command& command, RequestShare share, MachineParts* machine) {
  Outcome outcome = ExecuteAndKeep(command, share, machine);
  WarnAfterComplete(std::get<CompleteCommand>(command.body), &outcome);
  return outcome;
}

// Carries out a command whose request has no answer yet.
Outcome ExecuteNew(const Command& command, RequestShare share, MachineParts* machine) {
  if (machine->globals.level() < kLevelOfWarnings) return ExecuteAndKeep(command, share, machine);
  if (std::holds_alternative<CompleteCommand>(command.body)) {
    return CompleteAndWarn(command, share, machine);
  }
  std::vector<CommandWarning> warnings = ForeseeWarnings(command, *machine);
  if (warnings.empty() && !command.rejects.is_dry_run)
    return ExecuteAndKeep(command, share, machine);
  return ExecuteUnlessRejected(command, share, std::move(warnings), machine);
}

// A remembered outcome answers only the jobs that it was for.
Outcome ReplayUnlessReused(const Command& command, Outcome replay, const MachineParts& machine) {
  const uint64_t content = RequestContentOf(command, machine.globals.level());
  if (!IsComparableContent(content)) return replay;
  const RequestIdentity& request = command.request;
  const uint64_t first =
      machine.answered.unique().ContentOf({request.digest_high, request.digest_low});
  if (!IsComparableContent(first) || first == content) return replay;
  Outcome reused = Refused(OutcomeCode::kRequestIdReused);
  const auto* const added = std::ranges::find(replay.items, OutcomeCode::kOk, &ItemOutcome::code);
  if (added != replay.items.end()) reused.number = OutcomeNumber::OfFirstJob(added->job);
  return reused;
}

// nullptr if there is no such set of jobs in memory.
const PagedSet::Tree* HotJobsOf(const SetRef& ref, const Tables& tables) {
  if (HasJobsOfGroup(ref.kind)) {
    const GroupNode* group = tables.FindGroupOf(ref);
    return group == nullptr ? nullptr : &group->hot(ref.kind);
  }
  const PagedSet* set = ref.kind == SetKind::kDedup ? nullptr : tables.FindSet(ref);
  return set == nullptr ? nullptr : &set->tree();
}

}  // namespace

MachineParts::MachineParts(const Machine::Options& options)
    : globals(options.shard, options.shards),
      outbox(options.shard, options.shards),
      dedups(&tables),
      windows({.window_jobs_max = options.window_jobs_max,
               .window_jobs_low = options.window_jobs_low,
               .hot_jobs_max = options.hot_jobs_max},
              &tables, &dedups),
      groups(&globals, &tables, &windows),
      lanes(&globals, &tables.queues, &outbox),
      lifecycle(&globals, &tables, &dedups, &windows, &groups, &lanes, &notices) {}

bool MachineParts::IsJobKnown(JobId id) const {
  return !globals.HasDrawn(id) || tables.jobs.Find(id) != nullptr || windows.IsAbsent(id);
}

LogTime MachineParts::NextDeadline() const {
  return std::min(NextCollection(), tables.pending.checks().Earliest());
}

LogTime MachineParts::NextCollection() const {
  const LogTime next = std::min(
      {tables.queues.deadlines().Earliest(), answered.Earliest(), tables.batches.Earliest()});
  return next.micros() < kPendingBase ? next : LogTime::Never();
}

bool MachineParts::HasGarbage() const {
  Holder holder;
  return !tables.purged.empty() || !tables.batches.cancelling().empty() ||
         tables.holders.FirstToCollect(&holder) || !retimings.empty();
}

Machine::Machine(const Options& options) : parts_(std::make_unique<MachineParts>(options)) {}
Machine::~Machine() = default;

// --- Commands.

Needs Machine::NeedsOf(const Command& command, LogTime now) const {
  return holdfast::NeedsOf(command, now, *parts_);
}

Outcome Machine::Apply(const Command& command, LogTime now) {
  parts_->globals.AdvanceTo(now);
  parts_->scope = command.scope;
  parts_->in_series = command.request.in_series();
  parts_->rejects = command.rejects;
  if (MutantIs(Mutant::kCompleteRepeated) &&
      std::holds_alternative<CompleteCommand>(command.body)) {
    return ExecuteNew({.request = {}, .body = command.body}, RequestShare(), parts_.get());
  }
  // A repeat's jobs may not be loaded, but then its share is not used.
  const bool has_share = command.request.has_digest() && level() >= kLevelOfRequestShares;
  const RequestShare share = has_share ? ShareOf(command, *parts_) : RequestShare();
  std::optional<Outcome> answer =
      parts_->answered.Answer(command.request, share, now, parts_->globals.settings(), level());
  if (!answer.has_value()) return ExecuteNew(command, share, parts_.get());
  if (answer->replayed) return ReplayUnlessReused(command, *std::move(answer), *parts_);
  return *std::move(answer);
}

// --- What is in memory.

void Machine::Load(Loaded loaded) { parts_->windows.Load(std::move(loaded)); }
std::vector<Needs::Scan> Machine::WantsRefill(size_t max) {
  return parts_->windows.StartRefills(max);
}
void Machine::CancelRefills() { parts_->windows.CancelRefills(); }
void Machine::Flushed(const std::vector<JobId>& jobs, const std::vector<DedupRef>& dedups,
                      FlushedPart part, const std::vector<GroupId>& groups) {
  parts_->windows.Flushed(jobs, dedups, groups, part);
}

// --- What follows from commands, beside their outcomes.

std::vector<std::string> Machine::TakeWakeups() { return parts_->tables.queues.TakeWakeups(); }
std::vector<EndedLease> Machine::TakeEndedLeases() { return parts_->notices.TakeEndedLeases(); }
LogTime Machine::NextDeadline() const { return parts_->NextDeadline(); }
bool Machine::HasGarbage() const { return parts_->HasGarbage(); }

// --- Queries: jobs and their sets.

const Job* Machine::FindHotJob(JobId id) const {
  const JobNode* node = parts_->tables.jobs.Find(id);
  return node == nullptr ? nullptr : &node->job;
}

bool Machine::IsJobKnown(JobId id) const { return parts_->IsJobKnown(id); }

bool Machine::IsAlive(const Job& job) const {
  return !IsHidden(job) && parts_->tables.queues.FindOwner(job) != nullptr;
}

SetRef Machine::StateSet(QueueId id, JobState state) const {
  const SetKind kind = static_cast<SetKind>(state);
  const QueueState* queue = parts_->tables.queues.Find(id);
  return queue == nullptr ? SetRef{kind, id, 0, Holder()} : queue->ref(kind);
}

std::vector<Job> Machine::HotRange(const SetRef& ref, SetKey from, size_t limit,
                                   SetOrder order) const {
  std::vector<Job> jobs;
  const PagedSet::Tree* const members = HotJobsOf(ref, parts_->tables);
  if (members == nullptr) return jobs;
  const auto copy = [&](auto place, auto end) {
    for (; place != end && jobs.size() < limit; ++place)
      jobs.push_back(parts_->tables.jobs.FindAt(*place)->job);
  };
  const PagedSet::Tree& tree = *members;
  if (order == SetOrder::kAscending) {
    copy(tree.lower_bound(from), tree.end());
  } else {
    copy(std::make_reverse_iterator(tree.upper_bound(from)), tree.rend());
  }
  return jobs;
}

bool Machine::IsFullyHot(const SetRef& ref) const {
  if (HasJobsOfGroup(ref.kind)) {
    const GroupNode* group = parts_->tables.FindGroupOf(ref);
    if (group == nullptr) return false;
    const GroupState state = CurrentStateOf(group->record, *FindQueue(ref.queue)->groups);
    const bool retries = ref.kind == SetKind::kGroupRetries;
    return group->hot(ref.kind).size() ==
           (retries ? state.retries : state.jobs_in(StateOfSet(ref.kind)));
  }
  const PagedSet* set = parts_->tables.FindSet(ref);
  return set == nullptr || set->complete();
}

const Job* Machine::Front(const SetRef& ref, bool* cold) const {
  const PagedSet* set = parts_->tables.FindSet(ref);
  *cold = set != nullptr && set->HeadUnknown();
  const SetKey* first = set == nullptr ? nullptr : set->First();
  if (first == nullptr || ref.kind == SetKind::kDedup) return nullptr;
  return &parts_->tables.jobs.FindAt(*first)->job;
}

// --- Queries: queues.

const QueueRecord* Machine::FindQueue(std::string_view name) const {
  const QueueTable& table = parts_->tables.queues.table();
  const QueueState* queue = name.starts_with(kLaneMark) ? table.FindLane(name) : table.Find(name);
  return queue == nullptr ? nullptr : &queue->record;
}

const QueueRecord* Machine::FindQueue(QueueId id) const {
  const QueueState* queue = parts_->tables.queues.Find(id);
  return queue == nullptr ? nullptr : &queue->record;
}

std::vector<std::string> Machine::ListQueues(std::string_view after, size_t limit) const {
  return parts_->tables.queues.table().Names(after, limit);
}

// --- Queries: the shard.

LogTime Machine::now() const { return parts_->now(); }
const RetryPolicy& Machine::default_retry() const { return parts_->globals.row().default_retry; }
FeatureLevel Machine::level() const { return parts_->globals.level(); }
const ClusterRecordRow& Machine::cluster_record() const { return parts_->cluster_record.row(); }
const Catalog& Machine::catalog() const { return parts_->catalog; }
const ScheduleTable& Machine::schedules() const { return parts_->schedules; }
bool Machine::Remembers(const RequestIdentity& request) const {
  return parts_->answered.Remembers(request, now());
}
std::vector<NodeRun> Machine::OpenRuns() const { return parts_->tables.holders.OpenRuns(); }
uint64_t Machine::LostIncarnation(NodeId node) const {
  return parts_->tables.holders.FindFloor(node).lost_incarnation;
}

Machine::Totals Machine::totals() const {
  const Tables& tables = parts_->tables;
  Totals totals;
  for (int state = 0; state < kJobStates; ++state) {
    totals.jobs_by_state[state] = tables.queues.totals().by_state[state];
  }
  totals.urgent_jobs = tables.queues.totals().urgent;
  totals.enqueued = parts_->globals.row().next_sequence - 1;
  totals.timeouts = parts_->notices.timeouts();
  totals.queues = tables.queues.table().size();
  totals.hot_jobs = tables.jobs.size();
  totals.garbage_jobs = tables.purged.jobs();
  totals.holders = tables.holders.size();
  totals.requests = parts_->answered.unique().size();
  totals.sessions = parts_->answered.sessions().size();
  totals.finished_jobs = tables.queues.totals().finished;
  totals.entries = parts_->outbox.load().jobs;
  totals.jobs_by_state[static_cast<int>(kHiddenState)] -= totals.entries + totals.finished_jobs;
  totals.entry_bytes = parts_->outbox.load().bytes;
  totals.outbox_traffic = parts_->outbox.row().traffic;
  totals.running_batches = tables.batches.running().size();
  return totals;
}

uint64_t Machine::StateHash() const {
  const MachineParts& parts = *parts_;
  RecordHash hash(11);
  hash.Add(parts.tables.queues.Hash(), parts.tables.holders.hash())
      .Add(parts.answered.unique().hash(), parts.answered.sessions().hash())
      .Add(HashOf(parts.globals.row()), parts.tables.purged.jobs());
  // States from before there were such records keep their hash.
  if (cluster_record().version > 0) hash.Add(HashOf(cluster_record()), 0);
  if (parts.globals.row().last_version > 0) hash.Add(parts.catalog.hash(), parts.schedules.hash());
  const uint64_t travel = parts.outbox.hash() + parts.tables.batches.Hash();
  if (travel != 0) hash.Add(0, travel);
  return hash.Finish();
}

}  // namespace holdfast
