// Finds the keys without a scope (DedupScope::kNaming), which need kLevelOfNamingKeys.
//
// Thread-safety: functions without state.

#ifndef HOLDFAST_SERVER_ENGINE_CODEC_NAMING_KEY_LEVELS_H_
#define HOLDFAST_SERVER_ENGINE_CODEC_NAMING_KEY_LEVELS_H_

#include <string_view>

#include "queue/model/command.h"

namespace holdfast {

// What precedes the definition of a schedule with such a key (server/services/schedule/FORMAT.md).
inline constexpr std::string_view kNamingSchedulePrefix = "\x03\x08";

inline bool HasNamingKey(const AddressedJob& job) {
  return job.spec.dedup_scope == DedupScope::kNaming;
}
// Whether one of its follow-ups has one.
bool BatchHasNamingKey(const BatchChange& batch);

}  // namespace holdfast

#endif  // HOLDFAST_SERVER_ENGINE_CODEC_NAMING_KEY_LEVELS_H_
