// The owner of leased jobs on their way to a client. It gives them back unless they are delivered.
//
//   HandOut jobs = HandOut::OfReserve(returns, result.outcome, request.request);
//   if (Send(result)) jobs.MarkDelivered();
//
// A job that is given back is ready again in its old place, and the attempt does not count. Nobody
// waits for that command. If it fails, the leases end with their holder or expire.

#ifndef HOLDFAST_SERVER_ENGINE_HAND_OUT_H_
#define HOLDFAST_SERVER_ENGINE_HAND_OUT_H_

#include <cstddef>
#include <functional>
#include <memory>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "queue/model/command.h"
#include "queue/model/outcome.h"

namespace holdfast {

class Engine;

// The way back to the engine. Hand-outs may outlive it: once it is closed, they give nothing back
// and never touch the engine. So close it after the last job that should go back has been dropped,
// and before the engine goes away.
//
// Thread-safety: thread-safe.
class ReturnPath {
 public:
  explicit ReturnPath(Engine* engine);
  // For the engine's own parts. `submit` runs on the thread that drops a hand-out.
  explicit ReturnPath(std::function<void(const Command&)> submit);
  ~ReturnPath() { Close(); }
  ReturnPath(const ReturnPath&) = delete;
  ReturnPath& operator=(const ReturnPath&) = delete;

  // Waits until other threads have submitted the returns that they began. May be repeated.
  // REQUIRES: this thread is not within a return on this path.
  void Close();

 private:
  friend class HandOut;
  class Gate;

  const std::shared_ptr<Gate> gate_;
};

// Invariant: each lease has one owner, and is given back at most once.
// Thread-safety: thread-compatible. Any thread may drop it at any time, also during a shutdown.
// Giving back calls the engine, so do not hold a lock that the engine's callbacks take.
class HandOut {
 public:
  HandOut() = default;
  // `reserve`: the identity of the request that got these grants, if a repeat may ask for them.
  HandOut(const ReturnPath& path, absl::Span<const Grant> grants,
          const RequestIdentity& reserve = {});
  // The grants of a reserve. Empty if it repeats a request id, because the first answer owns them.
  static HandOut OfReserve(const ReturnPath& path, const Outcome& outcome,
                           const RequestIdentity& reserve);

  // Both leave `other` empty. Assignment first gives back what this object owns.
  HandOut(HandOut&& other) noexcept;
  HandOut& operator=(HandOut&& other) noexcept;
  ~HandOut() { GiveBack(); }

  // The client has the jobs, or may have them. Leaves this object empty.
  void MarkDelivered() { leases_.clear(); }
  // Gives the jobs back now, in one command. Leaves this object empty.
  void GiveBack() {
    if (!empty()) SubmitReturn();
  }

  // Moves the leases from place `first` on to the result. REQUIRES: first <= leases().size().
  HandOut SplitOff(size_t first);
  // Appends the leases of `other`. REQUIRES: one is empty, or both have the same path and reserve.
  void Append(HandOut other);

  bool empty() const { return leases_.empty(); }
  const LeaseRefs& leases() const { return leases_; }

 private:
  void SubmitReturn();

  std::shared_ptr<ReturnPath::Gate> gate_;
  RequestIdentity reserve_;
  LeaseRefs leases_;
};

// The command that gives these grants back. Only for parts of the engine that route it themselves
// or wait for its outcome; all others use a HandOut.
Command ReturnCommand(absl::Span<const Grant> grants, const RequestIdentity& reserve = {});

inline LogTime LeaseStartOf(const Job& job) {
  return LogTime::FromMicros(job.due.micros() - static_cast<uint64_t>(job.current_lease.micros()));
}
// Whether a granted lease has ended by `now`. A very short lease may end before it is committed,
// and would then never be delivered, so every lease counts as lasting a second at least.
inline bool IsTooLateToDeliver(const Job& job, LogTime now) {
  return job.due <= now && LeaseStartOf(job) + LogDuration::Seconds(1) <= now;
}

// The status of a reserve whose leases have all ended on their way. It may simply try again.
absl::Status LeasesEndedError();

// An id that the shard will never give to a job. `count`: of all shards.
JobId UnreachedJobId(ShardId shard, uint32_t count);

// A command that each of these shards commits, and that changes nothing. `count`: of all shards.
Command IdleCommand(absl::Span<const ShardId> shards, uint32_t count);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_HAND_OUT_H_
