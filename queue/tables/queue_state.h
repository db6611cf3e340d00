// One queue in memory: its record and its ordered sets.
//
// The sets that most queues do not use are made when first needed: a queue with a few ready jobs
// costs the record, its name and about 250 bytes.

#ifndef HOLDFAST_QUEUE_TABLES_QUEUE_STATE_H_
#define HOLDFAST_QUEUE_TABLES_QUEUE_STATE_H_

#include <cstdint>
#include <memory>

#include "queue/model/caps.h"
#include "queue/model/job_times.h"
#include "queue/model/records.h"
#include "queue/tables/dedup_table.h"
#include "queue/tables/group_table.h"
#include "queue/tables/paged_set.h"

namespace holdfast {

struct QueueState {
  static constexpr uint32_t kNotInRing = UINT32_MAX;

  QueueRecord record;
  PagedSet ready;
  PagedSet reserved;
  std::unique_ptr<PagedSet> delayed;
  std::unique_ptr<PagedSet> buried;
  std::unique_ptr<PagedSet> ttl;
  std::unique_ptr<DedupTable> dedup;
  std::unique_ptr<QueueGroups> groups;  // nullptr if and only if it has none
  QueueState* history = nullptr;        // history.h
  JobTimes* times = nullptr;            // in Queues; nullptr until the first is counted
  uint64_t done_jobs = 0;               // like `times`, no part of the state
  uint64_t record_hash = 0;             // of the record as last drained; 0: not yet
  uint32_t hot_jobs = 0;                // live jobs and groups in memory
  uint32_t ring_place = kNotInRing;     // in HotQueues
  bool changed = false;                 // is in the list of undrained queue changes
  bool wakeup = false;                  // is in the list of wake-ups
  bool referenced = false;              // used since the eviction cursor last passed

  // The set of a kind; made if need be. REQUIRES: kReady..kTtl.
  PagedSet& Set(SetKind kind) {
    switch (kind) {
      case SetKind::kReady:
        return ready;
      case SetKind::kReserved:
        return reserved;
      case SetKind::kDelayed:
        return Made(&delayed);
      case SetKind::kBuried:
        return Made(&buried);
      default:
        return Made(&ttl);
    }
  }
  PagedSet& Set(JobState state) { return Set(static_cast<SetKind>(state)); }
  // nullptr if the queue has had no use for it.
  PagedSet* FindSet(SetKind kind) {
    if (kind == SetKind::kReady) return &ready;
    if (kind == SetKind::kReserved) return &reserved;
    if (kind == SetKind::kDelayed) return delayed.get();
    if (kind == SetKind::kBuried) return buried.get();
    if (kind == SetKind::kTtl) return ttl.get();
    if (kind == SetKind::kDedup && dedup != nullptr) return &dedup->order();
    if (!HasGroups(kind) || groups == nullptr) return nullptr;
    if (kind == SetKind::kGroups) return &groups->all;
    return kind == SetKind::kTurns ? &groups->turns : &groups->wakes;
  }
  const PagedSet* FindSet(SetKind kind) const {
    return const_cast<QueueState*>(this)->FindSet(kind);
  }

  // The name of the set that holds the queue's members of a kind now.
  SetRef ref(SetKind kind) const {
    SetRef ref;
    ref.kind = kind;
    ref.queue = record.id;
    if (HasEpoch(kind)) ref.epoch = record.epochs[static_cast<int>(StateOfSet(kind))];
    return ref;
  }
  // False also for a turn that a purge has ended.
  bool IsAmongTurns(const GroupPlaces& places) const {
    return places.has_turn() && places.epoch == record.epochs[static_cast<int>(JobState::kReady)];
  }

  uint64_t jobs_in(JobState state) const { return record.counts[static_cast<int>(state)]; }
  uint64_t live_jobs() const { return LiveJobsOf(record); }
  bool paused(LogTime now) const { return now < record.paused_until; }
  // True if nothing but the linger time keeps the queue.
  bool unused() const {
    return live_jobs() == 0 && !record.has_options && record.paused_until == LogTime() &&
           record.held_until == LogTime() && record.schedule_bytes == 0 && groups == nullptr &&
           history == nullptr;
  }

 private:
  static PagedSet& Made(std::unique_ptr<PagedSet>* set) {
    if (*set == nullptr) *set = std::make_unique<PagedSet>();
    return **set;
  }
};

}  // namespace holdfast

#endif  // HOLDFAST_QUEUE_TABLES_QUEUE_STATE_H_
