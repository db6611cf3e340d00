// The service holdfast.push.v1.Push. Its contract is in push.proto.
//
// Thread-safety: the service is thread-safe. Ownership: `engine` outlives all calls.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_RPC_PUSH_SERVICE_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_RPC_PUSH_SERVICE_H_

#include <functional>
#include <memory>
#include <string>

#include "rpc/service.h"
#include "server/config/push_allow.h"
#include "server/services/why/wait_facts.h"

namespace holdfast {

class Engine;

// Asks the nodes about a queue's subscribers. It calls back once, on any thread.
using AskSubscribersFn =
    std::function<void(const std::string& queue, std::function<void(WorkerFacts)> done)>;

std::unique_ptr<rpc::Service> MakePushService(Engine* engine, PushAllowList allowed,
                                              AskSubscribersFn ask_subscribers);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_RPC_PUSH_SERVICE_H_
