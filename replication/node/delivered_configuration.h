// A group's configuration as of the last entry that was delivered to the state machine.
//
// Thread-safety: thread-compatible; owned by one Group.

#ifndef HOLDFAST_REPLICATION_NODE_DELIVERED_CONFIGURATION_H_
#define HOLDFAST_REPLICATION_NODE_DELIVERED_CONFIGURATION_H_

#include <utility>

#include "base/types.h"
#include "replication/raft/core.h"
#include "replication/raft/types.h"

namespace holdfast {

class DeliveredConfiguration {
 public:
  explicit DeliveredConfiguration(ReplicaId self) : self_(self) {}

  // Takes the configuration of a stored or installed state.
  void Set(raft::Configuration configuration, LogIndex as_of) {
    configuration_ = std::move(configuration);
    changed_at_ = as_of;
  }
  // The replica is dropped.
  void Clear();
  // Makes this replica the only voter, and ignores changes in entries through `through`.
  void ForceAlone(LogIndex through);
  // Applies the change in `entry`, a committed kConfiguration entry, and replaces the entry's data
  // by the configuration from there on. Returns false if the change cannot be read.
  bool Apply(raft::Entry* entry, raft::Core* core);

  const raft::Configuration& get() const { return configuration_; }
  // Without voters: this replica waits for a leader that knows the configuration.
  bool empty() const { return configuration_.voters.empty(); }
  // Whether this replica is the only voter and there are no learners. Then it needs no ticks, no
  // elections, and no entries for followers.
  bool IsAlone() const;
  // Whether this replica is a voter or a learner.
  bool HasSelf() const;
  // A delivered entry that is no earlier than the last change.
  LogIndex changed_at() const { return changed_at_; }

 private:
  const ReplicaId self_;
  raft::Configuration configuration_;
  LogIndex changed_at_;
  LogIndex ignored_through_;
};

}  // namespace holdfast

#endif  // HOLDFAST_REPLICATION_NODE_DELIVERED_CONFIGURATION_H_
