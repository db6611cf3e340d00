// Decides how much bulk work a shard's leader may propose, so that small commands stay fast.
//
// Bulk work rests after mass events (BulkPace) and after large entries (LargePace). It also waits
// while unflushed changes take most of their room, and while its rows are being read.
//
// Thread-safety: loop-bound with its shard. Times are monotonic.
// Ownership: all pointers outlive it.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_BULK_THROTTLE_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_BULK_THROTTLE_H_

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <optional>

#include "queue/machine.h"
#include "queue/model/feature_level.h"
#include "replication/replicated_log.h"
#include "server/engine/shard/applier.h"
#include "server/engine/shard/overlay/dirty_overlay.h"
#include "server/engine/shard/pacing/bulk_pace.h"
#include "server/engine/shard/pacing/large_pace.h"
#include "server/engine/shard/proposer.h"

namespace holdfast {

class BulkThrottle {
 public:
  // What the shards of a node share.
  struct Node {
    std::atomic<int64_t> clients_seen_micros{0};
    LargePace::Node large;
  };
  struct Parts {
    Node* node = nullptr;
    const Machine* machine = nullptr;
    const DirtyOverlay* overlay = nullptr;
    const Applier* applier = nullptr;
    uint64_t overlay_bytes_max = 0;  // as in Shard::Options
    size_t bulk_bytes = 0;           // as in Proposer::Options
  };

  explicit BulkThrottle(const Parts& parts)
      : parts_(parts), mass_(&parts.node->clients_seen_micros), large_(&parts.node->large) {}

  // What the proposer may take from its bulk scheduler.
  Proposer::BulkTerms TermsAt(int64_t now_micros) const {
    // Bulk work leaves room for small commands until the flush ends. It also waits for its rows
    // outside the log, where it does not block later entries.
    const uint64_t unflushed_max = parts_.overlay_bytes_max;
    const bool waits = parts_.overlay->bytes() > unflushed_max - unflushed_max / 4 ||
                       parts_.applier->refills_backlog();
    Proposer::BulkTerms terms = {.work = waits ? BulkWork::kWaits : BulkWork::kGoesOn,
                                 .large_rests_after_micros = std::nullopt,
                                 .entry_bytes = large_.EntryBytes(now_micros)};
    if (mass_.rests_until_micros() > now_micros) terms.work = BulkWork::kRests;
    if (large_.rests_until_micros() > now_micros) {
      terms.large_rests_after_micros = now_micros - LargePace::kPatienceMicros;
    }
    return terms;
  }

  // When the first rest in `terms` ends. INT64_MAX: there is none.
  int64_t RestEndMicros(const Proposer::BulkTerms& terms) const {
    const int64_t mass = terms.work == BulkWork::kRests ? mass_.rests_until_micros() : INT64_MAX;
    if (!terms.large_rests_after_micros.has_value()) return mass;
    return std::min(mass, large_.rests_until_micros());
  }

  // Whether even small commands must wait for a flush. The last bulk entry does not count, because
  // it alone may be larger than the room for unflushed changes.
  bool IsOverlayFull(size_t last_bulk_bytes) const {
    const uint64_t unflushed = parts_.overlay->bytes();
    return unflushed > parts_.overlay_bytes_max &&
           unflushed - parts_.overlay_bytes_max > last_bulk_bytes;
  }

  void Proposed(const Proposer::Entry& entry, LogPosition position, int64_t now_micros) {
    if (entry.bulk == Proposer::Bulk::kPart ||
        (entry.bulk == Proposer::Bulk::kCommands && entry.bytes->size() >= parts_.bulk_bytes)) {
      large_.Proposed(position, now_micros);
    }
  }

  // After each entry, on every replica.
  void Applied(const EntryWork& work, LogPosition position, int64_t now_micros) {
    mass_.Applied(work, now_micros);
    if (work.has_small_job) large_.SawSmallJob(now_micros);
    large_.Applied(position, now_micros);
  }

 private:
  const Parts parts_;
  BulkPace mass_;
  LargePace large_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_BULK_THROTTLE_H_
