// A job or its record without the payload, and its steps from the row `first` on: at most 1000 and
// about 3 MiB, but at least one if there is any. Kinship::steps tells whether more follow.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_STEP_LIST_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_STEP_LIST_QUERY_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/types.h"
#include "server/engine/queries/job_query.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

struct StepsPart {
  std::vector<std::string> step_rows;  // codec/step_codec.h decodes them
};
using StepListResult = ResultWith<JobResult, StepsPart>;

struct StepListQuery {
  using Result = StepListResult;
  JobId job = {};
  uint32_t first = 0;
  bool stale = false;
  bool with_outbox_entry = false;  // as in a JobQuery

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kJobs, .route = job, .stale = stale};
  }
  static void Fields(auto& io, auto& value) {
    auto& [job, first, stale, with_outbox_entry] = value;
    io(job, first, stale, with_outbox_entry);
  }
  static void OwnParts(auto& io, auto& result) {
    if (!io.Continues(!result.step_rows.empty())) return;
    io(result.step_rows);
    io.Require(!result.step_rows.empty());
  }
  void ReadAsync(ShardQueries* shard, QueryDone done) const;
  bool Fits(const auto& result) const {
    return result.jobs.size() == result.items_found() &&
           result.step_rows.empty() ==
               (result.jobs.empty() || first >= result.jobs[0].job.kin.steps);
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_STEP_LIST_QUERY_H_
