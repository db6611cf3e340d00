// Which subscribers want a job.
//
// Pure.

#ifndef HOLDFAST_SERVER_SERVICES_PUSH_PUSH_FILTER_H_
#define HOLDFAST_SERVER_SERVICES_PUSH_PUSH_FILTER_H_

#include <string_view>

#include "server/engine/codec/push_codec.h"

namespace holdfast {

// Marks the subscribers whose filters reject the job as skipped, unless they already have it. One
// that was skipped under an earlier filter is pending again if it matches now. A typed attribute is
// compared by its bytes, whatever its type. `payload`: the job's, encoded.
//
// In multicast, a target gets one copy: of the subscribers that share it and want the job, all but
// one are skipped too. IronMQ's queues push to each, as the original does.
// REQUIRES: the statuses are aligned with the settings.
void ApplyPushFilters(const PushSettings& settings, std::string_view payload,
                      PushStatuses* statuses);
// False if ApplyPushFilters would change nothing, whatever the job.
bool MaySkipSubscribers(const PushSettings& settings);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_PUSH_PUSH_FILTER_H_
