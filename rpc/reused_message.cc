#include "rpc/reused_message.h"

#include <cstddef>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"

namespace holdfast::rpc {

struct ReusedMessage::Spares {
  static Spares& OfThisThread() {
    thread_local Spares spares;
    return spares;
  }

  absl::flat_hash_map<const google::protobuf::Message*, std::vector<ReusedMessage>> by_prototype;
  size_t count = 0;
};

ReusedMessage ReusedMessage::Take(const google::protobuf::Message& prototype) {
  Spares& spares = Spares::OfThisThread();
  std::vector<ReusedMessage>& list = spares.by_prototype[&prototype];
  ReusedMessage taken;
  if (list.empty()) {
    taken.prototype_ = &prototype;
    taken.message_.reset(prototype.New());
  } else {
    taken = std::move(list.back());
    list.pop_back();
    --spares.count;
  }
  return taken;
}

void ReusedMessage::Return(size_t encoded_bytes) {
  carried_bytes_ += encoded_bytes;
  if (encoded_bytes > kReusedBytesMax || carried_bytes_ >= kReusedLifetimeBytes)
    return message_.reset();
  Spares& spares = Spares::OfThisThread();
  // Otherwise, types that are no longer in use could keep all the room.
  if (spares.count == kReusedMessagesMax) spares = {};
  std::vector<ReusedMessage>& list = spares.by_prototype[prototype_];
  if (list.size() == kReusedPerTypeMax) return message_.reset();
  message_->Clear();
  list.push_back(std::move(*this));
  ++spares.count;
}

}  // namespace holdfast::rpc
