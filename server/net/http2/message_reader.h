// Splits the bytes of one HTTP/2 stream into gRPC messages, and decompresses them.
//
//   | compressed: 0 or 1 | length: 4 bytes, big endian | message |
//
// Bounds: the caller limits what it appends. A message over the size limit is not kept: the reader
// returns its first bytes and skips the rest. That holds for a compressed message too.
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_NET_HTTP2_MESSAGE_READER_H_
#define HOLDFAST_SERVER_NET_HTTP2_MESSAGE_READER_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "rpc/call.h"

namespace holdfast {

inline constexpr size_t kGrpcPrefixBytes = 5;

class MessageReader {
 public:
  enum class Result : uint8_t { kMessage, kIncomplete, kBadFlag, kBadCompression, kNoRoom };

  // The call has declared gzip or deflate.
  void AllowCompression() { may_be_compressed_ = true; }
  void Append(std::string_view bytes);
  // After kMessage, call Pop before anything else. The message is valid until then. Before
  // decompression takes more memory, `has_room` gets what held_bytes() will be, and may refuse it.
  Result Peek(size_t bytes_max, absl::FunctionRef<bool(size_t)> has_room, rpc::Received* message);
  void Pop();
  // Drops everything, including later bytes.
  void Discard();

  size_t held_bytes() const { return buffer_.size() + inflated_.size(); }

 private:
  Result AwaitMore();
  Result Inflate(size_t bytes_max, absl::FunctionRef<bool(size_t)> has_room,
                 rpc::Received* message);

  bool may_be_compressed_ = false;
  std::string buffer_;
  size_t begin_ = 0;   // of the next prefix in buffer_
  size_t peeked_ = 0;  // the current message's size on the wire, with its prefix
  size_t skip_ = 0;    // bytes to drop as they arrive
  std::string inflated_;
};

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_NET_HTTP2_MESSAGE_READER_H_
