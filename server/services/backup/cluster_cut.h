// Pins a consistent cut (cut_search.h) of a placed cluster, and relays its chunks.
//
// Each shard has a list of sources, and the first one pins it. The shards of one node are that
// node's *share*. A source that fails or has no copy leaves the list, and a slow one goes to its
// end. A node whose share changes pins all of it again.
//
// Bounds: one call for a pin in flight to each node.
// Thread-safety: thread-compatible. Ownership: what Parts points to outlives it. Answers may arrive
// after it is destroyed.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_CLUSTER_CUT_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_CLUSTER_CUT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/executor.h"
#include "base/types.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "server/engine/engine.h"
#include "server/services/backup/backup_peers.h"
#include "server/services/backup/cut_search.h"

namespace holdfast {

class ClusterCut final : private CutPins {
 public:
  // A source is slow after this time. It doubles whenever one was, so a busy cluster gets done.
  static constexpr int64_t kFirstPatienceMicros = 4'000'000;
  // Well below the time after which an idle share makes room for another backup.
  static constexpr int64_t kRenewMicros = 2'000'000;

  // For each shard, the nodes that may have a copy, the best first.
  using Sources = std::vector<std::vector<NodeId>>;
  struct Parts {
    const Executor* clocks = nullptr;
    Engine* engine = nullptr;
    BackupPeers* peers = nullptr;
    std::function<Sources()> sources = nullptr;  // asked for each try
  };
  ClusterCut(Parts parts, uint64_t backup_id, BackupFreshness freshness);
  ClusterCut(const ClusterCut&) = delete;
  ClusterCut& operator=(const ClusterCut&) = delete;

  // As CutSearch::Poll. If a shard has no source left, the error is that of its last one.
  absl::StatusOr<bool> Poll();
  // Ends the pause and releases all shares. The destructor does not.
  void Abandon();

  // --- After Poll has returned true.
  // The highest feature level of the shards.
  uint32_t level() const;
  // Errors: those of ReadShare, with the node's id.
  void Read(const backup::v1::ReadBackupRequest& request,
            BackupPeers::Done<backup::v1::ReadBackupResponse> done);

 private:
  struct Call;
  struct Share {
    std::vector<ShardId> shards;
    uint64_t attempt = 0;
    int64_t begun_micros = 0;
    std::shared_ptr<Call> call;        // nullptr: none is in flight
    backup::v1::PinShareResponse pin;  // without an id until it is pinned
  };

  void BeginPins() override;
  absl::StatusOr<std::optional<uint64_t>> PollPins() override;
  absl::Status TakeAnswer(NodeId node, Share* share);
  absl::Status Exclude(NodeId node, const std::vector<ShardId>& shards, const absl::Status& why);
  // Makes the shares agree with the first sources.
  void Assign();
  void AskForPin(NodeId node, Share* share);
  enum class Holding : uint8_t { kRenew, kRelease };
  void Hold(NodeId node, const Share& share, Holding holding);
  // Only the client's calls renew the shares, so they are idle when the backup is.
  void RenewIfDue();

  const Parts parts_;
  const uint64_t backup_id_;
  const BackupFreshness freshness_;
  CutSearch search_;

  Sources sources_;
  std::map<NodeId, Share> shares_;
  uint64_t attempts_ = 0;
  int64_t patience_micros_ = kFirstPatienceMicros;
  int64_t renewed_micros_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_CLUSTER_CUT_H_
