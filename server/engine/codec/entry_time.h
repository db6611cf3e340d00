// The log time of an entry, without reading the rest of it. Layout: FORMAT.md, "Entry".
//
// Thread-safety: a function without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_ENTRY_TIME_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_ENTRY_TIME_H_

#include <cstdint>
#include <optional>
#include <string_view>

#include "base/coding.h"
#include "base/types.h"

namespace holdfast {

// nullopt: `entry` has no header.
inline std::optional<LogTime> LogTimeOf(std::string_view entry) {
  ByteReader in(entry);
  uint8_t version = 0;
  uint64_t micros = 0;
  if (!in.Fixed8(&version) || !in.Fixed64(&micros)) return std::nullopt;
  return LogTime::FromMicros(micros);
}

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_ENTRY_TIME_H_
