// Makes a backup into the data directory of a new cluster's only node, or of one of its first nodes
// (restored_founder.h).
//
//   create the folder "restoring" ─▶ state store ─▶ log ─▶ identity.json ─▶ remove the folder
//
// No version of Holdfast starts on a directory that has files but no identity. The folder tells the
// next restore that these files are leftovers, which it may delete.
//
// Thread-safety: not thread-safe; sets the process's umask.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_RESTORE_NODE_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_RESTORE_NODE_H_

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "server/cluster/placement/placement_table.h"
#include "server/services/backup/backup_reader.h"
#include "server/services/backup/restored_push.h"

namespace holdfast {

struct NodeRestoreOptions {
  std::string data_dir;
  NodeId node = NodeId(1);
  uint32_t generation = 1;  // steps of 2^32 ids, besides the skip of id_clock.h; [1, 1000]
  RestoredPushes pushes = RestoredPushes::kPause;
  // The first nodes of the new cluster, with `node` among them. Empty: it begins alone.
  std::map<NodeId, PlacedNode> founders = {};
  // With a number, the node gets only its share of the shards. REQUIRES: there are founders.
  uint32_t replicas = kAllReplicas;
};

struct RestoredNode {
  std::string cluster_id;  // the new one; empty if its founders have yet to make it
  backup::v1::Trailer trailer;
  uint64_t on_their_way = 0;                    // OutboxCensus::Total
  std::vector<std::string> paused_queues = {};  // by the restore, because they push
  std::vector<ShardId> shards = {};             // that this node has
  std::string origin = {};                      // of a founder: RestoredFounder::origin
};

// Durable when it returns. Errors: FAILED_PRECONDITION if the directory is in use or has other
// contents than an interrupted restore, which stay untouched, or if the backup's feature level is
// too low for placement; those of the reader and the stores.
absl::StatusOr<RestoredNode> RestoreNode(const NodeRestoreOptions& options, BackupReader* reader,
                                         const BackupProgress& progress);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_RESTORE_NODE_H_
