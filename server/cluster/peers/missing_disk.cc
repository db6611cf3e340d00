#include "server/cluster/peers/missing_disk.h"

#include <memory>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/monotonic_time.h"
#include "base/status_macros.h"
#include "proto/holdfast/peer/v1/peer.pb.h"
#include "rpc/service.h"
#include "server/api/failure.h"
#include "server/cluster/peers/early_server.h"
#include "server/cluster/peers/founding_guard.h"

namespace holdfast {
namespace {

constexpr absl::Duration kLookEvery = absl::Milliseconds(20);
constexpr char kChecksForCluster[] =
    "this node is starting, and checks first whether a cluster expects it";

// Receives invitations for a node that has no identity to describe yet.
class InvitationCatcher final : public rpc::Service {
 public:
  explicit InvitationCatcher(FoundingGuard* guard)
      : Service("holdfast.peer.v1.Bootstrap", rpc::Audience::kNodes), guard_(guard) {
    Serve("Describe", &InvitationCatcher::Describe);
  }

  void Describe(rpc::Call* call, const peer::v1::DescribeRequest* request,
                peer::v1::DescribeResponse* /*response*/) {
    guard_->Note(*request);
    call->Finish(FailureOf(absl::UnavailableError(kChecksForCluster)).ToGrpc());
  }

 private:
  FoundingGuard* const guard_;
};

}  // namespace

absl::Status ExpectedElsewhere(const peer::v1::Hello& hello, const std::string& data_dir) {
  const peer::v1::Identity& member = hello.identity();
  return absl::FailedPreconditionError(absl::StrCat(
      "this is the address of node ", hello.to_node_id(), " of cluster ", member.cluster_id(),
      ", according to node ", member.node_id(), " at ", member.address(), ", but ", data_dir,
      " does not hold that node's data. Mount its disk, or correct --data-dir, and start the node "
      "again. If the disk is lost, run holdfast cluster replace ",
      hello.to_node_id(), " and start the node on an empty directory with --join ",
      member.address(), ". To start a new cluster instead, give the node another address"));
}

absl::Status ListenForMembers(const MissingDiskOptions& options) {
  FoundingGuard guard(options.listen_for, /*founders=*/{});
  InvitationCatcher catcher(&guard);
  ASSIGN_OR_RETURN(const std::unique_ptr<EarlyServer> server,
                   EarlyServer::Start(options.listen, &catcher, kChecksForCluster, options.tls,
                                      &guard.greetings()));
  const MonotonicTime end = MonotonicTime::Now() + options.listen_for;
  while (MonotonicTime::Now() < end) {
    if (options.pause(kLookEvery)) return absl::CancelledError("asked to stop while starting");
    if (const auto invitation = guard.invitation(); invitation.has_value()) {
      return ExpectedToJoin(*invitation);
    }
    if (const auto hello = guard.greetings().caught(); hello.has_value()) {
      return ExpectedElsewhere(*hello, options.data_dir);
    }
  }
  return absl::OkStatus();
}

}  // namespace holdfast
