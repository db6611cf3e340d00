// Follows a log, and knows for each job which lease may still finish it: that of its last delivered
// hand-out, until its worker settles it. The lease may have lapsed.
//
// It reads tokens and counts of hand-outs from the rows, but never Job::has_lapsed. It knows
// nothing of a token floor, and assumes kLevelOfLapsedLeases.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_TESTS_SIM_OPEN_LEASES_H_
#define HOLDFAST_TESTS_SIM_OPEN_LEASES_H_

#include <cstdint>
#include <map>
#include <vector>

#include "base/types.h"
#include "queue/model/command.h"
#include "tests/sim/log_replay.h"

namespace holdfast::sim {

class OpenLeases {
 public:
  // Call it for each command, after judging that.
  void Follow(const AppliedCommand& command);
  bool MayFinish(const LeaseRef& lease) const;

 private:
  struct HandOut {
    LeaseToken token;
    bool is_settled = false;
  };
  struct HandOuts {
    std::vector<HandOut> delivered;  // as far as the log shows yet
    LeaseToken last_token;
    uint32_t reserves = 0;
  };

  void Settle(const LeaseRef& lease);

  std::map<JobId, HandOuts> jobs_;
};

}  // namespace holdfast::sim

#endif  // HOLDFAST_TESTS_SIM_OPEN_LEASES_H_
