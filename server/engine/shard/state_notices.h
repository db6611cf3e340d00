// Tells the node what a shard's state says about the node itself: the cluster's record, and that
// the node was declared dead.
//
// Thread-safety: loop-bound with its shard. Ownership: the registry outlives it.

#ifndef HOLDFAST_SERVER_ENGINE_SHARD_STATE_NOTICES_H_
#define HOLDFAST_SERVER_ENGINE_SHARD_STATE_NOTICES_H_

#include <cstdint>
#include <functional>
#include <utility>

#include "base/mutant.h"
#include "base/types.h"
#include "queue/machine.h"
#include "queue/model/records.h"
#include "server/engine/shard/holder_registry.h"

namespace holdfast {

// Another node reports that a shard has judged this node's incarnations up to this one lost.
// `on_lost` may be empty.
inline void HearOfOwnLoss(HolderRegistry* holders, uint64_t incarnation,
                          const std::function<void()>& on_lost) {
  if (MutantIs(Mutant::kOwnLossUnheard)) return;
  if (holders->Lose(incarnation) && on_lost) on_lost();
}

class StateNotices {
 public:
  // `on_record`: with the cluster's record, at the start and whenever it changes. `on_expired`:
  // this node runs, but was silent for so long that its leases were ended. Both may be empty.
  StateNotices(NodeId node, HolderRegistry* holders,
               std::function<void(const ClusterRecordRow&)> on_record,
               std::function<void()> on_expired)
      : node_(node),
        holders_(holders),
        on_record_(std::move(on_record)),
        on_expired_(std::move(on_expired)) {}

  // After a restore and after each entry.
  void Send(const Machine& machine) {
    const ClusterRecordRow& record = machine.cluster_record();
    if (record.version > sent_version_) {
      sent_version_ = record.version;
      if (on_record_) on_record_(record);
    }
    if (holders_->Lose(machine.LostIncarnation(node_)) && on_expired_) on_expired_();
  }

 private:
  const NodeId node_;
  HolderRegistry* const holders_;
  const std::function<void(const ClusterRecordRow&)> on_record_;
  const std::function<void()> on_expired_;
  uint64_t sent_version_ = 0;  // of the record
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_SHARD_STATE_NOTICES_H_
