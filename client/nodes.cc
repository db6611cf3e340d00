#include "client/nodes.h"

#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "client/endpoint_list.h"
#include "grpcpp/impl/client_unary_call.h"
#include "grpcpp/impl/rpc_method.h"

namespace holdfast {

Node::Node(const std::string& endpoint, const ChannelOptions& options)
    : endpoint_(endpoint),
      channel_(endpoint.empty() ? grpc::CreateChannel("", nullptr)
                                : OpenChannel(GrpcTarget(endpoint), options)),
      holdfast_(v1::Holdfast::NewStub(channel_)),
      admin_(v1::Admin::NewStub(channel_)),
      cluster_(v1::Cluster::NewStub(channel_)) {}

grpc::Status Node::Call(const std::string& path, grpc::ClientContext* context,
                        const grpc::protobuf::MessageLite& request,
                        grpc::protobuf::MessageLite* response) const {
  // Generated stubs do the same. gRPC's generic stub has no blocking call.
  const grpc::internal::RpcMethod method(path.c_str(), grpc::internal::RpcMethod::NORMAL_RPC);
  return grpc::internal::BlockingUnaryCall(channel_.get(), method, context, request, response);
}

std::string DescribeMove(const Node& node, const absl::Status& why, const Node& next) {
  return absl::StrCat(node.endpoint(), " does not answer (", why.message(), "); trying ",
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

}  // namespace holdfast
