// The job that has a dedup key, at one moment within the call. kJobNotFound also for an unknown
// queue, and for a key that an enqueue would find free. The other fields are as in JobQuery.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_JOB_KEY_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_JOB_KEY_QUERY_H_

#include <cstdint>
#include <string>

#include "queue/model/command.h"
#include "server/engine/queries/job_query.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct JobKeyQuery {
  using Result = JobResult;
  std::string queue = {};
  std::string dedup_key = {};
  bool stale = false;
  uint32_t failures_max = 0;
  bool with_finished = false;
  bool with_note = false;
  bool with_payload = true;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kJobs, .route = queue, .stale = stale};
  }
  static void Fields(auto& io, auto& value) {
    auto& [queue, dedup_key, stale, failures_max, with_finished, with_note, with_payload] = value;
    io(queue, dedup_key, stale, failures_max, with_finished, with_note, with_payload);
    io.Require(!dedup_key.empty() && dedup_key.size() <= kDedupKeyBytesMax);
  }
  void ReadAsync(ShardQueries* shard, QueryDone done) const;
  bool Fits(const auto& result) const { return result.jobs.size() == result.items_found(); }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_JOB_KEY_QUERY_H_
