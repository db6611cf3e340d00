#include "server/services/backup/frame_compression.h"

#include <zlib.h>

#include <algorithm>
#include <cstddef>

#include "absl/status/status.h"
#include "base/check.h"
#include "server/services/backup/backup_format.h"

namespace holdfast {
namespace {

constexpr int kRawDeflateWindowBits = -MAX_WBITS;  // negative: no wrapper
constexpr int kFrameDeflateMemoryLevel = 8;        // zlib's default
constexpr size_t kFirstInflateBytes = 4 << 10;

z_stream ZlibStreamOver(std::string_view input) {
  z_stream zlib = {};
  zlib.next_in = reinterpret_cast<Bytef*>(const_cast<char*>(input.data()));
  zlib.avail_in = static_cast<uInt>(input.size());
  return zlib;
}

void PointZlibAt(std::string* out, size_t offset, z_stream* zlib) {
  zlib->next_out = reinterpret_cast<Bytef*>(out->data() + offset);
  zlib->avail_out = static_cast<uInt>(out->size() - offset);
}

}  // namespace

void DeflateFrame(std::string_view body, std::string* out) {
  CHECK_LE(body.size(), kBackupFrameBytesMax);
  z_stream zlib = ZlibStreamOver(body);
  CHECK_EQ(deflateInit2(&zlib, Z_BEST_SPEED, Z_DEFLATED, kRawDeflateWindowBits,
                        kFrameDeflateMemoryLevel, Z_DEFAULT_STRATEGY),
           Z_OK);
  const size_t begin = out->size();
  out->resize(begin + deflateBound(&zlib, body.size()));
  PointZlibAt(out, begin, &zlib);
  CHECK_EQ(deflate(&zlib, Z_FINISH), Z_STREAM_END);
  out->resize(begin + zlib.total_out);
  deflateEnd(&zlib);
}

absl::StatusOr<std::string_view> InflateFrame(std::string_view deflated, std::string* buffer) {
  z_stream zlib = ZlibStreamOver(deflated);
  CHECK_EQ(inflateInit2(&zlib, kRawDeflateWindowBits), Z_OK);
  int code = Z_OK;
  while (code == Z_OK && zlib.total_out <= kBackupFrameBytesMax) {
    // One byte beyond the limit tells a body that is too large from one that just fits.
    if (zlib.total_out == buffer->size()) {
      buffer->resize(std::clamp(2 * buffer->size(), kFirstInflateBytes, kBackupFrameBytesMax + 1));
    }
    PointZlibAt(buffer, zlib.total_out, &zlib);
    code = inflate(&zlib, Z_NO_FLUSH);
  }
  const size_t size = zlib.total_out;
  const bool is_whole = code == Z_STREAM_END && zlib.avail_in == 0;
  inflateEnd(&zlib);
  if (size > kBackupFrameBytesMax)
    return absl::DataLossError("this part inflates to more than 4 MiB");
  if (!is_whole) return absl::DataLossError("the compressed data is malformed");
  return std::string_view(buffer->data(), size);
}

}  // namespace holdfast
