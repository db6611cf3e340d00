#include "tests/cluster/chaos/feature_checkers.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <string>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace holdfast::testing {
namespace {

// The documented 50 ms, and room for log time to catch up after a failover.
constexpr double kRateSlackSeconds = 0.2;
// Log time may run 0.5 % faster than the test's clock.
constexpr double kLogTimeSpeedMax = 1.01;
// Keeps the check linear. An excess shows within far fewer hand-outs.
constexpr size_t kHandOutsPerSpanMax = 1000;

}  // namespace

std::vector<Violation> CheckStreamOrder(const Observations& seen) {
  std::vector<StreamedJob> jobs = seen.streamed;
  std::sort(jobs.begin(), jobs.end(), [](const StreamedJob& a, const StreamedJob& b) {
    return std::tie(a.stream, a.sequence) < std::tie(b.stream, b.sequence);
  });
  std::vector<Violation> violations;
  for (size_t i = 1; i < jobs.size(); ++i) {
    const StreamedJob& earlier = jobs[i - 1];
    const StreamedJob& later = jobs[i];
    if (earlier.stream != later.stream || earlier.job_id < later.job_id) continue;
    violations.push_back(
        {kStreamOrderRule, absl::StrCat("message ", earlier.sequence, " has id ", earlier.job_id,
                                        ", message ", later.sequence, " has id ", later.job_id)});
  }
  return violations;
}

std::vector<Violation> CheckRevokedStreamsGetNothing(const Observations& seen) {
  std::vector<Violation> violations;
  std::set<uint64_t> reported;
  for (const ReceivedJob& job : seen.received) {
    const auto stream = seen.token_streams.find(job.stream);
    if (stream == seen.token_streams.end()) continue;
    const auto revoked = seen.revoked_micros.find(stream->second.token_name);
    if (revoked == seen.revoked_micros.end()) continue;
    const absl::Duration after = absl::Microseconds(job.sent_micros - revoked->second);
    if (after <= kRevocationWithin || !reported.insert(job.stream).second) continue;
    violations.push_back(
        {kRevokedStreamRule,
         absl::StrCat("token ", revoked->first, " got job ", job.job_id, ", which was enqueued ",
                      absl::FormatDuration(after), " after the revocation")});
  }
  return violations;
}

std::vector<Violation> CheckRevocationsChargeNothing(const Observations& seen) {
  // Only the very next hand-out counts. One that no worker saw may have ended with a real loss.
  std::map<std::pair<uint64_t, uint64_t>, uint32_t> expected;  // by job and lease token
  for (const ReceivedJob& job : seen.received) {
    const auto stream = seen.token_streams.find(job.stream);
    if (stream == seen.token_streams.end() || !stream->second.ended_unauthenticated) continue;
    expected[{job.job_id, job.lease_token + 1}] = job.charges;
  }
  std::vector<Violation> violations;
  for (const ReceivedJob& job : seen.received) {
    const auto before = expected.find({job.job_id, job.lease_token});
    if (before == expected.end() || job.charges <= before->second) continue;
    violations.push_back(
        {kRevocationChargeRule, absl::StrCat("job ", job.job_id, " came back with ", job.charges,
                                             " failures and losses instead of ", before->second)});
  }
  return violations;
}

std::vector<Violation> CheckTicksEnqueueOnce(const Observations& seen) {
  std::map<std::pair<std::string, std::string>, std::set<uint64_t>> jobs;
  for (const TickJob& job : seen.ticks) jobs[{job.schedule, job.tick}].insert(job.job_id);
  std::vector<Violation> violations;
  for (const auto& [tick, ids] : jobs) {
    if (ids.size() == 1) continue;
    violations.push_back({kTickRule, absl::StrCat("tick ", tick.second, " of ", tick.first,
                                                  " enqueued ", ids.size(), " jobs")});
  }
  return violations;
}

std::vector<Violation> CheckKeptWithinRate(const Observations& seen, const CheckedRate& rate) {
  std::vector<KeptHandOut> kept = seen.kept;
  std::sort(kept.begin(), kept.end(), [](const KeptHandOut& a, const KeptHandOut& b) {
    return std::tie(a.asked_micros, a.received_micros) <
           std::tie(b.asked_micros, b.received_micros);
  });
  std::vector<Violation> violations;
  for (size_t first = 0; first < kept.size(); ++first) {
    int64_t end_micros = 0;
    for (size_t last = first; last < std::min(kept.size(), first + kHandOutsPerSpanMax); ++last) {
      end_micros = std::max(end_micros, kept[last].received_micros);
      const absl::Duration span = absl::Microseconds(end_micros - kept[first].asked_micros);
      const double seconds = absl::ToDoubleSeconds(span) * kLogTimeSpeedMax + kRateSlackSeconds;
      const size_t count = last - first + 1;
      if (static_cast<double>(count) <= rate.burst + rate.jobs_per_second * seconds) continue;
      violations.push_back(
          {kRateRule, absl::StrCat("workers kept ", count, " within ", absl::FormatDuration(span),
                                   " at ", rate.jobs_per_second, "/s, burst ", rate.burst)});
      first = last;
      break;
    }
  }
  return violations;
}

std::vector<Violation> CheckOneLiveJobPerKey(const Observations& seen) {
  std::map<std::string, std::map<uint64_t, int64_t>> first_seen;  // by key and job
  for (const KeySighting& sighting : seen.key_sightings) {
    int64_t& micros =
        first_seen[sighting.key].try_emplace(sighting.job_id, sighting.micros).first->second;
    micros = std::min(micros, sighting.micros);
  }
  std::vector<Violation> violations;
  for (const auto& [key, jobs] : first_seen) {
    // Ids rise in commit order, so the previous job existed first.
    uint64_t previous = 0;
    for (const auto& [id, micros] : jobs) {
      const auto deleted = seen.delete_sent_micros.find(previous);
      const bool may_be_gone =
          deleted != seen.delete_sent_micros.end() && deleted->second <= micros;
      if (previous != 0 && !may_be_gone) {
        violations.push_back(
            {kUniqueKeyRule, absl::StrCat("jobs ", previous, " and ", id, " both had ", key)});
      }
      previous = id;
    }
  }
  return violations;
}

std::vector<Violation> CheckGiveBacksLeaveNoTrace(const Observations& seen) {
  std::vector<Violation> violations;
  for (const GivenBackJob& job : seen.given_back) {
    if (job.attempts == 0 && job.charges == 0 && job.has_key) continue;
    violations.push_back(
        {kGiveBackRule,
         absl::StrCat("job ", job.job_id, " has ", job.attempts, " attempts, ", job.charges,
                      " failures and losses, and ", job.has_key ? "its key" : "lost its key")});
  }
  return violations;
}

std::vector<Violation> CheckTransactions(const Observations& seen) {
  std::vector<Violation> violations;
  const auto expect = [&violations](const char* what, const std::vector<uint64_t>& actual,
                                    const std::vector<uint64_t>& right) {
    if (actual == right) return;
    violations.push_back(
        {kTransactionRule, absl::StrCat(what, ": jobs [", absl::StrJoin(actual, ", "),
                                        "] instead of [", absl::StrJoin(right, ", "), "]")});
  };
  for (const TransactionRound& round : seen.transactions) {
    expect("ready before the commit", round.ready_while_open, {round.abandoned});
    expect("ready at the end", round.ready_at_end, {round.abandoned, round.committed});
    expect("delayed at the end", round.delayed_at_end, {});
  }
  return violations;
}

std::vector<Violation> CheckFeatures(const Observations& seen, const CheckedRate& rate) {
  std::vector<Violation> all;
  for (const std::vector<Violation>& found :
       {CheckStreamOrder(seen), CheckRevokedStreamsGetNothing(seen),
        CheckRevocationsChargeNothing(seen), CheckTicksEnqueueOnce(seen),
        CheckKeptWithinRate(seen, rate), CheckOneLiveJobPerKey(seen),
        CheckGiveBacksLeaveNoTrace(seen), CheckTransactions(seen)}) {
    all.insert(all.end(), found.begin(), found.end());
  }
  return all;
}

std::vector<Violation> CheckNoJobPays(const Observations& seen) {
  std::vector<Violation> violations;
  std::map<uint64_t, std::string> charged;  // by job
  std::set<uint64_t> received;
  for (const ReceivedJob& job : seen.received) {
    received.insert(job.job_id);
    if (job.charges == 0) continue;
    charged[job.job_id] = absl::StrCat(" came with ", job.charges, " failures and losses");
  }
  for (const LeftoverJob& job : seen.leftovers) {
    if (job.is_buried || job.charges > 0) {
      charged[job.job_id] =
          absl::StrCat(" of ", job.queue, " is ", job.is_buried ? "buried" : "reserved", " with ",
                       job.charges, " failures and losses");
    }
    if (job.is_buried) continue;
    violations.push_back(
        {kStrandedRule,
         absl::StrCat("job ", job.job_id, " of ", job.queue, " is still reserved: ", job.hand_out,
                      received.contains(job.job_id) ? "" : ", and no stream received it")});
  }
  for (const auto& [queue, count] : seen.expired_leases) {
    violations.insert(violations.end(), count,
                      {kStrandedRule, absl::StrCat("a lease of ", queue, " expired")});
  }
  for (const auto& [id, what] : charged) {
    violations.push_back({kChargedRule, absl::StrCat("job ", id, what)});
  }
  return violations;
}

}  // namespace holdfast::testing
