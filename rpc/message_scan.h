// Counts the items of an encoded message without parsing it. Two bytes on the wire can become 200
// bytes of objects, so the size of a message does not bound what parsing it costs.
//
// An item is anything that makes protobuf's parser allocate: an element of a list, a pair of a map,
// a nested message, a string in a oneof, or an unknown field. Each occurrence counts, even one that
// replaces an earlier one. The rules come from the descriptors, so they cover every generated type.
//
// Bounds: one pass, which allocates nothing and ends at the first item over the limit.
// Thread-safety: thread-safe.

#ifndef HOLDFAST_RPC_MESSAGE_SCAN_H_
#define HOLDFAST_RPC_MESSAGE_SCAN_H_

#include <google/protobuf/descriptor.h>

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <vector>

namespace holdfast::rpc {

// The largest useful message, with 100 settlements of 1000 leases, has less than half as many. The
// handlers enforce the much lower limits of each field.
inline constexpr size_t kMessageItemsMax = 250'000;

struct MessageScan {
  enum class Verdict : uint8_t { kFits, kTooManyItems, kMalformed };

  // Protobuf refuses every malformed message too. It may also refuse one that fits.
  Verdict verdict = Verdict::kFits;
  size_t items = 0;
  // An estimate of the memory that the items take when parsed, without the contents of strings.
  size_t item_bytes = 0;
};

MessageScan ScanMessage(const google::protobuf::Descriptor& type, std::string_view encoded,
                        size_t items_max = kMessageItemsMax);

// One field on the way from a message to one of its items.
struct ItemStep {
  const google::protobuf::FieldDescriptor* field = nullptr;
  size_t index = 0;  // the field's elements before this occurrence
  size_t count = 0;  // all its elements in the enclosing message
};

// The known fields that enclose the first item over the limit, outermost first. It takes one more
// pass for each of them. Empty: there is no such item, or it is an unknown field of `type` itself.
std::vector<ItemStep> FindExcessItem(const google::protobuf::Descriptor& type,
                                     std::string_view encoded, size_t items_max);

}  // namespace holdfast::rpc

#endif  // HOLDFAST_RPC_MESSAGE_SCAN_H_
