// Lets a shard's state machine wait until the standbys have what is committed.
//
// Thread-safety: loop-bound; every call and every callback is on the shard's executor.

#ifndef HOLDFAST_REPLICATION_STANDBY_BARRIER_H_
#define HOLDFAST_REPLICATION_STANDBY_BARRIER_H_

#include <cstdint>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"

namespace holdfast {

class StandbyBarrier {
 public:
  using Done = absl::AnyInvocable<void(const absl::Status&) &&>;
  // How far behind a standby must be to be skipped: 5 s, or half a second.
  enum class Patience : uint8_t { kUsual, kShort };

  virtual ~StandbyBarrier() = default;

  // Whether the cluster has a standby, as far as this node knows.
  virtual bool has_standbys() const = 0;

  // Calls `done` when each standby has synced all that this replica knows to be committed, or has
  // been skipped. That takes at most 5 s. Pass a read barrier first, or this replica may be a
  // deposed leader. UNAVAILABLE: it does not lead. RESOURCE_EXHAUSTED: too many calls wait.
  virtual void Await(Patience patience, Done done) = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_STANDBY_BARRIER_H_
