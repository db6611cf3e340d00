#include "server/net/http2/message_reader.h"

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "rpc/inflate.h"

namespace holdfast {
namespace {

// Enough for zlib's headers, its first code table and the head of the message.
constexpr size_t kCompressedHeadBytes = 1024;

// Most calls find nothing to free, and a swap is slow.
void FreeReaderBuffer(std::string* buffer) {
  if (buffer->capacity() > std::string().capacity()) std::string().swap(*buffer);
  buffer->clear();
}

}  // namespace

void MessageReader::Append(std::string_view bytes) {
  const size_t skipped = std::min(skip_, bytes.size());
  skip_ -= skipped;
  buffer_.append(bytes.substr(skipped));
}

MessageReader::Result MessageReader::Peek(size_t bytes_max,
                                          absl::FunctionRef<bool(size_t)> has_room,
                                          rpc::Received* message) {
  std::string_view rest = std::string_view(buffer_).substr(begin_);
  if (rest.size() < kGrpcPrefixBytes) return AwaitMore();
  const bool compressed = rest[0] != 0;
  if (compressed && (rest[0] != 1 || !may_be_compressed_)) return Result::kBadFlag;
  size_t size = 0;
  for (size_t i = 1; i < kGrpcPrefixBytes; ++i) size = size << 8 | static_cast<uint8_t>(rest[i]);
  rest.remove_prefix(kGrpcPrefixBytes);
  // Compression can enlarge a legal message. The margin also gives a message that is a little too
  // large the same error as without compression.
  const bool oversized = size > (compressed ? bytes_max + bytes_max / 4 : bytes_max);
  const size_t head_bytes = compressed ? kCompressedHeadBytes : rpc::kOversizedHeadBytes;
  const size_t needed = oversized ? std::min(size, head_bytes) : size;
  if (rest.size() < needed) return AwaitMore();
  peeked_ = kGrpcPrefixBytes + size;
  *message = {rest.substr(0, needed), size};
  if (!compressed) return Result::kMessage;
  if (!oversized) return Inflate(bytes_max, has_room, message);
  inflated_ = rpc::InflateHead(message->bytes);
  *message = {.bytes = inflated_, .size = size, .is_size_exact = false};
  return Result::kMessage;
}

void MessageReader::Pop() {
  FreeReaderBuffer(&inflated_);
  begin_ += peeked_;
  if (begin_ < buffer_.size()) return;
  skip_ = std::exchange(begin_, 0) - buffer_.size();
  FreeReaderBuffer(&buffer_);
}

void MessageReader::Discard() {
  FreeReaderBuffer(&inflated_);
  FreeReaderBuffer(&buffer_);
  begin_ = 0;
  skip_ = SIZE_MAX;
}

MessageReader::Result MessageReader::AwaitMore() {
  if (begin_ > 0) buffer_.substr(std::exchange(begin_, 0)).swap(buffer_);
  return Result::kIncomplete;
}

MessageReader::Result MessageReader::Inflate(size_t bytes_max,
                                             absl::FunctionRef<bool(size_t)> has_room,
                                             rpc::Received* message) {
  const auto may_grow = [this, has_room](size_t bytes) { return has_room(buffer_.size() + bytes); };
  const rpc::Inflation result =
      rpc::InflateMessage(message->bytes, bytes_max, may_grow, &inflated_, message);
  if (result == rpc::Inflation::kDone) return Result::kMessage;
  return result == rpc::Inflation::kNoRoom ? Result::kNoRoom : Result::kBadCompression;
}

}  // namespace holdfast
