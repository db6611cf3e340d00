// Decompresses a client's message, in gzip or deflate, without trusting how large it will be.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_RPC_INFLATE_H_
#define HOLDFAST_RPC_INFLATE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "rpc/call.h"

namespace holdfast::rpc {

// The part of an oversized message that is kept: enough for the sequence number of its refusal, or
// for the fields before Method::droppable_field.
inline constexpr size_t kOversizedHeadBytes = 512;

enum class Inflation : uint8_t { kDone, kDamaged, kNoRoom };

// After kDone, `message` points into `buffer`. If the message exceeds `bytes_max`, only its head is
// kept, and its size is counted up to four times the limit. Before `buffer` grows, `has_room` gets
// its new size and may refuse it.
Inflation InflateMessage(std::string_view compressed, size_t bytes_max,
                         absl::FunctionRef<bool(size_t)> has_room, std::string* buffer,
                         Received* message);

// As much of a message's head as the start of its compressed form contains.
std::string InflateHead(std::string_view start);

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_INFLATE_H_
