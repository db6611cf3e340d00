#include "server/engine/queries/step_list_query.h"

#include <utility>

#include "absl/status/status.h"
#include "server/engine/shard/overlay/step_reader.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {
namespace {

void ReadStepsOfJob(ShardQueries* shard, const StepListQuery& query, JobView job, QueryDone done) {
  const ShardQueries::Parts& parts = shard->parts();
  QueryResult result = shard->ResultNow();
  if (!parts.machine->IsAlive(job.job) && !(query.with_outbox_entry && IsOutboxEntry(job.job)) &&
      !ShowAsFinished(*parts.machine, result.now, &job)) {
    return std::move(done)(shard->JobNotFound());
  }
  parts.applier->Drain();
  StepReader steps(parts.shard, job.job, query.first, *parts.overlay);
  result.jobs.push_back(std::move(job));
  if (steps.complete()) {
    result.step_rows = steps.TakeRows();
    return std::move(done)(std::move(result));
  }
  parts.reader->Post([steps = std::move(steps), snapshot = parts.applier->snapshot(),
                      result = std::move(result), done = std::move(done)]() mutable {
    const absl::Status status = steps.ReadStored(*snapshot);
    snapshot.reset();
    if (!status.ok()) return std::move(done)(FailedQuery(status));
    result.step_rows = steps.TakeRows();
    std::move(done)(std::move(result));
  });
}

}  // namespace

void StepListQuery::ReadAsync(ShardQueries* shard, QueryDone done) const {
  shard->FindJob(job, std::move(done), [query = *this, shard](JobView view, QueryDone then) {
    ReadStepsOfJob(shard, query, std::move(view), std::move(then));
  });
}

}  // namespace holdfast
