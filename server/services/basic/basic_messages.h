// The basic API's requests to commands, and hand-outs to its jobs.
//
// Thread-safety: functions without state. Ownership: commands point into their requests.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_BASIC_MESSAGES_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_BASIC_MESSAGES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "proto/holdfast/basic/v1/basic.pb.h"
#include "queue/model/command.h"
#include "server/api/failure.h"
#include "server/engine/codec/command_codec.h"
#include "server/engine/codec/payload_ref.h"
#include "server/engine/engine.h"

namespace holdfast {

// All that any node needs to settle a job. Its text is JOB:TOKEN:ATTEMPT:NODE:START:CALL:QUEUE.
struct BasicLease {
  LeaseRef ref = {};
  uint64_t attempt = 0;
  Holder holder = {};  // of the Reserve call that sent the job. Another may have taken it over
  // Only for errors and the log. A client can forge it, so the caller's scope still applies.
  std::string_view queue = {};
};
std::string BasicLeaseText(const BasicLease& lease);
// `out` points into `text`.
Violation ParseBasicLease(std::string_view text, BasicLease* out);

// A Delete or a Fail.
struct BasicSettlement {
  BasicLease lease = {};
  CommandBody body = {};  // a delete, a release or a bury, for a valid lease
  bool is_last = false;
};
Violation ToSettlement(const basic::v1::DeleteRequest& request, BasicSettlement* out);
// `worker`: its name in the job's failure record.
Violation ToSettlement(const basic::v1::FailRequest& request, std::string_view worker,
                       BasicSettlement* out);

// ReserveResponse.call. REQUIRES: `holder` has slots, and was opened with the secret's digest.
std::string BasicCallText(std::string secret, const Holder& holder);

struct BasicSubscription {
  std::vector<std::string> queues = {};
  uint32_t slots = 1;
  absl::Duration run_max = {};                  // 0: the default
  Holder previous = {};                         // of the call that this one takes over from
  LeaseRefs leases = {};                        // distinct
  std::vector<std::string> leased_queues = {};  // those of `leases`, distinct
  bool is_stopping = false;
};
Violation ToSubscription(const basic::v1::ReserveRequest& request, BasicSubscription* out);

struct BasicEnqueueTerms {
  size_t body_bytes_max = 0;
  bool has_least_windows = true;  // the cluster has kLevelOfLeastWindows
};
// A violation leaves `out` unspecified.
Violation EncodeEnqueue(const basic::v1::EnqueueRequest& request, const BasicEnqueueTerms& terms,
                        std::optional<EnqueueEncoder>* out);
Violation EncodeEnqueue(const basic::v1::EnqueueManyRequest& request,
                        const BasicEnqueueTerms& terms, std::optional<EnqueueEncoder>* out);

Violation ToJobWait(const basic::v1::WaitRequest& request, JobWait* out);

// DATA_LOSS if the payload is damaged.
absl::Status FillBasicJob(const Grant& grant, const PayloadRef& payload, const WallShift& shift,
                          basic::v1::Job* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_BASIC_MESSAGES_H_
