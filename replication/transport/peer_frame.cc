#include "replication/transport/peer_frame.h"

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "base/coding.h"

namespace holdfast {
namespace {

// Field 3 with a length: protobuf's encoding of PeerFrame.records.
constexpr uint8_t kRecordsTag = (3 << 3) | 2;
constexpr size_t kRecordsPrefixBytesMax = 11;

absl::Status Malformed() {
  return absl::InvalidArgumentError("malformed frame from a node: not a PeerFrame with records");
}

void PutRecordsPrefix(const OutFrame& frame, std::string* bytes) {
  PutFixed8(bytes, kRecordsTag);
  PutVarint(bytes, frame.size_bytes());
}

}  // namespace

OutFrame ToPeerFrame(OutFrame frame) {
  std::string prefix;
  PutRecordsPrefix(frame, &prefix);
  frame.head.insert(0, prefix);
  return frame;
}

std::string EncodePeerFrame(const OutFrame& frame) {
  std::string bytes;
  bytes.reserve(frame.size_bytes() + kRecordsPrefixBytesMax);
  PutRecordsPrefix(frame, &bytes);
  bytes.append(frame.head);
  for (const ByteRange& range : frame.body) bytes.append(*range.owner, range.begin, range.size);
  return bytes;
}

absl::Status ParseGreeting(std::string_view bytes, peer::v1::PeerFrame* frame) {
  constexpr size_t kGreetingBytesMax = 64 << 10;
  if (bytes.size() > kGreetingBytesMax) return Malformed();
  if (!frame->ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return absl::InvalidArgumentError("malformed greeting from a node: not a PeerFrame");
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string_view> RecordsOfPeerFrame(std::string_view bytes) {
  ByteReader reader(bytes);
  uint8_t tag = 0;
  std::string_view records;
  reader.Fixed8(&tag);
  reader.Bytes(&records);
  if (bytes.size() > kFrameBytesMax || tag != kRecordsTag || !reader.Done()) return Malformed();
  return records;
}

}  // namespace holdfast
