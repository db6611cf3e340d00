// Workers' failure reports to commands, and jobs' failure records to messages.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_FAILURE_H_
#define HOLDFAST_SERVER_API_MESSAGE_FAILURE_H_

#include <cstddef>
#include <string>
#include <string_view>

#include "base/types.h"
#include "proto/holdfast/v1/job.pb.h"
#include "queue/model/failure_record.h"

namespace holdfast {

// The start of `text`. REQUIRES: it is UTF-8, as protobuf has checked.
std::string_view WholeCharacters(std::string_view text, size_t bytes_max);

// The report, cut to the limits for a request with so many leases. Points into `report`.
FailureText ToFailureText(const v1::FailureReport& report, size_t leases);

// The worker's message, or the server's words if the server wrote the record.
std::string FailureMessageOf(const FailureRecord& record);

// `shift`: WallShift::Now().
void FillFailureRecord(const FailureRecord& record, LogDuration shift, v1::FailureRecord* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_FAILURE_H_
