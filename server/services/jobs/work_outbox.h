// What a Work call has to tell its worker, and the messages that carry it.
//
// Bounds: the call's, which also limits what is granted while something waits here. A message
// carries at most the k...Max below, so that it fits into a client's default message limit.
// Invariant: `hand_out` owns the leases of `jobs`, in their order, until the call takes it.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_WORK_OUTBOX_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_WORK_OUTBOX_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "base/types.h"
#include "proto/holdfast/v1/work.pb.h"
#include "queue/model/command.h"
#include "server/api/failure.h"
#include "server/api/message_settle.h"
#include "server/engine/codec/payload_ref.h"
#include "server/engine/engine.h"
#include "server/engine/hand_out.h"
#include "server/services/jobs/settle_warnings.h"

namespace holdfast {

struct WorkOutbox {
  static constexpr size_t kPayloadBytesMax = 3 << 20;
  static constexpr size_t kJobsPerMessageMax = 1000;
  static constexpr size_t kResultsPerMessageMax = 10'000;

  // What its result needs of a settlement.
  struct Settling {
    uint64_t sequence = 0;
    SettleKind kind = SettleKind::kDelete;
    bool adds_steps = false;
    size_t leases = 0;
    LeaseRefs known = {};  // the leases, if the budget knows those that the worker holds
  };
  // A settlement that is done.
  struct Settled {
    Settling settling;
    std::optional<Failure> refused = {};  // by this frontend
    ExecuteResult result = {};            // otherwise
    SettleWarning warning = nullptr;
  };
  struct GrantedJob {
    GrantedJob() = default;
    // So that it can be built in its place: a grant is large.
    GrantedJob(Grant&& its_grant, PayloadRef&& its_payload, LogTime its_now, MonotonicTime its_at)
        : grant(std::move(its_grant)), payload(std::move(its_payload)), now(its_now), at(its_at) {}

    Grant grant;
    PayloadRef payload;
    LogTime now;  // in its shard, at the moment `at`
    MonotonicTime at;
    std::vector<std::string> step_rows;  // see grant_steps.h
  };
  struct CancelledLease {
    JobId job;
    LeaseToken token;
    v1::CancelReason reason;
    bool continues = false;
  };

  bool empty() const;

  // Removes the job with this lease, if it still waits here.
  bool Withdraw(const LeaseRef& lease);
  // Brings the jobs' times up to date, and returns those whose leases have ended meanwhile.
  HandOut TakeEnded(MonotonicTime now);

  // Moves what fits into one message to `message`, whose jobs, results and cancelled leases are
  // dropped.
  void MoveMessageTo(WorkOutbox* message);

  // Appends everything to `out` as an encoded WorkResponse. Jobs that cannot be written move to
  // `left_out`, and why is returned. `shift`: WallShift::Now().
  absl::Status Encode(LogDuration shift, std::string* out, HandOut* left_out);

  std::optional<uint32_t> settlements_max;  // of the window
  std::string stream_key;                   // goes with settlements_max
  bool pushing_stopped = false;
  std::optional<absl::Duration> drain;
  std::vector<GrantedJob> jobs;
  HandOut hand_out;
  std::vector<Settled> settled;
  std::vector<CancelledLease> cancelled;
  std::vector<v1::CallWarning> warnings;  // about the subscription
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_WORK_OUTBOX_H_
