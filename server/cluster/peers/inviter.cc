#include "server/cluster/peers/inviter.h"

#include <grpcpp/client_context.h>
#include <pthread.h>

#include <map>
#include <set>
#include <utility>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "absl/synchronization/notification.h"
#include "absl/time/time.h"
#include "base/grpc_deadline.h"
#include "proto/holdfast/peer/v1/peer.grpc.pb.h"
#include "server/cluster/peers/node_channel.h"

namespace holdfast {
namespace {

constexpr absl::Duration kInviteEvery = absl::Milliseconds(200);
constexpr absl::Duration kInvitationTimeout = absl::Seconds(2);
constexpr int kInvitationsPerPlaintextCall = 5;
constexpr int kInvitersMax = 5;

using InvitedNode = std::pair<NodeId, std::string>;  // with its address

struct InvitationList {
  std::string own_address;
  std::set<InvitedNode> nodes;
};

InvitationList InvitationsOf(NodeId self, const MembersView& view) {
  InvitationList list;
  int voters = 0;
  for (const auto& [node, member] : view.members) {
    if (member.state == MemberState::kLeaving || member.address.empty()) continue;
    if (member.disk == DiskId()) {
      list.nodes.emplace(node, member.address);
    } else if (member.state == MemberState::kVoter) {
      ++voters;
      if (node == self && voters <= kInvitersMax) list.own_address = member.address;
    }
  }
  return list.own_address.empty() ? InvitationList() : list;
}

// Calls one address repeatedly, and keeps the last result.
class DescribeCaller {
 public:
  // `names`: nullptr for plaintext.
  DescribeCaller(const std::string& address, AddressBook* names)
      : names_(names), line_(address, names) {}
  ~DescribeCaller() {
    if (call_ == nullptr) return;
    call_->context.TryCancel();
    call_->ended.WaitForNotification();
  }
  DescribeCaller(const DescribeCaller&) = delete;
  DescribeCaller& operator=(const DescribeCaller&) = delete;

  bool is_other_node() const { return code_ == grpc::StatusCode::FAILED_PRECONDITION; }
  bool responds() const { return code_ == grpc::StatusCode::OK || is_other_node(); }
  bool is_unavailable() const { return code_ == grpc::StatusCode::UNAVAILABLE; }
  const std::string& cluster_id() const { return cluster_id_; }

  // Does nothing while the previous call is in flight.
  void Ask(const peer::v1::DescribeRequest& request) {
    if (call_ != nullptr) {
      if (!call_->ended.HasBeenNotified()) return;
      EndCall();
    }
    const auto channel = line_.Channel();
    if (!channel.ok()) return;
    call_ = std::make_unique<Call>();
    call_->request = request;
    call_->context.set_deadline(GrpcDeadline(kInvitationTimeout));
    call_->stub = peer::v1::Bootstrap::NewStub(*channel);
    call_->stub->async()->Describe(&call_->context, &call_->request, &call_->response,
                                   [call = call_.get()](grpc::Status status) {
                                     call->status = std::move(status);
                                     call->ended.Notify();
                                   });
  }

 private:
  struct Call {
    std::unique_ptr<peer::v1::Bootstrap::Stub> stub;
    grpc::ClientContext context;
    peer::v1::DescribeRequest request;
    peer::v1::DescribeResponse response;
    grpc::Status status;
    absl::Notification ended;
  };

  void EndCall() {
    const std::unique_ptr<Call> call = std::move(call_);
    code_ = call->status.error_code();
    cluster_id_ = call->response.cluster().cluster_id();
    line_.Ended(call->status);
    // The channel's backoff would outlast the moment for which a new node listens.
    if (!call->status.ok()) line_ = NodeLine(line_.address(), names_);
  }

  AddressBook* const names_;
  NodeLine line_;
  std::unique_ptr<Call> call_;
  grpc::StatusCode code_ = grpc::StatusCode::UNKNOWN;
  std::string cluster_id_;
};

// The calls to one invited node.
class Invitee {
 public:
  Invitee(const std::string& address, AddressBook* names)
      : uses_tls_(names != nullptr && names->dialer() != nullptr),
        invitations_(address, names),
        plaintext_(address, nullptr) {}

  // Returns why the node cannot join, as the rest of a sentence about its address, or "".
  std::string Invite(const peer::v1::DescribeRequest& request) {
    invitations_.Ask(request);
    if (invitations_.is_other_node())
      return "leads to a node with another id. Check the address and the id";
    const std::string remedy = absl::StrCat(
        "Save any jobs that it has accepted, then start it on an empty directory with ",
        uses_tls_ ? "its certificate and " : "", "--join ", request.inviting_address(),
        " and without --initial-cluster");
    const std::string& cluster = invitations_.cluster_id();
    if (!cluster.empty() && cluster != request.inviting_cluster_id()) {
      return "serves another cluster. " + remedy;
    }
    if (!uses_tls_ || !invitations_.is_unavailable()) return "";
    if (++failures_ == kInvitationsPerPlaintextCall) {
      failures_ = 0;
      // The question says nothing about this cluster, and its response only selects a warning.
      peer::v1::DescribeRequest question;
      question.set_to_node_id(request.to_node_id());
      plaintext_.Ask(question);
    }
    if (!plaintext_.responds() || plaintext_.cluster_id() == request.inviting_cluster_id())
      return "";
    return absl::StrCat(plaintext_.cluster_id().empty() ? "runs" : "serves another cluster,",
                        " without TLS. ", remedy);
  }

 private:
  const bool uses_tls_;
  DescribeCaller invitations_;
  DescribeCaller plaintext_;
  int failures_ = 0;
};

}  // namespace

struct Inviter::Shared {
  bool HasWork() const ABSL_SHARED_LOCKS_REQUIRED(mutex) { return stops || !list.nodes.empty(); }

  absl::Mutex mutex;
  InvitationList list ABSL_GUARDED_BY(mutex);
  std::vector<std::string> warnings ABSL_GUARDED_BY(mutex);
  bool stops ABSL_GUARDED_BY(mutex) = false;
};

Inviter::Inviter(const Identity& self, Membership* membership, AddressBook* names)
    : shared_(std::make_shared<Shared>()),
      thread_([this, cluster_id = self.cluster.cluster_id, names] { Run(cluster_id, names); }) {
  pthread_setname_np(thread_.native_handle(), "inviter");
  membership->Observe([shared = shared_, node = self.node](const Membership::View& view) {
    absl::MutexLock lock(&shared->mutex);
    shared->list = InvitationsOf(node, *view);
  });
}

Inviter::~Inviter() {
  {
    absl::MutexLock lock(&shared_->mutex);
    shared_->stops = true;
  }
  thread_.join();
}

std::vector<std::string> Inviter::Warnings() const {
  absl::MutexLock lock(&shared_->mutex);
  return shared_->warnings;
}

void Inviter::Run(const std::string& cluster_id, AddressBook* names) {
  std::map<InvitedNode, Invitee> invitees;
  for (;;) {
    InvitationList list;
    {
      absl::MutexLock lock(&shared_->mutex);
      if (invitees.empty()) {
        shared_->mutex.Await(absl::Condition(shared_.get(), &Shared::HasWork));
      } else {
        shared_->mutex.AwaitWithTimeout(absl::Condition(&shared_->stops), kInviteEvery);
      }
      if (shared_->stops) return;
      list = shared_->list;
    }
    std::erase_if(invitees, [&list](const auto& one) { return !list.nodes.contains(one.first); });
    peer::v1::DescribeRequest request;
    request.set_inviting_cluster_id(cluster_id);
    request.set_inviting_address(list.own_address);
    std::vector<std::string> warnings;
    for (const auto& [node, address] : list.nodes) {
      Invitee& invitee = invitees.try_emplace({node, address}, address, names).first->second;
      request.set_to_node_id(node.value());
      const std::string obstacle = invitee.Invite(request);
      if (obstacle.empty()) continue;
      warnings.push_back(
          absl::StrCat("node ", node.value(), " cannot join, because ", address, " ", obstacle));
    }
    absl::MutexLock lock(&shared_->mutex);
    shared_->warnings = std::move(warnings);
  }
}

}  // namespace holdfast
