// How the node that serves a backup reaches the nodes that have its shards, itself included. The
// calls are those of NodeBackup in backup.proto, and the cluster id is filled in.
//
// A callback is called once, from any thread, possibly before the call returns. UNAVAILABLE: the
// node did not answer in time.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_PEERS_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_PEERS_H_

#include <functional>

#include "absl/status/statusor.h"
#include "base/types.h"
#include "proto/holdfast/backup/v1/backup.pb.h"

namespace holdfast {

class BackupPeers {
 public:
  template <class Response>
  using Done = std::function<void(absl::StatusOr<Response>)>;

  virtual ~BackupPeers() = default;
  virtual void Pin(NodeId node, backup::v1::PinShareRequest request,
                   Done<backup::v1::PinShareResponse> done) = 0;
  virtual void Read(NodeId node, backup::v1::ReadShareRequest request,
                    Done<backup::v1::ReadBackupResponse> done) = 0;
  // If it is lost, the share expires by itself.
  virtual void Hold(NodeId node, backup::v1::HoldShareRequest request) = 0;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_PEERS_H_
