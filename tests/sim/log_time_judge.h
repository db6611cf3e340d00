// Judges log time by the simulator's true time: leases, delays and everything else that lasts is a
// difference between two log times.
//
//   true time   ──┬─────────────────┬──▶      stamped when its leader proposed it, judged when it
//   log time    ──┴── entry i ──────┴── j     is committed
//
// Log time never runs more than a given part too fast, over any span: nothing expires early. Under
// one leader it never runs more than that too slow. From one leader to the next it may lose what
// messages were late by, and what only wall clocks could have told and did not.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_LOG_TIME_JUDGE_H_
#define HOLDFAST_TESTS_SIM_LOG_TIME_JUDGE_H_

#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "base/types.h"
#include "replication/raft/types.h"
#include "tests/sim/timeline.h"

namespace holdfast::sim {

class LogTimeJudge {
 public:
  // `drift_ppm_max`: of the nodes' clocks. `repeat_max`: how much later the network may repeat a
  // message.
  LogTimeJudge(int64_t drift_ppm_max, SimTime repeat_max)
      : drift_ppm_max_(drift_ppm_max), repeat_max_(repeat_max) {}

  // An entry that its leader proposed at `now`.
  void Proposed(raft::EntryId entry, LogTime stamp, SimTime now);
  // It is committed, and so are all before it. Gives what is wrong. May be told again.
  std::optional<std::string> Committed(raft::EntryId entry);
  // A machine started again, and its clocks cannot tell that so much time has passed.
  void Lost(SimTime span) { lost_ = std::max(lost_, span); }

  // Log time has stepped forward while nothing was timed.
  void Stepped(SimTime span) { least_ += span.count(); }

  // The greatest difference between log time and true time so far.
  SimTime difference_max() const { return difference_max_; }

 private:
  struct Stamp {
    Term term;
    int64_t ahead = 0;  // log time less true time, in microseconds
    int64_t now = 0;
  };
  std::optional<std::string> Judge(const Stamp& stamp);

  const int64_t drift_ppm_max_;
  const SimTime repeat_max_;
  std::map<raft::EntryId, Stamp> proposed_;  // and not judged
  LogIndex judged_;
  std::optional<Stamp> last_;
  // Of all entries judged: the least of `ahead`, and the greatest of the present term, each less or
  // more what is allowed until now.
  int64_t least_ = 0;
  int64_t greatest_ = 0;
  SimTime lost_{0};
  SimTime difference_max_{0};
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_LOG_TIME_JUDGE_H_
