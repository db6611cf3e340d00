// A small protobuf message that passes from one call to the next. A cleared message keeps its
// strings and the elements of its lists, so the next call fills it without allocating.
//
// Bounds: a message's weight estimates the memory that it would hold if it had kept all of every
// use. It is freed when that exceeds kReusedWeightBytesMax. A thread keeps kReusedPerTypeMax
// messages of a type, and frees all its messages before they exceed kReusedThreadBytesMax.
// Thread-safety: thread-compatible. Each thread has its own spare messages.

#ifndef HOLDFAST_RPC_REUSED_MESSAGE_H_
#define HOLDFAST_RPC_REUSED_MESSAGE_H_

#include <google/protobuf/message.h>

#include <cstddef>
#include <memory>
#include <string_view>

namespace holdfast::rpc {

inline constexpr size_t kReusedBytesMax = 512;  // of one encoded message
inline constexpr size_t kReusedWeightBytesMax = 8 << 10;
inline constexpr size_t kReusedPerTypeMax = 128;
inline constexpr size_t kReusedThreadBytesMax = 1 << 20;

class ReusedMessage {
 public:
  // Holds no message.
  ReusedMessage() = default;
  // Holds an empty message of the prototype's type. REQUIRES: the prototype is a default instance.
  static ReusedMessage Take(const google::protobuf::Message& prototype);

  google::protobuf::Message* get() const { return message_.get(); }
  // Adds the present contents to the weight. `encoded`: the bytes that the message was parsed from
  // or serialized to.
  void Weigh(std::string_view encoded);
  // Offers the message to a later Take on this thread, and holds none afterwards. Without this
  // call, the destructor frees it. REQUIRES: it holds a message, and this use was weighed.
  void Return();

 private:
  struct Spares;

  const google::protobuf::Message* prototype_ = nullptr;
  std::unique_ptr<google::protobuf::Message> message_;
  size_t weight_bytes_ = 0;
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_REUSED_MESSAGE_H_
