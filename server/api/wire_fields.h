// Writes protobuf fields without a generated message, for the responses that carry one item for
// each job. The bytes are those of protobuf if the caller writes the fields in ascending order.
//
// Thread-safety: thread-compatible.

#ifndef HOLDFAST_SERVER_API_WIRE_FIELDS_H_
#define HOLDFAST_SERVER_API_WIRE_FIELDS_H_

#include <google/protobuf/message_lite.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace holdfast {

// Fields in the caller's buffer. REQUIRES: the buffer has kFieldBytesMax bytes for each field, and
// room for the texts. Field numbers are below 2048.
class WireFields {
 public:
  static constexpr size_t kFieldBytesMax = 25;

  explicit WireFields(char* buffer) : begin_(buffer), end_(buffer) {}

  // As in proto3, these two leave out 0 and an empty text.
  void Number(int field, uint64_t value) {
    if (value == 0) return;
    Varint(static_cast<uint64_t>(field) << 3);
    Varint(value);
  }
  void Text(int field, std::string_view text) {
    if (!text.empty()) AnyText(field, text);
  }
  // A message whose fields 1 and 2 are these numbers, such as a Lease or a Timestamp.
  void Pair(int field, uint64_t first, uint64_t second) {
    Start(field, 0);
    char* const inner = end_;
    Number(1, first);
    Number(2, second);
    inner[-1] = static_cast<char>(end_ - inner);
  }
  // An entry of a map<string, string>. It counts as three fields.
  void MapEntry(int field, std::string_view key, std::string_view value) {
    Start(field, SizeOfText(key.size()) + SizeOfText(value.size()));
    AnyText(1, key);
    AnyText(2, value);
  }
  // The start of a text or a message. The caller adds its `size` bytes.
  void Start(int field, size_t size) {
    Varint(static_cast<uint64_t>(field) << 3 | 2);
    Varint(size);
  }

  std::string_view bytes() const { return {begin_, static_cast<size_t>(end_ - begin_)}; }

 private:
  // With its length, and the tag of a field below 16.
  static size_t SizeOfText(size_t size) {
    size_t all = size + 2;
    for (; size >= 0x80; size >>= 7) ++all;
    return all;
  }
  void AnyText(int field, std::string_view text) {
    Start(field, text.size());
    end_ += text.copy(end_, text.size());
  }
  void Varint(uint64_t value) {
    char* at = end_;
    for (; value >= 0x80; value >>= 7) *at++ = static_cast<char>(value | 0x80);
    *at++ = static_cast<char>(value);
    end_ = at;
  }

  char* const begin_;
  char* end_;
};

// Appends the start of a text or a message of `size` bytes.
inline void AppendFieldStart(int field, size_t size, std::string* out) {
  char buffer[WireFields::kFieldBytesMax];
  WireFields start(buffer);
  start.Start(field, size);
  out->append(start.bytes());
}

// Appends `message` as a field of the message that `out` holds.
inline void AppendMessageField(int field, const google::protobuf::MessageLite& message,
                               std::string* out) {
  AppendFieldStart(field, message.ByteSizeLong(), out);
  message.AppendToString(out);
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_API_WIRE_FIELDS_H_
