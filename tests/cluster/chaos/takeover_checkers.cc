#include "tests/cluster/chaos/takeover_checkers.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"

namespace holdfast::testing {
namespace {

// An adoption keeps or resumes a job's latest lease. The next token shows that this one was the
// latest, and a hand-out to the adopting call or a later one comes after the adoption.
bool WasStillAdopted(const BasicHandOut& earlier, const BasicHandOut& later) {
  return earlier.adopting_call != 0 && later.call >= earlier.adopting_call &&
         later.token == earlier.token + 1 &&
         later.arrival <
             std::min(earlier.settlement_begin, earlier.call_begin + kAdoptedLeaseLasts);
}

}  // namespace

std::vector<Violation> CheckTakeovers(const std::string& job, std::vector<BasicHandOut> hand_outs) {
  std::ranges::sort(hand_outs, {}, &BasicHandOut::token);
  std::vector<Violation> violations;
  for (size_t i = 1; i < hand_outs.size(); ++i) {
    const BasicHandOut& earlier = hand_outs[i - 1];
    const BasicHandOut& later = hand_outs[i];
    const auto broken = [&](const char* rule, const char* what) {
      violations.push_back({rule, absl::StrCat("job ", job, ", tokens ", earlier.token, " and ",
                                               later.token, ": ", what)});
    };
    if (later.token == earlier.token) {
      broken(kBasicOneLeaseRule, "one lease arrived twice");
    } else if (earlier.has_finished_job) {
      broken(kBasicOneLeaseRule, "the earlier lease has finished the job");
    } else if (later.attempt <= earlier.attempt) {
      broken(kBasicNamedLeaseRule, "the first one arrived, but was returned as undelivered");
    } else if (WasStillAdopted(earlier, later)) {
      broken(kBasicNamedLeaseRule, "the job was handed out again after its adoption");
    }
  }
  return violations;
}

}  // namespace holdfast::testing
