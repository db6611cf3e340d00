#include "rpc/message_scan.h"

#include <google/protobuf/descriptor.h>
#include <google/protobuf/message.h>
#include <google/protobuf/wire_format_lite.h>

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string_view>
#include <vector>

#include "absl/base/attributes.h"
#include "absl/container/flat_hash_map.h"

namespace holdfast::rpc {
namespace {

using google::protobuf::Descriptor;
using google::protobuf::FieldDescriptor;
using google::protobuf::internal::WireFormatLite;

// Protobuf's limit on nested messages and groups.
constexpr int kScanDepthMax = 100;

// The memory of an item. Lists double as they grow, and an arena keeps their old arrays.
constexpr uint32_t kListSlotBytes = 32;
constexpr uint32_t kParsedStringBytes = 64;
constexpr uint32_t kParsedPairBytes = 256;
constexpr uint32_t kUnknownFieldBytes = 128;

struct MessageShape;

// What to count for one tag. The default is for an unknown field, which includes a known number
// with another wire type.
struct TagRule {
  enum class Kind : uint8_t { kFree, kItem, kMessage, kPacked };

  Kind kind = Kind::kItem;
  uint8_t packed_width = 0;  // 0: varints
  uint32_t item_bytes = kUnknownFieldBytes;
  const MessageShape* nested = nullptr;
  const FieldDescriptor* field = nullptr;
};

constexpr TagRule kUnknownTagRule;

// A field that allocates nothing and has a tag of one byte.
enum class FreeTag : uint8_t { kNone, kVarint, kString };

struct MessageShape {
  const TagRule& RuleOf(uint32_t tag) const { return tag < tags ? rules[tag] : kUnknownTagRule; }

  size_t tags = 0;
  std::vector<TagRule> rules;               // by tag
  std::array<FreeTag, 256> free_tags = {};  // by a field's first byte
};

uint32_t ParsedObjectBytes(const Descriptor& type) {
  if (type.map_key() != nullptr) return kParsedPairBytes;
  const std::unique_ptr<google::protobuf::Message> empty(
      google::protobuf::MessageFactory::generated_factory()->GetPrototype(&type)->New());
  auto bytes = static_cast<uint32_t>(empty->SpaceUsedLong());
  for (int i = 0; i < type.field_count(); ++i) {
    if (type.field(i)->cpp_type() == FieldDescriptor::CPPTYPE_STRING) bytes += kParsedStringBytes;
  }
  return bytes;
}

const MessageShape& ShapeOfType(const Descriptor& type);

void AddTagRules(const FieldDescriptor& field, MessageShape* shape) {
  const WireFormatLite::WireType wire_type =
      WireFormatLite::WireTypeForFieldType(static_cast<WireFormatLite::FieldType>(field.type()));
  TagRule rule = {.item_bytes = field.is_repeated() ? kListSlotBytes : 0, .field = &field};
  if (field.type() == FieldDescriptor::TYPE_MESSAGE) {
    rule.kind = TagRule::Kind::kMessage;
    rule.item_bytes += ParsedObjectBytes(*field.message_type());
    rule.nested = &ShapeOfType(*field.message_type());
  } else if (field.cpp_type() == FieldDescriptor::CPPTYPE_STRING &&
             (field.is_repeated() || field.real_containing_oneof() != nullptr)) {
    rule.item_bytes += kParsedStringBytes;
  } else if (!field.is_repeated()) {
    rule.kind = TagRule::Kind::kFree;
  }
  const uint32_t tag = WireFormatLite::MakeTag(field.number(), wire_type);
  shape->rules[tag] = rule;
  if (rule.kind == TagRule::Kind::kFree && tag < 0x80) {
    if (wire_type == WireFormatLite::WIRETYPE_VARINT) shape->free_tags[tag] = FreeTag::kVarint;
    if (field.cpp_type() == FieldDescriptor::CPPTYPE_STRING)
      shape->free_tags[tag] = FreeTag::kString;
  }
  if (!field.is_packable()) return;
  rule.kind = TagRule::Kind::kPacked;
  if (wire_type == WireFormatLite::WIRETYPE_FIXED32) rule.packed_width = 4;
  if (wire_type == WireFormatLite::WIRETYPE_FIXED64) rule.packed_width = 8;
  shape->rules[WireFormatLite::MakeTag(field.number(), WireFormatLite::WIRETYPE_LENGTH_DELIMITED)] =
      rule;
}

// Each thread has its own few shapes, so that a scan takes no lock.
const MessageShape& ShapeOfType(const Descriptor& type) {
  thread_local absl::flat_hash_map<const Descriptor*, std::unique_ptr<MessageShape>> shapes;
  if (const auto it = shapes.find(&type); it != shapes.end()) return *it->second;
  // It is listed before its fields, because a type may contain itself.
  MessageShape* const shape = (shapes[&type] = std::make_unique<MessageShape>()).get();
  for (int i = 0; i < type.field_count(); ++i) {
    shape->tags = std::max(shape->tags, (static_cast<size_t>(type.field(i)->number()) + 1) * 8);
  }
  shape->rules.resize(shape->tags);
  for (int i = 0; i < type.field_count(); ++i) AddTagRules(*type.field(i), shape);
  return *shape;
}

// The functions that read return the position after what they read, or nullptr for malformed bytes.
// They accept at least what protobuf accepts, and split it at the same places.

ABSL_ATTRIBUTE_ALWAYS_INLINE inline const uint8_t* ScanVarint(const uint8_t* at, const uint8_t* end,
                                                              uint64_t* value) {
  if (at == end) return nullptr;
  *value = *at;
  if (*at++ < 0x80) return at;
  *value &= 0x7f;
  for (int shift = 7; at != end && shift < 64; shift += 7) {
    *value |= uint64_t{*at & 0x7fU} << shift;
    if (*at++ < 0x80) return at;
  }
  return nullptr;
}

struct ScannedField {
  uint32_t tag = 0;
  const uint8_t* contents = nullptr;  // of a field with a length; they end with the field
};

// Reads only the tag of a group's start or end.
ABSL_ATTRIBUTE_ALWAYS_INLINE inline const uint8_t* ScanField(const uint8_t* at, const uint8_t* end,
                                                             ScannedField* field) {
  uint64_t value = 0;
  at = ScanVarint(at, end, &value);
  if (at == nullptr) return nullptr;
  field->tag = static_cast<uint32_t>(value);
  const WireFormatLite::WireType type = WireFormatLite::GetTagWireType(field->tag);
  if (type == WireFormatLite::WIRETYPE_VARINT) {
    while (at != end) {
      if (*at++ < 0x80) return at;
    }
    return nullptr;
  }
  if (type == WireFormatLite::WIRETYPE_LENGTH_DELIMITED) {
    field->contents = at = ScanVarint(at, end, &value);
    return at != nullptr && value <= static_cast<size_t>(end - at) ? at + value : nullptr;
  }
  if (type == WireFormatLite::WIRETYPE_FIXED64) return end - at >= 8 ? at + 8 : nullptr;
  if (type == WireFormatLite::WIRETYPE_FIXED32) return end - at >= 4 ? at + 4 : nullptr;
  return type == WireFormatLite::WIRETYPE_START_GROUP || type == WireFormatLite::WIRETYPE_END_GROUP
             ? at
             : nullptr;
}

// If `tag` starts a group, reads the rest of it and adds its fields to `*fields`.
const uint8_t* ScanGroup(uint32_t tag, const uint8_t* at, const uint8_t* end, size_t* fields) {
  int depth = WireFormatLite::GetTagWireType(tag) == WireFormatLite::WIRETYPE_START_GROUP ? 1 : 0;
  while (depth > 0) {
    ScannedField field;
    at = ScanField(at, end, &field);
    if (at == nullptr || depth > kScanDepthMax) return nullptr;
    const WireFormatLite::WireType type = WireFormatLite::GetTagWireType(field.tag);
    if (type == WireFormatLite::WIRETYPE_END_GROUP) {
      --depth;
      continue;
    }
    if (type == WireFormatLite::WIRETYPE_START_GROUP) ++depth;
    ++*fields;
  }
  return at;
}

// --- Shortcuts for the fields of an ordinary batch. They stop before anything else.

// Reads a field whose tag has one byte and whose length has one or two. False: it is not one.
// REQUIRES: two bytes remain.
ABSL_ATTRIBUTE_ALWAYS_INLINE inline bool ScanShortField(const uint8_t* at, const uint8_t* end,
                                                        const uint8_t** contents,
                                                        const uint8_t** next) {
  size_t size = at[1];
  at += 2;
  if (size >= 0x80) {
    if (at == end || *at >= 0x80) return false;
    size += (size_t{*at++} << 7) - 0x80;
  }
  if (size > static_cast<size_t>(end - at)) return false;
  *contents = at;
  *next = at + size;
  return true;
}

ABSL_ATTRIBUTE_ALWAYS_INLINE inline const uint8_t* SkipFreeFields(const MessageShape& shape,
                                                                  const uint8_t* at,
                                                                  const uint8_t* end) {
  while (end - at >= 2) {
    const FreeTag kind = shape.free_tags[*at];
    if (kind == FreeTag::kVarint) {
      const uint8_t* last = at + 1;
      while (*last >= 0x80) {
        if (++last == end) return at;
      }
      at = last + 1;
    } else if (const uint8_t* contents = nullptr;
               kind != FreeTag::kString || !ScanShortField(at, end, &contents, &at)) {
      break;
    }
  }
  return at;
}

// Skips up to `count_max` messages with this tag that contain only free fields. Returns their
// count.
ABSL_ATTRIBUTE_NOINLINE size_t SkipFlatMessages(uint8_t tag, const MessageShape& shape,
                                                size_t count_max, const uint8_t** position,
                                                const uint8_t* end) {
  const uint8_t* at = *position;
  size_t left = count_max;
  for (; left > 0 && end - at >= 2 && *at == tag; --left) {
    const uint8_t* contents = nullptr;
    const uint8_t* next = nullptr;
    if (!ScanShortField(at, end, &contents, &next) || SkipFreeFields(shape, contents, next) != next)
      break;
    at = next;
  }
  *position = at;
  return count_max - left;
}

// --- Counting.

size_t PackedElements(const TagRule& rule, const uint8_t* begin, const uint8_t* end) {
  if (rule.packed_width != 0) return static_cast<size_t>(end - begin) / rule.packed_width;
  return static_cast<size_t>(std::count_if(begin, end, [](uint8_t byte) { return byte < 0x80; }));
}

// Counts the elements of `field` in a message. One of its occurrences ends at `mark`.
ItemStep CountItemStep(const MessageShape& shape, const FieldDescriptor* field, const uint8_t* at,
                       const uint8_t* end, const uint8_t* mark) {
  ItemStep step = {.field = field};
  size_t ignored = 0;
  while (at != nullptr && at != end) {
    ScannedField next;
    at = ScanField(at, end, &next);
    if (at == nullptr) break;
    const TagRule& rule = shape.RuleOf(next.tag);
    if (rule.field == nullptr) at = ScanGroup(next.tag, at, end, &ignored);
    if (rule.field != field) continue;
    if (at == mark) step.index = step.count;
    step.count += rule.kind == TagRule::Kind::kPacked ? PackedElements(rule, next.contents, at) : 1;
  }
  return step;
}

struct ItemScanner {
  // False: the verdict is not kFits.
  bool Scan(const MessageShape& shape, const uint8_t* begin, const uint8_t* end, int depth) {
    for (const uint8_t* at = SkipFreeFields(shape, begin, end); at != end;
         at = SkipFreeFields(shape, at, end)) {
      ScannedField field;
      at = ScanField(at, end, &field);
      if (at == nullptr) return Malformed();
      const TagRule& rule = shape.RuleOf(field.tag);
      if (rule.kind == TagRule::Kind::kFree) continue;
      size_t items = 1;
      if (rule.kind == TagRule::Kind::kMessage) {
        if (depth == kScanDepthMax) return Malformed();
      } else if (rule.kind == TagRule::Kind::kPacked) {
        items = PackedElements(rule, field.contents, at);
      } else {
        at = ScanGroup(field.tag, at, end, &items);
        if (at == nullptr) return Malformed();
      }
      result.items += items;
      result.item_bytes += items * rule.item_bytes;
      if (result.items > items_max) {
        result.verdict = MessageScan::Verdict::kTooManyItems;
      } else if (rule.nested != nullptr && SkipFreeFields(*rule.nested, field.contents, at) == at) {
        // The next elements of its list are probably as flat.
        if (at != end && *at == field.tag && field.tag < 0x80)
          at = CountFlatMessages(rule, at, end);
        continue;
      } else if (rule.nested == nullptr || Scan(*rule.nested, field.contents, at, depth + 1)) {
        continue;
      }
      if (steps != nullptr && rule.field != nullptr) {
        steps->insert(steps->begin(), CountItemStep(shape, rule.field, begin, end, at));
      }
      return false;
    }
    return true;
  }

  const uint8_t* CountFlatMessages(const TagRule& rule, const uint8_t* at, const uint8_t* end) {
    const uint8_t tag = *at;
    const size_t items = SkipFlatMessages(tag, *rule.nested, items_max - result.items, &at, end);
    result.items += items;
    result.item_bytes += items * rule.item_bytes;
    return at;
  }

  bool Malformed() {
    result.verdict = MessageScan::Verdict::kMalformed;
    steps = nullptr;
    return false;
  }

  MessageScan Run(const Descriptor& type, std::string_view encoded) {
    const auto* const begin = reinterpret_cast<const uint8_t*>(encoded.data());
    Scan(ShapeOfType(type), begin, begin + encoded.size(), 0);
    return result;
  }

  size_t items_max = 0;
  std::vector<ItemStep>* steps = nullptr;
  MessageScan result = {};
};

}  // namespace

MessageScan ScanMessage(const Descriptor& type, std::string_view encoded, size_t items_max) {
  return ItemScanner{.items_max = items_max}.Run(type, encoded);
}

std::vector<ItemStep> FindExcessItem(const Descriptor& type, std::string_view encoded,
                                     size_t items_max) {
  std::vector<ItemStep> steps;
  ItemScanner{.items_max = items_max, .steps = &steps}.Run(type, encoded);
  return steps;
}

}  // namespace holdfast::rpc
