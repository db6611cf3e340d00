// The service holdfast.schedule.v1.Schedules. Its contract is in schedule.proto.
//
// Thread-safety: the service is thread-safe. Ownership: the engines outlive all calls.

#ifndef HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_SERVICE_H_
#define HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_SERVICE_H_

#include <cstddef>
#include <memory>

#include "rpc/service.h"

namespace holdfast {

class Engine;
class NodeEngine;

std::unique_ptr<rpc::Service> MakeScheduleService(NodeEngine* node, Engine* engine,
                                                  size_t body_bytes_max);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_SCHEDULE_SCHEDULE_SERVICE_H_
