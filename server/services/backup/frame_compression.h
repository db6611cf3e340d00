// Compresses the body of an encrypted backup's frame, as one raw DEFLATE stream (RFC 1951).
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_SERVICES_BACKUP_FRAME_COMPRESSION_H_
#define HOLDFAST_SERVER_SERVICES_BACKUP_FRAME_COMPRESSION_H_

#include <string>
#include <string_view>

#include "absl/status/statusor.h"

namespace holdfast {

// Appends the stream to `out`. REQUIRES: `body` has at most kBackupFrameBytesMax bytes.
void DeflateFrame(std::string_view body, std::string* out);

// The result points into `buffer`, which the next call can reuse. DATA_LOSS unless `deflated` is
// exactly one stream, which inflates to at most kBackupFrameBytesMax bytes. It stops at that limit.
absl::StatusOr<std::string_view> InflateFrame(std::string_view deflated, std::string* buffer);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_SERVICES_BACKUP_FRAME_COMPRESSION_H_
