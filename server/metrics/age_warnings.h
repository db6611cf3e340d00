// Logs when the oldest ready job of a queue exceeds --alert-age, and when the queue has recovered:
// its age is under half of the limit, or it is paused or gone.
//
// Bounds: 10 warnings for each Observe, the oldest first, and 100 queues with an open warning.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_METRICS_AGE_WARNINGS_H_
#define HOLDFAST_SERVER_METRICS_AGE_WARNINGS_H_

#include <set>
#include <string>
#include <vector>

#include "base/types.h"
#include "server/metrics/queue_sample.h"

namespace holdfast {

class AgeWarnings {
 public:
  // 0: never warns.
  explicit AgeWarnings(LogDuration limit) : limit_(limit) {}

  bool enabled() const { return limit_ > LogDuration(); }
  // `queues`: all that exist.
  void Observe(const std::vector<QueueSample>& queues);

 private:
  const LogDuration limit_;
  std::set<std::string> warned_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_METRICS_AGE_WARNINGS_H_
