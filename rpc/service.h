// A named set of methods. It needs the generated messages (*.pb.h), but no generated gRPC code.
//
//   class AdminService final : public rpc::Service {
//    public:
//     AdminService() : Service("holdfast.v1.Admin", rpc::Audience::kOperators) {
//       Serve("GetNodeInfo", &AdminService::GetNodeInfo);
//     }
//     void GetNodeInfo(rpc::Call* call, const v1::GetNodeInfoRequest*, v1::NodeInfo* response) {
//       call->Finish(grpc::Status::OK);  // now, or later from any thread
//     }
//   };
//
// Thread-safety: constant from the first call on. Handlers run on several loops at once.

#ifndef HOLDFAST_RPC_SERVICE_H_
#define HOLDFAST_RPC_SERVICE_H_

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "rpc/call.h"

namespace holdfast::rpc {

enum class Audience : uint8_t {
  kClients,    // refused beyond the connection limit, and while the node stops
  kOperators,  // served in both cases
  kNodes,      // as kOperators, but only if Connection::may_be_node. Has a separate memory budget
  kProbes,     // as kOperators, for health and reflection. Has small messages and a small budget
};

struct Method {
  std::string path;  // "/holdfast.v1.Admin/GetNodeInfo"
  Audience audience = Audience::kClients;
  // The prototypes of a unary method. A stream has none, and its handler gets nullptr for both.
  const Message* request = nullptr;
  const Message* response = nullptr;
  std::function<void(Call*, const Message*, Message*)> handler;
  bool reuses_responses = false;
  // If this field makes a request too large, the handler still gets the fields before it. They must
  // fit into kOversizedHeadBytes. 0: every oversized request is rejected.
  int droppable_field = 0;

  bool is_stream() const { return request == nullptr; }
};

class Service {
 public:
  virtual ~Service() = default;
  Service(const Service&) = delete;
  Service& operator=(const Service&) = delete;

  const std::string& name() const { return name_; }
  const std::vector<Method>& methods() const { return methods_; }
  // Keeps small responses for later calls (reused_message.h). REQUIRES: no handler fills its
  // response with much data and then trims it, because that memory would stay.
  void ReuseResponses() {
    for (Method& method : methods_) method.reuses_responses = true;
  }

 protected:
  // `name` includes the package.
  Service(std::string name, Audience audience) : name_(std::move(name)), audience_(audience) {}

  template <class Self, class Request, class Response>
  void Serve(std::string_view method, void (Self::*handler)(Call*, const Request*, Response*)) {
    Add(method, &Request::default_instance(), &Response::default_instance(),
        [self = static_cast<Self*>(this), handler](Call* call, const Message* in, Message* out) {
          (self->*handler)(call, static_cast<const Request*>(in), static_cast<Response*>(out));
        });
  }
  // Sets Method::droppable_field of the method that was added last.
  void MayDropField(int number) { methods_.back().droppable_field = number; }
  // `start` must either set an observer or finish the call.
  void ServeStream(std::string_view method, std::function<void(Call*)> start);

 private:
  void Add(std::string_view method, const Message* request, const Message* response,
           std::function<void(Call*, const Message*, Message*)> handler);

  const std::string name_;
  const Audience audience_;
  std::vector<Method> methods_;
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_SERVICE_H_
