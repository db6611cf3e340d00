// Calls NodeBackup on the other members, with this node's certificate.
//
// Bounds: each call has a deadline, and kCallsMax are in flight; more fail with RESOURCE_EXHAUSTED.
// Thread-safety: thread-safe. Ownership: the pointers outlive it.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_DIALER_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_DIALER_H_

#include <grpcpp/client_context.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/status/statusor.h"
#include "absl/synchronization/mutex.h"
#include "base/types.h"
#include "server/cluster/members/membership.h"
#include "server/cluster/peers/node_channel.h"
#include "server/services/backup/backup_peers.h"

namespace holdfast {

class BackupDialer final : public BackupPeers {
 public:
  static constexpr size_t kCallsMax = 16 * kMembersMax;

  BackupDialer(std::string cluster_id, const Membership* membership, AddressBook* names)
      : cluster_id_(std::move(cluster_id)), membership_(membership), names_(names) {}
  // Cancels the calls, and waits for their callbacks.
  ~BackupDialer() override;

  void Pin(NodeId node, backup::v1::PinShareRequest request,
           Done<backup::v1::PinShareResponse> done) override;
  void Read(NodeId node, backup::v1::ReadShareRequest request,
            Done<backup::v1::ReadBackupResponse> done) override;
  void Hold(NodeId node, backup::v1::HoldShareRequest request) override;
  // Errors are worded for the client whose call this is.
  void Relay(NodeId node, backup::v1::RelayBackupRequest request,
             Done<backup::v1::RelayBackupResponse> done);
  // Ignores errors.
  void Note(NodeId node, int64_t start_time_micros);

 private:
  using Context = std::shared_ptr<grpc::ClientContext>;

  template <class Request, class Response, class Start>
  void Call(NodeId node, Request request, Done<Response> done, Start start);
  // Counts the call as in flight, unless it fails.
  absl::StatusOr<std::shared_ptr<grpc::Channel>> Admit(NodeId node, const Context& context);
  void Ended(NodeId node, const Context& context, const grpc::Status& status);

  const std::string cluster_id_;
  const Membership* const membership_;
  AddressBook* const names_;

  absl::Mutex mutex_;
  std::map<NodeId, NodeLine> lines_ ABSL_GUARDED_BY(mutex_);
  std::set<Context> calls_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_BACKUP_DIALER_H_
