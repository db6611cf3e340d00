// Decides whether bytes are JSON, without reading any value.
//
// This check follows the grammar of RFC 8259 alone. It guards bodies and results that Holdfast
// only passes on, so it must accept whatever JSON a program writes. The JSON library's own check,
// accept() of nlohmann 3.11, cannot replace it:
//
// - It rejects 1e999, and half a surrogate pair, which JavaScript writes for a string that was cut
//   inside an emoji. The manual shows both as bodies.
// - It copies strings. For one of 64 MiB, its peak memory grows by 180 MiB, and this check's by 0.
//
// Bounds: linear time, and one bit of memory for each level of nesting.
// Thread-safety: functions without state.

#ifndef HOLDFAST_BASE_JSON_SYNTAX_H_
#define HOLDFAST_BASE_JSON_SYNTAX_H_

#include <cstddef>
#include <cstdint>
#include <string_view>

namespace holdfast {

// True if `text` is one JSON value in UTF-8, with optional white space around it.
// `depth_max`: how many objects and arrays may be open at once.
bool HasJsonSyntax(std::string_view text, size_t depth_max = SIZE_MAX);

// The length of the JSON value at the start of `text`, with white space before it. 0: none is
// there.
size_t JsonValueLength(std::string_view text, size_t depth_max);

}  // namespace holdfast

#endif  // HOLDFAST_BASE_JSON_SYNTAX_H_
