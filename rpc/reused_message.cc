#include "rpc/reused_message.h"

#include <cstddef>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "rpc/message_scan.h"

namespace holdfast::rpc {
namespace {

// The object of a message and the heads of its strings, which the scan leaves out.
constexpr size_t kNewMessageWeightBytes = 512;

}  // namespace

struct ReusedMessage::Spares {
  static Spares& OfThisThread() {
    thread_local Spares spares;
    return spares;
  }

  absl::flat_hash_map<const google::protobuf::Message*, std::vector<ReusedMessage>> by_prototype;
  size_t weight_bytes = 0;
};

ReusedMessage ReusedMessage::Take(const google::protobuf::Message& prototype) {
  Spares& spares = Spares::OfThisThread();
  std::vector<ReusedMessage>& list = spares.by_prototype[&prototype];
  ReusedMessage taken;
  if (list.empty()) {
    taken.prototype_ = &prototype;
    taken.message_.reset(prototype.New());
    taken.weight_bytes_ = kNewMessageWeightBytes;
  } else {
    taken = std::move(list.back());
    list.pop_back();
    spares.weight_bytes -= taken.weight_bytes_;
  }
  return taken;
}

void ReusedMessage::Weigh(std::string_view encoded) {
  // A string may have twice the capacity that it needs.
  weight_bytes_ +=
      encoded.size() > kReusedBytesMax
          ? kReusedWeightBytesMax
          : ScanMessage(*prototype_->GetDescriptor(), encoded).item_bytes + 2 * encoded.size();
}

void ReusedMessage::Return() {
  if (weight_bytes_ > kReusedWeightBytesMax) return message_.reset();
  Spares& spares = Spares::OfThisThread();
  // Otherwise, types that are no longer in use could keep all the room.
  if (spares.weight_bytes + weight_bytes_ > kReusedThreadBytesMax) spares = {};
  std::vector<ReusedMessage>& list = spares.by_prototype[prototype_];
  if (list.size() == kReusedPerTypeMax) return message_.reset();
  message_->Clear();
  spares.weight_bytes += weight_bytes_;
  list.push_back(std::move(*this));
}

}  // namespace holdfast::rpc
