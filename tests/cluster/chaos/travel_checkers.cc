#include "tests/cluster/chaos/travel_checkers.h"

#include <algorithm>
#include <cstddef>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace holdfast::testing {
namespace {

using TravelSteps = std::map<TravelStep, StepStory>;
// By name: "job ID in QUEUE".
using TravelPlaces = std::map<std::string, std::vector<std::string>>;

std::string DescribeStep(const TravelStep& step) {
  return absl::StrCat("step ", step.number, " of ", step.name);
}

std::string DescribeCounts(const MemberCounts& counts) {
  return absl::StrCat(counts.total, " jobs, ", counts.done, " done, ", counts.failed, " failed, ",
                      counts.cancelled, " cancelled");
}

// Takes the name out of `places`.
void ExpectPlaces(const std::string& name, size_t least, size_t most, const char* rule,
                  TravelPlaces* places, std::vector<Violation>* found) {
  const std::vector<std::string> at = std::move((*places)[name]);
  places->erase(name);
  if (at.size() >= least && at.size() <= most) return;
  found->push_back({rule, absl::StrCat(name, " is there ", at.size(), " times instead of ", most,
                                       ": ", absl::StrJoin(at, ", "))});
}

bool MayHaveEndedBy(const TravelSteps& steps, const TravelStep& step, int64_t micros) {
  const auto story = steps.find(step);
  if (story == steps.end()) return false;
  const std::vector<StepEnding>& endings = story->second.endings;
  return std::any_of(endings.begin(), endings.end(), [&](const StepEnding& ending) {
    return (ending.was_accepted || !ending.was_refused) && ending.sent_micros <= micros;
  });
}

void CheckTravelSteps(const TravelSteps& steps, std::vector<Violation>* found) {
  for (const auto& [step, story] : steps) {
    const auto broken = [found, &step = step](const char* rule, const std::string& what) {
      found->push_back({rule, absl::StrCat(DescribeStep(step), " ", what)});
    };
    // A move or a dead letter gives the same step a new id.
    const bool keeps_id = step.number > 0 || !(step.name.starts_with(kLetterKind) ||
                                               step.name.starts_with(kMovedKind));
    if (keeps_id && story.job_ids.size() > 1) {
      broken(kStepOnceRule, absl::StrCat("is the jobs ", absl::StrJoin(story.job_ids, ", ")));
    }
    if (step.number > 0 && !MayHaveEndedBy(steps, {step.name, step.number - 1}, INT64_MAX)) {
      broken(kStepOnceRule, "exists, but the step before it was not completed");
    }
    int accepted = 0;
    for (const StepEnding& ending : story.endings) {
      accepted += ending.was_accepted ? 1 : 0;
      if (ending.was_accepted && ending.was_refused)
        broken(kCompleteRepeatRule, "got both answers");
    }
    if (accepted > 1) broken(kStepOnceRule, absl::StrCat("was completed ", accepted, " times"));
  }
}

bool CountsFitPlan(const TravelSteps& steps, const BatchStory& batch, const MemberCounts& counts) {
  if (counts.total != counts.done + counts.failed + counts.cancelled) return false;
  if (!batch.is_certain) return true;
  if (!batch.is_cancelled) return counts == batch.planned;
  // The cancel races with the workers, but cannot undo what they were told.
  uint64_t settled = 0;
  for (const std::string& member : batch.members) {
    const auto story = steps.find({member, 0});
    if (story == steps.end()) continue;
    for (const StepEnding& ending : story->second.endings) settled += ending.was_accepted ? 1 : 0;
  }
  const MemberCounts& planned = batch.planned;
  return counts.total <= planned.total && counts.done <= planned.done &&
         counts.failed <= planned.failed && counts.cancelled >= planned.cancelled &&
         counts.done + counts.failed >= settled;
}

void CheckBatchStory(const TravelSteps& steps, const std::string& name, const BatchStory& batch,
                     std::vector<Violation>* found) {
  if (batch.is_certain && batch.follow_ups.empty()) {
    found->push_back({kFollowUpOnceRule, absl::StrCat(name, " got no follow-up")});
  }
  for (const ReceivedFollowUp& follow_up : batch.follow_ups) {
    if (follow_up.micros < batch.last_call_micros) {
      found->push_back({kFollowUpEarlyRule, absl::StrCat(name, " ended before its last call")});
    }
    for (const std::string& member : batch.members) {
      if (batch.is_cancelled || MayHaveEndedBy(steps, {member, 0}, follow_up.micros)) continue;
      found->push_back({kFollowUpEarlyRule, absl::StrCat(name, " ended before ", member)});
    }
    if (CountsFitPlan(steps, batch, follow_up.counts)) continue;
    found->push_back(
        {kBatchCountsRule, absl::StrCat(name, " ended with ", DescribeCounts(follow_up.counts),
                                        batch.is_cancelled ? " after a cancel" : "",
                                        "; its plan has ", DescribeCounts(batch.planned))});
  }
}

}  // namespace

std::vector<Violation> CheckTravelPlaces(const TravelHistory& history, const TravelCensus& census,
                                         int64_t since_micros) {
  std::vector<Violation> found;
  TravelPlaces places;
  std::map<std::string, uint64_t> pending;
  for (const TravelCensus::Job& job : census.jobs) {
    places[job.step.name].push_back(absl::StrCat("job ", job.id, " in ", job.queue));
    if (!job.batch.empty() && !job.is_buried) ++pending[job.batch];
  }
  for (const auto& [name, micros] : history.started_micros) {
    ExpectPlaces(name, micros < since_micros ? 1 : 0, 1, kOnePlaceRule, &places, &found);
  }
  for (const auto& [name, batch] : census.batches) {
    const MemberCounts& counts = batch.counts;
    const size_t on_end = batch.has_ended ? 1 : 0;
    const size_t on_success = counts.done == counts.total ? on_end : 0;
    ExpectPlaces(kOnEndKind + name, on_end, on_end, kFollowUpOnceRule, &places, &found);
    ExpectPlaces(kOnSuccessKind + name, on_success, on_success, kFollowUpOnceRule, &places, &found);
    if (counts.total == counts.done + counts.failed + counts.cancelled + pending[name]) continue;
    found.push_back({kBatchCountsRule, absl::StrCat(name, " has ", DescribeCounts(counts), ", but ",
                                                    pending[name], " are in its queue")});
  }
  while (!places.empty()) {
    const std::string name = places.begin()->first;
    ExpectPlaces(name, 0, name.starts_with(kMemberKind) ? 1 : 0, kOnePlaceRule, &places, &found);
  }
  return found;
}

std::vector<Violation> CheckFinishedTravels(const TravelHistory& history,
                                            const TravelCensus& census) {
  std::vector<Violation> found = CheckTravelPlaces(history, census, INT64_MAX);
  TravelSteps steps = history.steps;
  for (const TravelCensus::Job& job : census.jobs) {
    steps[job.step].job_ids.insert(job.id);
    const std::string& name = job.step.name;
    if (name.starts_with(kChainKind) && job.step.number != kLastChainStep) {
      found.push_back({kStepOnceRule, absl::StrCat(DescribeStep(job.step), " has no next step")});
    }
    if (job.is_buried && !name.starts_with(kMemberKind)) {
      found.push_back({kOnePlaceRule, absl::StrCat(name, " is buried in ", job.queue)});
    }
  }
  CheckTravelSteps(steps, &found);
  for (const auto& [name, batch] : history.batches) CheckBatchStory(steps, name, batch, &found);
  return found;
}

}  // namespace holdfast::testing
