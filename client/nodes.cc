#include "client/nodes.h"

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "client/endpoint_list.h"
#include "client/status.h"
#include "grpcpp/impl/client_unary_call.h"
#include "grpcpp/impl/rpc_method.h"

namespace holdfast {

Node::Node(const std::string& endpoint, const ChannelOptions& options)
    : endpoint_(endpoint),
      copy_options_(options),
      channel_(endpoint.empty() ? grpc::CreateChannel("", nullptr)
                                : OpenChannel(GrpcTarget(endpoint), options)),
      holdfast_(v1::Holdfast::NewStub(channel_)),
      admin_(v1::Admin::NewStub(channel_)),
      cluster_(v1::Cluster::NewStub(channel_)) {
  copy_options_.connection = ChannelOptions::Connection::kOwn;
}

std::shared_ptr<const Node> Node::Connection() {
  constexpr uint32_t kForeignInARowMax = 3;
  constexpr absl::Duration kKeepConnectionFor = absl::Seconds(2);
  const bool is_bad = foreign_in_a_row_.load() >= kForeignInARowMax;
  // This pointer owns nothing.
  if (!is_bad && !is_replaced_.load()) return {std::shared_ptr<const Node>(), this};
  const absl::MutexLock lock(&mutex_);
  if (is_bad && MonotonicTime::Now() >= next_copy_) {
    std::erase_if(copies_, [](const auto& copy) { return copy.use_count() == 1; });
    copies_.push_back(std::make_shared<Node>(endpoint_, copy_options_));
    next_copy_ = MonotonicTime::Now() + kKeepConnectionFor;
    foreign_in_a_row_.store(0);
    is_replaced_.store(true);
  }
  return copies_.back();
}

void Node::Record(const absl::Status& status) {
  if (IsForeign(status)) {
    ++foreign_in_a_row_;
  } else if (foreign_in_a_row_.load() != 0) {
    foreign_in_a_row_.store(0);
  }
}

absl::Status Node::CheckVersion(MonotonicTime deadline, uint32_t level) const {
  return FromGrpcAt(endpoint_, check_.Run(admin(), deadline, level));
}

grpc::Status Node::Call(const std::string& path, grpc::ClientContext* context,
                        const grpc::protobuf::MessageLite& request,
                        grpc::protobuf::MessageLite* response) const {
  // Generated stubs do the same. gRPC's generic stub has no blocking call.
  const grpc::internal::RpcMethod method(path.c_str(), grpc::internal::RpcMethod::NORMAL_RPC);
  return grpc::internal::BlockingUnaryCall(channel_.get(), method, context, request, response);
}

std::string DescribeMove(const Node& node, const absl::Status& why, const Node& next) {
  if (IsForeign(why)) return std::string(why.message());
  const char* const event =
      absl::IsUnauthenticated(why) ? " rejected the credentials (" : " does not answer (";
  return absl::StrCat(node.endpoint(), event, why.message(), "); trying ",
                      &node == &next ? "again" : next.endpoint());
}

Nodes::Nodes(const std::vector<std::string>& endpoints, const ChannelOptions& options) {
  CHECK(!endpoints.empty());
  for (const std::string& endpoint : endpoints) {
    nodes_.push_back(std::make_unique<Node>(endpoint, options));
  }
}

Node* Nodes::MoveFrom(const Node* node) {
  size_t at = current_.load();
  if (nodes_[at].get() == node) current_.compare_exchange_strong(at, (at + 1) % nodes_.size());
  return current();
}

void Nodes::Use(const Node& node) {
  for (size_t at = 0; at < size(); ++at) {
    if (nodes_[at]->endpoint() == node.endpoint()) return current_.store(at);
  }
}

std::vector<Node*> Nodes::InOrder() const {
  std::vector<Node*> all(size());
  const size_t first = current_.load();
  for (size_t i = 0; i < size(); ++i) all[i] = nodes_[(first + i) % size()].get();
  return all;
}

}  // namespace holdfast
