#include "server/engine/queries/job_key_query.h"

#include <optional>
#include <utility>

#include "queue/key_queries.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {
namespace {

// Responds with the newest job that the key names. `rows`: the stored rows that were just read.
void FindJobByKey(ShardQueries* shard, const JobKeyQuery& query, const Loaded& rows,
                  QueryDone done) {
  const QueueRecord* const queue = FindVisibleQueue(shard->machine(), query.queue);
  if (queue == nullptr) return std::move(done)(shard->JobNotFound());
  KeySearch search = KeyQueries(shard->machine())
                         .Search(queue->id, query.dedup_key, DoneFirst{query.with_finished},
                                 shard->TimeNow(), rows);
  if (!search.needs.empty()) {
    const auto again = [shard, query](std::optional<Loaded> read, QueryDone then) {
      FindJobByKey(shard, query, std::move(read).value_or(Loaded()), std::move(then));
    };
    return shard->ReadCold(std::move(search.needs), std::move(done), again);
  }
  // An enqueue would find a key free that is only held in reserve.
  if (search.job == nullptr || HoldsKeyInReserve(*search.job)) {
    return std::move(done)(shard->JobNotFound());
  }
  const JobQuery by_id = {.job = search.job->id,
                          .failures_max = query.failures_max,
                          .with_finished = query.with_finished,
                          .with_note = query.with_note,
                          .with_payload = query.with_payload};
  by_id.ReadFound(shard, shard->lists()->ViewOf(*search.job, rows.groups), std::move(done));
}

}  // namespace

void JobKeyQuery::ReadAsync(ShardQueries* shard, QueryDone done) const {
  FindJobByKey(shard, *this, {}, std::move(done));
}

}  // namespace holdfast
