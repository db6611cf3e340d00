#include "rpc/inflate.h"

#include <zlib.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <string>
#include <string_view>

namespace holdfast::rpc {
namespace {

// Counting takes no memory, but it occupies an event loop.
constexpr size_t kCountedSizeLimits = 4;

class ZlibReader {
 public:
  explicit ZlibReader(std::string_view compressed) {
    // Adding 32 to the window bits accepts both gzip and zlib headers.
    code_ = inflateInit2(&zlib_, MAX_WBITS + 32);
    zlib_.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(compressed.data()));
    zlib_.avail_in = static_cast<uInt>(compressed.size());
  }
  ~ZlibReader() { inflateEnd(&zlib_); }
  ZlibReader(const ZlibReader&) = delete;
  ZlibReader& operator=(const ZlibReader&) = delete;

  void Read(char* out, size_t room) {
    zlib_.next_out = reinterpret_cast<Bytef*>(out);
    zlib_.avail_out = static_cast<uInt>(room);
    code_ = inflate(&zlib_, Z_NO_FLUSH);
  }

  size_t total() const { return zlib_.total_out; }
  bool has_more() const { return code_ == Z_OK; }
  bool is_whole() const { return code_ == Z_STREAM_END && zlib_.avail_in == 0; }

 private:
  z_stream zlib_ = {};
  int code_ = Z_OK;
};

}  // namespace

Inflation InflateMessage(std::string_view compressed, size_t bytes_max,
                         absl::FunctionRef<bool(size_t)> has_room, std::string* buffer,
                         Received* message) {
  ZlibReader reader(compressed);
  while (reader.has_more() && reader.total() <= bytes_max) {
    const size_t size = std::min(2 * (reader.total() + compressed.size()), bytes_max) + 1;
    if (!has_room(size)) return Inflation::kNoRoom;
    buffer->resize(size);
    reader.Read(buffer->data() + reader.total(), size - reader.total());
  }
  buffer->resize(reader.total());
  if (reader.total() <= bytes_max) {
    *message = {*buffer, buffer->size()};
    return reader.is_whole() ? Inflation::kDone : Inflation::kDamaged;
  }
  buffer->substr(0, kOversizedHeadBytes).swap(*buffer);
  std::array<char, 32 << 10> scratch;
  while (reader.has_more() && reader.total() <= kCountedSizeLimits * bytes_max) {
    reader.Read(scratch.data(), scratch.size());
  }
  *message = {.bytes = *buffer, .size = reader.total(), .is_size_exact = reader.is_whole()};
  return Inflation::kDone;
}

std::string InflateHead(std::string_view start) {
  ZlibReader reader(start);
  std::string head(kOversizedHeadBytes, '\0');
  if (reader.has_more()) reader.Read(head.data(), head.size());
  head.resize(reader.total());
  return head;
}

}  // namespace holdfast::rpc
