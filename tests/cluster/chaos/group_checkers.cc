#include "tests/cluster/chaos/group_checkers.h"

#include <algorithm>
#include <limits>

#include "absl/strings/str_cat.h"

namespace holdfast::testing {
namespace {

constexpr int64_t kNeverFinished = std::numeric_limits<int64_t>::max();

// The earliest time at which the job can have been deleted. Only its last lease can have done that:
// a later hand-out proves that a delete with an unknown outcome did nothing.
int64_t EarliestFinishMicros(const std::vector<GroupHandOut>& hand_outs) {
  const auto last = std::max_element(
      hand_outs.begin(), hand_outs.end(),
      [](const GroupHandOut& a, const GroupHandOut& b) { return a.token < b.token; });
  const bool may_be_deleted = last != hand_outs.end() && last->ending == LeaseEnding::kDeleted;
  return may_be_deleted ? last->ending_micros : kNeverFinished;
}

// Ids rise in the order of the log, so each job with a smaller id existed at a hand-out.
void CheckOrderOfGroup(const std::string& group, const JobsOfGroup& jobs,
                       std::vector<Violation>* violations) {
  uint64_t slowest_job = 0;  // of the earlier ones
  int64_t slowest_micros = 0;
  for (const auto& [id, hand_outs] : jobs) {
    for (const GroupHandOut& hand_out : hand_outs) {
      if (hand_out.received_micros >= slowest_micros) continue;
      violations->push_back({kGroupOrderRule, absl::StrCat(group, ": job ", id, " arrived at ",
                                                           hand_out.received_micros, ", while job ",
                                                           slowest_job, " was unfinished")});
    }
    const int64_t finish_micros = EarliestFinishMicros(hand_outs);
    if (finish_micros == kNeverFinished) {
      violations->push_back({kGroupFinishRule, absl::StrCat(group, ": nobody deleted job ", id)});
    }
    if (finish_micros <= slowest_micros) continue;
    slowest_job = id;
    slowest_micros = finish_micros;
  }
}

void CheckLeasesOfGroup(const std::string& group, const JobsOfGroup& jobs,
                        std::vector<Violation>* violations) {
  struct Span {
    int64_t begin_micros = 0;
    int64_t end_micros = 0;
    uint64_t job_id = 0;
  };
  std::vector<Span> spans;
  for (const auto& [id, hand_outs] : jobs) {
    for (const GroupHandOut& one : hand_outs) {
      // An answer that came late may carry a lease that has already ended.
      if (one.received_micros >= one.held_until_micros) continue;
      spans.push_back({one.received_micros, one.held_until_micros, id});
    }
  }
  std::sort(spans.begin(), spans.end(),
            [](const Span& a, const Span& b) { return a.begin_micros < b.begin_micros; });
  Span longest;
  for (const Span& span : spans) {
    if (span.begin_micros < longest.end_micros) {
      violations->push_back(
          {kGroupLeaseRule, absl::StrCat(group, ": jobs ", longest.job_id, " and ", span.job_id,
                                         " were both leased at ", span.begin_micros)});
    }
    if (span.end_micros > longest.end_micros) longest = span;
  }
}

}  // namespace

std::vector<Violation> CheckOrderedGroups(const GroupHistory& history) {
  std::vector<Violation> violations;
  for (const auto& [group, jobs] : history) {
    CheckOrderOfGroup(group, jobs, &violations);
    CheckLeasesOfGroup(group, jobs, &violations);
  }
  return violations;
}

}  // namespace holdfast::testing
