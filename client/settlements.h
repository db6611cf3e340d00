// What a worker has said about its jobs and has no result of yet: verdicts and touches.
//
//   Settle ──▶ sent on the stream in use ──result──▶ counted
//                 │ the stream ended, or the server cannot do it now
//                 ▼
//              waits ──SendDue──▶ sent again, on the stream in use then
//
// A touch is not sent again: the next one follows soon.
//
// A verdict with follow-ups waits while they find no room, and a touch precedes each repeat. It
// has no request id, because a lease ends only once. If its follow-ups are refused, the job fails.
// If the cluster's feature level is too low for them, the job goes back without a failure.
//
// Bounds: one verdict for each job that the worker took.
// Thread-safety: thread-compatible. Ownership: streams outlive their StreamEnded.

#ifndef HOLDFAST_CLIENT_SETTLEMENTS_H_
#define HOLDFAST_CLIENT_SETTLEMENTS_H_

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/monotonic_time.h"
#include "client/blocked_queue.h"
#include "client/verdict.h"
#include "client/work_stream.h"
#include "proto/holdfast/v1/work.pb.h"

namespace holdfast {

// One hand-out of a job. The same worker may get a job again while it still works on it.
struct LeaseKey {
  uint64_t job = 0;
  uint64_t token = 0;
  auto operator<=>(const LeaseKey&) const = default;
};
inline LeaseKey KeyOf(const v1::Lease& lease) { return {lease.job_id(), lease.token()}; }

// How many jobs a worker has settled.
struct SettlementCounts {
  uint64_t done = 0;
  uint64_t returned = 0;
  uint64_t failed = 0;
  uint64_t buried = 0;
  uint64_t lost = 0;  // the lease had ended before it could be settled
};

class Settlements {
 public:
  // What a touch or a verdict came to.
  struct Outcome {
    enum class Result : uint8_t {
      // For a touch. kCancelRequested: the lease is renewed, but the job is cancelled.
      kRenewed,
      kCancelRequested,
      kLeaseEnded,
      kNotNow,
      // For a verdict. kRejected: it failed with an error that may have left the lease valid.
      kDeleted,
      kNotDeleted,
      kRejected,
    };
    Result result = Result::kRenewed;
    LeaseKey lease;
    absl::Duration took = {};  // since it was last sent
  };
  // Whether a job keeps its slot until its verdict has a result. With follow-ups it always does.
  enum class Slot : uint8_t { kFreed, kKept };

  // `stream`: the one in use; nullptr: none, and SendDue sends it later.
  void Settle(const v1::Job& job, const Verdict& verdict, WorkStream* stream, Slot slot);
  // `log`: valid UTF-8. Empty: unchanged.
  void Touch(const v1::Job& job, WorkStream* stream,
             const std::optional<v1::JobProgress>& progress = std::nullopt,
             std::string_view log = {});
  // Sends what waits for longer than until `now`.
  void SendDue(MonotonicTime now, WorkStream* stream);
  // What it has not answered will be sent on another one.
  void StreamEnded(const WorkStream* stream);
  // Takes a result in, from any stream. `in_use`: where SendDue will send next. Returns nothing
  // if the verdict stays open.
  std::optional<Outcome> Take(const v1::SettlementResult& result, MonotonicTime now,
                              const WorkStream* in_use);

  // Gives back the jobs that found the outbox full before `time`, and still wait for it.
  void ReturnBlocked(MonotonicTime time);
  // Gives back a cancelled job if its follow-ups wait for room. They will never be added.
  void ReturnCancelled(LeaseKey lease);

  // The leases of the verdicts that have no result.
  std::vector<LeaseKey> OpenLeases() const;
  // Verdicts that have no result and keep their slot.
  uint64_t slots_kept() const { return slots_kept_; }
  // Those of them that wait at a limit, by queue.
  const std::map<std::string, BlockedQueue>& blocked() const { return blocked_; }
  // No verdict is without a result.
  bool empty() const { return verdicts_.empty(); }
  // Verdicts with a result.
  uint64_t settled() const { return settled_; }
  const SettlementCounts& counts() const { return counts_; }
  // Jobs that were given back otherwise.
  void CountReturned(uint64_t jobs) { counts_.returned += jobs; }

 private:
  struct Open {
    v1::Settlement settlement;
    const WorkStream* stream = nullptr;  // that owes the result; nullptr: to be sent
    MonotonicTime send_at;
    MonotonicTime sent = {};
    bool perhaps_done = false;  // by an earlier attempt whose result is lost
    bool keeps_slot = false;
    LeaseKey key = {};
    absl::Duration lease = {};
    std::optional<absl::Duration> delay = std::nullopt;  // the verdict's, for RefuseFollowUps
    MonotonicTime blocked_since = MonotonicTime::InfiniteFuture();  // by a full outbox
    std::string queue = {};    // the job's, if it has follow-ups
    bool is_at_limit = false;  // it counts in blocked_
    bool is_cancelled = false;
  };
  struct OpenTouch {
    LeaseKey lease;
    const WorkStream* stream = nullptr;
    MonotonicTime sent = {};
  };
  void Send(Open* open, WorkStream* stream);
  void SendTouch(const v1::Lease& lease, WorkStream* stream,
                 const std::optional<v1::JobProgress>& progress = std::nullopt,
                 std::string_view log = {});
  // Replaces a verdict that has follow-ups with one that has none.
  void Replace(Open* open, const Verdict& verdict);
  void AwaitUpgrade(Open* open, const absl::Status& why);
  void RefuseFollowUps(Open* open, const absl::Status& why);
  void WaitForRoom(Open* open, const absl::Status& why, MonotonicTime now);
  void LeaveLimit(Open* open);
  // Returns whether the job was deleted.
  bool Count(const Open& open, const v1::SettlementResult& result);

  uint64_t sequence_ = 0;
  std::map<uint64_t, Open> verdicts_;      // by sequence
  std::map<uint64_t, OpenTouch> touches_;  // by sequence
  std::map<std::string, BlockedQueue> blocked_;
  uint64_t settled_ = 0;
  uint64_t slots_kept_ = 0;
  SettlementCounts counts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_SETTLEMENTS_H_
