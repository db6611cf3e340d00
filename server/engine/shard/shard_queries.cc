#include "server/engine/shard/shard_queries.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "base/check.h"
#include "base/mutant.h"
#include "queue/history_queries.h"
#include "queue/model/history.h"
#include "queue/model/job_views.h"
#include "queue/model/retiming.h"
#include "queue/tables/outbox.h"
#include "server/engine/engine.h"
#include "server/engine/shard/answers.h"
#include "server/engine/shard/overlay/cold_reader.h"
#include "server/engine/shard/overlay/failure_reader.h"
#include "server/engine/shard/overlay/note_reader.h"
#include "server/engine/shard/topics.h"

namespace holdfast {
namespace {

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

}  // namespace

QueryTraits TraitsOfQuery(const Query& query) {
  return std::visit([](const auto& asked) { return asked.Traits(); }, query);
}

const QueueRecord* FindVisibleQueue(const Machine& machine, const std::string& name) {
  return name.starts_with(kLaneMark) ? nullptr : machine.FindQueue(name);
}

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

QueryResult ShardQueries::ResultNow() const {
  QueryResult result;
  result.now = TimeNow();
  return result;
}

QueryResult ShardQueries::JobNotFound() const {
  QueryResult result;
  result.code = OutcomeCode::kJobNotFound;
  result.now = machine_->now();
  return result;
}

template <class Asked>
void ShardQueries::Answer(const Asked& query, QueryDone done) {
  if (query.Traits().subject == QuerySubject::kJobs) {
    const absl::Status serves = parts_.leadership->CheckServes();
    if (!serves.ok()) return std::move(done)(FailedQuery(serves));
  }
  if constexpr (requires { query.ReadAsync(this, QueryDone()); }) {
    query.ReadAsync(this, std::move(done));
  } else {
    QueryResult result = ResultNow();
    query.Read(*machine_, &result);
    std::move(done)(std::move(result));
  }
}

void ShardQueries::Ask(Query query, QueryDone done) {
  CHECK(parts_.executor->IsCurrent());
  const QueryTraits traits = TraitsOfQuery(query);
  if (traits.stale ||
      (MutantIs(Mutant::kBarrierWithoutRead) && traits.replica == QueryReplica::kLeader)) {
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
  if (!parts_.leadership->serves()) return std::move(done)(parts_.leadership->CheckServes());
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
    const bool takes_turns = std::ranges::any_of(queues, wants_turns);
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

void ShardQueries::FindJob(JobId id, QueryDone done, JobFound then) {
  if (const Job* job = machine_->FindHotJob(id); job != nullptr) {
    return std::move(then)(lists_.ViewOf(*job), std::move(done));
  }
  if (machine_->IsJobKnown(id) || parts_.overlay->IsDirty(id))
    return std::move(done)(JobNotFound());
  Needs needs;
  needs.jobs.push_back(id);
  RowsRead answer = [this, id, then = std::move(then)](std::optional<Loaded> rows,
                                                       QueryDone finish) mutable {
    // The job has changed meanwhile, so what was read is out of date.
    if (!rows.has_value() || parts_.overlay->IsDirty(id)) {
      return FindJob(id, std::move(finish), std::move(then));
    }
    if (rows->jobs.empty()) return std::move(finish)(JobNotFound());
    std::move(then)(lists_.ViewOf(rows->jobs.front(), rows->groups), std::move(finish));
  };
  ReadCold(std::move(needs), std::move(done), std::move(answer));
}

QueryDone ShardQueries::AddSideRows(QueryResult* result, JobDetails wanted, QueryDone done) {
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

void ShardQueries::CompleteJobs(QueryResult result, JobDetails details, QueryDone done) {
  done = AddSideRows(&result, details, std::move(done));
  ShowNewRetentions(*machine_, &result);
  WantedPayloads wanted;
  for (size_t i = 0; i < result.jobs.size() && details.payloads; ++i) {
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

}  // namespace holdfast
