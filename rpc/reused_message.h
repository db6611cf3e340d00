// A small protobuf message that passes from one call to the next. A cleared message keeps its
// strings and the elements of its lists, so the next call fills it without allocating.
//
// Bounds: a thread keeps kReusedPerTypeMax messages of a type, and frees all of them when it has
// kReusedMessagesMax in total. A message is freed after it has carried kReusedLifetimeBytes, which
// limits the capacity that it can gather.
// Thread-safety: thread-compatible. Each thread has its own spare messages.

#ifndef HOLDFAST_RPC_REUSED_MESSAGE_H_
#define HOLDFAST_RPC_REUSED_MESSAGE_H_

#include <google/protobuf/message.h>

#include <cstddef>
#include <memory>

namespace holdfast::rpc {

inline constexpr size_t kReusedBytesMax = 512;  // of one encoded message
inline constexpr size_t kReusedLifetimeBytes = 4 << 10;
inline constexpr size_t kReusedPerTypeMax = 128;
inline constexpr size_t kReusedMessagesMax = 1024;

class ReusedMessage {
 public:
  // Holds no message.
  ReusedMessage() = default;
  // Holds an empty message of the prototype's type. REQUIRES: the prototype is a default instance.
  static ReusedMessage Take(const google::protobuf::Message& prototype);

  google::protobuf::Message* get() const { return message_.get(); }
  // Offers the message to a later Take on this thread, and holds none afterwards. Without this
  // call, the destructor frees it. REQUIRES: it holds a message.
  void Return(size_t encoded_bytes);

 private:
  struct Spares;

  const google::protobuf::Message* prototype_ = nullptr;
  std::unique_ptr<google::protobuf::Message> message_;
  size_t carried_bytes_ = 0;
};

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_REUSED_MESSAGE_H_
