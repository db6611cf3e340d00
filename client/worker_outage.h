// The time in which a worker has no stream: when to report it, and when to give up.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_CLIENT_WORKER_OUTAGE_H_
#define HOLDFAST_CLIENT_WORKER_OUTAGE_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"

namespace holdfast {

// The default of Worker::Options::give_up.
inline constexpr absl::Duration kDefaultGiveUp = absl::Seconds(60);

class WorkerOutage {
 public:
  // An attempt to subscribe has failed. `why` is DEADLINE_EXCEEDED if a live connection held it.
  // Returns whether to log that, which is at most every 30 s.
  bool Record(const absl::Status& why, MonotonicTime now);
  // A node has responded.
  void End();

  bool has_begun() const { return begun_ != MonotonicTime::InfiniteFuture(); }
  // Whether something that may be a proxy has responded during this outage.
  bool has_proxy() const { return !proxy_error_.empty(); }
  // UNAVAILABLE once the outage has lasted for `give_up`. If that is unset, once kDefaultGiveUp has
  // passed without a proxy's response.
  absl::Status Check(std::optional<absl::Duration> give_up, MonotonicTime now) const;

 private:
  MonotonicTime begun_ = MonotonicTime::InfiniteFuture();
  MonotonicTime silent_since_ = MonotonicTime::InfiniteFuture();
  MonotonicTime next_log_;
  std::string proxy_error_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_WORKER_OUTAGE_H_
