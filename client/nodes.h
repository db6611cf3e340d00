// The nodes that a client was given, each with a connection, and which of them is in use.
//
// They stand in for each other. The first is in use until it does not answer or is about to stop,
// then the next one, and after the last the first again.
//
// Thread-safety: thread-safe. Ownership: nodes live as long as this.

#ifndef HOLDFAST_CLIENT_NODES_H_
#define HOLDFAST_CLIENT_NODES_H_

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/status/status.h"
#include "absl/synchronization/mutex.h"
#include "base/monotonic_time.h"
#include "client/channel.h"
#include "client/server_check.h"
#include "grpcpp/grpcpp.h"
#include "proto/holdfast/v1/admin.grpc.pb.h"
#include "proto/holdfast/v1/holdfast.grpc.pb.h"

namespace holdfast {

// One node. Connects when it is first used.
class Node {
 public:
  Node(const std::string& endpoint, const ChannelOptions& options);

  const std::string& endpoint() const { return endpoint_; }
  v1::Holdfast::Stub* holdfast() const { return holdfast_.get(); }
  v1::Admin::Stub* admin() const { return admin_.get(); }
  v1::Cluster::Stub* cluster() const { return cluster_.get(); }
  grpc::Channel* channel() const { return channel_.get(); }
  // For stubs of other services.
  const std::shared_ptr<grpc::Channel>& shared_channel() const { return channel_; }

  // What this connection knows about the node's version.
  ServerCheck* check() const { return &check_; }
  // Call this before sending anything else. Errors: those of ServerCheck::Run.
  absl::Status CheckVersion(MonotonicTime deadline, uint32_t level = kOldestServerLevel) const;

  // One attempt of the unary method "/PACKAGE.SERVICE/METHOD".
  grpc::Status Call(const std::string& path, grpc::ClientContext* context,
                    const grpc::protobuf::MessageLite& request,
                    grpc::protobuf::MessageLite* response) const;

  // The connection for the next attempt: this node, or a copy with a new connection once the last
  // one keeps giving foreign errors. A proxy may have bound that one to an outdated route.
  // It can close channels, so it must not be called on a thread of gRPC's.
  std::shared_ptr<const Node> Connection();
  // Records the result of an attempt on Connection().
  void Record(const absl::Status& status);

 private:
  const std::string endpoint_;
  ChannelOptions copy_options_;
  const std::shared_ptr<grpc::Channel> channel_;
  const std::unique_ptr<v1::Holdfast::Stub> holdfast_;
  const std::unique_ptr<v1::Admin::Stub> admin_;
  const std::unique_ptr<v1::Cluster::Stub> cluster_;
  mutable ServerCheck check_;
  std::atomic<uint32_t> foreign_in_a_row_{0};
  std::atomic<bool> is_replaced_{false};

  absl::Mutex mutex_;
  // The last one is in use. The others stay while an attempt holds them.
  std::vector<std::shared_ptr<const Node>> copies_ ABSL_GUARDED_BY(mutex_);
  MonotonicTime next_copy_ ABSL_GUARDED_BY(mutex_);
};

// For people: `node` failed with `why`, and `next`, perhaps the same, is tried.
std::string DescribeMove(const Node& node, const absl::Status& why, const Node& next);

class Nodes {
 public:
  // REQUIRES: endpoints of ParseEndpoints, at least one; or "", a node that refuses every call.
  Nodes(const std::vector<std::string>& endpoints, const ChannelOptions& options);

  size_t size() const { return nodes_.size(); }
  // The one in use.
  Node* current() const { return nodes_[current_.load()].get(); }
  // Puts the next one to use, if `node` is still in use. Returns the one in use, which is `node` if
  // there is no other.
  Node* MoveFrom(const Node* node);
  // Puts the one with the endpoint of `node` to use, if there is one.
  void Use(const Node& node);
  // All of them, from the one in use on.
  std::vector<Node*> InOrder() const;
  // Whether one has another endpoint than `node`, which may be a leader that a hint has named.
  bool HasOtherThan(const Node& node) const {
    return size() > 1 || current()->endpoint() != node.endpoint();
  }

 private:
  std::vector<std::unique_ptr<Node>> nodes_;
  std::atomic<size_t> current_{0};
};

}  // namespace holdfast

#endif  // HOLDFAST_CLIENT_NODES_H_
