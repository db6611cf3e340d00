#include "server/engine/queries/job_list_query.h"

#include <cstddef>
#include <cstdint>
#include <utility>
#include <vector>

#include "queue/group_queries.h"
#include "queue/model/group_record.h"
#include "server/engine/shard/shard_queries.h"

namespace holdfast {
namespace {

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

void FinishJobList(ShardQueries* shard, const JobListQuery& query, QueryResult result,
                   QueryDone done) {
  const ShardQueries::Parts& parts = shard->parts();
  result.now = shard->TimeNow();
  if (query.finished && FindVisibleQueue(*parts.machine, query.queue) != nullptr) {
    result.code = OutcomeCode::kOk;  // also if it has no history
  }
  if (!result.status.ok() || result.code != OutcomeCode::kOk) {
    return std::move(done)(std::move(result));
  }
  CutJobPage(query, &result);
  if (!result.jobs.empty()) result.last = ListKeyOf(result.jobs.back().job);
  result.last_job = JobId(parts.machine->totals().enqueued * parts.shards + parts.shard.value());
  result.applied_time = parts.machine->now();
  shard->CompleteJobs(std::move(result),
                      {.failures_max = query.failures_max,
                       .notes = query.with_notes,
                       .payloads = query.payload_bytes_max > 0},
                      std::move(done));
}

void ListJobsInOrder(ShardQueries* shard, const JobListQuery& query, QueryDone done) {
  done = [shard, query, then = std::move(done)](QueryResult result) mutable {
    FinishJobList(shard, query, std::move(result), std::move(then));
  };
  ShardLists::JobPage page = {.queue = query.queue,
                              .kind = static_cast<SetKind>(query.state),
                              .after = query.after,
                              .order = query.order,
                              .limit = query.limit,
                              .finished = query.finished};
  if (query.group.empty()) return shard->lists()->FindJobs(std::move(page), std::move(done));
  page.kind = GroupSetKindOf(query.state);
  shard->lists()->FindGroups(
      {.queue = query.queue, .scan = {.prefix = query.group, .limit = 1}},
      [shard, page = std::move(page), name = query.group, done = std::move(done)](
          QueryResult result, const std::vector<GroupRecord>& groups) mutable {
        result.more = false;
        if (groups.empty() || groups[0].name != name) {
          return std::move(done)(std::move(result));
        }
        page.group = groups[0].id;
        shard->lists()->FindJobs(std::move(page), std::move(done));
      });
}

// `loads_left`: how often it may still fetch rows before it responds as a list.
void ListJobInTurn(ShardQueries* shard, const JobListQuery& query, int loads_left, QueryDone done) {
  const Machine& machine = shard->machine();
  const QueueRecord* queue = machine.FindQueue(query.queue);
  if (queue == nullptr || queue->groups.empty() || query.state != JobState::kReady) {
    return ListJobsInOrder(shard, query, std::move(done));
  }
  GroupQueries::NextJobs next = GroupQueries(machine).NextInTurn(queue->id, 1, machine.now());
  if (!next.missing.empty() && loads_left > 0) {
    auto again = [shard, query, loads_left, done = std::move(done)](Applier::LoadEnd end) mutable {
      if (end == Applier::LoadEnd::kWhole) --loads_left;
      ListJobInTurn(shard, query, loads_left, std::move(done));
    };
    return shard->parts().applier->Load(std::move(next.missing), std::move(again));
  }
  if (next.jobs.empty() || !next.missing.empty()) {
    return ListJobsInOrder(shard, query, std::move(done));
  }
  QueryResult result;
  result.jobs.push_back(shard->lists()->ViewOf(next.jobs.front()));
  FinishJobList(shard, query, std::move(result), std::move(done));
}

}  // namespace

void JobListQuery::ReadAsync(ShardQueries* shard, QueryDone done) const {
  if (!in_turn) return ListJobsInOrder(shard, *this, std::move(done));
  ListJobInTurn(shard, *this, ShardQueries::kLoadsForTurnMax, std::move(done));
}

}  // namespace holdfast
