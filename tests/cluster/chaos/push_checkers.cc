#include "tests/cluster/chaos/push_checkers.h"

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace holdfast::testing {

std::vector<Violation> CheckPushes(const PushHistory& history) {
  // The subscribers that each job has not reached yet, by group and job id.
  std::map<std::string, std::map<uint64_t, std::set<std::string>>> missing;
  for (const auto& [group, jobs] : history.acknowledged) {
    for (const uint64_t job : jobs) missing[group][job] = history.subscribers;
  }
  // The answer to a job's enqueue may have been lost.
  for (const ReceivedPush& push : history.received) {
    missing[push.group].try_emplace(push.job, history.subscribers);
  }
  std::vector<Violation> violations;
  for (const ReceivedPush& push : history.received) {
    auto& jobs = missing[push.group];
    if (!jobs.empty() && jobs.begin()->first < push.job) {
      violations.push_back(
          {kPushOrderRule, absl::StrCat("job ", push.job, " of ", push.group, " came before job ",
                                        jobs.begin()->first, " was done")});
    }
    const auto job = jobs.find(push.job);
    if (!push.is_success || job == jobs.end()) continue;
    job->second.erase(push.subscriber);
    if (job->second.empty()) jobs.erase(job);
  }
  for (const auto& [group, jobs] : missing) {
    for (const auto& [job, subscribers] : jobs) {
      violations.push_back({kPushArrivalRule, absl::StrCat("job ", job, " of ", group, " misses ",
                                                           absl::StrJoin(subscribers, " and "))});
    }
  }
  return violations;
}

std::vector<Violation> CheckEvents(const EventHistory& history) {
  std::vector<Violation> violations;
  for (const std::string& body : history.acknowledged) {
    const auto event = history.received.find(body);
    if (event == history.received.end() || !event->second.has_succeeded) {
      violations.push_back({kPushArrivalRule, body + " misses the webhook"});
    }
    if (!history.copies.contains(body)) {
      violations.push_back({kPushArrivalRule, body + " has no copy"});
    }
  }
  for (const auto& [body, event] : history.received) {
    if (event.webhook_ids.size() == 1 && !event.webhook_ids.contains("")) continue;
    violations.push_back(
        {kEventOnceRule, body + " has the ids " + absl::StrJoin(event.webhook_ids, ",")});
  }
  for (const auto& [body, jobs] : history.copies) {
    if (jobs.size() == 1) continue;
    violations.push_back({kEventOnceRule, body + " has the copies " + absl::StrJoin(jobs, ",")});
  }
  return violations;
}

}  // namespace holdfast::testing
