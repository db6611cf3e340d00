// A message's attributes: how requests give them, jobs store them, and receivers see them.
//
// Thread-safety: functions without state. Ownership: results point into the arguments' texts.

#ifndef HOLDFAST_SERVER_FRONTEND_SQS_MESSAGE_ATTRIBUTES_H_
#define HOLDFAST_SERVER_FRONTEND_SQS_MESSAGE_ATTRIBUTES_H_

#include <cstddef>
#include <optional>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "absl/types/span.h"
#include "server/engine/codec/payload_codec.h"
#include "server/frontend/sqs/wire/errors.h"
#include "server/frontend/sqs/wire/parameters.h"

namespace holdfast::sqs {

inline constexpr size_t kMessageAttributesMax = 10;

using AttributeList = absl::InlinedVector<Attribute, 2>;

// Whether its type is `base`, with or without a label.
bool HasBaseType(const Attribute& attribute, std::string_view base);
// Of all names, types and values.
size_t AttributeBytesOf(absl::Span<const Attribute> attributes);

// Reads and checks a map of attributes, and sorts them by name.
std::optional<Error> ReadMessageAttributes(const Field& map, AttributeList* attributes);

// Drops the type `String` where plain attributes have room, so that every worker can read them.
AttributeList StoredAttributesOf(AttributeList attributes);

// The attribute with a type of SQS that fits its value. nullopt if SQS cannot carry it.
std::optional<Attribute> ShownAttributeOf(Attribute stored);
// Adds an attribute in order of names. False if the list already has one of that name.
bool InsertByName(const Attribute& attribute, AttributeList* attributes);

}  // namespace holdfast::sqs

#endif  // HOLDFAST_SERVER_FRONTEND_SQS_MESSAGE_ATTRIBUTES_H_
