#include "tests/sim/log_time_judge.h"

#include <algorithm>
#include <cstdlib>

#include "absl/strings/str_cat.h"

namespace holdfast::sim {
namespace {

// SimulatedExecutor's clocks begin here.
constexpr int64_t kEpochMicros = 1'700'000'000'000'000;
// A leader may gain or lose 0.5 % to agree with the others.
constexpr int64_t kSteeringPpm = 5'500;
constexpr int64_t kExactMicros = 10'000;
// What the next leader had heard last may have travelled so long: delays, and pauses of a process.
constexpr int64_t kHeardLateMicros = 1'500'000;
// Log time may be late by what messages travelled, and a leader that has restarted and heard nobody
// since takes the cluster's time, which is not.
constexpr int64_t kTravelMicros = 30'000;

}  // namespace

void LogTimeJudge::Proposed(raft::EntryId entry, LogTime stamp, SimTime now) {
  const int64_t ahead = static_cast<int64_t>(stamp.micros()) - kEpochMicros - now.count();
  proposed_[entry] = {.term = entry.term, .ahead = ahead, .now = now.count()};
}

std::optional<std::string> LogTimeJudge::Committed(raft::EntryId entry) {
  if (entry.index <= judged_) return std::nullopt;
  judged_ = entry.index;
  const auto found = proposed_.find(entry);
  if (found == proposed_.end()) return std::nullopt;
  const Stamp stamp = found->second;
  std::erase_if(proposed_, [&](const auto& one) { return one.first.index <= judged_; });
  return Judge(stamp);
}

std::optional<std::string> LogTimeJudge::Judge(const Stamp& stamp) {
  const int64_t allowed = stamp.now * (kSteeringPpm + drift_ppm_max_) / 1'000'000;
  difference_max_ = std::max(difference_max_, SimTime(std::abs(stamp.ahead)));
  const bool is_first = !last_.has_value();
  const bool is_new_term = is_first || last_->term != stamp.term;
  const auto text = [&](const char* what, int64_t from) {
    return absl::StrCat("log time is ", stamp.ahead / 1000, " ms ahead of true time, and was ",
                        from / 1000, " ms: ", what);
  };
  // Nodes' clocks drift apart, and a new leader may take another one's, which its predecessor was
  // not steered by.
  const int64_t apart = stamp.now * (kSteeringPpm + 2 * drift_ppm_max_) / 1'000'000;
  const int64_t may_gain = kExactMicros + apart + (is_new_term ? kTravelMicros : 0);
  if (!is_first && stamp.ahead - allowed > least_ + may_gain) {
    return text("leases end early", least_ + allowed);
  }
  // A restarted node takes its estimate from the first message, which may be an old duplicate.
  const int64_t may_lose = is_new_term ? kHeardLateMicros + (repeat_max_ + lost_).count() : 0;
  if (!is_first && stamp.ahead + allowed < greatest_ - kExactMicros - may_lose) {
    return text("leases last too long", greatest_ - allowed);
  }
  // What a new leader gained is not gained again in its term.
  if (is_new_term && !is_first) least_ = std::max(least_, stamp.ahead - allowed - kExactMicros);
  least_ = is_first ? stamp.ahead - allowed : std::min(least_, stamp.ahead - allowed);
  greatest_ = is_new_term ? stamp.ahead + allowed : std::max(greatest_, stamp.ahead + allowed);
  last_ = stamp;
  return std::nullopt;
}

}  // namespace holdfast::sim
