// The slots of one basic worker: which jobs take them, and what each job's lease needs when.
//
//   free ──Take──────────▶ running ──settled────────────────────────▶ free (closed after `last`)
//     └──Name──▶ named ─────▶ │ ▲ └──cancelled, purged, out of time──▶ ended ──settled late──▶ free
//                     expired ▼ │ Kept                                   ▲
//                            lapsed ──Refused────────────────────────────┘
//
// An ended job keeps its slot, because the worker's thread is still busy with it. An adopted job
// does not, because the notice of its late settlement goes to the call that handed it out. Notices
// can be lost, so a job that runs for long is looked up now and then.
//
// Decides, but does nothing: every call that depends on time takes it as an argument. Calls ignore
// a lease that takes no slot.
// Bounds: one entry for each taken slot. Only TakeDue and rare calls visit them all.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_WORKER_SLOTS_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_WORKER_SLOTS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/time/time.h"
#include "base/monotonic_time.h"
#include "queue/model/command.h"
#include "server/engine/engine.h"

namespace holdfast {

// A lease by this node's clock.
struct LeaseSpan {
  MonotonicTime start;
  absl::Duration length;

  MonotonicTime half() const { return start + length / 2; }
};

class WorkerSlots {
 public:
  static constexpr absl::Duration kRunDefault = absl::Hours(1);
  static constexpr absl::Duration kLookEvery = absl::Seconds(20);
  // How long after its longest run time an ended job may keep its slot.
  static constexpr absl::Duration kPatience = absl::Hours(1);
  // How long after a settlement a worker may be on its way out, without reading.
  static constexpr absl::Duration kExitTime = absl::Seconds(5);

  // What is due. Call Failed for each lease whose shard does not respond.
  struct Due {
    // Leases to adopt, and leases to extend or resume, by their new length. Call Kept or Refused.
    LeaseRefs named;
    std::map<absl::Duration, LeaseRefs> touches;
    // Leases to look up. Call Found, and Vanished for those that are no longer current.
    LeaseRefs looks;
    // A job has outlasted kPatience. Its worker hangs, or the notice of its settlement was lost.
    JobId overdue = {};
  };
  // The leases that may still be valid.
  struct Running {
    LeaseRefs arrived;
    LeaseRefs in_doubt;  // the worker may not have seen their jobs
  };
  enum class Step : uint8_t { kTouch, kLook };

  WorkerSlots() = default;
  // `run_max`: 0 for the default.
  WorkerSlots(uint32_t slots, absl::Duration run_max) : slots_(slots), run_max_(run_max) {}

  absl::Duration run_max() const { return run_max_; }
  size_t taken() const { return taken_.size(); }
  // A worker may name more leases than it has slots.
  size_t free() const { return slots_ - std::min(slots_, taken()); }
  // Also counts the slots whose settlement is on its way.
  size_t soon_free() const { return slots_ - std::min(slots_, taken() - settling_); }
  // Slots whose job has ended without its worker.
  size_t ended() const { return ended_; }
  // True if every slot has a job that is past its longest run time.
  bool is_stuck() const { return slots_ > 0 && timed_out_ == slots_; }

  // REQUIRES: a slot is free.
  void Take(const LeaseRef& lease, const LeaseSpan& span);
  // The worker has the job from an earlier call.
  void Name(const LeaseRef& lease, MonotonicTime now);
  // The job's write has finished.
  void Sent(const LeaseRef& lease, MonotonicTime now);
  // The job never reached the worker, or belongs to another call now. False: it took no slot.
  bool Free(const LeaseRef& lease);
  void ExpectSettlement(const LeaseRef& lease);
  void ExpectNoSettlement();

  // REQUIRES: the notice is not kHolderClosed.
  void Hear(const EndedLease& notice, MonotonicTime now);
  // Instead of Hear, for an expired lease that the node can try to resume.
  void Lapsed(const LeaseRef& lease, MonotonicTime now);
  // The lease now lasts until `end`.
  void Kept(const LeaseRef& lease, MonotonicTime end);
  void Refused(const LeaseRef& lease);
  void Found(const LeaseRef& lease);
  void Vanished(const LeaseRef& lease);
  // The step that was due at `began` will be repeated. Returns how long the lease's steps have been
  // failing.
  absl::Duration Failed(const LeaseRef& lease, Step step, MonotonicTime began, MonotonicTime now);

  // TakeDue has nothing before this time.
  MonotonicTime next_due() const { return next_due_; }
  Due TakeDue(MonotonicTime now);

  // The call ends, but the worker goes on. All extensions are due at once, and no more adoptions.
  void ExtendAll(MonotonicTime now);
  void StopLooking();
  // `alive_at`: when the worker was last known to run.
  Running RunningAt(MonotonicTime alive_at) const;

 private:
  static constexpr MonotonicTime kNever = MonotonicTime::InfiniteFuture();

  enum class State : uint8_t { kNamed, kRunning, kLapsed, kCancelling, kEnded, kTimedOut };
  struct Slot {
    MonotonicTime limit = kNever;     // of its run time
    MonotonicTime touch_at = kNever;  // when its lease is set to end at `limit`
    MonotonicTime look_at = kNever;
    MonotonicTime seen_at = kNever;  // a worker that still runs then has the job
    MonotonicTime failing_since = kNever;
    State state = State::kRunning;
    bool extends = false;  // its lease ends before `limit`
    bool is_adopted = false;
    bool is_last = false;
    bool is_settling = false;

    bool has_ended() const { return state >= State::kEnded; }
  };
  using Slots = absl::flat_hash_map<std::pair<JobId, LeaseToken>, Slot>;

  Slots::iterator Find(const LeaseRef& lease) { return taken_.find({lease.job, lease.token}); }
  void Schedule(MonotonicTime* field, MonotonicTime at);
  void End(Slots::iterator slot, State state);
  void Erase(Slots::iterator slot);

  size_t slots_ = 0;  // without the closed ones
  absl::Duration run_max_;
  Slots taken_;
  size_t ended_ = 0;
  size_t timed_out_ = 0;
  size_t settling_ = 0;
  bool adopts_ = true;
  bool looks_ = true;
  MonotonicTime next_due_ = kNever;
  MonotonicTime settled_at_ = MonotonicTime::InfinitePast();  // the last time
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_WORKER_SLOTS_H_
