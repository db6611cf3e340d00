#include "server/engine/shard/shard_queries.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "base/check.h"
#include "base/mutant.h"
#include "queue/group_queries.h"
#include "queue/history_queries.h"
#include "queue/key_queries.h"
#include "queue/model/history.h"
#include "queue/model/job_views.h"
#include "queue/model/retiming.h"
#include "queue/model/workflow.h"
#include "queue/tables/catalog.h"
#include "queue/tables/outbox.h"
#include "queue/tables/schedule_table.h"
#include "server/engine/engine.h"
#include "server/engine/shard/answers.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/engine/shard/overlay/failure_reader.h"
#include "server/engine/shard/overlay/note_reader.h"
#include "server/engine/shard/overlay/step_reader.h"
#include "server/engine/shard/topics.h"
#include "server/engine/shard/travel_lists.h"

namespace holdfast {
namespace {

QueryResult NotFound(OutcomeCode code, LogTime now) {
  QueryResult result;
  result.code = code;
  result.now = now;
  return result;
}

// A lane shows only in a list of its jobs.
const QueueRecord* FindVisibleQueue(const Machine& machine, const std::string& name) {
  return name.starts_with(kLaneMark) ? nullptr : machine.FindQueue(name);
}

void AddQueueWithHistory(const Machine& machine, const QueueRecord& queue, QueryResult* result) {
  QueueRecord& added = result->queues.emplace_back(queue);
  if (const QueueRecord* history = HistoryQueries(machine).FindHistory(queue.name)) {
    added.finished.Mutable() = TotalsOfHistory(*history);
  }
}

// False unless the job has a record at `now`. An outbox entry becomes the record that it will
// leave.
bool ShowAsFinished(const Machine& machine, LogTime now, JobView* view) {
  Job& job = view->job;
  const QueueRecord* queue = HistoryQueries(machine).FindQueueOfFinished(job);
  if (queue == nullptr) return false;
  if (!IsOutboxEntry(job)) return now < AsFinished(job).record_expiry();
  const LogTime end = std::max(now, AsOutboxEntry(job).departure());
  job.travel = Travel::kNone;
  if (!IsChild(job)) job.part_of = {};
  AsFinished(job).set_record_expiry(EndOfRecord(end, KeepOf(job, queue->options)));
  view->queue = queue->name;
  view->keeps_record = true;
  return true;
}

// The rows of jobs that a retiming has not reached yet have their old expiry.
void ShowNewRetentions(const Machine& machine, QueryResult* result) {
  for (JobView& view : result->jobs) {
    const QueueRecord* const queue = machine.FindQueue(view.job.queue);
    if (queue != nullptr) view.job.expires = ExpiryOf(view.job, *queue);
  }
}

void NameGroupsAndBatchesOfFinished(QueryResult* result) {
  for (JobView& view : result->jobs) {
    if (!IsFinished(view.job) || !view.note.has_value()) continue;
    view.group = view.note->group;
    view.batch = view.note->batch;
  }
}

// Shortens a page of jobs to its bound in bytes.
void CutJobPage(const JobListQuery& query, QueryResult* result) {
  constexpr uint64_t kNoteBytesMax = 4 << 20;
  const bool has_payloads = query.payload_bytes_max != 0;
  const uint64_t bytes_max = has_payloads ? query.payload_bytes_max : kNoteBytesMax;
  uint64_t bytes = 0;
  for (size_t i = 0; i < result->jobs.size(); ++i) {
    const Job& job = result->jobs[i].job;
    if (has_payloads) bytes += CountedBytesOf(job) - job.note_bytes - job.kin.step_bytes;
    if (query.with_notes) bytes += job.note_bytes;
    if (i > 0 && bytes > bytes_max) {
      result->more = true;
      result->jobs.resize(i);
    }
  }
}

// The turn, the group's job, and perhaps the job after it.
constexpr int kLoadsForTurnMax = 3;

}  // namespace

QueryResult ShardQueries::ResultNow() {
  QueryResult result;
  result.now = parts_.leadership->Now();
  return result;
}

void ShardQueries::Ask(Query query, QueryDone done) {
  CHECK(parts_.executor->IsCurrent());
  if (std::visit([](const auto& asked) { return asked.stale; }, query) ||
      (MutantIs(Mutant::kBarrierWithoutRead) &&
       std::holds_alternative<StandbyBarrierQuery>(query))) {
    if (parts_.applier->stopped()) {
      return std::move(done)(FailedQuery(absl::UnavailableError("the shard is starting")));
    }
    return std::visit([&](const auto& asked) { Answer(asked, std::move(done)); }, query);
  }
  parts_.barriers->AfterBarrier(
      [this, query = std::move(query), done = std::move(done)](const absl::Status& status) mutable {
        if (!status.ok()) return std::move(done)(FailedQuery(status));
        std::visit([&](const auto& asked) { Answer(asked, std::move(done)); }, query);
      });
}

void ShardQueries::AskUnlessVacant(Query query, QueryDone done) {
  Ask(std::move(query), [this, vacancies = parts_.applier->vacancies(),
                         done = std::move(done)](QueryResult result) mutable {
    // Another thread only adds stored rows to jobs that the replica had.
    if (parts_.executor->IsCurrent() && (parts_.applier->vacancies() != vacancies ||
                                         parts_.applier->applied().index == LogIndex())) {
      result = FailedQuery(absl::UnavailableError("the node has no replica of the shard"));
    }
    std::move(done)(std::move(result));
  });
}

void ShardQueries::AskProspect(ProspectQuery query, ProspectDone done) {
  CHECK(parts_.executor->IsCurrent());
  // Shards compare their jobs by age, so a job at the back would keep the other shards waiting.
  const auto wants_turns = [this](const std::string& name) {
    const QueueRecord* const queue = machine_->FindQueue(name);
    if (queue == nullptr) return false;
    if (!queue->groups.empty()) return true;
    if (queue->options.back_after_attempts == 0) return false;
    bool cold = false;
    const Job* const next = machine_->Front(machine_->StateSet(queue->id, JobState::kReady), &cold);
    return next != nullptr && IsAtBack(*next);
  };
  OfferDone answer = [this, request = query.request, wants_turns, queues = query.queues,
                      max = query.max,
                      done = std::move(done)](absl::StatusOr<Offer> offer) mutable {
    if (!offer.ok()) return std::move(done)(offer.status());
    const bool takes_turns =
        machine_->level() >= kLevelOfQueueTurns && std::ranges::any_of(queues, wants_turns);
    uint64_t set_aside = 0;
    for (const std::string& queue : queues) set_aside += SetAsideJobs(*machine_, queue);
    std::move(done)(Prospect{*std::move(offer), machine_->Remembers(request), takes_turns,
                             static_cast<uint32_t>(std::min<uint64_t>(set_aside, max))});
  };
  if (parts_.leadership->leading()) {
    return LoadOffer(std::move(query.queues), query.max, kLoadsForTurnMax, std::move(answer));
  }
  // This replica may be behind: it may see jobs that are gone, and miss new ones.
  parts_.barriers->AfterBarrier([this, query = std::move(query),
                                 answer = std::move(answer)](const absl::Status& status) mutable {
    if (!status.ok()) return std::move(answer)(status);
    LoadOffer(std::move(query.queues), query.max, kLoadsForTurnMax, std::move(answer));
  });
}

void ShardQueries::AnswerNothingReady(ExecuteDone done) {
  parts_.barriers->AfterBarrier([this, done = std::move(done)](const absl::Status& status) mutable {
    std::move(done)(status.ok() ? NothingReady(parts_.applier->applied().index)
                                : FailedResult(status));
  });
}

// The caller compares the best jobs of several shards, so those must be in memory, as they must be
// for a reserve.
void ShardQueries::LoadOffer(std::vector<std::string> queues, uint32_t max, int loads_left,
                             OfferDone done) {
  std::erase_if(queues, [this](const std::string& each) { return IsClosedTopic(*machine_, each); });
  Command command;
  auto& reserve = command.body.emplace<ReserveCommand>();
  reserve.queues.assign(queues.begin(), queues.end());
  reserve.max = max;
  const LogTime now = parts_.leadership->Now();
  Needs needs = machine_->NeedsOf(command, now);
  if (needs.empty()) return std::move(done)(OfferNow(*machine_, queues, max, now));
  const auto is_of_groups = [](const Needs::Scan& scan) {
    return scan.set.kind >= SetKind::kGroupReady;
  };
  const bool more =
      loads_left > 1 && std::any_of(needs.scans.begin(), needs.scans.end(), is_of_groups);
  parts_.applier->Load(
      std::move(needs), [this, queues = std::move(queues), max, now, more, loads_left,
                         done = std::move(done)](Applier::LoadEnd end) mutable {
        if (end == Applier::LoadEnd::kAmongDeletedRows) {
          return LoadOffer(std::move(queues), max, loads_left, std::move(done));
        }
        if (more) return LoadOffer(std::move(queues), max, loads_left - 1, std::move(done));
        std::move(done)(OfferNow(*machine_, queues, max, now));
      });
}

void ShardQueries::ReadCold(Needs needs, QueryDone done, RowsRead then) {
  parts_.reader->Post([this, needs = std::move(needs), snapshot = parts_.applier->snapshot(),
                       releases = parts_.overlay->releases(), done = std::move(done),
                       then = std::move(then)]() mutable {
    absl::StatusOr<Loaded> loaded = FetchNeeds(*snapshot, parts_.shard, needs);
    snapshot.reset();
    parts_.executor->Post([this, releases, loaded = std::move(loaded), done = std::move(done),
                           then = std::move(then)]() mutable {
      if (!loaded.ok()) return std::move(done)(FailedQuery(loaded.status()));
      parts_.applier->Drain();
      std::move(then)(FilterLoaded(*std::move(loaded), releases, *parts_.overlay), std::move(done));
    });
  });
}

template <class Asked>
void ShardQueries::FindJob(const Asked& query, JobId id, QueryDone done) {
  if (const Job* job = machine_->FindHotJob(id); job != nullptr) {
    return AnswerJob(query, lists_.ViewOf(*job), std::move(done));
  }
  if (machine_->IsJobKnown(id) || parts_.overlay->IsDirty(id)) {
    return std::move(done)(NotFound(OutcomeCode::kJobNotFound, machine_->now()));
  }
  Needs needs;
  needs.jobs.push_back(id);
  RowsRead answer = [this, query, id](std::optional<Loaded> rows, QueryDone then) {
    // The job has changed meanwhile, so what was read is out of date.
    if (!rows.has_value() || parts_.overlay->IsDirty(id)) return Answer(query, std::move(then));
    if (rows->jobs.empty()) {
      return std::move(then)(NotFound(OutcomeCode::kJobNotFound, machine_->now()));
    }
    AnswerJob(query, lists_.ViewOf(rows->jobs.front(), rows->groups), std::move(then));
  };
  ReadCold(std::move(needs), std::move(done), std::move(answer));
}

void ShardQueries::Answer(const JobQuery& query, QueryDone done) {
  FindJob(query, query.job, std::move(done));
}

void ShardQueries::Answer(const JobKeyQuery& query, QueryDone done) {
  FindByKey(query, {}, std::move(done));
}

void ShardQueries::FindByKey(const JobKeyQuery& query, const Loaded& rows, QueryDone done) {
  const QueueRecord* const queue = FindVisibleQueue(*machine_, query.queue);
  KeySearch search;
  if (queue != nullptr)
    search = KeyQueries(*machine_).Search(queue->id, query.dedup_key,
                                          DoneFirst{query.with_finished}, TimeNow(), rows);
  if (!search.needs.empty()) {
    RowsRead again = [this, query](std::optional<Loaded> read, QueryDone then) {
      FindByKey(query, std::move(read).value_or(Loaded()), std::move(then));
    };
    return ReadCold(std::move(search.needs), std::move(done), std::move(again));
  }
  if (search.job == nullptr) {
    return std::move(done)(NotFound(OutcomeCode::kJobNotFound, machine_->now()));
  }
  AnswerJob(query, lists_.ViewOf(*search.job, rows.groups), std::move(done));
}

void ShardQueries::AnswerJob(const JobKeyQuery& query, JobView job, QueryDone done) {
  // An enqueue would find this key free.
  if (HoldsKeyInReserve(job.job)) {
    return std::move(done)(NotFound(OutcomeCode::kJobNotFound, machine_->now()));
  }
  const JobQuery by_id = {.job = job.job.id,
                          .failures_max = query.failures_max,
                          .with_finished = query.with_finished,
                          .with_note = query.with_note,
                          .with_payload = query.with_payload};
  AnswerJob(by_id, std::move(job), std::move(done));
}

void ShardQueries::AnswerJob(const JobQuery& query, JobView job, QueryDone done) {
  QueryResult result = ResultNow();
  if (!machine_->IsAlive(job.job) && !(query.with_outbox_entry && IsOutboxEntry(job.job)) &&
      !(query.with_finished && ShowAsFinished(*machine_, result.now, &job))) {
    return std::move(done)(NotFound(OutcomeCode::kJobNotFound, machine_->now()));
  }
  result.jobs.push_back(std::move(job));
  QueryDone finish = AddSideRows(
      &result, {.failures_max = query.failures_max, .notes = query.with_note}, std::move(done));
  AddPayloads(std::move(result), query.with_payload ? UINT64_MAX : 0, std::move(finish));
}

void ShardQueries::Answer(const StepListQuery& query, QueryDone done) {
  FindJob(query, query.job, std::move(done));
}

void ShardQueries::AnswerJob(const StepListQuery& query, JobView job, QueryDone done) {
  QueryResult result = ResultNow();
  if (!machine_->IsAlive(job.job) && !(query.with_outbox_entry && IsOutboxEntry(job.job)) &&
      !ShowAsFinished(*machine_, result.now, &job)) {
    return std::move(done)(NotFound(OutcomeCode::kJobNotFound, machine_->now()));
  }
  parts_.applier->Drain();
  StepReader steps(parts_.shard, job.job, query.first, *parts_.overlay);
  result.jobs.push_back(std::move(job));
  if (steps.complete()) {
    result.step_rows = steps.TakeRows();
    return std::move(done)(std::move(result));
  }
  parts_.reader->Post([steps = std::move(steps), snapshot = parts_.applier->snapshot(),
                       result = std::move(result), done = std::move(done)]() mutable {
    const absl::Status status = steps.ReadStored(*snapshot);
    snapshot.reset();
    if (!status.ok()) return std::move(done)(FailedQuery(status));
    result.step_rows = steps.TakeRows();
    std::move(done)(std::move(result));
  });
}

void ShardQueries::Answer(const JobListQuery& query, QueryDone done) {
  if (query.in_turn) return AnswerInTurn(query, kLoadsForTurnMax, std::move(done));
  lists_.ListJobs(query, [this, query, done = std::move(done)](QueryResult result) mutable {
    FinishList(query, std::move(result), std::move(done));
  });
}

void ShardQueries::AnswerInTurn(JobListQuery query, int loads_left, QueryDone done) {
  query.in_turn = false;
  const QueueRecord* queue = machine_->FindQueue(query.queue);
  if (queue == nullptr || queue->groups.empty() || query.state != JobState::kReady) {
    return Answer(query, std::move(done));
  }
  GroupQueries::NextJobs next = GroupQueries(*machine_).NextInTurn(queue->id, 1, machine_->now());
  if (!next.missing.empty() && loads_left > 0) {
    return parts_.applier->Load(std::move(next.missing),
                                [this, query = std::move(query), loads_left,
                                 done = std::move(done)](Applier::LoadEnd end) mutable {
                                  if (end == Applier::LoadEnd::kWhole) --loads_left;
                                  AnswerInTurn(std::move(query), loads_left, std::move(done));
                                });
  }
  if (next.jobs.empty() || !next.missing.empty()) return Answer(query, std::move(done));
  QueryResult result;
  result.jobs.push_back(lists_.ViewOf(next.jobs.front()));
  FinishList(query, std::move(result), std::move(done));
}

void ShardQueries::Answer(const GroupListQuery& query, QueryDone done) {
  const LogTime now = parts_.leadership->Now();
  if (FindVisibleQueue(*machine_, query.queue) == nullptr) {
    return std::move(done)(NotFound(OutcomeCode::kQueueNotFound, now));
  }
  lists_.ListGroups(query, now, [now, done = std::move(done)](QueryResult result) mutable {
    result.now = now;
    std::move(done)(std::move(result));
  });
}

void ShardQueries::FinishList(const JobListQuery& query, QueryResult result, QueryDone done) {
  result.now = parts_.leadership->Now();
  if (query.finished && FindVisibleQueue(*machine_, query.queue) != nullptr) {
    result.code = OutcomeCode::kOk;  // also if it has no history
  }
  if (!result.status.ok() || result.code != OutcomeCode::kOk)
    return std::move(done)(std::move(result));
  CutJobPage(query, &result);
  if (!result.jobs.empty()) result.last = ListKeyOf(result.jobs.back().job);
  result.last_job = JobId(machine_->totals().enqueued * parts_.shards + parts_.shard.value());
  result.applied_time = machine_->now();
  QueryDone finish = AddSideRows(
      &result, {.failures_max = query.failures_max, .notes = query.with_notes}, std::move(done));
  AddPayloads(std::move(result), query.payload_bytes_max, std::move(finish));
}

QueryDone ShardQueries::AddSideRows(QueryResult* result, SideRows wanted, QueryDone done) {
  // An entry that waits for rows halfway has records and payloads that the overlay still lacks.
  parts_.applier->Drain();
  FailureReader failures(parts_.shard);
  NoteReader notes(parts_.shard);
  for (JobView& view : result->jobs) {
    failures.Add(view.job, wanted.failures_max, *parts_.overlay, &view.failures);
    if (wanted.notes) notes.Add(view.job, *parts_.overlay, &view.note);
  }
  if (failures.complete() && notes.complete()) {
    NameGroupsAndBatchesOfFinished(result);
    return done;
  }
  QueryDone read = [failures = std::move(failures), notes = std::move(notes),
                    snapshot = parts_.applier->snapshot(),
                    done = std::move(done)](QueryResult answer) mutable {
    // A failed answer has no jobs to fill in.
    absl::Status status = answer.status.ok() ? failures.ReadStored(*snapshot) : answer.status;
    if (status.ok()) status = notes.ReadStored(*snapshot);
    snapshot.reset();
    NameGroupsAndBatchesOfFinished(&answer);
    std::move(done)(status.ok() ? std::move(answer) : FailedQuery(status));
  };
  return [this, read = std::move(read)](QueryResult answer) mutable {
    if (!parts_.executor->IsCurrent()) return std::move(read)(std::move(answer));
    parts_.reader->Post([read = std::move(read), answer = std::move(answer)]() mutable {
      std::move(read)(std::move(answer));
    });
  };
}

void ShardQueries::AddPayloads(QueryResult result, uint64_t payload_bytes_max, QueryDone done) {
  ShowNewRetentions(*machine_, &result);
  WantedPayloads wanted;
  for (size_t i = 0; i < result.jobs.size() && payload_bytes_max > 0; ++i) {
    JobView& view = result.jobs[i];
    if (std::optional<PayloadRef> payload = parts_.overlay->FindPayload(view.job.id);
        payload.has_value()) {
      view.payload = *std::move(payload);
    } else {
      wanted.Add(view.job, &view.payload);
    }
  }
  if (wanted.queries.empty()) return std::move(done)(std::move(result));
  parts_.payloads->Read(std::move(wanted), [result = std::move(result), done = std::move(done)](
                                               const absl::Status& status) mutable {
    std::move(done)(status.ok() ? std::move(result) : FailedQuery(status));
  });
}

void ShardQueries::Answer(const QueueQuery& query, QueryDone done) {
  const QueueRecord* queue = FindVisibleQueue(*machine_, query.queue);
  if (queue == nullptr) {
    return std::move(done)(NotFound(OutcomeCode::kQueueNotFound, machine_->now()));
  }
  QueryResult result = ResultNow();
  result.default_retry = machine_->default_retry();
  AddQueueWithHistory(*machine_, *queue, &result);
  std::move(done)(std::move(result));
}

void ShardQueries::Answer(const QueueListQuery& query, QueryDone done) {
  QueryResult result = ResultNow();
  result.default_retry = machine_->default_retry();
  // Names before the prefix are skipped by starting just before it.
  const bool behind = query.after >= query.prefix;
  std::string after = behind ? query.after : query.prefix;
  if (!behind && !query.prefix.empty() && FindVisibleQueue(*machine_, query.prefix) != nullptr) {
    AddQueueWithHistory(*machine_, *machine_->FindQueue(query.prefix), &result);
  }
  const std::vector<std::string> names = machine_->ListQueues(after, size_t{query.limit} + 1);
  result.queues.reserve(names.size() + 1);
  for (const std::string& name : names) {
    if (!name.starts_with(query.prefix)) break;
    AddQueueWithHistory(*machine_, *machine_->FindQueue(name), &result);
  }
  if (result.queues.size() > query.limit) {
    result.queues.resize(query.limit);
    result.more = true;
  }
  std::move(done)(std::move(result));
}

void ShardQueries::Answer(const TotalsQuery&, QueryDone done) {
  QueryResult result = ResultNow();
  result.totals = machine_->totals();
  result.default_retry = machine_->default_retry();
  std::move(done)(std::move(result));
}

void ShardQueries::Answer(const ClusterRecordQuery&, QueryDone done) {
  QueryResult result = ResultNow();
  result.cluster_record = machine_->cluster_record();
  std::move(done)(std::move(result));
}

void ShardQueries::Answer(const StandbyBarrierQuery& query, QueryDone done) {
  using Patience = StandbyBarrier::Patience;
  const Patience patience = query.is_urgent ? Patience::kShort : Patience::kUsual;
  parts_.barriers->AfterStandbys(
      patience, [done = std::move(done)](const absl::Status& status) mutable {
        std::move(done)(status.ok() ? QueryResult() : FailedQuery(status));
      });
}

void ShardQueries::Answer(const CatalogQuery& query, QueryDone done) {
  QueryResult result = ResultNow();
  result.catalog_stamp = machine_->catalog().StampOf(query.prefix);
  const Catalog::Rows& rows = machine_->catalog().rows();
  auto row =
      query.after < query.prefix ? rows.lower_bound(query.prefix) : rows.upper_bound(query.after);
  for (size_t bytes = 0; row != rows.end() && row->first.starts_with(query.prefix); ++row) {
    result.more = result.catalog.size() >= query.limit || bytes >= kRowPageBytesMax;
    if (result.more) break;
    result.catalog.push_back({row->first, row->second.version, row->second.value});
    bytes += row->second.value.size();
  }
  std::move(done)(std::move(result));
}

void ShardQueries::Answer(const ScheduleQuery& query, QueryDone done) {
  QueryResult result = ResultNow();
  const ScheduleKey key = {query.queue, query.name};
  if (const ScheduleRow* row = machine_->schedules().Find(key)) {
    result.schedules.push_back({key, *row});
  } else {
    result.code = OutcomeCode::kScheduleNotFound;
  }
  std::move(done)(std::move(result));
}

void ShardQueries::Answer(const ScheduleListQuery& query, QueryDone done) {
  QueryResult result = ResultNow();
  const ScheduleTable::ByName& rows = machine_->schedules().by_name();
  auto row = rows.upper_bound(std::max(query.after, ScheduleKey{.queue = query.queue}));
  for (size_t bytes = 0; row != rows.end(); ++row) {
    if (!query.queue.empty() && row->first.queue != query.queue) break;
    result.more = result.schedules.size() >= query.limit || bytes >= kRowPageBytesMax;
    if (result.more) break;
    result.schedules.push_back({row->first, row->second});
    bytes += row->second.spec.size();
  }
  std::move(done)(std::move(result));
}

void ShardQueries::Answer(const BatchListQuery& query, QueryDone done) {
  QueryResult result = ResultNow();
  ListShardBatches(*machine_, query, &result);
  std::move(done)(std::move(result));
}

void ShardQueries::Answer(const LaneListQuery& query, QueryDone done) {
  QueryResult result = ResultNow();
  ListShardLanes(*machine_, query, &result);
  std::move(done)(std::move(result));
}

void ShardQueries::Answer(const ReplicasQuery&, QueryDone done) {
  QueryResult result = ResultNow();
  const AppliedRow& applied = parts_.applier->applied();
  result.replicas.push_back({.shard = parts_.shard,
                             .leading = parts_.leadership->leading(),
                             .applied = applied.index,
                             .state_hash = applied.state_hash});
  std::move(done)(std::move(result));
}

}  // namespace holdfast
