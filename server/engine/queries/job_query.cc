#include "server/engine/queries/job_query.h"

#include <utility>

#include "server/engine/shard/shard_queries.h"

namespace holdfast {

void JobQuery::ReadAsync(ShardQueries* shard, QueryDone done) const {
  shard->FindJob(job, std::move(done), [query = *this, shard](JobView view, QueryDone then) {
    query.ReadFound(shard, std::move(view), std::move(then));
  });
}

void JobQuery::ReadFound(ShardQueries* shard, JobView view, QueryDone done) const {
  QueryResult result = shard->ResultNow();
  if (!shard->machine().IsAlive(view.job) && !(with_outbox_entry && IsOutboxEntry(view.job)) &&
      !(with_finished && ShowAsFinished(shard->machine(), result.now, &view))) {
    return std::move(done)(shard->JobNotFound());
  }
  result.jobs.push_back(std::move(view));
  shard->CompleteJobs(std::move(result),
                      {.failures_max = failures_max, .notes = with_note, .payloads = with_payload},
                      std::move(done));
}

}  // namespace holdfast
