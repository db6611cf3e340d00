// Encodes the fields that JSON gives as one token: numbers, booleans, strings, bytes, enums,
// durations, times and field masks. It follows the proto3 JSON mapping, and adds the command line's
// spellings of durations and enums.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_FRONTEND_JSON_JSON_SCALARS_H_
#define HOLDFAST_SERVER_FRONTEND_JSON_JSON_SCALARS_H_

#include <google/protobuf/descriptor.h>

#include <cstddef>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "server/frontend/json/json_tokens.h"

namespace holdfast {

// For each list, map and field mask. It only ends the reading early: the methods' limits are lower.
inline constexpr size_t kJsonItemsMax = 10'000;

// False if a value of the field is a JSON object.
bool IsJsonScalar(const google::protobuf::FieldDescriptor& field);

// Appends one value of the field to `out`, with its tag. Never rounds or wraps a whole number.
// Errors: INVALID_ARGUMENT, worded to follow the name of the field.
absl::Status AppendJsonScalar(const google::protobuf::FieldDescriptor& field,
                              const JsonToken& token, std::string* out);

// The errors for a value that is not `expected`, such as "a list", and for kJsonItemsMax.
absl::Status WrongJsonValue(std::string_view expected, const JsonToken& token);
absl::Status TooManyJsonItems();
// The start of a client's text, in quotes and safe to show.
std::string QuotedJsonText(std::string_view text);

// Protobuf's wire format.
void AppendWireBytes(int field_number, std::string_view bytes, std::string* out);
// Begins a nested message whose length is not known yet. The result is for EndWireMessage.
size_t BeginWireMessage(int field_number, std::string* out);
void EndWireMessage(size_t begin, std::string* out);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_FRONTEND_JSON_JSON_SCALARS_H_
