// Requests that name a job by its dedup key.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_KEY_H_
#define HOLDFAST_SERVER_API_MESSAGE_KEY_H_

#include <string>

#include "proto/holdfast/v1/job.pb.h"
#include "server/api/failure.h"

namespace holdfast {

// For a request's field `key`.
Violation CheckJobKey(const v1::JobKey& key);
// The dedup key under which the queue knows the job.
std::string DedupKeyOf(const v1::JobKey& key);

// JOB_NOT_FOUND. It is the same for an unknown queue, an unknown key and a job that has left.
Failure UnknownKeyFailure(const v1::JobKey& key);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_KEY_H_
