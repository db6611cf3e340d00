// Decides which jobs a JobFilter selects. Lists, counts, failure groups and bulk tasks all use it,
// so they cannot disagree.
//
// Thread-safety: values, and functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_FILTER_H_
#define HOLDFAST_SERVER_API_MESSAGE_FILTER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/types.h"
#include "proto/holdfast/v1/job.pb.h"
#include "server/api/failure.h"
#include "server/engine/engine.h"

namespace holdfast {

// The moment at which a list was drawn, in terms of the shard's log. No node's clock affects it.
struct JobBound {
  JobId last_job;
  LogTime time;
};
inline JobBound BoundOf(const JobListResult& list) { return {list.last_job, list.applied_time}; }
// The opaque form for JobFilter.bound, valid only for this queue.
std::string BoundText(std::string_view queue, const JobBound& bound);

// The first line, up to about 200 bytes, with "#" for each number and id that is not a status code.
// If that part has no code, the first code of the rest follows it. Keeps UTF-8 valid.
std::string ErrorPattern(std::string_view message);

struct ErrorGroup {
  std::string type;
  std::string pattern;
  std::string origin = {};  // only for a group of dead letters: the queue that they came from

  // For JobFilter.error_group: "g" and 16 hexadecimal digits. Tasks store it, so its computation
  // must not change. An id without the "g" is from an older version, whose groups ignore status
  // codes. It still selects the same jobs. A group of dead letters has an "x" instead.
  std::string Id() const;
};
// REQUIRES: the view has the job's newest failure record, if there is one.
ErrorGroup ErrorGroupOf(const JobView& view);
// nullopt: the job is no dead letter. REQUIRES: as above, and the view has its payload.
std::optional<ErrorGroup> ErrorGroupOfLetter(const JobView& view);

// The follow-ups of a job in one queue (FollowUpSpan).
struct FollowUpSelector {
  JobId predecessor = {};
  JobId first = {};
  JobId last = {};
};
// The opaque form for JobFilter.follows.
std::string SelectorText(const FollowUpSelector& selector);

// A checked JobFilter. The default matches every job.
class JobMatcher {
 public:
  static Violation Parse(const v1::JobFilter& filter, std::string_view queue, JobMatcher* out);
  // The same for a list that may be of finished jobs. Only such a list can ask for an outcome,
  // and only one of delayed jobs for the suspended ones.
  static Violation ParseForList(const v1::JobFilter& filter, const JobListQuery& list,
                                JobMatcher* out);

  // REQUIRES: as ErrorGroupOf, and the view has its payload if needs_payload(). A finished job
  // needs its note if needs_note().
  bool Matches(const JobView& view) const;
  bool needs_payload() const;
  bool needs_note() const { return !filter_.group().empty() || !filter_.batch().empty(); }
  bool only_suspended() const { return filter_.suspended(); }
  // For JobListQuery::group.
  const std::string& group() const { return filter_.group(); }

  const std::optional<JobBound>& bound() const { return bound_; }
  void set_bound(const JobBound& bound) { bound_ = bound; }

 private:
  Violation Read(const v1::JobFilter& filter, std::string_view queue);
  bool MatchesError(const JobView& view) const;
  bool MatchesPayload(const JobView& view) const;
  bool IsSelectedFollowUp(const Job& job, std::string_view provenance) const;

  v1::JobFilter filter_;
  std::optional<JobBound> bound_;
  FollowUpSelector follows_;
};

// Sets the state of a list, which may be FINISHED.
Violation CheckListedState(v1::JobState state, JobListQuery* out);
// What the list's page tokens are valid for: its queue, its direction, and whether it has records.
std::string JobListName(const JobListQuery& list);

// Applies the default for 0.
Violation CheckScanLimit(uint32_t scan_limit, uint32_t* out);

// nullopt: the query succeeded and found what it names.
std::optional<Failure> QueryFailure(const QueryStatus& result);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_FILTER_H_
