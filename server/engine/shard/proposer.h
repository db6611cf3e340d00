// What waits to go into one shard's log, and what is on its way: builds entries and keeps, for
// each command in them, who is to be answered.
//
//   Submit ──▶ pending ─┐
//   Try (reserves) ─────┼─▶ BuildEntry ─▶ [in flight] ─▶ TakeSlots(position) ─▶ answers
//   internal commands ──┘        │
//                                └─ a waiting reserve joins the entry that enqueues to its queue
//
// An entry is everything that waits at the moment, up to a bound on its bytes; nothing waits on
// a timer to fill it.
//
// Bulk commands (bulk_scheduler.h) get separate entries, one in flight at a time. Small commands go
// first, but a bulk entry that is ready lets only one of their entries pass. A command that is too
// large for one such entry is proposed in parts. It stays in the scheduler until its last part is.
//
// Bounds: what is pending is bounded by Admission, waiters by waiters_max.
// Thread-safety: loop-bound with its shard. Pure but for the waiters' callbacks it carries.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_PROPOSER_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_PROPOSER_H_

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/command.h"
#include "queue/model/feature_level.h"
#include "replication/replicated_log.h"
#include "server/engine/codec/entry_codec.h"
#include "server/engine/engine.h"
#include "server/engine/shard/pacing/admission.h"
#include "server/engine/shard/pacing/bulk_scheduler.h"
#include "server/engine/shard/pacing/submission.h"
#include "server/engine/shard/waiter_table.h"

namespace holdfast {

// Whether bulk work may go on: the commands of BulkScheduler, and a backlog of deadlines.
// kRests also holds up the deadlines that are no backlog yet (bulk_pace.h).
enum class BulkWork : uint8_t { kGoesOn, kWaits, kRests };

class Proposer {
 public:
  struct Options {
    size_t entry_bytes_max = 1 << 20;  // but at least one command
    size_t entry_commands_max = 16384;
    size_t entries_in_flight_max = 4;
    size_t bulk_bytes = 128 << 10;  // BulkScheduler::kOff: all commands keep their order
    // The limit while the entries in flight are small. Each entry costs every replica a sync and
    // two messages, so it pays to let commands gather.
    size_t small_entries_in_flight_max = entries_in_flight_max;
    size_t part_bytes_max = SIZE_MAX;  // lets a test split commands that would fit an entry
  };
  // One command of an entry: the submission's callback, or the waiter, or neither (internal).
  struct Slot {
    ExecuteDone done;
    Admission::Permit permit;
    WaiterPtr waiter;
    bool from_peer = false;
    uint64_t ticket = 0;
  };
  // What an entry takes from the scheduler.
  enum class Bulk : uint8_t { kNothing, kCommands, kPart };
  // What the shard allows the scheduler for now.
  struct BulkTerms {
    BulkWork work = BulkWork::kGoesOn;
    // If set, large commands that arrived later than this rest.
    std::optional<int64_t> large_rests_after_micros = std::nullopt;
    size_t entry_bytes = SIZE_MAX;
  };
  // An entry that was proposed and is not applied.
  struct InFlight {
    LogPosition position;
    EntryBuffer bytes;
    std::vector<Slot> slots;  // one a command
    Bulk bulk = Bulk::kNothing;
    std::string split_command = {};  // the whole command, if this is its last part
  };

  // `machine` may be nullptr: queues have no limits, and none is a topic.
  Proposer(const Options& options, WaiterTable* parked, const Machine* machine = nullptr)
      : options_(options), parked_(parked), machine_(machine), bulk_(options.bulk_bytes) {}

  void Submit(Submission&& submission);
  // Nobody waits for it; it goes before what is pending.
  void SubmitInternal(const Command& command);
  // The reserve goes into the next entry.
  void Try(WaiterPtr waiter);

  // The level at which the next entries will be applied.
  void SetLevel(FeatureLevel level) { level_ = level; }
  FeatureLevel level() const { return level_; }
  void SetBulkTerms(const BulkTerms& terms) { terms_ = terms; }
  const BulkTerms& bulk_terms() const { return terms_; }
  // The size of the last bulk entry or split command that was proposed.
  size_t last_bulk_bytes() const { return last_bulk_bytes_; }

  // Whether an entry can be built now.
  bool HasWork() const { return HasSmallWork() || IsBulkReady(); }
  // The next part of a command that has begun can be built now.
  bool HasNextPart() const { return split_bytes_ > 0 && IsBulkReady(); }
  bool HasInFlight() const { return !in_flight_.empty(); }
  // Whether a command of the shard's source was proposed, and the log has not decided it yet.
  bool HasTicketInFlight() const;
  bool HasRoom() const;
  // A reserve that is in an entry or about to be; nullptr if there is none.
  Waiter* FindTrying(ReserveId id);

  struct Entry {
    EntryBuffer bytes;
    std::vector<Slot> slots;  // none for a part, so a refused part is simply built again
    Bulk bulk = Bulk::kNothing;
  };
  // REQUIRES: HasWork().
  Entry BuildEntry(LogTime now);
  // Passes over all other work. REQUIRES: HasNextPart().
  Entry BuildPart(LogTime now);
  void Proposed(LogPosition position, Entry entry);
  // The entry built last was refused: what nobody waits for in it goes into the next one.
  void Refused();
  // Who waits for the entry at `position`, which is being applied; empty for one that was not
  // proposed here. Entries of ours that are thereby certain never to be committed go to `lost`:
  // what it replaced, and what comes after it of earlier terms.
  std::vector<Slot> TakeSlots(LogPosition position, std::vector<InFlight>* lost);
  // What is in flight after `committed`.
  std::vector<InFlight> TakeInFlight(LogIndex committed);
  // What is not in flight. What nobody waits for is dropped: the next leader makes its own.
  struct Pending {
    std::deque<Submission> submissions;
    std::deque<WaiterPtr> waiters;
  };
  Pending TakePending();
  // The submissions of which nothing has been proposed.
  std::deque<Submission> TakeUnproposed();

 private:
  bool HasSmallWork() const { return !pending_.empty() || !trying_.empty() || !internal_.empty(); }
  bool IsBulkReady() const;
  size_t PartBytes() const;
  // Whether the first command of the scheduler goes in parts.
  bool Splits() const;
  void AdvanceSplit(InFlight* part);
  void FillWithSmall();
  // False if the scheduler gave only small commands.
  bool FillFromScheduler();
  void Add(Submission&& submission);
  void ForgetReserves(const InFlight& entry);
  bool IsFull(size_t next_bytes) const;
  void AddReserve(WaiterPtr waiter);
  void AddParked(const std::string& queue, uint32_t jobs);

  const Options options_;
  WaiterTable* const parked_;
  const Machine* const machine_;
  std::deque<std::string> internal_;
  std::deque<Submission> pending_;
  std::deque<WaiterPtr> trying_;
  std::deque<InFlight> in_flight_;
  absl::flat_hash_map<ReserveId, Waiter*> reserves_;  // those of trying_ and in_flight_

  BulkScheduler bulk_;
  BulkTerms terms_;
  size_t split_bytes_ = 0;     // how much of the scheduler's first command was proposed in parts
  uint64_t pending_ever_ = 0;  // how many commands have entered pending_
  bool bulk_was_passed_ = false;
  size_t last_bulk_bytes_ = 0;
  FeatureLevel level_ = kFirstLevel;

  // Of the entry being built.
  std::vector<std::string> commands_;
  std::vector<Slot> slots_;
  size_t bytes_ = 0;
  size_t internal_count_ = 0;  // of commands_, the first
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_PROPOSER_H_
