// Finds the warnings about a request's subscribers, before they are stored.
//
// Thread-safety: thread-safe. Ownership: the engine outlives the calls.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_RPC_SUBSCRIBER_REVIEW_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_RPC_SUBSCRIBER_REVIEW_H_

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "rpc/call.h"
#include "server/api/call_warnings.h"
#include "server/config/push_allow.h"
#include "server/engine/codec/push_codec.h"
#include "server/engine/engine.h"

namespace holdfast {

class SubscriberReview {
 public:
  using Proceed = std::function<void(const CallWarnings&)>;

  SubscriberReview(Engine* engine, PushAllowList allowed)
      : engine_(engine), allowed_(std::move(allowed)) {}

  // Ends the call with WARNING_REJECTED, or calls `proceed` on any thread. It reads only the
  // subscribing queues that the caller may inspect. REQUIRES: the subscribers are valid.
  void Run(rpc::Call* call, const std::string& topic,
           const std::vector<PushSubscriber>& subscribers, Proceed proceed) const;

 private:
  Engine* const engine_;
  const PushAllowList allowed_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_RPC_SUBSCRIBER_REVIEW_H_
