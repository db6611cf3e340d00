// Tells an operator what a start waits for: when that changes, and otherwise every minute.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_CLUSTER_PEERS_WAIT_NOTICE_H_
#define HOLDFAST_SERVER_CLUSTER_PEERS_WAIT_NOTICE_H_

#include <functional>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast {

class WaitNotice {
 public:
  using Tell = std::function<void(const std::string&)>;
  explicit WaitNotice(Tell tell) : tell_(std::move(tell)) {}

  // Call it again and again while it waits.
  void WaitFor(const std::string& what) {
    // Reasons may alternate, such as a refused connection and one that hangs.
    constexpr absl::Duration kApart = absl::Seconds(5);
    constexpr absl::Duration kRepeat = absl::Minutes(1);
    const absl::Duration since = MonotonicTime::Now() - told_at_;
    if (since < (what == told_ ? kRepeat : kApart)) return;
    told_at_ = MonotonicTime::Now();
    told_ = what;
    tell_(what);
  }

 private:
  const Tell tell_;
  std::string told_;
  MonotonicTime told_at_ = MonotonicTime::InfinitePast();
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_CLUSTER_PEERS_WAIT_NOTICE_H_
