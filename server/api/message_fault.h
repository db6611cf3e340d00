// Finds the field that keeps a serialized message from being parsed. protobuf's parser only says
// that it failed, and a client cannot mend what it is not told.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_FAULT_H_
#define HOLDFAST_SERVER_API_MESSAGE_FAULT_H_

#include <google/protobuf/descriptor.h>
#include <google/protobuf/io/zero_copy_stream.h>

#include <cstdint>

#include "server/api/failure.h"

namespace holdfast {

// How a message as a whole is called where no field of it can be named.
inline constexpr char kWholeMessage[] = "request";

// The first fault of `bytes` as a message of this type: a string that is not valid UTF-8, or bytes
// that do not follow protobuf's wire format. REQUIRES: they cannot be parsed.
FieldError FindFault(const google::protobuf::Descriptor& type,
                     google::protobuf::io::ZeroCopyInputStream* bytes);

// The value of an unsigned number that is a field of the message itself; 0 where it cannot be read.
// For the sequence of a message that cannot be parsed.
uint64_t FindNumber(int field_number, google::protobuf::io::ZeroCopyInputStream* bytes);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_FAULT_H_
