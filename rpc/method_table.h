// The methods of one server by path, and the rules that apply to all of their calls.
//
// Thread-safety: add all services before the first call. The rest is thread-safe.
// Ownership: the services and the guard outlive the table, and the table outlives its calls.

#ifndef HOLDFAST_RPC_METHOD_TABLE_H_
#define HOLDFAST_RPC_METHOD_TABLE_H_

#include <atomic>
#include <cstddef>
#include <functional>
#include <string_view>
#include <unordered_map>
#include <utility>
#include <vector>

#include "rpc/call.h"
#include "rpc/guard.h"
#include "rpc/request_budget.h"
#include "rpc/response_headers.h"
#include "rpc/service.h"

namespace holdfast::rpc {

class MethodTable {
 public:
  // The server supplies the errors, because it knows which details its clients expect.
  struct Options {
    Guard* guard = nullptr;
    size_t message_bytes_max = 16 << 20;
    // The error for a request that is too large, has too many items or is malformed. May be empty.
    std::function<grpc::Status(const Message& type, const Received&)> explain_unreadable = nullptr;
    grpc::Status unknown_method = {grpc::StatusCode::UNIMPLEMENTED,
                                   "This node has no such method."};
    grpc::Status beyond_limit = {grpc::StatusCode::UNAVAILABLE, "Too many connections."};
    grpc::Status closed = {grpc::StatusCode::UNAVAILABLE, "The node is about to stop."};
    grpc::Status overloaded = {grpc::StatusCode::RESOURCE_EXHAUSTED, "The node is overloaded."};
    // Gives the headers that go out with the first response message of a gRPC call, at most
    // kResponseHeadersMax. `request`: of a unary call, or nullptr. May be empty.
    std::function<ResponseHeaders(const Call&, const Message* request)> headers_of = nullptr;
  };

  explicit MethodTable(Options options);

  // REQUIRES: its paths are new.
  void Add(const Service* service);

  // nullptr: there is no such method.
  const Method* Find(std::string_view path) const;
  // Whether this connection may call the method. Does not ask the guard.
  grpc::Status Check(const Method* method, const Connection& connection) const;
  size_t MessageBytesMax(const Method& method) const;
  // Counts the message's items before it spends memory on them. If `hold` is set, it gets their
  // estimated size first, and false means Options::overloaded. A tiny message skips both steps.
  // An oversized message is an error, except as Method::droppable_field says.
  grpc::Status Parse(const Method& method, const Received& message, Message* out,
                     const std::function<bool(size_t)>& hold = nullptr) const;

  // From now on, unary calls of Audience::kClients are refused.
  void Close() { closed_.store(true, std::memory_order_relaxed); }
  bool is_closed() const { return closed_.load(std::memory_order_relaxed); }

  RequestBudget* budget() const { return &budget_; }
  const Options& options() const { return options_; }
  const std::vector<const Service*>& services() const { return services_; }

 private:
  const Options options_;
  mutable RequestBudget budget_;
  std::vector<const Service*> services_;
  std::unordered_map<std::string_view, const Method*> methods_;
  std::atomic<bool> closed_{false};
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_METHOD_TABLE_H_
