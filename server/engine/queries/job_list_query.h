// The jobs of one queue in one state, in their set's order, after `after` (exclusive).
// Default-constructed `after`: from the first.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_JOB_LIST_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_JOB_LIST_QUERY_H_

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/types.h"
#include "queue/model/job.h"
#include "server/engine/queries/job_query.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct JobPagePart {
  SetKey last;           // pass as `after` for the next page
  JobId last_job;        // later jobs have higher ids
  LogTime applied_time;  // later changes are not before this
};
using JobListResult = ResultWith<JobResult, PagePart, JobPagePart>;

struct JobListQuery {
  using Result = JobListResult;
  std::string queue;
  JobState state = JobState::kReady;
  SetKey after;
  uint32_t limit = 1;  // [1, 1000]
  // Stop before payloads and failure texts together exceed this; at least one job is returned.
  // 0: no payloads.
  uint64_t payload_bytes_max = 0;
  bool stale = false;
  uint32_t failures_max = 0;  // how many failure records of a job to read, from the newest
  SetOrder order = SetOrder::kAscending;  // kDescending: from the last job, or before `after`
  std::string group = {};                 // only the jobs of this group; empty: all
  // Of ready jobs, with a limit of 1: the job whose group has its turn, if any has.
  bool in_turn = false;
  // Lists the queue's records by their end, including expired ones that are not collected yet.
  // REQUIRES: the state is kBuried, and there is no group.
  bool finished = false;
  // A page's notes are bounded as its payloads are, and to 4 MiB if it has no payloads.
  bool with_notes = false;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kJobs, .route = queue, .stale = stale};
  }
  static void Fields(auto& io, auto& value) {
    auto& [queue, state, after, limit, payload_bytes_max, stale, failures_max, order, group,
           in_turn, finished, with_notes] = value;
    io(queue, state, after, limit, payload_bytes_max, stale, failures_max, order, group, in_turn,
       finished, with_notes);
    io.RequirePageLimit(limit);
    io.Require(!finished || (state == kHiddenState && group.empty()));
  }
  void LimitForPeer() { payload_bytes_max = std::min(payload_bytes_max, uint64_t{32} << 20); }
  void ReadAsync(ShardQueries* shard, QueryDone done) const;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_JOB_LIST_QUERY_H_
