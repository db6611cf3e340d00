#include "server/net/http2/message_reader.h"

#include <zlib.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

namespace holdfast {
namespace {

// Enough for the sequence number that the refusal of a stream's message needs.
constexpr size_t kOversizedHeadBytes = 16;
// Added to zlib's window bits: accept both gzip and zlib headers.
constexpr int kDetectZlibHeader = 32;

}  // namespace

void MessageReader::Append(std::string_view bytes) {
  const size_t skipped = std::min(skip_, bytes.size());
  skip_ -= skipped;
  buffer_.append(bytes.substr(skipped));
}

MessageReader::Result MessageReader::Peek(size_t bytes_max, rpc::Received* message) {
  std::string_view rest = std::string_view(buffer_).substr(begin_);
  if (rest.size() < kGrpcPrefixBytes) return AwaitMore();
  const bool compressed = rest[0] != 0;
  if (compressed && (rest[0] != 1 || !may_be_compressed_)) return Result::kBadFlag;
  size_t size = 0;
  for (size_t i = 1; i < kGrpcPrefixBytes; ++i) size = size << 8 | static_cast<uint8_t>(rest[i]);
  rest.remove_prefix(kGrpcPrefixBytes);
  const bool oversized = size > bytes_max;
  if (oversized && compressed) return Result::kInflatesTooFar;
  const size_t needed = oversized ? std::min(size, kOversizedHeadBytes) : size;
  if (rest.size() < needed) return AwaitMore();
  peeked_ = kGrpcPrefixBytes + size;
  *message = {rest.substr(0, needed), size};
  if (!compressed) return Result::kMessage;
  const Result result = Inflate(message->bytes, bytes_max);
  *message = {inflated_, inflated_.size()};
  return result;
}

void MessageReader::Pop() {
  std::string().swap(inflated_);
  begin_ += peeked_;
  if (begin_ < buffer_.size()) return;
  skip_ = std::exchange(begin_, 0) - buffer_.size();
  std::string().swap(buffer_);
}

void MessageReader::Discard() {
  std::string().swap(inflated_);
  std::string().swap(buffer_);
  begin_ = 0;
  skip_ = SIZE_MAX;
}

MessageReader::Result MessageReader::AwaitMore() {
  if (begin_ > 0) buffer_.substr(std::exchange(begin_, 0)).swap(buffer_);
  return Result::kIncomplete;
}

MessageReader::Result MessageReader::Inflate(std::string_view compressed, size_t bytes_max) {
  z_stream zlib = {};
  if (inflateInit2(&zlib, MAX_WBITS + kDetectZlibHeader) != Z_OK) return Result::kBadCompression;
  zlib.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(compressed.data()));
  zlib.avail_in = static_cast<uInt>(compressed.size());
  int code = Z_OK;
  while (code == Z_OK && zlib.total_out <= bytes_max) {
    inflated_.resize(std::min(2 * (zlib.total_out + compressed.size()), bytes_max) + 1);
    zlib.next_out = reinterpret_cast<Bytef*>(inflated_.data() + zlib.total_out);
    zlib.avail_out = static_cast<uInt>(inflated_.size() - zlib.total_out);
    code = inflate(&zlib, Z_NO_FLUSH);
  }
  inflated_.resize(zlib.total_out);
  const bool whole = code == Z_STREAM_END && zlib.avail_in == 0;
  inflateEnd(&zlib);
  if (inflated_.size() > bytes_max) return Result::kInflatesTooFar;
  return whole ? Result::kMessage : Result::kBadCompression;
}

}  // namespace holdfast
