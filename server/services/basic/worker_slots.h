// The slots of one basic worker: which jobs take them, and what each job's lease needs when.
//
//   free ──Take──▶ running ──settled──────────────────────────────▶ free (closed after `last`)
//                     └──expired, cancelled, purged──▶ ended ──settled late──▶ free
//
// An ended job keeps its slot, because the worker's thread is still busy with it. Notices can be
// lost, so a job that runs for long is looked up now and then.
//
// Decides, but does nothing: every call that depends on time takes it as an argument.
// Bounds: one entry for each taken slot. Only TakeDue and the calls at the end visit them all.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_SERVICES_BASIC_WORKER_SLOTS_H_
#define HOLDFAST_SERVER_SERVICES_BASIC_WORKER_SLOTS_H_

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
  static constexpr absl::Duration kLookEvery = absl::Seconds(30);
  // How long after its longest run time an ended job may keep its slot.
  static constexpr absl::Duration kPatience = absl::Hours(1);

  // What is due.
  struct Due {
    // Leases to touch, by their new length. Call Retry for those whose touch fails.
    std::map<absl::Duration, LeaseRefs> touches;
    // Leases to look up. Call Vanished for those that are no longer current.
    LeaseRefs looks;
    // A job has outlasted kPatience. Its worker hangs, or the notice of its settlement was lost.
    JobId overdue = {};
  };

  WorkerSlots() = default;
  // `run_max`: 0 for the default.
  WorkerSlots(uint32_t slots, absl::Duration run_max) : slots_(slots), run_max_(run_max) {}

  size_t taken() const { return taken_.size(); }
  size_t free() const { return slots_ - taken_.size(); }
  // Slots whose job has ended without its worker.
  size_t ended() const { return ended_; }
  // True if every slot has a job that is past its longest run time.
  bool is_stuck() const { return slots_ > 0 && timed_out_ == slots_; }

  // REQUIRES: a slot is free.
  void Take(const LeaseRef& lease, const LeaseSpan& span);
  // The job never reached the worker.
  void Free(const LeaseRef& lease);
  // Ignores a lease that takes no slot, as do the next two.
  void Hear(const EndedLease& notice);
  void Vanished(const LeaseRef& lease);
  void Retry(const LeaseRef& lease, MonotonicTime at);

  // TakeDue has nothing before this time.
  MonotonicTime next_due() const { return next_due_; }
  Due TakeDue(MonotonicTime now);

  // The call ends, but the worker goes on. From now on, only extensions are due, and all at once.
  void ExtendAll(MonotonicTime now);
  // The leases that may still be valid.
  LeaseRefs Running() const;

 private:
  static constexpr MonotonicTime kNever = MonotonicTime::InfiniteFuture();

  enum class State : uint8_t { kRunning, kCancelling, kEnded, kTimedOut };
  struct Slot {
    MonotonicTime limit;     // of its run time
    MonotonicTime touch_at;  // when its lease is set to end at `limit`
    MonotonicTime look_at;   // once it has ended: when it is overdue
    State state = State::kRunning;
    bool extends = false;  // its lease ends before `limit`
    bool is_last = false;

    bool has_ended() const { return state >= State::kEnded; }
  };
  using Slots = absl::flat_hash_map<std::pair<JobId, LeaseToken>, Slot>;

  void End(Slot* slot, State state);
  void Erase(Slots::iterator slot);

  size_t slots_ = 0;  // without the closed ones
  absl::Duration run_max_;
  Slots taken_;
  size_t ended_ = 0;
  size_t timed_out_ = 0;
  MonotonicTime next_due_ = kNever;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BASIC_WORKER_SLOTS_H_
