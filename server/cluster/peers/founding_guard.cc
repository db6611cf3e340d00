#include "server/cluster/peers/founding_guard.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "base/printable.h"
#include "server/config/member_address.h"

namespace holdfast {

FoundingGuard::FoundingGuard(absl::Duration listen_for, std::set<NodeId> founders)
    : listens_until_(MonotonicTime::Now() + listen_for), greetings_(std::move(founders)) {}

void FoundingGuard::Note(const peer::v1::DescribeRequest& request) {
  if (request.inviting_cluster_id().empty()) return;
  if (!CheckMemberAddress(request.inviting_address()).ok()) return;
  absl::MutexLock lock(&mutex_);
  invitation_ = request;
}

std::optional<peer::v1::DescribeRequest> FoundingGuard::invitation() const {
  absl::MutexLock lock(&mutex_);
  return invitation_;
}

std::string FoundingGuard::Obstacle() const {
  if (invitation().has_value()) return "is about to join another cluster";
  if (const std::optional<peer::v1::Hello> hello = greetings_.caught(); hello.has_value()) {
    const peer::v1::Identity& member = hello->identity();
    return Printable(absl::StrCat(
        "has lost its data, but is still a member of cluster ", member.cluster_id(),
        ", according to node ", member.node_id(), " at ", member.address(),
        ". Mount its disk, replace it in that cluster, or recover that cluster: see holdfast "
        "cluster recover --help. To create a new cluster instead, stop all nodes of that one, and "
        "restart the new nodes"));
  }
  return MonotonicTime::Now() < listens_until_ ? "checks whether another cluster expects it" : "";
}

absl::Status ExpectedToJoin(const peer::v1::DescribeRequest& invitation) {
  return absl::FailedPreconditionError(absl::StrCat(
      "cluster ", Printable(invitation.inviting_cluster_id()), " waits for node ",
      invitation.to_node_id(), " to join at this address. Start this node on an empty directory ",
      "with --node-id ", invitation.to_node_id(), " --join ", invitation.inviting_address(),
      " and without --initial-cluster. To create a new cluster instead, first remove the node "
      "from that one"));
}

}  // namespace holdfast
