// The gRPC services of backup.proto. They read on their own thread, so a backup holds up neither
// the shards' loops nor their readers. That thread never waits for another node.
//
// A call that names another node is passed on, so a proxy may send each call to any member.
//
// Bounds: kCallsMax calls are unanswered; more are refused with RESOURCE_EXHAUSTED.
// Thread-safety: thread-safe. Ownership: what Parts points to outlives it. The gRPC server must
// stop before the engine does.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SERVICE_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SERVICE_H_

#include <atomic>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "base/types.h"
#include "proto/holdfast/backup/v1/backup.pb.h"
#include "rpc/service.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/placement/placement_table.h"
#include "server/engine/node/node_engine.h"
#include "server/net/event_loop.h"
#include "server/services/backup/backup_sessions.h"
#include "server/services/backup/last_backup.h"
#include "storage/state_store.h"

namespace holdfast {

class AddressBook;

class BackupService final : public rpc::Service {
 public:
  static constexpr int kCallsMax = 32;

  struct Parts {
    NodeEngine* engine = nullptr;
    const StateStore* store = nullptr;
    const Membership* membership = nullptr;
    std::string data_path;
    // As for DiskReserve. With less than half of the reserve free, the node ends its backups.
    uint64_t disk_free_bytes_min = 0;
    AddressBook* names = nullptr;
    // Both are called on the service's thread. Empty: the cluster is never placed.
    std::function<std::shared_ptr<const PlacementTable>()> table = nullptr;
    std::function<std::set<NodeId>()> nodes_up = nullptr;  // with this node
    std::function<uint32_t()> safeguards = nullptr;        // for the header. May be empty
  };
  explicit BackupService(const Parts& parts);
  ~BackupService() override;

  // NodeBackup, for the other members.
  rpc::Service* node_service();
  // When the last recorded backup began, in seconds since the Unix epoch. 0: none is known.
  uint64_t LastBackupSeconds() const;

  void BeginBackup(rpc::Call* call, const backup::v1::BeginBackupRequest* request,
                   backup::v1::BeginBackupResponse* response);
  void ReadBackup(rpc::Call* call, const backup::v1::ReadBackupRequest* request,
                  backup::v1::ReadBackupResponse* response);
  void EndBackup(rpc::Call* call, const backup::v1::EndBackupRequest* request,
                 backup::v1::EndBackupResponse* response);
  void RecordBackup(rpc::Call* call, const backup::v1::RecordBackupRequest* request,
                    backup::v1::RecordBackupResponse* response);

 private:
  class Shares;

  // Runs `work` on the thread. It must call Finish, then or later.
  void Run(rpc::Call* call, std::function<void()> work);
  void Finish(rpc::Call* call, const absl::Status& status);
  template <class Response>
  void Finish(rpc::Call* call, absl::StatusOr<Response> answer, Response* response);
  // Has `node` execute a client's call, and finishes it. 0: this node. `take` gets the answer.
  void Route(rpc::Call* call, NodeId node, const backup::v1::RelayBackupRequest& request,
             std::function<void(backup::v1::RelayBackupResponse*)> take);

  // The rest runs on the thread.
  void Execute(const backup::v1::RelayBackupRequest& request,
               const BackupPeers::Done<backup::v1::RelayBackupResponse>& done);
  absl::Status Record(const backup::v1::Header& header);
  void SaveLastBackup();
  void KeepSpreading();
  void KeepExpiring();

  const Parts parts_;
  const NodeId self_;
  LastBackup last_;
  std::atomic<int> calls_{0};
  EventLoop loop_{"backup"};
  const std::unique_ptr<Shares> shares_;
  BackupSessions sessions_;  // bound to the loop
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_SERVICE_H_
