// A job by its id.

#ifndef HOLDFAST_SERVER_ENGINE_QUERIES_JOB_QUERY_H_
#define HOLDFAST_SERVER_ENGINE_QUERIES_JOB_QUERY_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "base/types.h"
#include "queue/model/failure_record.h"
#include "queue/model/job.h"
#include "queue/model/job_note.h"
#include "server/engine/codec/payload_ref.h"
#include "server/engine/queries/query_parts.h"

namespace holdfast {

// A job with an ending is no outbox entry here: read it with AsFinished (job_views.h).
// Its group and batch are set if its note was asked for.
struct JobView {
  Job job;
  std::string queue;
  PayloadRef payload;                        // empty if not asked for
  std::vector<FailureRecord> failures = {};  // oldest first
  std::string group = {};                    // empty: none
  std::string batch = {};                    // empty: none
  std::optional<JobNote> note = std::nullopt;
  bool keeps_record = false;

  static void Fields(auto& io, auto& value) {
    auto& [job, queue, payload, failures, group, batch, note, keeps_record] = value;
    io(job, queue, payload, failures, group, batch, note, keeps_record);
    io.Require(failures.size() <= kFailureSlots);
  }
};
struct JobsPart {
  std::vector<JobView> jobs;
};
using JobResult = ResultWith<QueryStatus, JobsPart>;

struct JobQuery {
  using Result = JobResult;
  JobId job;
  bool stale = false;
  uint32_t failures_max = 0;  // how many failure records of a job to read, from the newest
  // Also finds the record of a finished job (queue/model/history.h), unless it has expired.
  bool with_finished = false;
  bool with_note = false;
  bool with_payload = true;
  // Also finds an outbox entry, whose view has the name of its lane.
  bool with_outbox_entry = false;

  QueryTraits Traits() const {
    return {.subject = QuerySubject::kJobs, .route = job, .stale = stale};
  }
  static void Fields(auto& io, auto& value) {
    auto& [job, stale, failures_max, with_finished, with_note, with_payload, with_outbox_entry] =
        value;
    io(job, stale, failures_max, with_finished, with_note);
    io.FlagPair(with_payload, with_outbox_entry);
  }
  void ReadAsync(ShardQueries* shard, QueryDone done) const;
  // The rest of the read, once the job's row is found.
  void ReadFound(ShardQueries* shard, JobView view, QueryDone done) const;
  bool Fits(const auto& result) const { return result.jobs.size() == result.items_found(); }
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_QUERIES_JOB_QUERY_H_
