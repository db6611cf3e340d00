// Parses a WorkRequest settlement by settlement, so that one that cannot be parsed is refused
// alone.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_JOBS_SETTLEMENT_FAULTS_H_
#define HOLDFAST_SERVER_SERVICES_JOBS_SETTLEMENT_FAULTS_H_

#include <google/protobuf/io/zero_copy_stream.h>

#include <map>

#include "proto/holdfast/v1/work.pb.h"
#include "server/api/failure.h"

namespace holdfast {

// Why settlements cannot be parsed, by their index in the message.
using SettlementFaults = std::map<int, FieldError>;

// `bytes`: a WorkRequest that is malformed or has too many items. True: only settlements are at
// fault. Then `out` is the message; of each settlement in `faults` it has the sequence at most.
// Reads no further than one settlement more than `settlements_max`. Otherwise `out` is unspecified.
bool ParseWithoutFaults(google::protobuf::io::ZeroCopyInputStream* bytes, int settlements_max,
                        v1::WorkRequest* out, SettlementFaults* faults);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_JOBS_SETTLEMENT_FAULTS_H_
