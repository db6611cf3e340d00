// The jobs that a push adds to other queues: copies for subscribers, and IronMQ's error reports.
//
// Queues may subscribe to each other, and report to each other. So each such job lists the queues
// that it came through in an attribute. It makes no job for one of them, and none at all after
// kPushHopsMax.
//
// Pure. Each result is an encoded AddressedJob.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_FOLLOW_UPS_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_FOLLOW_UPS_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "queue/model/job.h"
#include "server/engine/codec/push_codec.h"

namespace holdfast {

inline constexpr std::string_view kPushPathAttribute = "push-path";  // names, with commas
inline constexpr uint32_t kPushHopsMax = 8;

// An error report has one body for all its readers, who may lack any permission for the job's
// queue.
enum class ReportedPaths : bool {
  kNone,         // every URL with a path becomes a label
  kWithoutKeys,  // only one whose path seems to have a key does. For a node that is open anyway
};

// The job that is pushed.
struct PushSource {
  const Job& job;
  std::string_view payload = {};
  std::string_view queue = {};
  LogTime now = {};  // a copy's ttl counts from here
};

// The copy has the job's body, attributes, priority and group, and the rest of a ttl that is the
// job's own. It has no dedup key, and the lease length of its own queue. An error says why there
// can be no copy.
absl::StatusOr<std::string> EncodePushCopy(const PushSource& source, std::string_view target,
                                           LogDuration delay = {});
// True if the job came through `target`, and the lack of a copy is no failure. That needs a
// multicast in which another subscriber can get the job, so that no job vanishes undelivered.
bool MaySkipPushCopy(const PushSource& source, const PushSettings& settings,
                     std::string_view target);

// One report for each failed subscriber, or one for all in a unicast queue:
//
//   {"source_msg_id":"...","subscribers":[{"name","url","code","msg"}],"headers":{},"body":"..."}
//
// A report that would exceed `bytes_max` is cut, and has "truncated":true. Bytes that are not UTF-8
// become U+FFFD. URLs lose their credentials and queries. Empty if the job must be buried instead.
// REQUIRES: the statuses are aligned with the settings.
std::vector<std::string> EncodeErrorReports(const PushSource& source, const PushSettings& settings,
                                            const PushStatuses& statuses, size_t bytes_max,
                                            ReportedPaths paths);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSH_FOLLOW_UPS_H_
