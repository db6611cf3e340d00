// Explains why an encoded message has too many items to be parsed. rpc/message_scan.h defines them.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_API_MESSAGE_ITEMS_H_
#define HOLDFAST_SERVER_API_MESSAGE_ITEMS_H_

#include <google/protobuf/descriptor.h>

#include <cstddef>
#include <string_view>

#include "server/api/failure.h"

namespace holdfast {

// nullptr: the message has at most `items_max` items before its end or its first malformed byte.
// If a list is at fault, the violation names it, with its own limit if it has one.
Violation CheckMessageItems(const google::protobuf::Descriptor& type, std::string_view encoded,
                            size_t items_max);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_MESSAGE_ITEMS_H_
